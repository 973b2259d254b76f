//! Finds the records that a delegation or a DNAME hides (occluded names, RFC 9499 §7). Zone files may have them, but an edit
//! that leads to them is probably a mistake.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use crate::text::plural;
use crate::zone::{Name, NameEntry, Record, RecordType, Zone, hides_names_below};

/// A warning for each added record that the zone does not serve.
pub(super) fn occluded_records(zone: &Zone, added: &[&Record]) -> impl Iterator<Item = String> {
    let servers = LazyCell::new(|| name_servers(zone));
    let mut seen = BTreeSet::new();
    added.iter().filter(|_| zone.has_cuts()).filter_map(move |Record { owner, rtype, .. }| {
        let cut = hiding_name(zone, owner, *rtype)?;
        (!is_glue(zone, &cut, owner, *rtype, &servers) && seen.insert((owner, *rtype))).then(|| {
            format!(
                "the {rtype} record of {owner} is not served, because {cut} is delegated or has a DNAME; add it where \
                 {cut} is served, or, if it is glue, after its NS record"
            )
        })
    })
}

/// A warning for each new delegation that hides records which were served before the edit.
pub fn hidden_by_delegations(before: &Zone, zone: &Zone, added: &[&Record]) -> Vec<String> {
    let servers = LazyCell::new(|| name_servers(zone));
    let delegated = added.iter().filter(|it| it.rtype == RecordType::NS && it.owner != *zone.origin());
    let mut new = BTreeSet::from_iter(delegated.map(|it| &it.owner));
    // The common case, a delegation of an unused name, needs no scan of the zone.
    new.retain(|cut| before.get(cut.as_wire()).is_some_and(|entry| entry.get(RecordType::NS).is_none()));
    let mut hidden = BTreeMap::<Name, (Name, usize)>::new();
    for entry in zone.iter().take_while(|_| !new.is_empty()) {
        let owner = entry.name();
        for rrset in entry.rrsets() {
            let was_served =
                before.rrset(&owner, rrset.rtype).is_some() && hiding_name(before, &owner, rrset.rtype).is_none();
            if let Some(cut) = hiding_name(zone, &owner, rrset.rtype).filter(|cut| was_served && new.contains(cut))
                && !is_glue(zone, &cut, &owner, rrset.rtype, &servers)
            {
                hidden.entry(cut).or_insert_with(|| (owner.clone(), 0)).1 += rrset.count();
            }
        }
    }
    let warning = |(cut, (example, count))| {
        let records = plural(count, "record");
        format!("the delegation of {cut} hides {records} of this zone, as at {example}; remove them in the same edit")
    };
    hidden.into_iter().map(warning).collect()
}

/// The highest name whose delegation or DNAME hides an RRset.
fn hiding_name(zone: &Zone, owner: &Name, rtype: RecordType) -> Option<Name> {
    let hides = |name: &Name, entry: NameEntry<'_>| match name == owner {
        // The parent side of a zone cut has these types (RFC 4035 §2.2).
        true => {
            zone.is_cut(entry)
                && ![RecordType::NS, RecordType::DS, RecordType::NSEC, RecordType::RRSIG].contains(&rtype)
        }
        false => hides_names_below(zone, entry),
    };
    let in_zone = successors(Some(owner.clone()), Name::parent).take_while(|name| name.is_at_or_below(zone.origin()));
    in_zone.filter(|name| zone.get(name.as_wire()).is_some_and(|entry| hides(name, entry))).last()
}

/// Whether an RRset at or below a cut has the address of a name server. Only sibling glue needs the scan for `servers`.
fn is_glue(
    zone: &Zone,
    cut: &Name,
    owner: &Name,
    rtype: RecordType,
    servers: &LazyCell<BTreeSet<Name>, impl FnOnce() -> BTreeSet<Name>>,
) -> bool {
    let is_own = || {
        zone.rrset(cut, RecordType::NS)
            .is_some_and(|all| all.rdatas().any(|it| it.eq_ignore_ascii_case(owner.as_wire())))
    };
    [RecordType::A, RecordType::AAAA].contains(&rtype) && (is_own() || servers.contains(owner))
}

/// The targets of all NS records.
fn name_servers(zone: &Zone) -> BTreeSet<Name> {
    let rdatas = zone.iter().filter_map(|entry| entry.get(RecordType::NS)).flat_map(|rrset| rrset.rdatas());
    rdatas.filter_map(|rdata| Name::from_wire(rdata).ok()).collect()
}
