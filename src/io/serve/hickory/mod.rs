//! Request handlers for hickory-server: one for incoming NOTIFY messages, and one with which its `Server` answers from a snapshot.

mod notify;
mod snapshot;

pub(super) use notify::answer_notify;
pub use snapshot::SnapshotHandler;

use hickory_server::proto::op::{Header, HeaderCounts, Metadata, ResponseCode};
use hickory_server::server::{Request, ResponseInfo};

/// The result that a handler reports if it has sent no response.
fn unanswered(request: &Request) -> ResponseInfo {
    let mut metadata = Metadata::response_from_request(&request.metadata);
    metadata.response_code = ResponseCode::ServFail;
    Header { metadata, counts: HeaderCounts::default() }.into()
}
