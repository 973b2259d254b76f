//! The console for browsers: static files in the program. It gets everything from the API.
//!
//! `index.html` comes with the first state of the cluster in it, so users see that before the page has asked for anything.

use std::sync::LazyLock;

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};

use crate::admin::{ApiError, Caller, Ctx};

const INDEX: &str = include_str!("frame/index.html");

macro_rules! files {
    ($($folder:literal $name:literal)*) => { &[$(($name, include_str!(concat!($folder, $name)))),*] };
}

/// What the first view needs. The scripts are modules, which import each other.
const FIRST: &[(&str, &str)] = files! {
    "frame/" "tokens.css" "frame/" "parts.css"
    "frame/" "main.js" "frame/" "words.js" "frame/" "dom.js" "frame/" "format.js" "frame/" "api.js" "frame/" "login.js" "frame/" "tray.js" "frame/" "find.js" "frame/" "vine.js" "frame/" "diary.js" "frame/" "settle.js"
    "../blocking/console/" "pauses.js" "../status/console/" "now.js"
};

/// The other views.
const LATER: &[(&str, &str)] = files! {
    "../zones/console/" "zones.js" "../zones/console/" "zone.js" "../zones/console/" "upload.js" "../querylog/console/" "queries.js" "../blocking/console/" "blocking.js" "../blocking/console/" "schedule.js" "../history/console/" "changes.js" "../status/console/" "cluster.js" "../users/console/" "access.js"
};

fn files() -> impl Iterator<Item = &'static (&'static str, &'static str)> {
    FIRST.iter().chain(LATER)
}

/// Only the page's own scripts and styles are used, and it is shown in no frame.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; form-action 'none'; \
                      base-uri 'none'; frame-ancestors 'none'";

/// Identifies the files, so that a page that stays open over an upgrade can say so.
pub(crate) static RELEASE: LazyLock<String> = LazyLock::new(|| {
    let mut hasher = blake3::Hasher::new();
    for (_, text) in files().chain(&[("", INDEX)]) {
        hasher.update(text.as_bytes());
    }
    data_encoding::HEXLOWER.encode(&hasher.finalize().as_bytes()[..8])
});

/// The page without the state. The browser loads the modules at once, not one after another.
static PAGE: LazyLock<String> = LazyLock::new(|| {
    let modules = FIRST.iter().filter(|(name, _)| name.ends_with(".js"));
    let preload = modules.map(|(name, _)| format!("<link rel=\"modulepreload\" href=\"/console/{name}\">\n"));
    INDEX.replace("<!-- modules -->\n", &preload.collect::<String>())
});

/// The page, with the state that the client may see.
pub(crate) async fn page(State(shared): Ctx, caller: Caller) -> Response {
    let state = if caller.reads() { shared.cached_status(&caller).await.to_string() } else { "null".to_owned() };
    let session = serde_json::to_string(&shared.session_of(&caller)).unwrap_or_default();
    // No text in them ends the element that it stands in.
    let [state, session] = [state, session].map(|json| json.replace('<', "\\u003c"));
    let page = PAGE.replace("<!-- session -->", &session).replace("<!-- state -->", &state);
    let headers = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    (headers, page).into_response()
}

/// One of the other files. A browser asks whether it is still the same, because another node can have another release.
pub(crate) async fn file(Path(name): Path<String>, headers: HeaderMap) -> Response {
    let Some((_, text)) = files().find(|(known, _)| *known == name) else {
        return ApiError::new(StatusCode::NOT_FOUND, format!("the console has no file {name:?}")).into_response();
    };
    let tag = format!("\"{}\"", *RELEASE);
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
        (headers, *text).into_response()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_console_is_small_and_loads_nothing_from_elsewhere() {
        let size: usize = files().map(|(_, text)| text.len()).sum::<usize>() + INDEX.len();
        assert!(size < 210_000, "script and styles have {size} bytes");
        for (name, text) in files().chain(&[("index.html", INDEX)]) {
            for outside in
                ["url(http", "src=\"http", "import(\"http", "from \"http", "innerHTML", "insertAdjacentHTML", "eval("]
            {
                assert!(!text.contains(outside), "{name} has {outside}");
            }
        }
        assert!(PAGE.contains("<!-- state -->") && PAGE.contains("modulepreload"));
    }
}
