//! The name that is looked up, which changes as CNAMEs and DNAMEs are followed.

use grapevine_dns::zone::{Labels, MAX_NAME, copy_lower_case};

/// The length of a message header. The name in the question follows it.
pub(super) const HEADER_LEN: usize = 12;

/// An uncompressed wire-form name, in its original case and in lower case, with the starts of its labels.
#[derive(Clone, Copy)]
pub(super) struct NameBuf<'n> {
    written: WrittenName<'n>,
    lower: [u8; MAX_NAME],
    len: usize,
    labels: Labels,
    /// Its position in the response, if it is there.
    place: Option<u16>,
}

/// The bytes of a name in their original case.
#[derive(Clone, Copy)]
#[expect(clippy::large_enum_variant, reason = "it lies on the stack once a query, and nothing is allocated for one")]
enum WrittenName<'n> {
    /// Borrowed from the query or a zone.
    Elsewhere(&'n [u8]),
    /// Created by a substitution.
    Here([u8; MAX_NAME]),
}

/// The owner name of records to be written.
#[derive(Clone, Copy)]
pub(super) struct OwnerName<'o> {
    pub(super) wire: &'o [u8],
    /// Its position in the response, if known.
    pub(super) place: Option<u16>,
}

impl<'o> OwnerName<'o> {
    /// The name of the question, which follows the header.
    pub(super) fn of_question(wire: &'o [u8]) -> OwnerName<'o> {
        OwnerName { wire, place: Some(HEADER_LEN as u16) }
    }
}

impl<'o> From<&'o [u8]> for OwnerName<'o> {
    fn from(wire: &'o [u8]) -> OwnerName<'o> {
        OwnerName { wire, place: None }
    }
}

/// A name would exceed [`MAX_NAME`] bytes.
pub(super) struct NameTooLong;

impl<'n> NameBuf<'n> {
    /// Takes a valid wire-form name with its position in the response, if it is there.
    pub(super) fn new(wire: &'n [u8], place: Option<u16>) -> NameBuf<'n> {
        let written = WrittenName::Elsewhere(wire);
        let mut name = NameBuf { written, lower: [0; MAX_NAME], len: 0, labels: Labels::NONE, place };
        name.set_lower(wire);
        name
    }

    /// The name of the question.
    pub(super) fn of_question(wire: &'n [u8]) -> NameBuf<'n> {
        NameBuf::new(wire, OwnerName::of_question(wire).place)
    }

    /// Copies a valid wire-form name.
    pub(super) fn copied(wire: &[u8]) -> NameBuf<'n> {
        let mut name = NameBuf::new(&[0], None);
        name.set_copy(wire);
        name
    }

    /// Replaces the name by another valid wire-form name.
    pub(super) fn set(&mut self, wire: &'n [u8], place: Option<u16>) {
        self.set_lower(wire);
        self.written = WrittenName::Elsewhere(wire);
        self.place = place;
    }

    fn set_copy(&mut self, wire: &[u8]) {
        let mut bytes = [0; MAX_NAME];
        bytes[..wire.len()].copy_from_slice(wire);
        self.set_lower(wire);
        self.written = WrittenName::Here(bytes);
        self.place = None;
    }

    fn set_lower(&mut self, wire: &[u8]) {
        copy_lower_case(wire, &mut self.lower);
        self.len = wire.len();
        self.labels.read(wire);
    }

    /// The name in its original case.
    pub(super) fn written(&self) -> &[u8] {
        match &self.written {
            WrittenName::Elsewhere(wire) => wire,
            WrittenName::Here(bytes) => &bytes[..self.len],
        }
    }

    /// The name in lower case, for lookups.
    pub(super) fn lower(&self) -> &[u8] {
        &self.lower[..self.len]
    }

    /// The starts of its labels.
    pub(super) fn labels(&self) -> &Labels {
        &self.labels
    }

    /// The name as the owner of records.
    pub(super) fn owner(&self) -> OwnerName<'_> {
        OwnerName { wire: self.written(), place: self.place }
    }

    /// Replaces everything from byte `start` on by `target`: the substitution of RFC 6672 §2.2.
    pub(super) fn replace_suffix(&mut self, start: usize, target: &[u8]) -> Result<(), NameTooLong> {
        let mut wire = [0; MAX_NAME];
        let len = start + target.len();
        if len > MAX_NAME {
            return Err(NameTooLong);
        }
        wire[..start].copy_from_slice(&self.written()[..start]);
        wire[start..len].copy_from_slice(target);
        self.set_copy(&wire[..len]);
        Ok(())
    }
}
