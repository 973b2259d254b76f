//! Aborts a request in progress when its token or session is revoked.
//!
//! A client can hold back the body of a request for as long as it likes, and some responses never end. So the credential is
//! checked again when the body is complete, and for each part of a streamed response. A handler that has begun is not
//! interrupted: it may be the one that revokes the credential.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody};
use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use futures_util::{StreamExt, stream};
use grapevine_io::ports::CredentialCheck;
use tokio::time::timeout;

/// How often the credential of an idle stream is checked.
const CHECK_EVERY: Duration = Duration::from_millis(250);

/// Runs a request while its credential is valid. `None` if it was revoked before the handler had the whole request.
pub(super) async fn run_while_valid(request: Request, next: Next, credential: CredentialCheck) -> Option<Response> {
    let was_cut = Arc::new(AtomicBool::new(false));
    let (check, cut) = (credential.clone(), Arc::clone(&was_cut));
    let at_end = stream::once(async move {
        if check.is_valid() {
            return Ok(Bytes::new());
        }
        cut.store(true, Ordering::Relaxed);
        Err(revoked())
    });
    let response = next.run(request.map(|body| Body::from_stream(body.into_data_stream().chain(at_end)))).await;
    if was_cut.load(Ordering::Relaxed) {
        return None;
    }
    Some(response.map(|body| if body.size_hint().exact().is_some() { body } else { checked(body, credential) }))
}

/// A streamed body that fails once the credential is revoked. So the client cannot mistake a partial response for a
/// complete one.
fn checked(body: Body, credential: CredentialCheck) -> Body {
    Body::from_stream(stream::unfold(Some(body.into_data_stream()), move |parts| {
        let credential = credential.clone();
        async move {
            let mut parts = parts?;
            loop {
                match timeout(CHECK_EVERY, parts.next()).await {
                    _ if !credential.is_valid() => return Some((Err(revoked()), None)),
                    Ok(part) => return Some((part?, Some(parts))),
                    Err(_) => {}
                }
            }
        }
    }))
}

fn revoked() -> axum::Error {
    axum::Error::new(io::Error::new(io::ErrorKind::PermissionDenied, "the credential was revoked"))
}
