//! The web console: static files embedded in the binary. It gets all data from the API.
//!
//! `index.html` embeds the cluster's initial state, so the console renders before its first request.

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};

use super::state::Ctx;
use crate::admin::{ApiError, Caller};

/// The Content Security Policy: only the console's own scripts and styles, and no framing.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; form-action 'none'; \
                      base-uri 'none'; frame-ancestors 'none'";

/// Serves `index.html`, with the state that the client may see.
pub(crate) async fn page(State(shared): Ctx, caller: Caller) -> Response {
    let state = if caller.reads() { shared.status.cached_status(&caller).await.to_string() } else { "null".to_owned() };
    let session = serde_json::to_string(&shared.users.session_of(&caller)).unwrap_or_default();
    // No text in them ends the element that it stands in.
    let [state, session] = [state, session].map(|json| json.replace('<', "\\u003c"));
    let page = shared.assets.page.replace("<!-- session -->", &session).replace("<!-- state -->", &state);
    let headers = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    (headers, page).into_response()
}

/// Serves a static file. Browsers must revalidate it, because another node can run another release.
pub(crate) async fn file(State(shared): Ctx, Path(name): Path<String>, headers: HeaderMap) -> Response {
    let Some(text) = shared.assets.text_of(&name) else {
        return ApiError::new(StatusCode::NOT_FOUND, format!("the console has no file {name:?}")).into_response();
    };
    let tag = format!("\"{}\"", shared.assets.release);
    let known = headers.get(header::IF_NONE_MATCH).and_then(|known| known.to_str().ok());
    let content = if name.ends_with(".css") { "text/css; charset=utf-8" } else { "text/javascript; charset=utf-8" };
    let headers = [
        (header::CONTENT_TYPE, content),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CACHE_CONTROL, "no-cache"),
        (header::ETAG, &tag),
    ];
    if known == Some(&tag) {
        (StatusCode::NOT_MODIFIED, headers).into_response()
    } else {
        (headers, text).into_response()
    }
}
