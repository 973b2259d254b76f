//! Domain names in the path of a request.

use axum::http::StatusCode;
use grapevine_configuration::view::ViewRefusal;
use grapevine_dns::text::asked_name;
use grapevine_dns::zone::Name;

use super::error::ApiError;

/// A name in a path. Browsers drop a dot that stands alone, so `@` stands for the root too.
pub fn parse_origin(text: &str) -> Result<Name, ApiError> {
    if text == "@" {
        return Ok(Name::root());
    }
    text.parse().map_err(|error| ApiError::new(StatusCode::BAD_REQUEST, format!("{text:?} is no zone name: {error}")))
}

/// The name that a query in a path is about. Users paste URLs and other texts with it.
pub fn parse_question(text: &str) -> Result<Name, ApiError> {
    if text == "@" {
        return Ok(Name::root());
    }
    asked_name(text).map_err(|problem| ApiError::new(StatusCode::BAD_REQUEST, problem.to_string()))
}

/// Like [`parse_origin`], for requests that an overlay does not support.
pub fn parse_base_origin(text: &str) -> Result<Name, ApiError> {
    match parse_origin(text)? {
        origin if origin.has_view() => {
            Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, ViewRefusal::OnlyRecords(origin).to_string()))
        }
        origin => Ok(origin),
    }
}
