//! The source of an edit: its author, its note, and the kind of its change. It is a part of the batch, so it is stored and
//! replicated with the edit.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::ChangeKind;

/// The most bytes of each text in an [`EditSource`], so that a small edit still fits a datagram.
pub const MAX_SOURCE_TEXT: usize = 128;

/// Where an edit comes from. `source_format.rs` has its encoding.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EditSource {
    /// The way by which it reached the node.
    pub origin: EditOrigin,
    /// The kind of its change.
    pub kind: ChangeKind,
    /// The user or program, as far as the node could tell. May be empty.
    pub who: String,
    /// The name of the node that accepted it.
    pub node: String,
    /// Free text for the history, such as a file or a reason.
    pub note: String,
    /// Identifies the client's request, so that a repeated one is not executed twice.
    pub request: Option<ClientRequest>,
    /// Whether the edit is encoded without its kind. The node that accepts the edit decides.
    pub is_legacy: bool,
}

/// A request id chosen by a client, with a hash of the request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ClientRequest {
    /// The id, of at most [`MAX_SOURCE_TEXT`] bytes.
    pub id: String,
    /// A hash of the request. The same id with another request is a mistake, not a repetition.
    pub hash: [u8; 8],
}

impl EditSource {
    /// An edit without further information.
    pub fn new(origin: EditOrigin) -> EditSource {
        let kind = match origin {
            EditOrigin::File | EditOrigin::Update | EditOrigin::Api => ChangeKind::User,
            EditOrigin::System | EditOrigin::Transfer => ChangeKind::Automatic,
        };
        let (who, node, note, request) = Default::default();
        EditSource { origin, kind, who, node, note, request, is_legacy: true }
    }

    /// The source of an edit that a node makes by itself.
    pub fn system(note: impl Into<String>) -> EditSource {
        EditSource { note: note.into(), ..EditSource::new(EditOrigin::System) }
    }

    /// The [copy id](grapevine_dns::master::Marker::copy_id) of the saved file that made the edit. Peers know no field for it, so it
    /// travels as the hash of a request.
    pub fn copy_id(&self) -> Option<[u8; 8]> {
        self.request.as_ref().filter(|_| self.origin == EditOrigin::File).map(|request| request.hash)
    }

    /// The same with this note, if the user has given none.
    pub fn or_noted(self, note: String) -> EditSource {
        if self.note.is_empty() { EditSource { note, ..self } } else { self }
    }

    pub(super) fn is_bounded(&self) -> bool {
        let request = self.request.iter().map(|request| &request.id);
        let texts = [&self.who, &self.node, &self.note].into_iter().chain(request);
        texts.into_iter().all(|text| text.len() <= MAX_SOURCE_TEXT)
    }
}

/// The way by which an edit reached the node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum EditOrigin {
    /// A zone file was saved.
    File,
    /// A dynamic update message (RFC 2136).
    Update,
    /// The control interface or the command line.
    Api,
    /// The node itself, for the metazone or a new zone.
    System,
    /// A transfer from a primary outside the cluster.
    Transfer,
}

impl fmt::Display for EditOrigin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            EditOrigin::File => "file",
            EditOrigin::Update => "update",
            EditOrigin::Api => "api",
            EditOrigin::System => "system",
            EditOrigin::Transfer => "transfer",
        })
    }
}
