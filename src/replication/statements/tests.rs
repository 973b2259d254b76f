//! Which RRsets are contested after which edits.

use grapevine_dns::zone::{Change, Record, Soa, ZoneContent};

use super::*;
use crate::{ActorId, Declaration, EditMode, EditOrigin, EditRequest, EditSource, EditTerms, Hlc};

const A: RecordType = RecordType::A;

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

fn address(last: u8) -> Rdata {
    Rdata::new([192, 0, 2, last].as_slice())
}

fn content(records: &[(&str, u8)]) -> ZoneContent {
    let wire = Rdata::new(name("ns.example.").as_wire());
    let (mname, rname) = (wire.clone(), wire.clone());
    let soa = Soa { ttl: 60, mname, rname, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1 };
    let mut content = ZoneContent::new(name("z."), soa);
    content.add(Record { owner: name("z."), rtype: RecordType::NS, ttl: 60, rdata: wire });
    for (owner, last) in records {
        content.add(Record { owner: name(owner), rtype: A, ttl: 60, rdata: address(*last) });
    }
    content
}

/// An author and its copy of the zone.
#[derive(Clone)]
struct Site {
    state: ZoneState,
    actor: ActorId,
    clock: u64,
}

impl Site {
    fn pair(records: &[(&str, u8)]) -> [Site; 2] {
        let state = ZoneState::genesis(&content(records).into(), 1, 1);
        [1, 2].map(|actor| Site { state: state.clone(), actor: ActorId([actor; 16]), clock: 0 })
    }

    fn dot(&mut self) -> Dot {
        self.clock += 1;
        Dot { actor: self.actor, seq: self.state.version().get(self.actor) + 1 }
    }

    fn apply(&mut self, batch: Option<Batch>) -> bool {
        batch.iter().for_each(|batch| drop(self.state.apply(batch).expect("a legal batch")));
        batch.is_some()
    }

    fn edit(&mut self, changes: &[Change], whole: BTreeSet<(Name, RecordType)>) -> bool {
        let (dot, source) = (self.dot(), EditSource::new(EditOrigin::Api));
        let terms = EditTerms { whole, ..EditTerms::default() };
        let request = EditRequest { changes, mode: EditMode::OnTerms(&terms), serial: None, source: &source };
        let batch = self.state.prepare(&request, dot, Hlc::default().next(self.clock)).expect("a legal edit");
        self.apply(batch)
    }

    fn add(&mut self, owner: &str, last: u8) -> bool {
        let record = Record { owner: name(owner), rtype: A, ttl: 60, rdata: address(last) };
        self.edit(&[Change::Add(record)], BTreeSet::new())
    }

    fn replace(&mut self, owner: &str, ttl: u32, lasts: &[u8]) -> bool {
        let add = |last: &u8| Change::Add(Record { owner: name(owner), rtype: A, ttl, rdata: address(*last) });
        let mut changes = vec![Change::RemoveRrset { owner: name(owner), rtype: A }];
        changes.extend(lasts.iter().map(add));
        self.edit(&changes, BTreeSet::from([(name(owner), A)]))
    }

    fn remove(&mut self, owner: &str, last: u8) -> bool {
        let key = RecordKey { owner: name(owner), rtype: A, rdata: address(last) };
        self.edit(&[Change::Remove(key)], BTreeSet::new())
    }

    /// Saves a file in which these addresses of `www.z.` are removed and added.
    fn save(&mut self, removed: &[u8], added: &[u8]) -> bool {
        let record = |last: &u8| Record { owner: name("www.z."), rtype: A, ttl: 60, rdata: address(*last) };
        let removals = removed.iter().map(|last| Change::Remove(record(last).key()));
        let changes = Vec::from_iter(removals.chain(added.iter().map(record).map(Change::Add)));
        let (dot, source) = (self.dot(), EditSource::new(EditOrigin::File));
        let request = EditRequest { changes: &changes, mode: EditMode::Unordered, serial: None, source: &source };
        let batch = self.state.prepare(&request, dot, Hlc::default().next(self.clock)).expect("a legal edit");
        self.apply(batch)
    }

    fn deploy(&mut self, records: &[(&str, u8)]) -> bool {
        let (dot, source, content) = (self.dot(), EditSource::new(EditOrigin::Api), content(records).into());
        let declaration =
            Declaration { content: &content, previous: None, prune: false, expect: None, source: &source };
        let declared = self.state.declare(&declaration, dot, Hlc::default().next_declaring(self.clock));
        self.apply(declared.expect("a legal deployment").batch)
    }
}

/// Merges both copies, and returns how many RRsets are contested.
fn merge([one, other]: &mut [Site; 2]) -> usize {
    one.state.merge(&other.state);
    other.state.merge(&one.state);
    assert!(one.state == other.state && one.state.contested_count() == other.state.contested_count());
    one.state.contested_count()
}

#[test]
fn two_values_stated_at_once_are_contested_until_a_user_decides() {
    type Decision = fn(&mut Site) -> bool;
    let decisions: [(&str, Decision); 6] = [
        ("states one of them", |site| site.replace("www.z.", 60, &[2])),
        ("states both", |site| site.replace("www.z.", 60, &[2, 3])),
        ("deletes one", |site| site.remove("www.z.", 3)),
        ("deploys one", |site| site.deploy(&[("www.z.", 2)])),
        ("deploys both", |site| site.deploy(&[("www.z.", 2), ("www.z.", 3)])),
        ("sets the TTL", |site| site.edit(&[Change::Ttl { owner: name("www.z."), rtype: A, ttl: 5 }], BTreeSet::new())),
    ];
    for (what, decide) in decisions {
        let mut sites = Site::pair(&[("www.z.", 1)]);
        assert!(sites[0].replace("www.z.", 60, &[2]) && sites[1].deploy(&[("www.z.", 3)]));
        assert_eq!(merge(&mut sites), 1);
        assert!(sites[0].add("www.z.", 4), "a record that is added decides nothing");
        assert_eq!(merge(&mut sites), 1);
        assert!(sites[1].remove("www.z.", 4) && sites[1].state.contested_count() == 0, "a removal decides");
        let mut sites = Site::pair(&[("www.z.", 1)]);
        sites[0].replace("www.z.", 60, &[2]);
        sites[1].deploy(&[("www.z.", 3)]);
        merge(&mut sites);
        assert!(decide(&mut sites[1]), "{what}");
        assert_eq!(merge(&mut sites), 0, "{what}");
    }
}

