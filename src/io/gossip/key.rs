//! Cluster keys and their file.
//!
//! The file has one key per line, in base64. `#` begins a comment. The first key seals, and all keys are accepted. To
//! replace a key, all nodes first accept the new one, then seal with it, and then remove the old one ([`KeyStep`]).

use std::fmt;
use std::io::{ErrorKind, Write as _};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use data_encoding::{BASE64, HEXLOWER};
use grapevine_configuration::encryption::KeyStep;

use crate::host::random;
use crate::named_file::read_soon;
use crate::private_file;

/// The most keys in a keyring. A rotation needs two, and each key is checked for every stream and datagram.
const MAX_KEYS: usize = 16;

/// The most invitations that a node keeps open: more than a user hands out in the day that one can last.
pub(super) const MAX_INVITATIONS: usize = 100;

/// The largest key file that is read.
const MAX_FILE: u64 = 64 << 10;

/// A secret that all nodes of a cluster share.
#[derive(Clone, PartialEq, Eq)]
pub struct ClusterKey(pub(super) [u8; 32]);

/// Identifies a key without revealing it.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct KeyId(pub [u8; 8]);

/// The keys of a node. There is always at least one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Keyring(Vec<ClusterKey>);

/// A keyring that was read from a file.
#[derive(Clone, Debug)]
pub struct LoadedKeyring {
    /// The keys.
    pub keyring: Keyring,
    /// Whether all users have access to the file, or its group can write it. A group that can read it is how keys are shared.
    pub exposed: bool,
}

/// The reason why there are no keys.
#[derive(Debug, thiserror::Error)]
pub enum KeyError {
    /// There is no such file.
    #[error("key file {0} does not exist; make one with `grapevine key generate` and copy it to every node")]
    Missing(PathBuf),
    /// The file exists already and is not overwritten.
    #[error("key file {0} exists already; it is not overwritten, as the cluster may depend on it")]
    Exists(PathBuf),
    /// The file cannot be read or written.
    #[error("key file {path}: {error}")]
    Io {
        /// The file.
        path: PathBuf,
        /// The error of the system.
        error: std::io::Error,
    },
    /// A line is not a key.
    #[error(
        "key file {path}, line {line}: not a key; a key is 44 characters of base64, as `grapevine key generate` prints"
    )]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The line, counted from 1.
        line: usize,
    },
    /// The file contains no key.
    #[error("key file {0} holds no key; make one with `grapevine key generate`")]
    Empty(PathBuf),
    /// The file contains too many keys.
    #[error("key file {0} holds more than {MAX_KEYS} keys; delete those that no node uses for sealing any more")]
    TooMany(PathBuf),
    /// Too many invitations are open.
    #[error("{MAX_INVITATIONS} invitations are open on this node; wait until one expires, or invite from another node")]
    TooManyInvitations,
}

/// Why a step of a key rotation does not fit a keyring.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum KeyStepError {
    /// The keyring is full.
    #[error("it has too many keys already")]
    TooManyKeys,
    /// The keyring lacks the new key.
    #[error("it does not have the new key yet")]
    NotAccepted,
    /// The new key does not encrypt yet.
    #[error("it does not use the new key yet")]
    NotInUse,
    /// The new key encrypts already, so it cannot be withdrawn.
    #[error("it uses the new key already")]
    InUse,
}

impl ClusterKey {
    /// A new key.
    pub fn generate() -> ClusterKey {
        ClusterKey(random())
    }

    /// Reads a key in the format of the key file.
    pub fn parse(text: &str) -> Option<ClusterKey> {
        let bytes = BASE64.decode(text.trim().as_bytes()).ok()?;
        Some(ClusterKey(bytes.try_into().ok()?))
    }

    /// The key in the format of the key file. It is a secret, only for the file and for the user who asked.
    pub fn to_base64(&self) -> String {
        BASE64.encode(&self.0)
    }

    /// The identifier of the key.
    pub fn id(&self) -> KeyId {
        KeyId(*self.derive("grapevine 2026 key id", "").first_chunk().expect("32 bytes have 8"))
    }

    /// Derives a key for one purpose in one cluster.
    pub(super) fn derive(&self, purpose: &str, cluster: &str) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new_derive_key(purpose);
        hasher.update(&self.0);
        hasher.update(cluster.as_bytes());
        hasher.finalize().into()
    }
}

impl fmt::Debug for ClusterKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ClusterKey({})", self.id())
    }
}

