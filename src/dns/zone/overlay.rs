//! Overlays: the records that one view has in one zone, and the rules by which they replace those of the base zone.
//!
//! An overlay is replicated as a zone of its own, whose origin and owners are qualified by the view. Names in rdata are not.

use super::content::{Change, Soa};
use super::name::{Name, NameError};
use super::name_entry::{Block, NameEntry};
use super::rdata::bitmap_windows;
use super::record::Rdata;
use super::rrset::Rrset;
use super::rtype::RecordType;
use super::snapshot::Zone;
use super::view_name::ViewName;

/// The types that lead to a server. They replace each other, so that no public record leads around an internal address.
pub const ADDRESS_FAMILY: [RecordType; 4] = [RecordType::A, RecordType::AAAA, RecordType::ALIAS, RecordType::HTTPS];
/// The TTL in seconds of a view's records without one. It is short because clients move between views.
const DEFAULT_TTL: u32 = 300;

impl Soa {
    /// The placeholder in an overlay that has no SOA record of its own.
    pub fn inherited() -> Soa {
        let [mname, rname] = [(); 2].map(|()| Rdata::new([0].as_slice()));
        Soa { ttl: DEFAULT_TTL, mname, rname, serial: 1, refresh: 0, retry: 0, expire: 0, minimum: 0 }
    }

    /// Whether this is that placeholder, with any serial.
    pub fn is_inherited(&self) -> bool {
        self.expire == 0 && self.is_same_but_serial(&Soa::inherited())
    }
}

impl Zone {
    /// An overlay without records. It is equal on all nodes, so concurrent first edits merge.
    pub fn empty_overlay(origin: Name) -> Zone {
        Zone::new(origin, Soa::inherited(), 1)
    }

    /// Whether this is an overlay.
    pub fn is_overlay(&self) -> bool {
        self.origin().has_view()
    }

    /// Whether this is an overlay without an SOA record of its own.
    pub fn inherits_soa(&self) -> bool {
        self.soa().is_inherited() && self.is_overlay()
    }

    /// The number of records that users see.
    pub fn written_count(&self) -> usize {
        self.unpacked_count() - usize::from(self.inherits_soa())
    }

    /// The records of an overlay under the names that DNS clients know.
    pub fn without_view(&self) -> Zone {
        self.renamed(|name| Ok(name.without_view())).expect("shorter names are valid")
    }

    /// An overlay with the records of this zone. The error is a name that is too long for the view.
    pub fn in_view(&self, view: &ViewName) -> Result<Zone, Name> {
        self.renamed(|name| name.in_view(Some(view)).map_err(|_| name))
    }

    fn renamed(&self, rename: impl Fn(Name) -> Result<Name, Name>) -> Result<Zone, Name> {
        let block = |it: NameEntry<'_>| Ok(Block::new(rename(it.name())?.as_wire(), &Vec::from_iter(it.rrsets()), b""));
        let blocks = self.iter().filter(|entry| entry.rrsets().len() > 0).map(block).collect::<Result<_, Name>>()?;
        let mut zone = Zone::from_blocks(rename(self.origin().clone())?, self.soa().clone(), self.serial(), blocks);
        zone.is_marked_private = self.is_marked_private;
        Ok(zone)
    }
}

impl<'z> NameEntry<'z> {
    /// The RRsets that this name of an overlay contributes to its view, without the SOA.
    pub fn overlay_rrsets(self) -> impl Iterator<Item = Rrset<'z>> {
        self.rrsets().filter(|it| it.rtype != RecordType::SOA && !it.rtype.is_directive())
    }

    /// Whether this name of an overlay replaces or hides the base's records of a type.
    pub fn displaces(self, rtype: RecordType) -> bool {
        let replaces = |own: RecordType| {
            own == rtype
                || [own, rtype].contains(&RecordType::CNAME)
                || [own, rtype].iter().all(|it| ADDRESS_FAMILY.contains(it))
// Only the apex can have both (RFC 6672 §2.3).
|| [own, rtype].iter().all(|it| matches!(*it, RecordType::NS | RecordType::DNAME)) && self.get(RecordType::SOA).is_none()
|| (own, rtype) == (RecordType::DNAME, RecordType::DS)
        };
        let is_required = matches!(rtype, RecordType::SOA | RecordType::NS) && self.get(RecordType::SOA).is_some();
        // A DS record exists only at a delegation (RFC 4035 §2.4).
        let hides = |types: &[u8]| {
            types.is_empty() || lists(types, rtype) || rtype == RecordType::DS && lists(types, RecordType::NS)
        };
        let mut hidden = self.get(RecordType::HIDE).into_iter().flat_map(Rrset::rdatas);
        self.overlay_rrsets().any(|rrset| replaces(rrset.rtype)) || !is_required && hidden.any(hides)
    }
}

/// Whether a type bitmap has a type (RFC 4034 §4.1.2).
fn lists(bitmap: &[u8], rtype: RecordType) -> bool {
    let [high, low] = rtype.0.to_be_bytes();
    let bits = bitmap_windows(bitmap).find(|(window, _)| *window == high).map(|(_, bits)| bits);
    bits.and_then(|bits| bits.get(usize::from(low / 8))).is_some_and(|byte| byte & (0x80 >> (low % 8)) != 0)
}

impl Change {
    /// Qualifies the owner by a view.
    pub fn move_to_view(&mut self, view: &ViewName) -> Result<(), NameError> {
        let owner = match self {
            Change::Add(record) => &mut record.owner,
            Change::Remove(key) | Change::AddDefault(key) | Change::Contest(key) | Change::Disinherit(key) => {
                &mut key.owner
            }
            Change::Ttl { owner, .. } | Change::RemoveRrset { owner, .. } | Change::RemoveOwner { owner } => owner,
            Change::Observe(change) => &mut change.owner,
            Change::Soa(_) | Change::SignBy(_) => return Ok(()),
        };
        *owner = owner.in_view(Some(view))?;
        Ok(())
    }
}
