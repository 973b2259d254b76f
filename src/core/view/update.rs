//! Dynamic updates in a view (RFC 2136). They concern the view's whole zone, but the edit changes only its overlay.

use std::collections::BTreeSet;

use super::compose::inherited;
use super::served::view_serial;
use super::table::ViewRefusal;
use crate::observation::derive;
use crate::zone::rdata::canonical;
use crate::zone::{Change, Prerequisite, Record, RecordType, Zone, ZoneSet, served_serial};

/// The length of the five numbers that end an SOA record. The serial is the first.
const SOA_NUMBERS: usize = 20;

/// Decides the prerequisites about records that the view inherits. Returns the others under qualified names, for the edit to check
/// atomically, or else one that is not met.
pub fn overlay_prerequisites(
    all: Vec<Prerequisite>,
    zones: &ZoneSet,
    overlay: &Zone,
) -> Result<Vec<Prerequisite>, Prerequisite> {
    use Prerequisite::{NameInUse, NameNotInUse, RrsetExists, RrsetIs, RrsetMissing};
    let (view, origin, mut open) = (overlay.origin().view(), overlay.origin().without_view(), Vec::new());
    let base = zones.get(&origin).map(|base| derive(base, None));
    for prerequisite in all {
        if let RrsetIs(name, RecordType::SOA, wanted) = &prerequisite
            && *name == origin
        {
            let serial = served_serial(view_serial(zones, overlay.origin()));
            if !wanted.iter().all(|soa| {
                soa.as_wire().last_chunk::<SOA_NUMBERS>().is_some_and(|it| it.starts_with(&serial.to_be_bytes()))
            }) {
                return Err(prerequisite);
            }
            open.extend(
                zones
                    .get(overlay.origin())
                    .map(|it| RrsetIs(it.origin().clone(), RecordType::SOA, [it.soa().to_rdata()].into())),
            );
            continue;
        }
        let mut qualified = prerequisite.clone();
        let (name, rtype) = match &mut qualified {
            NameInUse(name) | NameNotInUse(name) => (name, None),
            RrsetExists(name, rtype) | RrsetMissing(name, rtype) | RrsetIs(name, rtype, _) => (name, Some(*rtype)),
        };
        let in_base = base.as_ref().and_then(|base| base.get(name.as_wire()));
        *name = name.in_view(view.as_ref()).map_err(|_| prerequisite.clone())?;
        let mut rrsets = inherited(in_base, overlay.get(name.as_wire())).filter(|it| it.rtype != RecordType::CHECK);
        let Some(rrset) = rrsets.find(|it| rtype.is_none_or(|rtype| it.rtype == rtype)) else {
            open.push(qualified);
            continue;
        };
        let is_met = match &prerequisite {
            NameInUse(_) | RrsetExists(..) => true,
            NameNotInUse(_) | RrsetMissing(..) => false,
            RrsetIs(_, rtype, wanted) => {
                BTreeSet::from_iter(wanted.iter().map(|it| canonical(*rtype, it.as_wire())))
                    == rrset.rdatas().map(|it| canonical(*rtype, it)).collect()
            }
        };
        if !is_met {
            return Err(prerequisite);
        }
    }
    Ok(open)
}

/// Applies the rules of RFC 2136 §3.4.2 to inherited records. The owners of the changes are qualified.
///
/// An addition that would put a CNAME beside other data is ignored, unless the update deletes that data. So a client cannot displace
/// types that it may not change. A deletion that could have no effect is refused.
pub fn overlay_changes(changes: Vec<Change>, base: &Zone, overlay: &Zone) -> Result<Vec<Change>, ViewRefusal> {
    let added = changes.iter().filter(|it| matches!(it, Change::Add(_))).filter_map(Change::owner).cloned();
    let (added, mut deleted, mut kept) = (BTreeSet::from_iter(added), BTreeSet::new(), Vec::new());
    for change in changes {
        let owner = change.owner().unwrap_or(overlay.origin());
        let (name, own) = (owner.without_view(), overlay.get(owner.as_wire()));
        let in_base = base.get(name.as_wire());
        let mut types = inherited(in_base, own).map(|it| it.rtype).filter(|it| *it != RecordType::CHECK);
        if let Change::Add(Record { rtype, .. }) = change {
            if rtype == RecordType::NS && name == *base.origin() && own.is_none_or(|own| own.get(rtype).is_none()) {
                return Err(ViewRefusal::Inherited(name, rtype));
            }
            let conflicts = |other| (other == RecordType::CNAME) != (rtype == RecordType::CNAME);
            if types.any(|other| conflicts(other) && !deleted.contains(&(name.clone(), other))) {
                continue;
            }
        } else {
            let removes = |rtype: &RecordType| match &change {
                Change::Remove(key) => {
                    key.rtype == *rtype && in_base.is_some_and(|it| it.holds(*rtype, key.rdata.as_wire()))
                }
                Change::RemoveRrset { rtype: removed, .. } => removed == rtype,
                other => matches!(other, Change::RemoveOwner { .. }),
            };
            for rtype in types.filter(removes) {
                if !added.contains(owner) && (change.rtype().is_some() || own.is_none()) {
                    return Err(ViewRefusal::Inherited(name, rtype));
                }
                deleted.insert((name.clone(), rtype));
            }
        }
        kept.push(change);
    }
    Ok(kept)
}