impl fmt::Display for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&HEXLOWER.encode(&self.0))
    }
}

impl fmt::Debug for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Keyring {
    /// A keyring whose first key seals. `None` if there are no keys.
    pub fn new(keys: Vec<ClusterKey>) -> Option<Keyring> {
        (!keys.is_empty()).then_some(Keyring(keys))
    }

    /// The keyring of a node without a key. Everyone knows this key, so it only separates clusters with different
    /// names. For loopback, or if a user has allowed it.
    pub fn insecure() -> Keyring {
        Keyring(vec![ClusterKey([0; 32])])
    }

    /// Reads a key file.
    pub fn load(path: &Path) -> Result<LoadedKeyring, KeyError> {
        let failed = |error: std::io::Error| match error.kind() {
            ErrorKind::NotFound => KeyError::Missing(path.to_owned()),
            _ => KeyError::Io { path: path.to_owned(), error },
        };
        let metadata = std::fs::metadata(path).map_err(failed)?;
        if metadata.len() > MAX_FILE {
            return Err(KeyError::TooMany(path.to_owned()));
        }
        let bytes = read_soon(path, MAX_FILE).map_err(failed)?;
        let keys = parse_lines(&bytes, path)?;
        if keys.len() > MAX_KEYS {
            return Err(KeyError::TooMany(path.to_owned()));
        }
        let keyring = Keyring::new(keys).ok_or_else(|| KeyError::Empty(path.to_owned()))?;
        Ok(LoadedKeyring { keyring, exposed: metadata.permissions().mode() & 0o027 != 0 })
    }

    /// Writes a new key file that only its owner can read.
    pub fn save_new(path: &Path, key: &ClusterKey) -> Result<(), KeyError> {
        let failed = |error: std::io::Error| match error.kind() {
            ErrorKind::AlreadyExists => KeyError::Exists(path.to_owned()),
            _ => KeyError::Io { path: path.to_owned(), error },
        };
        let mut file = private_file::options().create_new(true).open(path).map_err(failed)?;
        let text =
            format!("# grapevine cluster key {}; the same file belongs on every node\n{}\n", key.id(), key.to_base64());
        file.write_all(text.as_bytes()).and_then(|()| file.sync_all()).map_err(failed)
    }

    /// The content of a key file with these keys.
    pub(super) fn to_text(&self) -> String {
        let keys = self.0.iter().map(|key| format!("{}\n", key.to_base64()));
        format!("# the keys of the cluster; the same file belongs on every node\n{}", keys.collect::<String>())
    }

    /// Replaces a key file in one step. It keeps its owner, and only the owner can read it.
    pub fn save(&self, path: &Path) -> Result<(), KeyError> {
        let failed = |error: std::io::Error| KeyError::Io { path: path.to_owned(), error };
        // The file may be a link to the place where secrets are kept.
        private_file::replace(&path.canonicalize().map_err(failed)?, self.to_text().as_bytes()).map_err(failed)
    }

    /// The keyring after one step of an exchange. Each step keeps what the other members may still seal with.
    pub fn with_step(&self, step: KeyStep, key: &ClusterKey) -> Result<Keyring, KeyStepError> {
        let is_known = self.0.contains(key);
        let others = self.0.iter().filter(|other| *other != key).cloned();
        let keys = match step {
            KeyStep::Accept if is_known => self.0.clone(),
            KeyStep::Accept if self.0.len() == MAX_KEYS => return Err(KeyStepError::TooManyKeys),
            KeyStep::Accept => self.0.iter().chain([key]).cloned().collect(),
            KeyStep::SealWith if is_known => [key.clone()].into_iter().chain(others).collect(),
            KeyStep::SealWith => return Err(KeyStepError::NotAccepted),
            KeyStep::AcceptOnly if self.0.first() == Some(key) => vec![key.clone()],
            KeyStep::AcceptOnly => return Err(KeyStepError::NotInUse),
            KeyStep::Withdraw if self.0.first() == Some(key) => return Err(KeyStepError::InUse),
            KeyStep::Withdraw => others.collect(),
        };
        Ok(Keyring(keys))
    }

    /// The keys. The first one seals.
    pub fn keys(&self) -> &[ClusterKey] {
        &self.0
    }
}

