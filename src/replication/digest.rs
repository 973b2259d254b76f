//! Digests of a zone's live content. They do not depend on the order of edits, and are updated with each change.
//!
//! An entry is the live content of one owner with its dots, in up to two pieces of memory. The digest of a set of
//! entries is the sum of their BLAKE3 hashes in four 64-bit lanes, so adding or removing an entry is one addition.

use crate::Digest;

/// A running sum of entry hashes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Accumulator([u64; 4]);

impl Accumulator {
    pub(super) fn add(&mut self, entry: [&[u8]; 2]) {
        for (lane, word) in self.0.iter_mut().zip(lanes(entry)) {
            *lane = lane.wrapping_add(word);
        }
    }

    pub(super) fn remove(&mut self, entry: [&[u8]; 2]) {
        for (lane, word) in self.0.iter_mut().zip(lanes(entry)) {
            *lane = lane.wrapping_sub(word);
        }
    }

    /// The digest of the entries and of `rest`.
    pub(super) fn finish(&self, rest: &[u8]) -> Digest {
        Digest(*self.finish_long(rest).first_chunk().expect("32 bytes have 16"))
    }

    /// The same in full length.
    pub(super) fn finish_long(&self, rest: &[u8]) -> [u8; 32] {
        let mut hasher = blake3::Hasher::new();
        for lane in self.0 {
            hasher.update(&lane.to_le_bytes());
        }
        *hasher.update(rest).finalize().as_bytes()
    }
}

fn lanes([head, tail]: [&[u8]; 2]) -> [u64; 4] {
    let hash =
        if tail.is_empty() { blake3::hash(head) } else { blake3::Hasher::new().update(head).update(tail).finalize() };
    let (lanes, _) = hash.as_bytes().as_chunks();
    std::array::from_fn(|lane| u64::from_le_bytes(lanes[lane]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_leaves_no_trace_and_removal_undoes() {
        let (mut a, mut b) = (Accumulator::default(), Accumulator::default());
        a.add([b"x", b""]);
        a.add([b"y", b""]);
        b.add([b"y", b""]);
        b.add([b"z", b""]);
        b.add([b"x", b""]);
        assert_ne!(a.finish(b""), b.finish(b""));
        b.remove([b"z", b""]);
        assert_eq!(a.finish(b""), b.finish(b""));
        assert_ne!(a.finish(b""), a.finish(b"rest"));
    }
}
