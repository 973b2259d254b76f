//! The author of an edit, and the id of the set of changes that it belongs to.

use axum::http::StatusCode;

use crate::admin::error::ApiError;
use crate::replica::{Authorship, ClientRequest, EditOrigin, EditSource, MAX_SOURCE_TEXT};
use crate::vocabulary::{By, without_quote};

/// The request of each change of a set begins with this.
const SET: &str = "set:";

pub(in crate::admin) fn by(made: &Authorship) -> By {
    let EditSource { origin, who, node, note, request } = made.source.clone();
    let request = request.map(|request| request.id.strip_prefix(SET).unwrap_or(&request.id).to_owned());
    // Earlier releases quoted a blocklist in the note of its refresh.
    let note = if origin == EditOrigin::System { without_quote(&note).to_owned() } else { note };
    let (made_ms, via) = (made.hlc.wall_ms(), origin.to_string());
    By { made_ms, via, who, node, note, request, actor: made.dot.actor.to_string(), count: made.dot.seq }
}

/// The id of the set that an edit belongs to.
pub(super) fn set_of(source: &EditSource) -> Option<&str> {
    source.request.as_ref()?.id.strip_prefix(SET)
}

/// Identifies a request. Without an id of the client, it is a new one.
pub(super) fn request_of(id: Option<String>, body: &[u8]) -> Result<ClientRequest, ApiError> {
    let most = MAX_SOURCE_TEXT - SET.len();
    let id = match id {
        Some(id) if id.is_empty() || id.len() > most => {
            let message = format!("a request id has 1 to {most} bytes");
            return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
        }
        Some(id) => id,
        None => data_encoding::HEXLOWER.encode(&rand::random::<[u8; 8]>()),
    };
    let hash = *blake3::hash(body).as_bytes().first_chunk().expect("32 bytes have 8");
    Ok(ClientRequest { id: format!("{SET}{id}"), hash })
}
