//! The record that a node is in a cluster and has private zones, kept where it survives the loss of the store.
//!
//! One copy is a file in the data directory. The other belongs to the zone directory, because that has the files that must not
//! start a new cluster. There it is an extended attribute, which Git, `cp -r` and directory listings do not see, or a hidden file
//! if the file system has no such attributes.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::{fs, io};

use grapevine_dns::zone::Name;
use rustix::fs::{XattrFlags, getxattr, removexattr, setxattr};

use crate::private_file;

const IN_DATA: &str = "peers";
const ATTRIBUTE: &str = "user.grapevine.peers";
const IN_ZONES: &str = ".grapevine-peers";
/// The most addresses. One live member is enough, and ext4 has 4 KiB for all attributes of a directory.
const MAX_PEERS: usize = 32;
const MAX_BYTES: usize = 4096;
/// The line of a signed zone begins with this.
const SIGNED: &str = "signed ";
/// The line of a private zone begins with this.
const PRIVATE: &str = "private ";

/// The cluster information that a node has without its store.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct KnownCluster {
    /// The gossip addresses of the other members.
    pub peers: Vec<SocketAddr>,
    /// The zones that the cluster signs.
    pub signed: Vec<Name>,
    /// The private zones. A file that the node does not write, such as a shared one, has no marker that says so.
    pub private: BTreeSet<Name>,
}

/// The record of one node: a line with the names of the cluster and the node, then a line for each peer's gossip address and
/// for each signed or private zone.
#[derive(Clone, Debug)]
pub struct PeerRecord {
    data: PathBuf,
    zones: PathBuf,
    /// The first line. Of a record that was copied from another node, only the private zones count.
    owner: String,
}

impl PeerRecord {
    /// The record of a node with these directories.
    pub fn new(cluster: &str, node: &str, data: &Path, zones: &Path) -> PeerRecord {
        PeerRecord { data: data.to_owned(), zones: zones.to_owned(), owner: format!("{cluster} {node}") }
    }

    /// The record. Empty if the node had neither peers nor private zones.
    pub fn read(&self) -> KnownCluster {
        let copies =
            [fs::read(self.data.join(IN_DATA)).ok(), self.attribute(), fs::read(self.zones.join(IN_ZONES)).ok()];
        let texts = || copies.iter().flatten().filter_map(|bytes| std::str::from_utf8(bytes).ok());
        let private = texts().flat_map(str::lines).filter_map(|line| line.strip_prefix(PRIVATE)?.parse().ok());
        KnownCluster { private: private.collect(), ..texts().find_map(|text| self.parse(text)).unwrap_or_default() }
    }

    fn attribute(&self) -> Option<Vec<u8>> {
        let mut bytes = [0; MAX_BYTES];
        let length = getxattr(&self.zones, ATTRIBUTE, &mut bytes[..]).ok()?;
        Some(bytes[..length].to_vec())
    }

    fn parse(&self, text: &str) -> Option<KnownCluster> {
        let mut lines = text.lines();
        lines.next().filter(|owner| *owner == self.owner)?;
        let peers: Vec<SocketAddr> = lines.clone().filter_map(|line| line.parse().ok()).take(MAX_PEERS).collect();
        let signed = lines.filter_map(|line| line.strip_prefix(SIGNED)?.parse().ok()).collect();
        (!peers.is_empty()).then_some(KnownCluster { peers, signed, private: BTreeSet::new() })
    }

    /// Writes the record, or removes an empty one. If one copy fails, the other is still written.
    pub fn write(&self, KnownCluster { peers, signed, private }: &KnownCluster) -> io::Result<()> {
        if peers.is_empty() && private.is_empty() {
            // Most nodes without peers never had a record.
            let _ = (fs::remove_file(self.data.join(IN_DATA)), fs::remove_file(self.zones.join(IN_ZONES)));
            let _ = removexattr(&self.zones, ATTRIBUTE);
            return Ok(());
        }
        let signed = signed.iter().map(|origin| format!("{SIGNED}{origin}"));
        let zones = signed.chain(private.iter().map(|origin| format!("{PRIVATE}{origin}")));
        let lines: Vec<String> = peers.iter().take(MAX_PEERS).map(ToString::to_string).chain(zones).collect();
        let text = format!("{}\n{}\n", self.owner, lines.join("\n"));
        let in_data = replace(&self.data.join(IN_DATA), &text, 0o600);
        if text.len() <= MAX_BYTES && setxattr(&self.zones, ATTRIBUTE, text.as_bytes(), XattrFlags::empty()).is_ok() {
            return in_data;
        }
        let _ = removexattr(&self.zones, ATTRIBUTE);
        in_data.and(replace(&self.zones.join(IN_ZONES), &text, 0o666))
    }
}

/// Replaces a file as a whole, unless it has this text.
fn replace(path: &Path, text: &str, mode: u32) -> io::Result<()> {
    if fs::read(path).is_ok_and(|old| old == text.as_bytes()) {
        return Ok(());
    }
    let written = private_file::replace_with_mode(path, text.as_bytes(), mode);
    written.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_record_survives_the_loss_of_either_directory_and_counts_only_for_its_node() {
        for (lost, zones) in [(0, 1), (1, 1), (0, 1000)] {
            let signed = (0..zones).map(|number| format!("z{number}.example.").parse().expect("a name")).collect();
            let peers = KnownCluster { peers: vec![([192, 0, 2, 2], 7946).into()], signed, private: BTreeSet::new() };
            let directories = [0, 1].map(|_| tempfile::tempdir().expect("a directory"));
            let record = |node| PeerRecord::new("home", node, directories[0].path(), directories[1].path());
            record("ns1").write(&peers).expect("it can be written");
            fs::remove_dir_all(directories[lost].path()).expect("it is ours");
            assert_eq!((record("ns1").read(), record("ns9").read()), (peers, KnownCluster::default()));
            record("ns1").write(&KnownCluster::default()).expect("it can be removed");
            assert_eq!(record("ns1").read(), KnownCluster::default());
        }
    }
}
