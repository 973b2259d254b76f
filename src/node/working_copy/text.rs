//! A text that was saved to a zone file.

use std::sync::Arc;

use grapevine_dns::master::{Marker, ZoneFile};
use grapevine_dns::zone::{Change, Zone};
use grapevine_replication::FoundVersion;

use super::{BaseOffset, IncludeBases, UnknownBase};

/// A hash of all bytes of a zone file, including the files that it includes.
pub type TextHash = [u8; 32];

/// A zone file without errors.
#[derive(Clone, Debug)]
pub struct Text {
    /// Its bytes.
    pub hash: TextHash,
    /// The version that it was made from, according to the file.
    pub marker: Option<Marker>,
    /// The zone in the file. Most files have no text under way, so its place is kept small.
    pub zone: Box<Zone>,
}

impl Text {
    /// The text of a file with this hash. A record that the main file has only for another TTL ends with the shared one,
    /// but not with its `$INCLUDE`.
    pub fn of(file: &ZoneFile, hash: TextHash, bases: &IncludeBases) -> Text {
        let ended = file.unused_exclusions().into_iter().filter(|_| bases.are_all_in(file));
        let ended = Vec::from_iter(ended.map(Change::Remove));
        let zone = if ended.is_empty() { file.zone().clone() } else { file.zone().preview(&ended) };
        Text { hash, marker: file.marker(), zone: Box::new(zone) }
    }
}

/// How a text arrived in its place.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Arrival {
    /// It was there when the node first read the file after its start.
    Found,
    /// It was written after the node last read the file.
    Written,
    /// The zone directory is a link, and the link now points to another directory.
    Switched,
}

/// A text with the details for the history.
#[derive(Clone, Debug)]
pub struct SavedText {
    /// The text.
    pub text: Text,
    /// How it arrived.
    pub arrival: Arrival,
    /// The file's name.
    pub file: String,
    /// The owner of the file.
    pub who: String,
    /// How the bases of its included files differ from that of the main file, see [`super::IncludeBases::offset`].
    pub offset: Result<BaseOffset, UnknownBase>,
    /// The version that its marker names, once a search has found it.
    pub found: Option<Arc<FoundVersion>>,
}

impl SavedText {
    /// A text without an author or included files.
    pub fn new(text: Text, arrival: Arrival) -> SavedText {
        SavedText {
            text,
            arrival,
            file: String::new(),
            who: String::new(),
            offset: Ok(BaseOffset::default()),
            found: None,
        }
    }

    /// A known text that must be checked again.
    pub(super) fn again(text: Text) -> Box<SavedText> {
        Box::new(SavedText::new(text, Arrival::Found))
    }
}
