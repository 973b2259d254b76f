//! The prerequisites of a dynamic update in a view (RFC 2136 §3.2). They concern the view's whole zone, but the edit changes only its overlay.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::observation::NameAddresses;
use grapevine_dns::zone::rdata::canonical;
use grapevine_dns::zone::{Name, NameEntry, Prerequisite, RecordType, Zone, ZoneSet, address_record};

use super::compose::inherited;
use super::serial::ViewSerials;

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
        *name = name.in_view(view.as_ref()).map_err(|_| prerequisite.clone())?;
        let rrsets =
            zones.get(&origin).map(|base| inherited_rdatas(base, prerequisite.name(), overlay.get(name.as_wire())));
        let Some((_, rdatas)) = rrsets.into_iter().flatten().find(|(it, _)| rtype.is_none_or(|rtype| *it == rtype))
        else {
            open.push(qualified);
            continue;
        };
        let is_met = match &prerequisite {
            NameInUse(_) | RrsetExists(..) => true,
            NameNotInUse(_) | RrsetMissing(..) => false,
            RrsetIs(_, rtype, wanted) => {
                BTreeSet::from_iter(wanted.iter().map(|it| canonical(*rtype, it.as_wire()))) == rdatas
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

/// The canonical rdata that a view inherits at a name. As in the base, these are the written records and the addresses of an alias.
fn inherited_rdatas(base: &Zone, name: &Name, own: Option<NameEntry<'_>>) -> BTreeMap<RecordType, BTreeSet<Vec<u8>>> {
    let entry = base.get(name.as_wire());
    let written = inherited(entry, own).filter(|it| !it.rtype.is_directive());
    let mut all: BTreeMap<RecordType, BTreeSet<Vec<u8>>> =
        written.map(|it| (it.rtype, it.rdatas().map(|rdata| canonical(it.rtype, rdata)).collect())).collect();
    let Some(alias) = entry.filter(|_| all.contains_key(&RecordType::ALIAS)) else { return all };
    for record in NameAddresses::of(base, alias).answered().into_iter().map(|address| address_record(name, address)) {
        if alias.get(record.rtype).is_none() && own.is_none_or(|own| !own.displaces(record.rtype)) {
            all.entry(record.rtype).or_default().insert(record.rdata.as_wire().to_vec());
        }
    }
    all
}
