//! Checksums of texts, and of what is kept about them.

/// The length of the checksum before each file's content.
const CHECKSUM: usize = 8;

/// A hash of bytes.
pub(super) type Hash = [u8; 32];

/// Puts a checksum before the bytes.
pub(super) fn with_checksum(mut packed: Vec<u8>) -> Vec<u8> {
    let sum = checksum(&packed);
    packed.splice(0..0, sum);
    packed
}

/// The bytes after their checksum. `None` if they have changed.
pub(super) fn checked(bytes: &[u8]) -> Option<&[u8]> {
    let (sum, packed) = bytes.split_at_checked(CHECKSUM)?;
    (sum == checksum(packed)).then_some(packed)
}

fn checksum(packed: &[u8]) -> [u8; CHECKSUM] {
    let mut short = [0; CHECKSUM];
    short.copy_from_slice(&blake3::hash(packed).as_bytes()[..CHECKSUM]);
    short
}
