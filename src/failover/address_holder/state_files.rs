//! The files in the data directory about service addresses.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::net::IpAddr;
use std::path::PathBuf;

use grapevine_io::private_file;

use super::holder_state::DrainError;

/// An empty file that exists during a persistent drain.
const DRAINED: &str = "drained";
/// Releases before 0.2.0 have a line there for each virtual IP: the address, and the name of a node in its LAN.
const LAN_ADDRESSES: &str = "lan-addresses";

/// The files of one node. All methods block.
#[derive(Clone, Debug, Default)]
pub struct StateFiles(pub(super) PathBuf);

impl StateFiles {
    pub(super) fn is_drained(&self) -> bool {
        self.0.join(DRAINED).exists()
    }

    pub(super) fn set_drained(&self, is_drained: bool) -> Result<(), DrainError> {
        let path = self.0.join(DRAINED);
        let changed = if is_drained {
            private_file::options().create(true).truncate(true).open(&path).map(drop)
        } else {
            fs::remove_file(&path)
        };
        let verb = if is_drained { "create" } else { "remove" };
        let sync = |()| File::open(&self.0)?.sync_all();
        match changed {
            Err(error) if !is_drained && error.kind() == ErrorKind::NotFound => Ok(()),
            changed => changed.and_then(sync).map_err(|error| DrainError::Marker { verb, path, error }),
        }
    }

    /// The virtual IPs that a release before 0.2.0 knew, each with a node in its LAN.
    pub fn lan_addresses(&self) -> BTreeMap<IpAddr, String> {
        let text = fs::read_to_string(self.0.join(LAN_ADDRESSES)).unwrap_or_default();
        let entries = text.lines().filter_map(|line| line.split_once(' '));
        entries.filter_map(|(address, member)| Some((address.parse().ok()?, member.to_owned()))).collect()
    }

    /// Removes those, once the cluster has stored their kind.
    pub fn remove_lan_addresses(&self) {
        // If it stays, it is removed after the next start.
        let _ = fs::remove_file(self.0.join(LAN_ADDRESSES));
    }
}
