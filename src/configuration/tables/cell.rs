//! A cell is one value of one field of a row. It is the unit of replication.
//!
//! Each cell is a key in the metazone's observed-remove set, so it shares the batches, version vectors and durability of zones,
//! and one batch can change rows and the list of zones together. The key is below `ext`, which is never served, and has a
//! private type. Nodes that do not know it store it and pass it on.

use std::sync::LazyLock;

use data_encoding::{BASE64_NOPAD, HEXLOWER};
use grapevine_dns::codec;
use grapevine_dns::zone::{Name, Rdata, RecordKey, RecordType, metazone_name, wire_parent};
use serde::{Deserialize, Serialize};

use super::kind::{Schema, Secrecy};
use crate::encryption::{KeySealer, without_credentials};

/// In the range for private use (RFC 6895 §3.1).
const CELL: RecordType = RecordType(65_400);
/// The field whose cell says that a row exists, or that it was removed.
pub(crate) const PRESENCE: &str = "";
/// The most bytes of a name in an [`Author`].
const MAX_NAME: usize = 128;

static ROWS: LazyLock<Name> = LazyLock::new(|| format!("rows.ext.{}", metazone_name()).parse().expect("a name"));

/// The author of a change.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct Author {
    /// The time in milliseconds since 1970. 0 if the author is unknown.
    pub at_ms: u64,
    /// The node that accepted the change.
    pub node: String,
    /// The user or the token. Empty if the node did not know the user.
    pub who: String,
}

impl Author {
    /// Shortens the names, and replaces their control characters.
    pub fn new(at_ms: u64, node: &str, who: &str) -> Author {
        let legible = |name: &str| name[..name.floor_char_boundary(MAX_NAME)].replace(char::is_control, "?");
        Author { at_ms, node: legible(node), who: legible(who) }
    }
}

/// The place of a value in a row. Concurrent writes leave several cells in one register.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Register {
    pub(super) instance: String,
    pub(crate) field: String,
    /// The element in JSON, if the field is a list.
    pub(crate) element: Option<String>,
}

impl Register {
    pub(crate) fn new(instance: &str, field: &str, element: Option<String>) -> Register {
        Register { instance: instance.to_owned(), field: field.to_owned(), element }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Cell {
    pub(crate) register: Register,
    /// The value in JSON, or the position of an element. `None` is a tombstone.
    pub(crate) value: Option<String>,
    pub(crate) author: Author,
    /// The values that this cell overrides although its batch has not removed them. An entry for its own value means that its
    /// author has restored that value in spite of the entry.
    pub(crate) overrides: Vec<Override>,
    /// Whether the cell is translated from an old form.
    #[serde(skip)]
    pub(crate) is_old: bool,
    /// The digest of that old form, if it is a single record.
    #[serde(skip)]
    pub(crate) old_record: [u8; 8],
}

/// The digests of a value and of the author of the change that replaced it.
pub(super) type Override = ([u8; 8], [u8; 8]);

/// The stored form. A later release may change the body, under another format number.
#[derive(Serialize, Deserialize)]
struct Envelope {
    key: String,
    format: u8,
    #[serde(with = "serde_bytes")]
    body: Vec<u8>,
}

const PLAIN: u8 = 0;
const SEALED: u8 = 1;

/// Why a stored cell cannot be read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Unreadable {
    /// No cluster key decrypts it.
    Locked,
    /// It is from a later release.
    Later,
}

impl Cell {
    pub(crate) fn digest(&self) -> [u8; 8] {
        digest(&self.value)
    }

    /// Whether the cell only repeats a value from the zone `rpz`. Nodes can copy a row concurrently, so every change wins over it.
    pub(crate) fn is_copy(&self) -> bool {
        !self.is_old && self.author.node.is_empty()
    }

    pub(super) fn secrecy(&self, schema: &Schema) -> Secrecy {
        let has_secret =
            || self.value.iter().chain(&self.register.element).any(|text| without_credentials(text) != *text);
        match schema.field(&self.register.field).map(|field| field.secrecy) {
            Some(Secrecy::Sealed) => Secrecy::Sealed,
            Some(Secrecy::SealedUrls) if has_secret() => Secrecy::SealedUrls,
            _ => Secrecy::Plain,
        }
    }

    /// The stored form, which is the same on all nodes. `None` if it should be sealed, and the cluster has no key.
    pub(crate) fn encode(&self, schema: &Schema, key: &str, sealer: Option<&KeySealer>) -> Option<RecordKey> {
        let plain = codec::encode(self);
        let (format, body) = match sealer {
            Some(sealer) => (SEALED, sealer.seal_text(&BASE64_NOPAD.encode(&plain))?.into_bytes()),
            None => (PLAIN, plain),
        };
        // Each element has a name of its own, so the size of a list does not affect the cost of storing a change.
        let element = self.register.element.as_deref().map(without_credentials);
        let label = HEXLOWER.encode(&blake3::hash(&codec::encode(&(key, element))).as_bytes()[..10]);
        let owner = ROWS.child(schema.table.as_bytes()).and_then(|table| table.child(label.as_bytes()));
        let rdata = Rdata::new(codec::encode(&Envelope { key: key.to_owned(), format, body }));
        Some(RecordKey { owner: owner.expect("short labels"), rtype: CELL, rdata })
    }

    pub(super) fn decode(record: &RecordKey, sealer: &KeySealer) -> Result<Cell, Unreadable> {
        let Envelope { format, body, .. } = envelope(record).ok_or(Unreadable::Later)?;
        let plain = match format {
            PLAIN => body,
            SEALED => {
                let opened = std::str::from_utf8(&body).ok().and_then(|text| sealer.open_text(text));
                BASE64_NOPAD.decode(opened.ok_or(Unreadable::Locked)?.as_bytes()).map_err(|_| Unreadable::Later)?
            }
            _ => return Err(Unreadable::Later),
        };
        codec::decode(&plain).map_err(|_| Unreadable::Later)
    }
}

pub(crate) fn digest(value: &impl Serialize) -> [u8; 8] {
    *blake3::hash(&codec::encode(value)).as_bytes().first_chunk().expect("32 bytes have 8")
}

fn envelope(record: &RecordKey) -> Option<Envelope> {
    codec::decode(record.rdata.as_wire()).ok().filter(|_| is_cell(record))
}

/// The key of the row that a cell belongs to.
pub(super) fn envelope_key(record: &RecordKey) -> Option<String> {
    envelope(record).map(|envelope| envelope.key)
}

pub(crate) fn is_cell(record: &RecordKey) -> bool {
    record.rtype == CELL
}

pub(super) fn is_sealed(record: &RecordKey) -> bool {
    envelope(record).is_some_and(|envelope| envelope.format == SEALED)
}

/// The name of the table that a name of the metazone belongs to.
pub(super) fn table_at(owner: &[u8]) -> Option<&str> {
    let table = wire_parent(owner).filter(|table| wire_parent(table) == Some(ROWS.as_wire()))?;
    std::str::from_utf8(table.get(1..=usize::from(table[0]))?).ok()
}
