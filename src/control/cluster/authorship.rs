//! The author of an edit, and the request that identifies its change.

use axum::http::StatusCode;
use data_encoding::HEXLOWER;
use grapevine_configuration::blocking::without_quote;
use grapevine_io::host::random;
use grapevine_node::inquiry::By;
use grapevine_replication::{Authorship, ClientRequest, EditOrigin, EditSource};

use crate::api::{ApiError, Caller};

/// The author of an edit, as reports show it.
pub fn by(made: &Authorship) -> By {
    let EditSource { origin, who, node, note, request, .. } = made.source.clone();
    let request = request.filter(|_| made.source.copy_id().is_none());
    let request = made.source.set().map(str::to_owned).or(request.map(|request| request.id));
    // Earlier releases quoted a blocklist in the note of its refresh.
    let note = if origin == EditOrigin::System { without_quote(&note).to_owned() } else { note };
    let (made_ms, via) = (made.hlc.wall_ms(), origin.to_string());
    By { made_ms, via, who, node, note, request, actor: made.dot.actor.to_string(), count: made.dot.seq }
}

/// The source of a new edit by a client.
pub fn source_of(caller: &Caller) -> EditSource {
    // The id depends on the client's name, so that no client can add edits to the change of another.
    let request = caller.change_key().map(|key| ClientRequest::part(random(), &format!("{} {key}", caller.who())));
    EditSource { who: caller.who().to_owned(), request, ..EditSource::new(EditOrigin::Api) }
}

/// Identifies a request. If the client gave no id, a new one is generated.
pub fn request_of(id: Option<String>, body: &[u8]) -> Result<ClientRequest, ApiError> {
    let most = ClientRequest::MAX_SET_ID;
    let id = match id {
        Some(id) if id.is_empty() || id.len() > most => {
            let message = format!("a request id has 1 to {most} bytes");
            return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
        }
        Some(id) => id,
        None => HEXLOWER.encode(&random::<[u8; 8]>()),
    };
    Ok(ClientRequest::atomic(&id, body))
}
