//! The rules of declarations, one test each.

use std::assert_matches;

use grapevine_dns::zone::{Soa, ZoneContent};

use super::*;
use crate::{EditMode, EditOrigin, EditRequest, signing_plans};

const A1: (&str, RecordType, &str) = ("www", RecordType::A, "1");
const A2: (&str, RecordType, &str) = ("www", RecordType::A, "2");
const A3: (&str, RecordType, &str) = ("www", RecordType::A, "3");
const TXT: (&str, RecordType, &str) = ("www", RecordType::TXT, "t");
const ALIAS: (&str, RecordType, &str) = ("www", RecordType::CNAME, "host");
const OTHER: (&str, RecordType, &str) = ("other", RecordType::A, "9");

type Short = (&'static str, RecordType, &'static str);

fn origin() -> Name {
    "z.example.".parse().expect("a name")
}

fn record((label, rtype, data): Short) -> Record {
    let name = |label: &str| -> Name { format!("{label}.z.example.").parse().expect("a name") };
    let owner = if label == "@" { origin() } else { name(label) };
    let rdata = match rtype {
        RecordType::A => Rdata::new([192, 0, 2, data.parse().expect("a number")].as_slice()),
        RecordType::TXT => Rdata::new([&[data.len() as u8], data.as_bytes()].concat()),
        _ => {
            let mut wire = name(data).as_wire().to_vec();
            wire[1..=data.len()].copy_from_slice(data.as_bytes());
            Rdata::new(wire)
        }
    };
    Record { owner, rtype, ttl: 60, rdata }
}

/// A zone with these records and an NS record.
fn zone(serial: u32, records: &[Short]) -> ZoneContent {
    let name = Rdata::new(origin().as_wire());
    let soa = Soa { ttl: 60, mname: name.clone(), rname: name, serial, refresh: 1, retry: 1, expire: 1, minimum: 1 };
    let mut content = ZoneContent::new(origin(), soa);
    for short in [("@", RecordType::NS, "ns")].iter().chain(records) {
        content.add(record(*short));
    }
    content
}

/// An author and its copy of the zone.
#[derive(Clone)]
struct Site {
    state: ZoneState,
    actor: ActorId,
}

impl Site {
    fn new(records: &[Short]) -> Site {
        Site { state: ZoneState::genesis(&zone(10, records).into(), 1, 10), actor: ActorId([1; 16]) }
    }

    fn other(&self, actor: u8) -> Site {
        Site { state: self.state.clone(), actor: ActorId([actor; 16]) }
    }

    fn dot(&self) -> Dot {
        Dot { actor: self.actor, seq: self.state.version().get(self.actor) + 1 }
    }

    fn by_hand(&mut self, changes: &[Change]) {
        let source = EditSource::new(EditOrigin::Api);
        let request = EditRequest { changes, mode: EditMode::InOrder, serial: None, source: &source };
        let hlc = self.state.newest_hlc().next(0);
        let batch = self.state.prepare(&request, self.dot(), hlc).expect("a legal edit").expect("a change");
        self.state.apply(&batch).expect("it applies");
    }

    fn add(&mut self, short: Short) {
        self.by_hand(&[Change::Add(record(short))]);
    }

    fn remove(&mut self, short: Short) {
        self.by_hand(&[Change::Remove(record(short).key())]);
    }

    fn declare_zone(&mut self, content: &ZoneContent, prune: bool) -> (bool, Vec<Change>) {
        let (content, source) = (Zone::from_content(content), EditSource::new(EditOrigin::File));
        let declaration = Declaration { content: &content, previous: None, prune, expect: None, source: &source };
        let hlc = self.state.newest_hlc().next_declaring(0);
        let declared = self.state.declare(&declaration, self.dot(), hlc).expect("a legal declaration");
        declared.batch.iter().for_each(|batch| drop(self.state.apply(batch).expect("it applies")));
        (declared.batch.is_some(), declared.changes)
    }

    /// Returns whether a batch was made.
    fn declare(&mut self, records: &[Short]) -> bool {
        self.declare_zone(&zone(10, records), false).0
    }

    fn assert_says(&self, records: &[Short]) {
        let (served, expected) = (self.state.served().to_content(), zone(10, records));
        assert_eq!(served.rrsets, expected.rrsets);
        assert_eq!((self.state.shadowed_count(), self.state.record_count()), (0, records.len() + 1));
    }
}

