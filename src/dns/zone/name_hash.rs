//! The hash of a name. It is computed label by label from the root down, so a name's hash continues that of its parent.
//!
//! It is the same in every run. Zone content is trusted, so the hash need not resist chosen collisions.

use super::case::lower_case;
use super::labels::{Labels, label_at};

/// The fraction of the golden ratio: a multiplier with an even mix of ones and zeros.
const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;

/// Adds eight bytes to a hash.
#[inline]
fn mix(hash: u64, word: u64) -> u64 {
    let product = u128::from(hash ^ word) * u128::from(MULTIPLIER);
    product as u64 ^ (product >> 64) as u64
}

/// The hash of a name. All its bits are significant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct NameHash(u64);

impl NameHash {
    /// The hash of the root.
    pub const ROOT: NameHash = NameHash(MULTIPLIER);

    /// The hash of a valid, lower-cased name in wire form.
    pub fn of(name: &[u8]) -> NameHash {
        Labels::of(name).rev().fold(NameHash::ROOT, |hash, start| hash.child(label_at(name, start)))
    }

    /// The hash of the name with one more label in front. The label is in lower case and has its length byte.
    #[inline]
    pub fn child(self, label: &[u8]) -> NameHash {
        self.fold(label, |word| word)
    }

    /// Like [`NameHash::child`], for a label in any case.
    #[inline]
    pub fn child_in_any_case(self, label: &[u8]) -> NameHash {
        self.fold(label, lower_case)
    }

    /// The hash as a number.
    pub fn bits(self) -> u64 {
        self.0
    }

    /// Hashes eight bytes at a time. The last eight may overlap those before them, and fewer than eight are spread over
    /// a word. That is unambiguous, because the length comes first.
    #[inline]
    fn fold(self, label: &[u8], in_case: impl Fn(u64) -> u64) -> NameHash {
        let mix = |hash: u64, word: u64| mix(hash, in_case(word));
        let Some(&last) = label.last_chunk::<8>() else { return NameHash(mix(self.0.rotate_left(32), short(label))) };
        let mut hash = self.0.rotate_left(32);
        let mut rest = label;
        while rest.len() > 8
            && let Some((word, tail)) = rest.split_first_chunk::<8>()
        {
            hash = mix(hash, u64::from_le_bytes(*word));
            rest = tail;
        }
        NameHash(mix(hash, u64::from_le_bytes(last)))
    }
}

/// Fewer than eight bytes in one word.
#[inline]
fn short(bytes: &[u8]) -> u64 {
    if let (Some(first), Some(last)) = (bytes.first_chunk::<4>(), bytes.last_chunk::<4>()) {
        return u64::from(u32::from_le_bytes(*first)) << 32 | u64::from(u32::from_le_bytes(*last));
    }
    bytes.iter().fold(0, |word, &byte| word << 8 | u64::from(byte))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_hash_does_not_depend_on_case_and_every_byte_of_a_label_counts() {
        let mut hashes = BTreeSet::new();
        for length in 1..=63u8 {
            let label: Vec<u8> = std::iter::once(length).chain((0..length).map(|byte| b'a' + byte % 26)).collect();
            let hash = NameHash::ROOT.child(&label);
            assert_eq!(NameHash::ROOT.child_in_any_case(&label.to_ascii_uppercase()), hash);
            assert!(hashes.insert(hash.bits()));
            for at in 1..label.len() {
                let mut other = label.clone();
                other[at] = b'-';
                assert!(hashes.insert(NameHash::ROOT.child(&other).bits()), "byte {at} of {length}");
            }
        }
    }

    #[test]
    fn a_name_has_the_hash_of_its_labels_from_the_root_down() {
        let name = b"\x03www\x07example\x03org\x00";
        let by_steps =
            [&b"\x03org"[..], b"\x07example", b"\x03www"].iter().fold(NameHash::ROOT, |hash, label| hash.child(label));
        assert_eq!(NameHash::of(name), by_steps);
        assert_eq!(NameHash::of(b"\x00"), NameHash::ROOT);
    }
}