fn parse_lines(bytes: &[u8], path: &Path) -> Result<Vec<ClusterKey>, KeyError> {
    let mut keys = Vec::new();
    for (index, line) in bytes.split(|&byte| byte == b'\n').enumerate() {
        let malformed = || KeyError::Malformed { path: path.to_owned(), line: index + 1 };
        let line = std::str::from_utf8(line).map_err(|_| malformed())?;
        let text = line.split('#').next().unwrap_or_default().trim();
        if !text.is_empty() {
            keys.push(ClusterKey::parse(text).ok_or_else(malformed)?);
        }
    }
    Ok(keys)
}

#[cfg(test)]
mod tests {
    use std::{assert_matches, fs};

    use super::*;

    /// At no moment of an exchange does a node seal with a key that another one does not accept, whatever order they are in.
    #[test]
    fn nodes_understand_each_other_after_each_step_of_an_exchange() {
        let (old, new) = (ClusterKey([1; 32]), ClusterKey([2; 32]));
        let mut all = Keyring(vec![old.clone()]);
        for step in [KeyStep::Accept, KeyStep::SealWith, KeyStep::AcceptOnly] {
            let next = all.with_step(step, &new).expect("the steps are in order");
            for (one, other) in [(&all, &next), (&next, &all)] {
                assert!(other.0.contains(&one.0[0]), "{step:?}");
            }
            assert_eq!(next.with_step(step, &new), Ok(next.clone()), "{step:?} can be repeated");
            all = next;
        }
        assert_eq!(all, Keyring(vec![new.clone()]));
        assert!(all.with_step(KeyStep::Withdraw, &new).is_err(), "a node always has a key");
        let before = Keyring(vec![old]);
        assert!(
            before.with_step(KeyStep::SealWith, &new).is_err() && before.with_step(KeyStep::AcceptOnly, &new).is_err()
        );
        let withdrawn =
            before.with_step(KeyStep::Accept, &new).and_then(|keys| keys.with_step(KeyStep::Withdraw, &new));
        assert_eq!(withdrawn, Ok(before));
    }

    #[test]
    fn a_key_file_is_read_back_and_not_overwritten() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("cluster.key");
        let key = ClusterKey::generate();
        Keyring::save_new(&path, &key).unwrap();
        let loaded = Keyring::load(&path).unwrap();
        assert_eq!((loaded.keyring.keys(), loaded.exposed), (&[key.clone()][..], false));
        assert_matches!(Keyring::save_new(&path, &key), Err(KeyError::Exists(_)));
        assert_ne!(key, ClusterKey::generate());
        assert!(!format!("{key:?}").contains(&key.to_base64()));
    }

    #[test]
    fn comments_blank_lines_and_order_are_kept_apart() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("cluster.key");
        let (new, old) = (ClusterKey::generate(), ClusterKey::generate());
        let text = format!("# ours\r\n\n  {}  # since May\r\n{}", new.to_base64(), old.to_base64());
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).unwrap();
        let loaded = Keyring::load(&path).unwrap();
        assert_eq!((loaded.keyring.keys(), loaded.exposed), (&[new, old][..], true));
        fs::set_permissions(&path, fs::Permissions::from_mode(0o440)).unwrap();
        assert!(!Keyring::load(&path).unwrap().exposed, "the mode of a Kubernetes Secret with fsGroup");
    }

    #[test]
    fn errors_name_the_file_and_the_line() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("cluster.key");
        assert!(Keyring::load(&path).unwrap_err().to_string().contains("grapevine key generate"));
        fs::write(&path, "# nothing\n").unwrap();
        assert_matches!(Keyring::load(&path), Err(KeyError::Empty(_)));
        for bad in ["secret", "AAAA", "\u{fffd}"] {
            fs::write(&path, format!("# one\n{}\n{bad}\n", ClusterKey([7; 32]).to_base64())).unwrap();
            let message = Keyring::load(&path).unwrap_err().to_string();
            assert!(message.contains("cluster.key, line 3") && !message.contains("BwcH"), "{message}");
        }
        fs::write(&path, [0xff, 0xfe]).unwrap();
        assert_matches!(Keyring::load(&path), Err(KeyError::Malformed { line: 1, .. }));
        fs::write(&path, format!("{}\n", ClusterKey([7; 32]).to_base64()).repeat(17)).unwrap();
        assert_matches!(Keyring::load(&path), Err(KeyError::TooMany(_)));
        assert_matches!(Keyring::load(dir.path()), Err(KeyError::Io { .. }));
    }
}
