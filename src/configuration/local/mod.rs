//! Local names: records for names outside the cluster's zones, local-only domains, and the names of devices.
//!
//! They are answered before blocking and without an upstream, and only to clients that may resolve. `table` has the replicated rows,
//! `edit` changes them, `index` prepares them for queries, and `lookup` finds the closest rule. `device_names` assigns names to devices.

mod device_names;
mod edit;
mod index;
mod lookup;
mod table;
#[cfg(test)]
mod tests;

pub use device_names::{DeviceName, DeviceRecords, NameRefusal, assign_device_names, device_records, lease_changes};
pub use edit::{
    LocalDraft, LocalEdit, LocalRefusal, MAX_ADDED_RECORDS, check_local_record, check_undo, statements_of_undo,
};
pub use index::LocalNames;
pub use lookup::{LocalMatch, LocalSettings, LocalSource, has_addresses, is_exception};
pub use table::{DEFAULT_TTL, DomainMode, Lease, LocalDomain, LocalRecord, LocalStatement};