#[test]
fn only_statements_that_differ_and_have_not_seen_each_other_are_contested() {
    type Edit = fn(&mut Site) -> bool;
    let cases: [(&str, Edit, Edit, usize); 10] = [
        ("equal values", |a| a.replace("www.z.", 60, &[2]), |b| b.deploy(&[("www.z.", 2)]), 0),
        ("other TTLs", |a| a.replace("www.z.", 60, &[2]), |b| b.replace("www.z.", 30, &[2]), 1),
        ("only the TTL", |a| a.replace("www.z.", 90, &[1]), |b| b.replace("www.z.", 30, &[1]), 1),
        ("added values", |a| a.add("www.z.", 2), |b| b.add("www.z.", 3), 0),
        ("a value beside an addition", |a| a.replace("www.z.", 60, &[2]), |b| b.add("www.z.", 3), 0),
        ("other names", |a| a.replace("a.z.", 60, &[2]), |b| b.replace("b.z.", 60, &[3]), 0),
        ("the apex", |a| a.replace("z.", 60, &[2]), |b| b.replace("z.", 60, &[3]), 1),
        ("a removal and a value", |a| a.deploy(&[]), |b| b.replace("www.z.", 60, &[3]), 1),
        ("two removals", |a| a.deploy(&[]), |b| b.deploy(&[]), 0),
        ("one removes what the other keeps", |a| a.replace("x.z.", 60, &[1]), |b| b.replace("x.z.", 60, &[2]), 1),
    ];
    for (what, one, other, expected) in cases {
        let mut sites = Site::pair(&[("www.z.", 1), ("x.z.", 1), ("x.z.", 2), ("x.z.", 3)]);
        assert!(one(&mut sites[0]) && other(&mut sites[1]), "{what}");
        assert_eq!(merge(&mut sites), expected, "{what}");
        let mut sites = Site::pair(&[("www.z.", 1), ("x.z.", 1), ("x.z.", 2), ("x.z.", 3)]);
        one(&mut sites[0]);
        merge(&mut sites);
        other(&mut sites[1]);
        assert_eq!(merge(&mut sites), 0, "{what}, one after another");
    }
}

#[test]
fn what_a_deployment_removed_is_forgotten_by_a_later_one() {
    let [mut site, _] = Site::pair(&[("www.z.", 1), ("z.", 9)]);
    let marks = |site: &Site| site.state.marks().len();
    assert!(site.deploy(&[]) && marks(&site) == 3, "two removals, and that there was a deployment");
    assert!(site.deploy(&[("new.z.", 1)]) && marks(&site) == 2, "{:?}", site.state.marks());
}

#[test]
fn a_mark_leads_back_to_its_statement() {
    let zone = name("z.");
    for owner in ["z.", "www.z."] {
        let rdatas = [[192, 0, 2, 7], [192, 0, 2, 5]];
        let statement = StatedRrset::new(&name(owner), A, Some(300), rdatas.iter().map(|rdata| &rdata[..]));
        let mark = statement.mark(&zone).expect("a short mark");
        assert_eq!(StatedRrset::read(&zone, &mark.owner, mark.rdata.as_wire()), Some(statement));
        for cut in 0..mark.rdata.as_wire().len() {
            let _ = StatedRrset::read(&zone, &mark.owner, &mark.rdata.as_wire()[..cut]);
        }
    }
}

#[test]
fn a_save_contests_another_replacement_of_the_same_record_that_its_author_has_not_seen() {
    type Edit = fn(&mut Site) -> bool;
    let cases: [(&str, Edit, Edit, usize); 6] = [
        ("two saves", |a| a.save(&[1], &[2]), |b| b.save(&[1], &[3]), 1),
        ("a command and a save", |a| a.replace("www.z.", 60, &[2]), |b| b.save(&[1], &[3]), 1),
        ("equal saves", |a| a.save(&[1], &[2]), |b| b.save(&[1], &[2]), 0),
        ("an addition by a save", |a| a.save(&[1], &[2]), |b| b.save(&[], &[3]), 0),
        ("an addition by a command", |a| a.add("www.z.", 2), |b| b.save(&[1], &[3]), 0),
        ("a removal", |a| a.remove("www.z.", 1), |b| b.save(&[1], &[3]), 0),
    ];
    for (what, first, second, contested) in cases {
        // The second node has the first edit or not. The author's text never has it.
        for has_arrived in [false, true] {
            let mut sites = Site::pair(&[("www.z.", 1)]);
            first(&mut sites[0]);
            if has_arrived {
                merge(&mut sites);
            }
            second(&mut sites[1]);
            assert_eq!(merge(&mut sites), contested, "{what}, {has_arrived}");
            sites[1].save(&[3], &[5]);
            assert!(contested == 0 || merge(&mut sites) == 1, "{what}: the next save of the copy decides nothing");
            sites[0].save(&[2, 5], &[4]);
            assert!(contested == 0 || merge(&mut sites) == 0, "{what}: a save that has seen both decides");
        }
    }
}
