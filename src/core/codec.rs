//! The encoding of messages between nodes and of data on disk: bincode 2 in its standard configuration, with a limit on
//! the memory that decoding may allocate.
//!
//! No other module names bincode.

#[cfg(any(test, feature = "testing"))]
pub mod golden;

use serde::Serialize;
use serde::de::DeserializeOwned;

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
    bincode::serde::encode_into_std_write(message, &mut bytes, bincode::config::standard())
        .expect("messages hold no maps of unknown length and writing to memory does not fail");
    bytes
}

/// Decodes a message that fills `bytes` exactly.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    match decode_prefix(bytes)? {
        (message, used) if used == bytes.len() => Ok(message),
        _ => Err(DecodeError("bytes left over at the end".to_owned())),
    }
}

/// Decodes data of any size that this node has encoded and whose integrity was checked.
pub fn decode_own<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    match bincode::serde::decode_from_slice(bytes, bincode::config::standard()) {
        Ok((message, used)) if used == bytes.len() => Ok(message),
        Ok(_) => Err(DecodeError("bytes left over at the end".to_owned())),
        Err(error) => Err(DecodeError(error.to_string())),
    }
}

/// Decodes a message at the start of `bytes`, and returns the number of bytes read.
pub fn decode_prefix<T: DeserializeOwned>(bytes: &[u8]) -> Result<(T, usize), DecodeError> {
    let config = bincode::config::standard().with_limit::<MAX_DECODED>();
    bincode::serde::decode_from_slice(bytes, config).map_err(|error| DecodeError(error.to_string()))
}

/// Like [`decode_prefix`], for a datagram: at most [`MAX_DECODED_DATAGRAM`] bytes in memory.
pub fn decode_datagram_prefix<T: DeserializeOwned>(bytes: &[u8]) -> Result<(T, usize), DecodeError> {
    let config = bincode::config::standard().with_limit::<MAX_DECODED_DATAGRAM>();
    bincode::serde::decode_from_slice(bytes, config).map_err(|error| DecodeError(error.to_string()))
}

/// Like [`decode_datagram_prefix`], for a message that fills `bytes` exactly.
pub fn decode_datagram<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    match decode_datagram_prefix(bytes)? {
        (message, used) if used == bytes.len() => Ok(message),
        _ => Err(DecodeError::new("bytes left over at the end")),
    }
}
