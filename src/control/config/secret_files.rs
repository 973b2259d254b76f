//! The files in which a node has keys, passwords and data about clients.

use std::path::PathBuf;

use super::{Config, FIRST_SETTINGS};

/// The private entries of the data directory. Users may keep blocklists and zone files beside them.
const IN_DATA: [&str; 4] = ["grapevine.redb", "access.json", "queries", "texts"];

/// Its other entries there. They have no secrets, but decide what the node does.
const OTHERS_IN_DATA: [&str; 9] = [
    "bases",
    "drained",
    "grapevine.lock",
    "lan-addresses",
    "lan-interface",
    "list-files.json",
    "peers",
    "restored",
    "root-keys",
];

impl Config {
    /// The files and directories that the node keeps in its data directory.
    pub fn data_files(&self) -> impl Iterator<Item = PathBuf> {
        IN_DATA.iter().chain(&OTHERS_IN_DATA).map(|entry| self.data.join(entry))
    }

    /// These files and directories are never a source of a blocklist or a zone.
    pub fn secret_files(&self) -> Vec<PathBuf> {
        let routers = self.bgp.neighbours.iter().filter_map(|router| router.password.as_ref());
        let named = self.gossip.key_file.iter().chain(self.dns.tls.iter().map(|tls| &tls.key));
        let own =
            IN_DATA.map(|entry| self.data.join(entry)).into_iter().chain([self.data.with_file_name(FIRST_SETTINGS)]);
        named
            .chain(self.text.as_ref().map(|file| &file.path))
            .chain(routers)
            .chain(&self.leases)
            .cloned()
            .chain(own)
            .collect()
    }
}
