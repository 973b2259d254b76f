//! How the tasks of the daemon reach each other: the newest zones, the node's status, and requests with their answers.

mod credential_check;
mod device_lookup;
mod files;
mod published;
mod requests;
mod status;

pub use credential_check::CredentialCheck;
pub use device_lookup::{DeviceLookup, DevicesAtRest};
pub use files::{BarrierRequest, DecisionRequest, FilesHandle, FirstText, SharingPort, SharingRequest, Stopped};
pub use published::{Published, PublishedZones};
pub use requests::{
    BackupRequest, CommandRequest, HistoryRequest, IncomingInquiry, InspectionRequest, OutgoingInquiry, VersionRequest,
    exchange, inspect, read_history,
};
pub use status::{RecentStatus, StatusHandle, StatusRequest, StatusScope};

/// Replaces a value, and notifies its receivers only if it differs.
pub fn publish<T: PartialEq>(sender: &tokio::sync::watch::Sender<T>, value: T) {
    sender.send_if_modified(|known| std::mem::replace(known, value) != *known);
}
