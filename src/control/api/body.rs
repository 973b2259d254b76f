//! Request bodies.

use axum::http::StatusCode;
use serde::de::DeserializeOwned;

use super::error::ApiError;

/// Parses a JSON request body.
pub fn read<T: DeserializeOwned>(body: &[u8]) -> Result<T, ApiError> {
    // An optional body may be left out. For a required one, the error below describes the empty body.
    if body.trim_ascii().is_empty()
        && let Ok(absent) = serde_json::from_str("null")
    {
        return Ok(absent);
    }
    serde_json::from_slice(body)
        .map_err(|error| ApiError::new(StatusCode::BAD_REQUEST, format!("malformed request: {error}")))
}
