//! The names that NSEC records show to exist or not to exist (RFC 4035 §5.4).

use crate::zone::rdata::bitmap_windows;
use crate::zone::{Name, RecordType, wire_name_len};

/// The types at a name, as the bitmap of an NSEC or NSEC3 record.
#[derive(Clone, Default, Debug)]
pub(super) struct Types(pub(super) Vec<u8>);

impl Types {
    pub(super) fn has(&self, rtype: RecordType) -> bool {
        let [window, bit] = rtype.0.to_be_bytes();
        let bits = bitmap_windows(&self.0).find(|(number, _)| *number == window);
        bits.and_then(|(_, bits)| bits.get(usize::from(bit / 8))).is_some_and(|byte| byte & (0x80 >> (bit % 8)) != 0)
    }

    /// Whether the record is from the parent's side of a zone cut.
    pub(super) fn is_delegation(&self) -> bool {
        self.has(RecordType::NS) && !self.has(RecordType::SOA)
    }

    pub(super) fn is_unsigned_delegation(&self) -> bool {
        self.is_delegation() && !self.has(RecordType::DS)
    }

    /// Whether the zone knows nothing about the names below this one (RFC 6840 §4.1).
    pub(super) fn hides_names_below(&self) -> bool {
        self.is_delegation() || self.has(RecordType::DNAME)
    }
}

/// Verified NSEC records of one zone.
#[derive(Debug, Default)]
pub(super) struct NsecRecords(Vec<Nsec>);

#[derive(Debug)]
struct Nsec {
    owner: Name,
    next: Name,
    types: Types,
}

impl NsecRecords {
    /// Ignores a record that is malformed, or that leads out of the zone.
    pub(super) fn add(&mut self, zone: &Name, owner: &Name, rdata: &[u8]) {
        let Ok(length) = wire_name_len(rdata) else { return };
        let (next, types) = (Name::from_valid_wire(&rdata[..length]), Types(rdata[length..].to_vec()));
        if next.is_at_or_below(zone) {
            self.0.push(Nsec { owner: owner.clone(), next, types });
        }
    }

    /// The types at a name. An empty non-terminal has none, and no record of its own.
    pub(super) fn types_at(&self, name: &Name) -> Option<Types> {
        let own = self.0.iter().find(|nsec| nsec.owner == *name).map(|nsec| nsec.types.clone());
        own.or_else(|| {
            self.0.iter().any(|nsec| nsec.spans(name) && nsec.next.is_at_or_below(name)).then(Types::default)
        })
    }

    /// Whether a record shows that the name exists.
    pub(super) fn show(&self, name: &Name) -> bool {
        self.0.iter().any(|nsec| nsec.owner.is_at_or_below(name) || nsec.next.is_at_or_below(name))
    }

    /// Whether a record shows that neither the name nor any below it exists.
    pub(super) fn cover(&self, name: &Name) -> bool {
        self.0.iter().any(|nsec| nsec.spans(name) && !nsec.next.is_at_or_below(name))
    }
}

impl Nsec {
    /// Whether a name of the zone is between the owner and the next name. The last record leads back to the apex.
    fn spans(&self, name: &Name) -> bool {
        let is_hidden = name.is_at_or_below(&self.owner) && self.types.hides_names_below();
        self.owner < *name && (*name < self.next || self.next <= self.owner) && !is_hidden
    }
}
