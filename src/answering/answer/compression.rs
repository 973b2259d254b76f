//! Name compression (RFC 1035 §4.1.4) with a table of fixed size, without allocation and without searching the message.

use grapevine_dns::zone::{Labels, NameHash, label_at};
use smallvec::SmallVec;

/// The slots for names in a message of ordinary size, which has far fewer names, and in a large one. Names without a
/// slot are not compressed to.
const SLOTS: usize = 128;
const MANY_SLOTS: usize = 512;
/// A message with at least this limit may be large.
const LARGE: usize = 4096;
/// The number of slots to try for a name, beginning at the one for its hash.
const PROBES: usize = 4;
/// Pointers have fourteen bits.
const MAX_OFFSET: u16 = 0x3fff;
/// The two high bits that make a pointer.
const POINTER: u16 = 0xc000;

/// Which spellings of a name may be used for each other.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Case {
    /// Any case. Owner names take the case of the question.
    Any,
    /// The same case. In rdata, case is data.
    Exact,
}

/// The position of each name and each of its suffixes in the message, by hash.
#[derive(Default)]
pub(super) struct Compression<'q> {
    /// Empty until the first name is written, because most short answers write none. No name is at position 0.
    slots: SmallVec<u16, MANY_SLOTS>,
    /// The suffix of the question's name that most names in the response have.
    common: Option<Common<'q>>,
    /// Whether the table also has the suffixes of `common`. Names that end with `common` do not need them.
    has_common: bool,
}

/// A suffix of the question's name.
#[derive(Clone, Copy)]
struct Common<'q> {
    wire: &'q [u8],
    hash: NameHash,
    offset: u16,
}

/// A suffix of a name to be written.
#[derive(Clone, Copy)]
struct Suffix {
    /// Its start in the name.
    start: usize,
    hash: NameHash,
    /// Its position in the message; 0 for the root, which is never pointed to.
    offset: u16,
}

impl<'q> Compression<'q> {
    /// Whether no name is remembered yet.
    pub(super) fn is_empty(&self) -> bool {
        self.slots.is_empty()
    }

    /// Reserves slots for the names of a message of at most `limit` bytes.
    pub(super) fn begin(&mut self, limit: usize) {
        self.slots.extend_from_slice_copy(&[0; MANY_SLOTS][..if limit > LARGE { MANY_SLOTS } else { SLOTS }]);
    }

    /// Names that end with this suffix of the question's name, at `offset`, are compressed without a search.
    pub(super) fn set_common(&mut self, wire: &'q [u8], hash: NameHash, offset: usize) {
        self.common = Some(Common { wire, hash, offset: offset as u16 });
    }

    /// Remembers the question's name, at `offset`, as the first name.
    pub(super) fn remember(&mut self, offset: usize, name: &[u8]) {
        let mut labels = Labels::NONE;
        let Some(common) = self.common else {
            labels.read(name);
            return self.insert_all(name, NameHash::ROOT, &labels, offset);
        };
        labels.read_before(name, usize::from(common.offset) - offset);
        insert(&mut self.slots, common.hash, common.offset.into());
        self.insert_all(name, common.hash, &labels, offset);
    }

    /// Remembers a name that was written without compression.
    pub(super) fn remember_whole(&mut self, offset: usize, name: &[u8]) {
        self.insert_all(name, NameHash::ROOT, &Labels::of(name), offset);
    }

    /// Remembers the suffixes of the common part, for names that end with only some of its labels.
    fn remember_common(&mut self) {
        if let Some(common) = self.common.filter(|_| !self.has_common) {
            self.has_common = true;
            let parent = &common.wire[label_at(common.wire, 0).len()..];
            let offset = usize::from(common.offset) + common.wire.len() - parent.len();
            self.insert_all(parent, NameHash::ROOT, &Labels::of(parent), offset);
        }
    }

    fn insert_all(&mut self, name: &[u8], mut hash: NameHash, labels: &Labels, offset: usize) {
        let slots = &mut self.slots[..];
        for start in labels.rev() {
            hash = hash.child_in_any_case(label_at(name, start));
            insert(slots, hash, offset + start);
        }
    }

    /// Appends a name with its longest known suffix as a pointer, and remembers the new suffixes.
    pub(super) fn write(&mut self, message: &mut Vec<u8>, name: &[u8], case: Case) {
        let base = message.len();
        let mut labels = Labels::NONE;
        let mut known = self.split_common(name, case, &mut labels);
        let mut missed = None;
        for start in labels.rev() {
            let label = label_at(name, start);
            let hash = missed.unwrap_or(known.hash).child_in_any_case(label);
            // If a suffix is unknown, every longer one is unknown too.
            let found =
                if missed.is_some() { None } else { find(&self.slots, message, hash, label, known, name, case) };
            match found {
                Some(offset) => known = Suffix { start, hash, offset },
                None => {
                    missed = Some(hash);
                    insert(&mut self.slots, hash, base + start);
                }
            }
        }
        message.extend_from_slice(&name[..known.start]);
        if known.offset > 0 {
            message.extend_from_slice(&(POINTER | known.offset).to_be_bytes());
        } else {
            message.push(0);
        }
    }

