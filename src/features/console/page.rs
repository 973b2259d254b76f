//! The web console: static files embedded in the binary. It gets all data from the API.
//!
//! `index.html` embeds the cluster's initial state, so the console renders before its first request.

use std::io::Read;

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use flate2::Compression;
use flate2::bufread::GzEncoder;
use grapevine_control::api::{ApiError, Caller};

use super::state::Ctx;

/// The Content Security Policy: only the console's own scripts and styles, and no framing.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; form-action 'none'; \
                      base-uri 'none'; frame-ancestors 'none'";

/// Serves `index.html`, with the state that the client may see.
pub(crate) async fn page(State(shared): Ctx, caller: Caller, request: HeaderMap) -> Response {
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
    (headers, compressed(&page, &request)).into_response()
}

/// Serves a static file. Browsers must revalidate it, because another node can run another release.
pub(crate) async fn file(State(shared): Ctx, Path(name): Path<String>, request: HeaderMap) -> Response {
    let Some(text) = shared.assets.text_of(&name) else {
        return ApiError::new(StatusCode::NOT_FOUND, format!("the console has no file {name:?}")).into_response();
    };
    let tag = format!("\"{}\"", shared.assets.release);
    let known = request.get(header::IF_NONE_MATCH).and_then(|known| known.to_str().ok());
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
        (headers, compressed(text, &request)).into_response()
    }
}

/// A response with the text, in gzip if the client accepts that.
fn compressed(text: &str, request: &HeaderMap) -> Response {
    let accepted = request.get(header::ACCEPT_ENCODING).and_then(|it| it.to_str().ok()).unwrap_or_default();
    let (vary, mut body) = ((header::VARY, "accept-encoding"), Vec::new());
    if accepted.split(',').any(|coding| coding.trim() == "gzip")
        && GzEncoder::new(text.as_bytes(), Compression::default()).read_to_end(&mut body).is_ok()
    {
        return ([vary, (header::CONTENT_ENCODING, "gzip")], body).into_response();
    }
    ([vary], text.to_owned()).into_response()
}
