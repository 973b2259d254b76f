//! The change that an edit belongs to: its id, its kind, and the change that it undoes.
//!
//! A change is everything that one command did. Its edits carry its id in their request ids: `set:ID` if they were made atomically,
//! and `part:NONCE:ID` if they were made one after another. The id of a single edit derives from its dot.

use data_encoding::HEXLOWER;
use grapevine_dns::codec;
use grapevine_dns::zone::{Change, Name, metazone_name};

use crate::{Cause, ChangeKind, ClientRequest, EditSource, HistoryEntry};

/// The prefix for the edits of an atomic change.
const SET: &str = "set:";
/// The prefix for the edits of a change that takes several requests. The nonce keeps them from counting as retries.
const PART: &str = "part:";

/// The DNSSEC step that signs a secondary zone, or one that was signed elsewhere.
pub const TAKEN_OVER: &str = "taken over";

/// The hash of a change's id. The history is indexed by it, and an undo carries it as the hash of its request.
pub type ChangeKey = [u8; 8];

impl EditSource {
    /// The source of a [`ChangeKind::Observation`].
    pub fn observation() -> EditSource {
        EditSource { kind: ChangeKind::Observation, ..EditSource::system("observation") }
    }

    /// The source of a [`ChangeKind::LegacyAlias`].
    pub fn legacy_alias(target: &Name) -> EditSource {
        EditSource { kind: ChangeKind::LegacyAlias, ..EditSource::system(format!("addresses of {target}")) }
    }

    /// The source of a [`ChangeKind::AdoptedAliases`].
    pub fn adopted_aliases() -> EditSource {
        let note = "aliases of the adopted zone follow their targets";
        EditSource { kind: ChangeKind::AdoptedAliases, ..EditSource::system(note) }
    }

    /// The source of a DNSSEC step. `who` is empty for an automatic one, and `step` may be.
    pub fn dnssec(who: &str, is_signed: bool, step: &str) -> EditSource {
        let state = if is_signed { "signed" } else { "not signed any more" };
        let note = if step.is_empty() { state.to_owned() } else { format!("{state}: {step}") };
        let kind = match (who, step) {
            ("", _) => ChangeKind::Automatic,
            (_, TAKEN_OVER) => ChangeKind::DnssecTakeover,
            _ => ChangeKind::Dnssec,
        };
        EditSource { kind, who: who.to_owned(), ..EditSource::system(note) }
    }

    /// The same with this description, for the history of a zone. Its readers must not learn the other parts of the change from the
    /// note. `None` if the note is about nothing else: it has a description, and the change has no rows.
    pub fn described_as(&self, what: &str, has_rows: bool) -> Option<EditSource> {
        let (prefix, description) = self.kind.split_note(&self.note);
        (has_rows || description.is_empty()).then(|| EditSource { note: format!("{prefix}{what}"), ..self.clone() })
    }

    /// The id of its set, as clients know it.
    pub fn set(&self) -> Option<&str> {
        let id = &self.request.as_ref()?.id;
        id.strip_prefix(SET).or_else(|| Some(id.strip_prefix(PART)?.split_once(':')?.1))
    }

    /// Whether the edit belongs to a set that was made atomically.
    pub fn is_atomic(&self) -> bool {
        self.request.as_ref().is_some_and(|request| request.id.starts_with(SET))
    }

    /// The key of the change that it undoes. For another atomic change, it is the key of no change.
    pub fn undoes(&self) -> Option<ChangeKey> {
        self.request.as_ref().filter(|_| self.is_atomic()).map(|request| request.hash)
    }
}

impl ClientRequest {
    /// The longest id that a client can give to an atomic change.
    pub const MAX_SET_ID: usize = crate::MAX_SOURCE_TEXT - SET.len();

    /// The same id with the hash of an edit of records.
    pub fn of_edit(self, zone: &Name, changes: &[Change], serial: Option<u32>) -> ClientRequest {
        ClientRequest { hash: change_key(codec::encode(&(zone, changes, serial))), ..self }
    }

    /// The request of an atomic change. The content of an undo is the id of the change that it undoes.
    pub fn atomic(id: &str, content: &[u8]) -> ClientRequest {
        ClientRequest { id: format!("{SET}{id}"), hash: change_key(content) }
    }

    /// The request of an atomic change that a node forms itself at this time.
    pub fn of_set(purpose: &str, wall_ms: u64) -> ClientRequest {
        ClientRequest { id: format!("{SET}{purpose}-{wall_ms}"), hash: [0; 8] }
    }

    /// The request of one edit of a change that takes several. All of them have the same `secret`.
    pub fn part(nonce: u32, secret: &str) -> ClientRequest {
        ClientRequest { id: format!("{PART}{nonce:08x}:{}", short_hash(secret)), hash: [0; 8] }
    }

    /// The request of a single edit, whose hash the node fills in. Its id cannot pass for that of a set.
    pub fn single(id: String) -> ClientRequest {
        let is_reserved = id.starts_with(SET) || id.starts_with(PART);
        ClientRequest { id: if is_reserved { id.replacen(':', ";", 1) } else { id }, hash: [0; 8] }
    }

    /// Its id if it were atomic, or if it were not.
    pub(super) fn other_id(&self) -> String {
        self.id.strip_prefix(SET).map_or_else(|| format!("{SET}{}", self.id), str::to_owned)
    }
}

impl HistoryEntry {
    /// The kind of its change. `None` if its edit is unknown.
    pub fn kind(&self) -> Option<ChangeKind> {
        self.cause.made().map(|made| made.source.kind)
    }

    /// The cluster-wide id of its change. `None` if its edit is unknown.
    pub fn change_id(&self) -> Option<String> {
        let made = self.cause.made()?;
        let of_edit = || {
            // Creations and deletions are edits of the metazone.
            let edited = if matches!(self.cause, Cause::Edit(_)) { &self.zone } else { &metazone_name() };
            short_hash(&format!("{edited} {} {} {} {}", self.zone, made.dot.actor, made.dot.seq, made.hlc.wall_ms()))
        };
        Some(match &made.source.request {
            // Clients can choose the id of an atomic set, so different ones can have the same.
            Some(request) if made.source.is_atomic() => {
                short_hash(&format!("{} {} {}", HEXLOWER.encode(&request.hash), made.source.who, request.id))
            }
            _ => made.source.set().map_or_else(of_edit, str::to_owned),
        })
    }

    /// The key of its change, only if that can have several entries.
    pub fn set_key(&self) -> Option<ChangeKey> {
        self.cause.made()?.source.set().and_then(|_| self.change_id()).map(change_key)
    }
}

/// The key of the change with this id.
pub fn change_key(id: impl AsRef<[u8]>) -> ChangeKey {
    *blake3::hash(id.as_ref()).as_bytes().first_chunk().expect("32 bytes have 8")
}

fn short_hash(text: &str) -> String {
    HEXLOWER.encode(&change_key(text))
}
