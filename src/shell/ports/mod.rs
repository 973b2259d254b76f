//! How the tasks of the daemon reach each other: the newest zones, the node's status, and requests with their answers.

mod credential_check;
mod published;
mod requests;
mod views;

pub use credential_check::CredentialCheck;
pub use published::{Published, PublishedZones};
pub use requests::{
    BackupRequest, CommandRequest, DecisionRequest, FilesHandle, FirstText, HistoryRequest, IncomingInquiry,
    InspectionRequest, OutgoingInquiry, SettleRequest, VersionRequest,
};
pub use views::{RecentView, ViewReply, Views};

/// Replaces a value, and notifies its receivers only if it differs.
pub fn publish<T: PartialEq>(sender: &tokio::sync::watch::Sender<T>, value: T) {
    sender.send_if_modified(|known| std::mem::replace(known, value) != *known);
}
