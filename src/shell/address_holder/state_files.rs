//! The files in the data directory through which a drain and the known LAN addresses outlast a restart.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use super::holder_state::DrainError;

/// An empty file that exists during a persistent drain.
const DRAINED: &str = "drained";
/// A line for each virtual IP: the address, and the name of a node in its LAN.
const LAN_ADDRESSES: &str = "lan-addresses";

/// The files of one node. All methods block.
#[derive(Clone, Debug)]
pub struct StateFiles(PathBuf);

impl StateFiles {
    /// The files in this data directory.
    pub fn new(data: &Path) -> StateFiles {
        StateFiles(data.to_owned())
    }

    pub(super) fn is_drained(&self) -> bool {
        self.0.join(DRAINED).exists()
    }

    pub(super) fn set_drained(&self, is_drained: bool) -> Result<(), DrainError> {
        let path = self.0.join(DRAINED);
        let changed = if is_drained { File::create(&path).map(drop) } else { fs::remove_file(&path) };
        let verb = if is_drained { "create" } else { "remove" };
        match changed {
            Err(error) if !is_drained && error.kind() == ErrorKind::NotFound => Ok(()),
            changed => changed.and_then(|()| self.sync()).map_err(|error| DrainError::Marker { verb, path, error }),
        }
    }

    /// The LAN addresses. The members' reports replace those that cannot be read.
    pub fn lan_addresses(&self) -> BTreeMap<IpAddr, String> {
        let text = fs::read_to_string(self.0.join(LAN_ADDRESSES)).unwrap_or_default();
        let entries = text.lines().filter_map(|line| line.split_once(' '));
        entries.filter_map(|(address, member)| Some((address.parse().ok()?, member.to_owned()))).collect()
    }

    /// Replaces the LAN addresses.
    pub fn set_lan_addresses(&self, addresses: &BTreeMap<IpAddr, String>) -> io::Result<()> {
        let (path, new) = (self.0.join(LAN_ADDRESSES), self.0.join(format!("{LAN_ADDRESSES}.new")));
        let mut file = File::create(&new)?;
        addresses.iter().try_for_each(|(address, member)| writeln!(file, "{address} {member}"))?;
        file.sync_all()?;
        fs::rename(new, path).and_then(|()| self.sync())
    }

    fn sync(&self) -> io::Result<()> {
        File::open(&self.0)?.sync_all()
    }
}
