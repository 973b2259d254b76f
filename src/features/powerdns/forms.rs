//! The JSON of RRsets, which is read as leniently as PowerDNS reads it.

use axum::http::StatusCode;
use grapevine_control::api::ApiError;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

/// An RRset as PowerDNS writes it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct PowerRrset {
    pub(super) name: String,
    #[serde(rename = "type")]
    pub(super) rtype: String,
    #[serde(default, deserialize_with = "seconds")]
    pub(super) ttl: Option<u32>,
    pub(super) records: Option<Vec<PowerRecord>>,
    #[serde(skip_serializing)]
    pub(super) changetype: Option<String>,
    pub(super) comments: Option<Vec<PowerComment>>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct PowerRecord {
    pub(super) content: String,
    #[serde(default, deserialize_with = "or_default")]
    pub(super) disabled: bool,
}

/// A comment about an RRset. It is stored in this form too.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct PowerComment {
    #[serde(deserialize_with = "or_default")]
    pub(super) content: String,
    #[serde(deserialize_with = "or_default")]
    pub(super) account: String,
    /// In seconds since 1970.
    #[serde(deserialize_with = "seconds")]
    pub(super) modified_at: Option<u32>,
}

/// Some tools send `null` for an empty list.
pub(super) fn or_default<'de, D: Deserializer<'de>, T: Default + Deserialize<'de>>(from: D) -> Result<T, D::Error> {
    Option::deserialize(from).map(Option::unwrap_or_default)
}

/// Some tools send a number as a string or with a fraction.
fn seconds<'de, D: Deserializer<'de>>(from: D) -> Result<Option<u32>, D::Error> {
    let wrong = |value: &Value| D::Error::custom(format!("{value} is not a number of seconds"));
    match Value::deserialize(from)? {
        Value::Null => Ok(None),
        Value::String(text) => text.parse().map(Some).map_err(|_| wrong(&Value::String(text))),
        value => {
            let number =
                value.as_f64().filter(|number| number.fract() == 0.0 && (0.0..=f64::from(u32::MAX)).contains(number));
            number.map(|number| Some(number as u32)).ok_or_else(|| wrong(&value))
        }
    }
}

/// An error for an invalid request, with PowerDNS's status.
pub(super) fn refusal(message: String) -> ApiError {
    ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message)
}