#[test]
fn what_is_no_longer_declared_goes_and_what_was_never_declared_stays() {
    let mut site = Site::new(&[A1, TXT]);
    site.add(OTHER);
    site.add(A3);
    assert!(site.declare(&[A1, A2]));
    site.assert_says(&[A1, A2, A3, OTHER]);
    assert!(site.declare(&[A1]));
    site.assert_says(&[A1, A3, OTHER]);
}

#[test]
fn an_rrset_that_lost_a_declared_record_by_hand_is_reset() {
    let mut site = Site::new(&[A1]);
    site.remove(A1);
    site.add(A2);
    site.add(TXT);
    assert!(site.declare(&[A1]));
    site.assert_says(&[A1, TXT]);
    assert!(!site.declare(&[A1]));
}

#[test]
fn a_record_that_was_removed_and_is_declared_no_more_is_forgotten() {
    let mut site = Site::new(&[A1, OTHER]);
    site.remove(A1);
    assert!(site.declare(&[OTHER]), "the next declaration must know");
    site.add(A2);
    assert!(!site.declare(&[OTHER]));
    site.assert_says(&[A2, OTHER]);
}

#[test]
fn the_same_declaration_again_changes_nothing() {
    let mut site = Site::new(&[A1, TXT]);
    assert!(!site.declare(&[A1, TXT]), "nor does the first, if the zone began so");
    assert!(site.declare(&[A1, A2, OTHER]));
    let serial = site.state.serial();
    assert!(!site.declare(&[A1, A2, OTHER]));
    site.remove(A2);
    site.add(A2);
    assert!(!site.other(2).declare(&[A1, A2, OTHER]), "a record that is back needs no repair");
    assert_eq!(site.state.serial(), serial + 2);
}

#[test]
fn a_declared_record_that_was_removed_and_added_again_is_still_declared() {
    let mut site = Site::new(&[A1, OTHER]);
    site.remove(A1);
    site.add(A1);
    assert!(site.declare(&[OTHER]));
    site.assert_says(&[OTHER]);
}

#[test]
fn a_record_made_by_hand_is_declared_once_a_deployment_has_it() {
    let mut site = Site::new(&[A1]);
    site.add(OTHER);
    let (made, changes) = site.declare_zone(&zone(10, &[A1, OTHER]), false);
    assert!(made && changes.is_empty(), "{changes:?}");
    assert!(!site.declare(&[A1, OTHER]));
    assert!(site.declare(&[A1]));
    site.assert_says(&[A1]);
}

#[test]
fn pruning_removes_what_was_never_declared() {
    let mut site = Site::new(&[A1]);
    site.add(OTHER);
    site.add(A2);
    assert!(site.declare_zone(&zone(10, &[A1]), true).0);
    site.assert_says(&[A1]);
}

#[test]
fn what_is_declared_wins_over_what_rules_it_out() {
    let mut site = Site::new(&[OTHER]);
    site.add(A1);
    site.add(TXT);
    assert!(site.declare(&[ALIAS, OTHER]));
    site.assert_says(&[ALIAS, OTHER]);
    let mut site = Site::new(&[A1]);
    site.by_hand(&[Change::RemoveOwner { owner: record(A1).owner }, Change::Add(record(ALIAS))]);
    assert!(site.declare(&[A1]));
    site.assert_says(&[A1]);

    let dname = ("sub", RecordType::DNAME, "host");
    let below = ("a.sub", RecordType::A, "1");
    let mut site = Site::new(&[]);
    site.add(below);
    assert!(site.declare(&[dname]));
    site.assert_says(&[dname]);
    let mut site = Site::new(&[]);
    site.add(dname);
    assert!(site.declare(&[below]));
    site.assert_says(&[below]);
}

#[test]
fn of_two_spellings_the_declared_one_stays() {
    let spelled = |target| ("mail", RecordType::CNAME, target);
    let mut site = Site::new(&[]);
    site.add(("srv", RecordType::NS, "HOST"));
    site.add(spelled("HOST"));
    assert!(site.declare(&[("srv", RecordType::NS, "host"), spelled("host")]));
    site.assert_says(&[("srv", RecordType::NS, "host"), spelled("host")]);
}

#[test]
fn ttls_and_the_soa_become_what_is_declared() {
    let mut site = Site::new(&[A1, TXT]);
    site.by_hand(&[Change::Ttl { owner: record(A1).owner, rtype: RecordType::A, ttl: 5 }]);
    site.by_hand(&[Change::Soa(Soa { refresh: 77, ..site.state.soa() })]);
    let (made, changes) = site.declare_zone(&zone(10, &[A1, TXT]), false);
    assert!(made);
    assert_matches!(&changes[..], [Change::Soa(_), Change::Ttl { ttl: 60, .. }], "{changes:?}");
    site.assert_says(&[A1, TXT]);
    assert_eq!(site.state.soa().refresh, 1);
}

