//! Dynamic updates (RFC 2136).
//!
//! It turns a message into an edit, and the result of an edit into a response. [`crate::access`] decides what a client may do.

mod message;

pub use message::{UDP_PAYLOAD, ZoneUpdate, ZoneUpdateError, read_record, response};
