//! The canonical order of RFC 4034 §6.1 for many names at once: a million in a second.

use super::{Labels, label_at};

/// Writes a sort key: comparing two keys byte by byte gives the canonical order. Comparing names directly would look
/// for their labels in each of the twenty or so comparisons of a sort.
///
/// The key has the labels from the root down, each ended by a zero. Zeros and ones within labels are written as two
/// bytes, so that the end of a label sorts before every byte of a longer one.
pub(super) fn canonical_key(wire: &[u8], key: &mut Vec<u8>) {
    for start in Labels::of(wire).rev() {
        for &byte in &label_at(wire, start)[1..] {
            match byte {
                0 | 1 => key.extend_from_slice(&[1, byte + 1]),
                _ => key.push(byte),
            }
        }
        key.push(0);
    }
}

/// The key on its own.
pub(super) fn canonical_key_of(wire: &[u8]) -> Vec<u8> {
    let mut key = Vec::with_capacity(wire.len() + 4);
    canonical_key(wire, &mut key);
    key
}

#[cfg(test)]
mod tests {
    use super::super::Name;
    use super::*;

    #[test]
    fn keys_order_as_names_do() {
        let names =
            [".", "a.", "b.a.", r"\000.a.", r"\000\000.a.", r"\001.a.", r"\000b.a.", "x.b.a.", "*.a.", "ab.", r"\255."];
        let names: Vec<Name> = names.iter().map(|name| name.parse().expect("a name")).collect();
        for a in &names {
            for b in &names {
                assert_eq!(canonical_key_of(a.as_wire()).cmp(&canonical_key_of(b.as_wire())), a.cmp(b), "{a:?} {b:?}");
            }
        }
    }
}
