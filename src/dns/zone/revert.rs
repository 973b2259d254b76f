//! Takes an edit back although later ones have changed the zone.

use std::collections::BTreeSet;

use super::{Change, Name, NameEntry, Rdata, RecordKey, RecordType, Soa, Zone};

/// The changes that revert an edit.
#[derive(Debug, Default)]
pub struct RevertedEdit {
    /// The changes that do it.
    pub changes: Vec<Change>,
    /// RRsets of the edit that stay because later edits have changed them.
    pub stays: BTreeSet<(Name, RecordType)>,
}

impl Zone {
    /// Reverts the edit from one version to the next, in this later version. Records that have replaced its own, later
    /// TTLs, and later values in the SOA stay.
    pub fn reverted(&self, before: &Zone, after: &Zone) -> RevertedEdit {
        let (mut taken, mut additions, delta) = (RevertedEdit::default(), Vec::new(), before.delta(after));
        if delta.changes_soa() {
            let soa = older_values(&delta.before, &delta.after, self.soa());
            match soa == *self.soa() {
                true => taken.stays.extend([(self.origin().clone(), RecordType::SOA)]),
                false => taken.changes.push(Change::Soa(soa)),
            }
        }
        for ((owner, rtype), rrset) in delta.rrsets() {
            let current = self.rrset(owner, rtype);
            let present: BTreeSet<&[u8]> = current.iter().flat_map(|current| current.rdatas()).collect();
            let has = |rdata: &&&Rdata| present.contains(rdata.as_wire());
            let added: Vec<&Rdata> = rrset.added.difference(&rrset.removed).copied().collect();
            let removed: Vec<&Rdata> = rrset.removed.difference(&rrset.added).copied().collect();
            let gone: Vec<&Rdata> = added.iter().filter(has).copied().collect();
            let [ttl_before, ttl_after] = rrset.ttls;
            let is_ttl_later = current.is_some_and(|current| Some(current.ttl) != ttl_after);
            let is_changed = match (removed.is_empty(), added.is_empty()) {
                (true, true) => is_ttl_later,
                (true, false) => gone.is_empty() && current.is_some(),
                (false, false) => gone.len() < added.len(),
                // The records that the edit left were replaced, or others were added where it left none.
                (false, true) => match after.rrset(owner, rtype) {
                    Some(left) => !left.rdatas().any(|rdata| present.contains(rdata)),
                    None => current.is_some(),
                },
            };
            if is_changed || (!removed.is_empty() && self.excludes(after, owner, rtype)) {
                taken.stays.insert((owner.clone(), rtype));
                continue;
            }
            let key = |rdata: &Rdata| RecordKey { owner: owner.clone(), rtype, rdata: rdata.clone() };
            taken.changes.extend(gone.iter().map(|rdata| Change::Remove(key(rdata))));
            let ttl = current.filter(|_| is_ttl_later).map(|current| current.ttl).or(ttl_before);
            let Some(ttl) = ttl else { continue };
            if ttl_after.is_some_and(|after| after != ttl) && !is_ttl_later && gone.len() < present.len() {
                taken.changes.push(Change::Ttl { owner: owner.clone(), rtype, ttl });
            }
            let back = removed.into_iter().filter(|rdata| !has(&rdata));
            additions.extend(back.map(|rdata| Change::Add(key(rdata).with_ttl(ttl))));
        }
        taken.changes.append(&mut additions);
        taken
    }

    /// Whether records that an earlier version lacks exclude this type: a CNAME stands alone.
    fn excludes(&self, earlier: &Zone, owner: &Name, rtype: RecordType) -> bool {
        let is_new = |other: RecordType| earlier.rrset(owner, other).is_none();
        let mut types = self.get(owner.as_wire()).into_iter().flat_map(NameEntry::rrsets).map(|rrset| rrset.rtype);
        match rtype {
            RecordType::CNAME => types.any(|other| !other.may_accompany_cname() && is_new(other)),
            _ => !rtype.may_accompany_cname() && types.any(|other| other == RecordType::CNAME && is_new(other)),
        }
    }
}

