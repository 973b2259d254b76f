//! The prerequisites of a dynamic update in a view (RFC 2136 §3.2). They concern the view's whole zone, but the edit changes only its overlay.

use std::collections::BTreeSet;

use super::compose::inherited;
use super::serial::ViewSerials;
use crate::observation::derive;
use crate::zone::rdata::canonical;
use crate::zone::{Prerequisite, RecordType, Zone, ZoneSet};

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
            let serial = ViewSerials::new(zones).of(overlay.origin());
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
        // A concurrent update must not have replaced the RRset.
        if let RrsetIs(name, rtype, _) = qualified {
            open.push(RrsetMissing(name, rtype));
        }
    }
    Ok(open)
}
