//! The encoding of messages between nodes and of data on disk: bincode 2 in its standard configuration, with a limit on
//! the memory that decoding may allocate.
//!
//! No other module names bincode.

#[cfg(any(test, feature = "testing"))]
pub mod golden;

use bincode::config::{Config, standard};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The version of the encoding, at the start of each message. Requests to members start with the highest level that both support instead,
/// because a stream does not identify its sender.
pub const PROTOCOL: u8 = 5;

/// The most bytes that a decoded message may take: enough for a chunk of zone state. Without this limit a short hostile
/// message could allocate gigabytes.
pub const MAX_DECODED: usize = 64 << 20;

/// The most bytes that a decoded datagram may take.
pub const MAX_DECODED_DATAGRAM: usize = 16 << 10;

/// The bytes are not the expected message.
#[derive(Debug, thiserror::Error)]
#[error("malformed message: {0}")]
pub struct DecodeError(String);

impl DecodeError {
    /// An error for bytes that can be decoded but are invalid here.
    pub fn new(reason: &str) -> DecodeError {
        DecodeError(reason.to_owned())
    }
}

/// Encodes a message.
pub fn encode<T: Serialize>(message: &T) -> Vec<u8> {
    encode_after(Vec::new(), message)
}

/// Appends a message to these bytes.
pub fn encode_after<T: Serialize>(mut bytes: Vec<u8>, message: &T) -> Vec<u8> {
    bincode::serde::encode_into_std_write(message, &mut bytes, standard())
        .expect("messages hold no maps of unknown length and writing to memory does not fail");
    bytes
}

/// Decodes a message that fills `bytes` exactly.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    exactly(bytes, decode_prefix(bytes)?)
}

/// Decodes data of any size that this node has encoded and whose integrity was checked.
pub fn decode_own<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    exactly(bytes, decode_with(bytes, standard())?)
}

/// Decodes a message at the start of `bytes`, and returns the number of bytes read.
pub fn decode_prefix<T: DeserializeOwned>(bytes: &[u8]) -> Result<(T, usize), DecodeError> {
    decode_with(bytes, standard().with_limit::<MAX_DECODED>())
}

/// Like [`decode_prefix`], for a datagram: at most [`MAX_DECODED_DATAGRAM`] bytes in memory.
pub fn decode_datagram_prefix<T: DeserializeOwned>(bytes: &[u8]) -> Result<(T, usize), DecodeError> {
    decode_with(bytes, standard().with_limit::<MAX_DECODED_DATAGRAM>())
}

/// Like [`decode_datagram_prefix`], for a message that fills `bytes` exactly.
pub fn decode_datagram<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    exactly(bytes, decode_datagram_prefix(bytes)?)
}

fn decode_with<T: DeserializeOwned>(bytes: &[u8], config: impl Config) -> Result<(T, usize), DecodeError> {
    bincode::serde::decode_from_slice(bytes, config).map_err(|error| DecodeError(error.to_string()))
}

fn exactly<T>(bytes: &[u8], (message, used): (T, usize)) -> Result<T, DecodeError> {
    if used == bytes.len() { Ok(message) } else { Err(DecodeError::new("bytes left over at the end")) }
}