/// The present SOA with the values that it had before, except those that were changed later.
fn older_values(before: &Soa, after: &Soa, now: &Soa) -> Soa {
    fn older<T: Clone + PartialEq>([before, after, now]: [&T; 3]) -> T {
        if now == after { before.clone() } else { now.clone() }
    }
    Soa {
        ttl: older([&before.ttl, &after.ttl, &now.ttl]),
        mname: older([&before.mname, &after.mname, &now.mname]),
        rname: older([&before.rname, &after.rname, &now.rname]),
        serial: now.serial,
        refresh: older([&before.refresh, &after.refresh, &now.refresh]),
        retry: older([&before.retry, &after.retry, &now.retry]),
        expire: older([&before.expire, &after.expire, &now.expire]),
        minimum: older([&before.minimum, &after.minimum, &now.minimum]),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::super::difference::tests::content;
    use super::super::{Record, ZoneContent};
    use super::*;

    /// The present records, and the number of RRsets that stay, after the first of two edits was reverted.
    fn reverted(versions: [&[(&str, u8, u32)]; 3]) -> (Vec<(u8, u32)>, usize) {
        let [before, after, now] = versions.map(|records| Zone::from_content(&content(1, records)));
        let taken = now.reverted(&before, &after);
        let mut records: Vec<(u8, u32)> = versions[2].iter().map(|(_, last, ttl)| (*last, *ttl)).collect();
        for change in taken.changes {
            match change {
                Change::Remove(key) => records.retain(|(last, _)| *last != key.rdata.as_wire()[3]),
                Change::Add(record) => records.push((record.rdata.as_wire()[3], record.ttl)),
                Change::Ttl { ttl, .. } => records.iter_mut().for_each(|record| record.1 = ttl),
                other => panic!("{other:?} is not expected"),
            }
        }
        records.sort_unstable();
        (records, taken.stays.len())
    }

    #[test]
    fn an_edit_is_reverted_and_later_ones_stay() {
        let a = |last, ttl| ("a", last, ttl);
        for (versions, records, stays, why) in [
            ([&[a(1, 60)][..], &[a(2, 60)], &[a(2, 60)]], &[(1, 60)][..], 0, "nothing was changed since"),
            ([&[a(1, 60)], &[a(2, 60)], &[a(3, 60)]], &[(3, 60)], 1, "the new address was replaced"),
            ([&[a(1, 60)], &[a(2, 60)], &[]], &[], 1, "the new address was removed"),
            ([&[a(1, 60)], &[a(2, 60)], &[a(2, 60), a(3, 60)]], &[(1, 60), (3, 60)], 0, "another was added"),
            (
                [&[a(1, 60)], &[a(1, 60), a(2, 60)], &[a(1, 60), a(2, 60), a(3, 60)]],
                &[(1, 60), (3, 60)],
                0,
                "an addition",
            ),
            ([&[], &[a(2, 60)], &[a(3, 60)]], &[(3, 60)], 1, "an addition that was replaced"),
            ([&[], &[a(2, 60)], &[]], &[], 0, "an addition that was removed"),
            ([&[a(1, 60), a(2, 60)], &[a(2, 60)], &[a(2, 90)]], &[(1, 90), (2, 90)], 0, "a removal, and a later TTL"),
            ([&[a(1, 60)], &[], &[]], &[(1, 60)], 0, "a removal of the last one"),
            ([&[a(1, 60)], &[], &[a(3, 60)]], &[(3, 60)], 1, "a removal, and then a new address"),
            (
                [&[a(1, 60), a(2, 60)], &[a(1, 60)], &[a(3, 60)]],
                &[(3, 60)],
                1,
                "a removal beside one that was replaced",
            ),
            ([&[a(1, 60), a(2, 60)], &[a(1, 60)], &[]], &[], 1, "a removal, and then of the other one"),
            ([&[a(1, 60)], &[a(1, 90)], &[a(1, 90), a(2, 90)]], &[(1, 60), (2, 60)], 0, "a TTL"),
            ([&[a(1, 60)], &[a(1, 90)], &[a(1, 99)]], &[(1, 99)], 1, "a TTL that was changed later"),
        ] {
            assert_eq!(reverted(versions), (records.to_vec(), stays), "{why}");
        }
    }

    #[test]
    fn later_values_in_the_soa_stay() {
        let soa = |refresh, minimum| Soa { refresh, minimum, ..content(1, &[]).soa };
        let zone = |soa: Soa| Zone::from_content(&ZoneContent::new("example.".parse().expect("a name"), soa));
        let (before, after) = (zone(soa(1, 300)), zone(soa(2, 300)));
        let taken = zone(soa(2, 420)).reverted(&before, &after);
        assert_matches!(&taken.changes[..], [Change::Soa(found)] if *found == soa(1, 420), "{taken:?}");
        let taken = zone(soa(3, 300)).reverted(&before, &after);
        assert!(taken.changes.is_empty() && taken.stays.len() == 1, "{taken:?}");
    }

    #[test]
    fn a_later_cname_stays_alone() {
        let with = |records: &[(&str, u8, u32)], alias: bool| {
            let mut content = content(1, records);
            if alias {
                let owner = "a.example.".parse().expect("a name");
                let rdata = Rdata::new([0u8].as_slice());
                content.add(Record { owner, rtype: RecordType::CNAME, ttl: 60, rdata });
            }
            Zone::from_content(&content)
        };
        let (before, after) = (with(&[("a", 1, 60), ("b", 2, 60)], false), with(&[], false));
        let taken = with(&[], true).reverted(&before, &after);
        assert_eq!((taken.changes.len(), taken.stays.len()), (1, 1), "{taken:?}");
        // The edit itself made the CNAME, so both are reverted.
        let taken = with(&[], true).reverted(&before, &with(&[], true));
        assert_eq!((taken.changes.len(), taken.stays.len()), (3, 0), "{taken:?}");
    }
}