    /// The suffix of a name that is known without a search. Reads the labels in front of it.
    fn split_common(&mut self, name: &[u8], case: Case, labels: &mut Labels) -> Suffix {
        if let Some(common) = self.common
            && let Some(start) = name.len().checked_sub(common.wire.len())
            && is_same(&name[start..], common.wire, case)
            && labels.read_before(name, start)
        {
            return Suffix { start, hash: common.hash, offset: common.offset };
        }
        self.remember_common();
        labels.read(name);
        Suffix { start: name.len() - 1, hash: NameHash::ROOT, offset: 0 }
    }
}

/// The position of a name with this label in front of its parent.
#[inline]
fn find(
    slots: &[u16],
    message: &[u8],
    hash: NameHash,
    label: &[u8],
    parent: Suffix,
    name: &[u8],
    case: Case,
) -> Option<u16> {
    let stands_at = |offset: u16| {
        let start = usize::from(offset);
        let Some(theirs) = message.get(start..start + label.len()) else { return false };
        is_same(label, theirs, case)
            && (follow(message, start + label.len()) == Some(parent.offset)
                // With another case, or in the target of a DNAME, the parent may have a second position.
                || name_at_equals(message, start, &name[parent.start - label.len()..], case))
    };
    let probes = (0..PROBES).map(|probe| slots[slot(slots, hash, probe)]);
    probes.take_while(|&offset| offset != 0).find(|&offset| stands_at(offset))
}

#[inline]
fn insert(slots: &mut [u16], hash: NameHash, offset: usize) {
    let free = (0..PROBES).map(|probe| slot(slots, hash, probe)).find(|&slot| slots[slot] == 0);
    if let Some(slot) = free.filter(|_| offset <= MAX_OFFSET.into()) {
        slots[slot] = offset as u16;
    }
}

/// The slot of a probe. The number of slots is a power of two.
fn slot(slots: &[u16], hash: NameHash, probe: usize) -> usize {
    (hash.bits() as usize + probe) & (slots.len() - 1)
}

fn is_same(ours: &[u8], theirs: &[u8], case: Case) -> bool {
    ours == theirs || case == Case::Any && ours.eq_ignore_ascii_case(theirs)
}

/// The position of the name that continues at an offset: the offset itself, or the target of a pointer there. 0 for the
/// root.
fn follow(message: &[u8], offset: usize) -> Option<u16> {
    match *message.get(offset..)? {
        [0, ..] => Some(0),
        [high, low, ..] if high >= 0xc0 => Some(u16::from_be_bytes([high, low]) & !POINTER),
        _ => u16::try_from(offset).ok(),
    }
}

/// The pointer to a name in the message, if its position fits a pointer.
pub(super) fn pointer_to(message: &[u8], offset: u16) -> Option<[u8; 2]> {
    match message.get(usize::from(offset)..) {
        Some(&[high, low, ..]) if high >= 0xc0 => Some([high, low]),
        Some(&[length, ..]) if length > 0 && offset <= MAX_OFFSET => Some((POINTER | offset).to_be_bytes()),
        _ => None,
    }
}

/// The labels of the possibly compressed name at `offset`, each with its length byte, the root's last. Names written
/// here are well-formed; a truncated name ends early.
pub(super) fn labels_at(message: &[u8], mut offset: usize) -> impl Iterator<Item = &[u8]> {
    let mut ended = false;
    std::iter::from_fn(move || {
        // Pointers lead back, so following them ends.
        while let Some(&[high, low]) = message.get(offset..offset + 2)
            && high >= 0xc0
        {
            let target = usize::from(u16::from_be_bytes([high, low]) & !POINTER);
            if target >= offset {
                return None;
            }
            offset = target;
        }
        let label = message.get(offset..=offset + usize::from(*message.get(offset)?)).filter(|_| !ended)?;
        ended = label[0] == 0;
        offset += label.len();
        Some(label)
    })
}

/// Whether the possibly compressed name at `offset` of a message equals an uncompressed one.
pub(super) fn name_at_equals(message: &[u8], offset: usize, mut name: &[u8], case: Case) -> bool {
    for theirs in labels_at(message, offset) {
        let Some((ours, rest)) = name.split_at_checked(theirs.len()) else { return false };
        if !is_same(ours, theirs, case) {
            return false;
        }
        name = rest;
    }
    name.is_empty()
}
