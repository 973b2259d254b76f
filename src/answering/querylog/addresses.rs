//! The addresses in the answer to an A or AAAA query, as the log stores them: their bytes, one after another.

use std::net::IpAddr;

use grapevine_dns::zone::{RecordType, skip_name};
use smallvec::SmallVec;

/// The most addresses that are logged for one answer. Few names have more.
const MAX_ADDRESSES: usize = 8;
/// The position of ANCOUNT in a message.
const ANSWER_COUNT: usize = 6;

/// The addresses of one answer. The usual ones need no allocation.
pub type PackedAddresses = SmallVec<u8, 32>;

fn width(rtype: RecordType) -> Option<usize> {
    [(RecordType::A, 4), (RecordType::AAAA, 16)].into_iter().find(|(of, _)| *of == rtype).map(|(_, width)| width)
}

/// The addresses of the queried type in a response whose answer section begins at `start`.
pub fn addresses_in(response: &[u8], start: usize, rtype: RecordType) -> PackedAddresses {
    let mut packed = PackedAddresses::new();
    let (Some(width), Some(count)) = (width(rtype), number_at(response, ANSWER_COUNT)) else { return packed };
    let mut rest = response.get(start..).unwrap_or_default();
    for _ in 0..count {
        let Some((of, rdata)) = next_record(&mut rest) else { break };
        if of == rtype && rdata.len() == width && packed.len() < MAX_ADDRESSES * width {
            packed.extend_from_slice_copy(rdata);
        }
    }
    packed
}

fn number_at(bytes: &[u8], at: usize) -> Option<u16> {
    Some(u16::from_be_bytes(*bytes.get(at..)?.first_chunk()?))
}

/// Takes the type and the rdata of a record (RFC 1035 §4.1.3).
fn next_record<'m>(rest: &mut &'m [u8]) -> Option<(RecordType, &'m [u8])> {
    let at = skip_name(rest, 0)?;
    let (rtype, length) = (number_at(rest, at)?, number_at(rest, at + 8)?);
    let (rdata, after) = rest[at + 10..].split_at_checked(length.into())?;
    *rest = after;
    Some((RecordType(rtype), rdata))
}

/// Sorts the addresses, so that the rotations of an RRset are stored once.
pub fn sort_addresses(packed: &mut [u8], rtype: RecordType) {
    match rtype {
        RecordType::A => packed.as_chunks_mut::<4>().0.sort_unstable(),
        _ => packed.as_chunks_mut::<16>().0.sort_unstable(),
    }
}

/// The addresses of the answer to a query of this type.
pub fn unpack_addresses(packed: &[u8], rtype: RecordType) -> Vec<IpAddr> {
    match rtype {
        RecordType::A => packed.as_chunks::<4>().0.iter().map(|octets| IpAddr::from(*octets)).collect(),
        _ => packed.as_chunks::<16>().0.iter().map(|octets| IpAddr::from(*octets)).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A response without a question: a CNAME, then this number of A records in descending order.
    fn response(addresses: u8) -> Vec<u8> {
        let mut bytes = vec![0, 0, 0x80, 0, 0, 0, 0, addresses + 1, 0, 0, 0, 0];
        bytes.extend(b"\x01a\x00\x00\x05\x00\x01\x00\x00\x00\x3c\x00\x04\x02bc\x00");
        for last in (0..addresses).rev() {
            bytes.extend([0xc0, 25, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 192, 0, 2, last]);
        }
        bytes
    }

    #[test]
    fn only_the_first_addresses_of_the_queried_type_are_taken() {
        let mut packed = addresses_in(&response(10), 12, RecordType::A);
        sort_addresses(&mut packed, RecordType::A);
        let expected = Vec::from_iter((2..10).map(|last| IpAddr::from([192, 0, 2, last])));
        assert_eq!(unpack_addresses(&packed, RecordType::A), expected);
        for other in [RecordType::AAAA, RecordType::CNAME] {
            assert!(addresses_in(&response(2), 12, other).is_empty());
        }
    }

    #[test]
    fn a_cut_response_has_its_complete_records() {
        let whole = response(2);
        for length in 0..=whole.len() {
            let complete = length.saturating_sub(29) / 16;
            assert_eq!(addresses_in(&whole[..length], 12, RecordType::A).len(), 4 * complete, "{length}");
        }
    }
}
