//! The journal of one node: in memory, and in a file that is written rarely.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use grapevine_configuration::access::{Credential, CredentialKind, CredentialUse, RefusalReason, RefusedAttempts};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

use super::refusals::Refusals;
use crate::host::{spawn_blocking, wall_ms};
use crate::private_file;

/// The file in the data directory.
const FILE: &str = "access.json";
/// How often the file is written at most. A crash loses the uses since then.
const WRITE_EVERY: Duration = Duration::from_mins(1);
/// The most credentials whose last use is kept: more than a cluster can have. Only those that exist are ever added.
const MAX_USES: usize = 4096;
/// The most bytes of a text from outside.
const MAX_TEXT: usize = 512;

/// The journal.
#[derive(Debug, Default)]
pub struct AuditJournal(Mutex<Noted>);

#[derive(Debug, Default)]
struct Noted {
    uses: BTreeMap<Credential, (u64, IpAddr)>,
    refusals: Refusals,
    /// Whether the file lacks something.
    is_new: bool,
}

/// An attempt that was refused.
#[derive(Clone, Debug)]
pub struct RefusedClient {
    /// The reason.
    pub reason: RefusalReason,
    /// The address of the client.
    pub client: IpAddr,
    /// The name of its token or key. Never a secret.
    pub credential: Option<String>,
    /// The operation that the client requested.
    pub wanted: String,
    /// The command that would permit it.
    pub advice: Option<String>,
}

/// The content of the file. Later releases may add fields.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct AuditFile {
    uses: Vec<CredentialUse>,
    refused: Vec<RefusedAttempts>,
}

impl AuditJournal {
    /// Reads what an earlier run has written in the data directory. A file that cannot be read is left out with a warning,
    /// because nothing depends on it.
    pub fn open(data: &Path) -> AuditJournal {
        let path = data.join(FILE);
        let file = fs::read(&path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)).unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                tracing::warn!(%error, path = %path.display(), "the last uses of tokens and keys cannot be read, and begin anew");
            }
            AuditFile::default()
        });
        let uses = file.uses.into_iter().take(MAX_USES).map(|used| (used.credential, (used.at_ms, used.client)));
        let refusals = Refusals::new(file.refused);
        AuditJournal(Mutex::new(Noted { uses: uses.collect(), refusals, is_new: false }))
    }

    /// Notes that a client was let in.
    pub fn used(&self, kind: CredentialKind, name: &str, client: IpAddr) {
        let (credential, mut noted) = (Credential { kind, name: name.to_owned() }, self.0.lock());
        if noted.uses.len() >= MAX_USES && !noted.uses.contains_key(&credential) {
            let oldest =
                noted.uses.iter().min_by_key(|(_, (at_ms, _))| *at_ms).map(|(credential, _)| credential.clone());
            oldest.map(|oldest| noted.uses.remove(&oldest));
        }
        noted.uses.insert(credential, (wall_ms(), client.to_canonical()));
        noted.is_new = true;
    }

    /// Notes that a client was refused.
    pub fn refused(&self, refusal: RefusedClient) {
        let RefusedClient { reason, client, credential, wanted, advice } = refusal;
        let now_ms = wall_ms();
        let mut noted = self.0.lock();
        noted.refusals.note(RefusedAttempts {
            reason,
            client: Some(client.to_canonical()),
            credential: credential.map(bounded),
            count: 1,
            first_ms: now_ms,
            last_ms: now_ms,
            wanted: bounded(wanted),
            // A command that is cut off could permit something else.
            advice: advice.filter(|advice| advice.len() <= 2 * MAX_TEXT),
        });
        noted.is_new = true;
    }

    /// The last use of each credential.
    pub fn uses(&self) -> Vec<CredentialUse> {
        let noted = self.0.lock();
        let used = |(credential, &(at_ms, client)): (&Credential, &(u64, IpAddr))| CredentialUse {
            credential: credential.clone(),
            at_ms,
            client,
        };
        noted.uses.iter().map(used).collect()
    }

    /// The refused attempts, the newest first.
    pub fn refusals(&self) -> Vec<RefusedAttempts> {
        self.0.lock().refusals.list(wall_ms())
    }

    /// Writes the file if it lacks something.
    fn write(&self, data: &Path) -> io::Result<()> {
        if !std::mem::take(&mut self.0.lock().is_new) {
            return Ok(());
        }
        let file = AuditFile { uses: self.uses(), refused: self.refusals() };
        let text = serde_json::to_vec(&file)?;
        private_file::replace(&data.join(FILE), &text).inspect_err(|_| {
            // The next attempt writes it.
            self.0.lock().is_new = true;
        })
    }
}