#[test]
fn a_declared_serial_counts_only_if_it_is_newer() {
    let mut site = Site::new(&[A1]);
    assert!(site.declare_zone(&zone(500, &[A1]), false).0);
    assert_eq!(site.state.serial(), 500);
    for older in [500, 499, 5, 4_000_000_000] {
        assert!(!site.declare_zone(&zone(older, &[A1]), false).0, "{older}");
    }
}

#[test]
fn concurrent_declarations_are_united_until_the_next_one() {
    let first = Site::new(&[A1]);
    let (mut one, mut two) = (first.other(1), first.other(2));
    one.add(("hand", RecordType::A, "7"));
    assert!(one.declare(&[A1, A2]) && two.declare(&[A3, TXT]));
    one.state.merge(&two.state);
    one.assert_says(&[A2, A3, TXT, ("hand", RecordType::A, "7")]);
    assert!(one.declare(&[A1, OTHER]));
    one.assert_says(&[A1, OTHER, ("hand", RecordType::A, "7")]);
}

#[test]
fn drift_counts_declared_records_that_are_gone_after_a_deployment() {
    let mut site = Site::new(&[A1, TXT, OTHER]);
    site.remove(OTHER);
    let drift = |site: &Site| (site.state.is_deployed, site.state.lost);
    assert_eq!(drift(&site), (false, 1), "nobody deploys to this zone");
    assert!(site.declare(&[A1, TXT, OTHER]));
    site.remove(OTHER);
    site.remove(A1);
    site.add(A2);
    assert_eq!(drift(&site), (true, 2));
    assert!(site.state.served().get(record(OTHER).owner.as_wire()).is_none(), "a mark makes no name exist");
    assert_eq!((site.state.record_count(), site.state.marks().len()), (3, 3));
    let chunks = site.state.encode();
    let decoded = ZoneState::decode(chunks.iter().map(|chunk| &**chunk)).expect("what was encoded decodes");
    assert_eq!((decoded.lost, &decoded), (2, &site.state));
    assert!(site.declare(&[A1, TXT, OTHER]));
    assert_eq!(drift(&site), (true, 0));
    assert_eq!(site.state.marks().len(), 3, "the deployment, and the two RRsets that it stated");
}

#[test]
fn the_plan_of_a_signed_zone_stays_whatever_happens_to_its_records() {
    let mut site = Site::new(&[A1, OTHER]);
    let sign = |site: &mut Site, plan: &str| site.by_hand(&[Change::SignBy(plan.as_bytes().to_vec())]);
    let plans = |site: &Site| -> Vec<String> {
        signing_plans(site.state.served()).into_iter().map(|plan| String::from_utf8(plan).expect("a text")).collect()
    };
    let before = site.state.served().clone();
    sign(&mut site, "one");
    assert_eq!((plans(&site), before.diff(site.state.served())), (vec!["one".to_owned()], Vec::new()));
    let mut other = site.other(2);
    sign(&mut site, "two");
    sign(&mut other, "three");
    site.state.merge(&other.state);
    assert_eq!(plans(&site), ["three", "two"], "members without contact have changed it");
    sign(&mut site, "four");
    site.remove(OTHER);
    assert!(site.declare(&[A2]) && site.declare(&[A3]));
    assert_eq!((plans(&site), site.state.lost), (vec!["four".to_owned()], 0));
    let chunks = site.state.encode();
    let decoded = ZoneState::decode(chunks.iter().map(|chunk| &**chunk)).expect("what was encoded decodes");
    assert_eq!(signing_plans(decoded.served()), signing_plans(site.state.served()));
}

#[test]
fn nobody_writes_records_of_the_reserved_type() {
    let site = Site::new(&[]);
    let mut record = record(A1);
    record.rtype = RecordType::RESERVED;
    let source = EditSource::new(EditOrigin::Api);
    for mode in [EditMode::Unordered, EditMode::InOrder] {
        let changes = [Change::Add(record.clone())];
        let request = EditRequest { changes: &changes, mode, serial: None, source: &source };
        assert!(site.state.prepare(&request, site.dot(), Hlc(2)).is_err());
    }
    let mut content = zone(10, &[]);
    content.add(record);
    assert!(check_content(&content.into()).is_err());
}
