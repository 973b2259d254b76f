//! The prerequisites of a dynamic update in a view (RFC 2136 §3.2). They concern the view's whole zone, but the edit only its overlay.

use std::collections::BTreeSet;

use super::compose::inherited;
use crate::zone::rdata::canonical;
use crate::zone::{Prerequisite, RecordType, ViewName, Zone};

/// Decides the prerequisites about records that the view inherits. Returns the others under qualified names, for the edit to check
/// atomically, or else one that is not met.
pub fn overlay_prerequisites(
    all: Vec<Prerequisite>,
    view: &ViewName,
    base: Option<&Zone>,
    overlay: &Zone,
) -> Result<Vec<Prerequisite>, Prerequisite> {
    use Prerequisite::{NameInUse, NameNotInUse, RrsetExists, RrsetIs, RrsetMissing};
    let mut open = Vec::new();
    for prerequisite in all {
        let mut qualified = prerequisite.clone();
        let (name, rtype) = match &mut qualified {
            NameInUse(name) | NameNotInUse(name) => (name, None),
            RrsetExists(name, rtype) | RrsetMissing(name, rtype) | RrsetIs(name, rtype, _) => (name, Some(*rtype)),
        };
        let in_base = base.and_then(|base| base.get(name.as_wire()));
        *name = name.in_view(Some(view)).map_err(|_| prerequisite.clone())?;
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