/// Writes the journal to the data directory from time to time, and at the stop.
pub async fn keep(journal: Arc<AuditJournal>, data: PathBuf, stop: CancellationToken) {
    let mut is_told = false;
    loop {
        let is_last = stop.run_until_cancelled(tokio::time::sleep(WRITE_EVERY)).await.is_none();
        let (journal, directory) = (Arc::clone(&journal), data.clone());
        let written = spawn_blocking(move || journal.write(&directory)).await;
        let written = written.unwrap_or_else(|error| Err(io::Error::other(error)));
        match written {
            Ok(()) => is_told = false,
            Err(error) if !std::mem::replace(&mut is_told, true) => {
                let path = data.join(FILE);
                tracing::warn!(%error, path = %path.display(), "the last uses of tokens and keys are only in memory");
            }
            Err(_) => {}
        }
        if is_last {
            return;
        }
    }
}

/// Untrusted text, prepared for display.
fn bounded(text: String) -> String {
    let mut shown: String = text.chars().take(MAX_TEXT).flat_map(legible).collect();
    if text.chars().nth(MAX_TEXT).is_some() {
        shown.push('…');
    }
    shown
}

/// A character as it may be printed to a terminal.
fn legible(letter: char) -> Vec<char> {
    if letter.is_control() { letter.escape_default().collect() } else { vec![letter] }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(wanted: &str) -> RefusedClient {
        RefusedClient {
            reason: RefusalReason::UnknownToken,
            client: [192, 0, 2, 1].into(),
            credential: None,
            wanted: wanted.to_owned(),
            advice: None,
        }
    }

    #[test]
    fn the_journal_survives_a_restart() {
        let directory = tempfile::tempdir().expect("a directory");
        let journal = AuditJournal::open(directory.path());
        journal.used(CredentialKind::Token, "ci", [192, 0, 2, 1].into());
        journal.used(CredentialKind::Token, "ci", [192, 0, 2, 2].into());
        journal.refused(refusal("POST /v1/drain"));
        journal.write(directory.path()).expect("it can be written");
        let again = AuditJournal::open(directory.path());
        assert_eq!((again.uses(), again.refusals()), (journal.uses(), journal.refusals()));
        assert_eq!(again.uses()[0].client, IpAddr::from([192, 0, 2, 2]));
        for broken in ["", "{", "[]", r#"{"uses": 7}"#] {
            fs::write(directory.path().join(FILE), broken).expect("it is ours");
            assert!(AuditJournal::open(directory.path()).uses().is_empty(), "{broken}");
        }
        fs::write(directory.path().join(FILE), r#"{"later": 1}"#).expect("it is ours");
        assert!(AuditJournal::open(directory.path()).refusals().is_empty());
        journal.used(CredentialKind::Key, "k.", [192, 0, 2, 2].into());
        assert!(journal.write(&directory.path().join("missing")).is_err());
        journal.write(directory.path()).expect("it is tried again");
        assert_eq!(AuditJournal::open(directory.path()).uses().len(), 2);
    }

    #[test]
    fn texts_of_clients_are_short_and_control_no_terminal() {
        let journal = AuditJournal::default();
        journal.refused(refusal(&format!("GET /\u{1b}[2J{}", "x".repeat(100_000))));
        let wanted = &journal.refusals()[0].wanted;
        assert!(wanted.starts_with("GET /\\u{1b}[2J") && wanted.len() < 2 * MAX_TEXT, "{wanted}");
    }

    #[test]
    fn the_golden_journal() {
        let credential = Credential { kind: CredentialKind::Key, name: "acme.".to_owned() };
        let client = IpAddr::from([192, 0, 2, 17]);
        let refused = RefusedAttempts {
            reason: RefusalReason::WrongSignature,
            client: None,
            credential: None,
            count: 300,
            first_ms: 1,
            last_ms: 2,
            wanted: String::new(),
            advice: None,
        };
        let file = AuditFile { uses: vec![CredentialUse { credential, at_ms: 7, client }], refused: vec![refused] };
        let mut golden = grapevine_dns::codec::golden::Golden::lasting("audit");
        golden.text("AuditFile", &serde_json::to_string(&file).expect("it is JSON"));
        golden.check();
    }
}
