//! The author of an edit, and the id of the change that it belongs to.
//!
//! A change is everything that one command did. Its edits carry its id in their request ids: `set:ID` if they were made
//! atomically, and `part:NONCE:ID` if they were made one after another. The id of a single edit derives from its dot.

use axum::http::StatusCode;
use data_encoding::HEXLOWER;

use crate::admin::{ApiError, Caller};
use crate::blocking::without_quote;
use crate::host::random;
use crate::inquiry::By;
use crate::replica::{Authorship, Cause, ClientRequest, EditOrigin, EditSource, HistoryEntry, MAX_SOURCE_TEXT};
use crate::zone::catalog_name;

const SET: &str = ClientRequest::SET;
/// The prefix for the edits of a command that takes several requests. The nonce keeps them from counting as retries.
const PART: &str = "part:";

/// The prefixes of the notes of the edits that change how a zone is signed.
pub(crate) const SIGNED: &str = "signed";
pub(crate) const UNSIGNED: &str = "not signed any more";
/// The suffix of such a note if the zone was a secondary zone, or signed elsewhere.
pub(crate) const TAKEN_OVER: &str = "taken over";

pub(crate) fn by(made: &Authorship) -> By {
    let EditSource { origin, who, node, note, request } = made.source.clone();
    let request = request.filter(|_| made.source.copy_id().is_none());
    let request = set_of(&made.source).map(str::to_owned).or(request.map(|request| request.id));
    // Earlier releases quoted a blocklist in the note of its refresh.
    let note = if origin == EditOrigin::System { without_quote(&note).to_owned() } else { note };
    let (made_ms, via) = (made.hlc.wall_ms(), origin.to_string());
    By { made_ms, via, who, node, note, request, actor: made.dot.actor.to_string(), count: made.dot.seq }
}

/// The id of the set that an edit belongs to.
pub(crate) fn set_of(source: &EditSource) -> Option<&str> {
    let id = &source.request.as_ref()?.id;
    id.strip_prefix(SET).or_else(|| Some(id.strip_prefix(PART)?.split_once(':')?.1))
}

/// Whether an edit belongs to a set that was made atomically.
pub(crate) fn is_atomic(source: &EditSource) -> bool {
    source.request.as_ref().is_some_and(|request| request.id.starts_with(SET))
}

/// Whether a user changed how a zone is signed. The nodes' own steps have no author.
pub(crate) fn is_dnssec_command(source: &EditSource) -> bool {
    source.origin == EditOrigin::System
        && !source.who.is_empty()
        && [SIGNED, UNSIGNED].iter().any(|note| source.note.starts_with(note))
}

/// The cluster-wide id of the change that an entry belongs to. `None` if its edit is unknown.
pub(crate) fn change_id(entry: &HistoryEntry) -> Option<String> {
    let made = entry.cause.made()?;
    let of_edit = || {
        // Creations and deletions are edits of the catalog.
        let edited = if matches!(entry.cause, Cause::Edit(_)) { &entry.zone } else { &catalog_name() };
        short_hash(&format!("{edited} {} {} {} {}", entry.zone, made.dot.actor, made.dot.seq, made.hlc.wall_ms()))
    };
    Some(match (&made.source.request, set_of(&made.source)) {
        // Clients can choose the id of an atomic set, so different ones can have the same.
        (Some(request), _) if is_atomic(&made.source) => {
            short_hash(&format!("{} {} {}", HEXLOWER.encode(&request.hash), made.source.who, request.id))
        }
        (_, set) => set.map_or_else(of_edit, str::to_owned),
    })
}

/// The change id, only if the change can have several entries.
pub(crate) fn set_id(entry: &HistoryEntry) -> Option<String> {
    set_of(&entry.cause.made()?.source).and_then(|_| change_id(entry))
}

/// A client's id for a single edit, changed if it would pass for that of a set.
pub(crate) fn escaped_request_id(id: String) -> String {
    if id.starts_with(SET) || id.starts_with(PART) { id.replacen(':', ";", 1) } else { id }
}

fn short_hash(text: &str) -> String {
    HEXLOWER.encode(&blake3::hash(text.as_bytes()).as_bytes()[..8])
}

/// The source of a new edit by a client.
pub(crate) fn source_of(caller: &Caller) -> EditSource {
    // The id depends on the client's name, so that no client can add edits to the change of another.
    let request = caller.change_key().map(|key| ClientRequest {
        id: format!("{PART}{:08x}:{}", random::<u32>(), short_hash(&format!("{} {key}", caller.who()))),
        hash: [0; 8],
    });
    EditSource { who: caller.who().to_owned(), request, ..EditSource::new(EditOrigin::Api) }
}

/// Identifies a request. If the client gave no id, a new one is generated.
pub(crate) fn request_of(id: Option<String>, body: &[u8]) -> Result<ClientRequest, ApiError> {
    let most = MAX_SOURCE_TEXT - SET.len();
    let id = match id {
        Some(id) if id.is_empty() || id.len() > most => {
            let message = format!("a request id has 1 to {most} bytes");
            return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
        }
        Some(id) => id,
        None => HEXLOWER.encode(&random::<[u8; 8]>()),
    };
    let hash = *blake3::hash(body).as_bytes().first_chunk().expect("32 bytes have 8");
    Ok(ClientRequest { id: format!("{SET}{id}"), hash })
}
