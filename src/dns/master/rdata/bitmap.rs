//! Type bitmaps of NSEC, NSEC3 and CSYNC (RFC 4034 §4.1.2).

use super::reader::RdataReader;
use super::{TextError, mnemonic};
use crate::zone::rdata::bitmap_windows;
use crate::zone::{RecordType, type_bitmap};

/// Reads the remaining types as a bitmap.
pub(super) fn read(reader: &mut RdataReader<'_, '_>, out: &mut Vec<u8>) -> Result<(), TextError> {
    let mut types = Vec::new();
    while !reader.is_empty() {
        types.push(reader.parse("a record type", mnemonic::listed_type)?);
    }
    out.extend(type_bitmap(types));
    Ok(())
}

/// Writes the types of a bitmap, each after a blank.
pub(super) fn write(bitmap: &[u8], out: &mut String) {
    for (window, bits) in bitmap_windows(bitmap) {
        out.extend(ones(bits).map(|bit| format!(" {}", RecordType(u16::from(window) << 8 | bit as u16))));
    }
}

/// Sets a bit, and extends the bitmap up to it. Bit 0 is the highest bit of the first byte.
pub(super) fn set_bit(bits: &mut Vec<u8>, bit: usize) {
    bits.resize(bits.len().max(bit / 8 + 1), 0);
    bits[bit / 8] |= 0x80 >> (bit % 8);
}

/// The numbers of the bits that are set.
pub(super) fn ones(bits: &[u8]) -> impl Iterator<Item = usize> {
    (0..8 * bits.len()).filter(|bit| bits[bit / 8] & (0x80 >> (bit % 8)) != 0)
}
