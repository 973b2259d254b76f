//! PowerDNS's LUA records (TYPE65402). They contain scripts that compute answers, and are only stored and transferred here.

use super::{Name, RecordType, Zone};

impl RecordType {
    /// The type of a LUA record. It has no mnemonic here, so a zone file cannot add one by accident.
    pub const LUA: RecordType = RecordType(65402);
}

impl Zone {
    /// The names with LUA records, in canonical order.
    pub fn lua_names(&self) -> impl Iterator<Item = &Name> {
        self.scripts.iter()
    }
}

/// The warning about a name with LUA records.
pub fn lua_warning(owner: &Name) -> String {
    format!(
        "{owner} has a PowerDNS LUA record (TYPE65402), which is not executed here, so its answers are missing; replace it \
         with ordinary records, and with a CHECK record for ifurlup or ifportup"
    )
}
