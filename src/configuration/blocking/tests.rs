//! Tests of changes, and of reading back the records that they write.

use std::collections::BTreeMap;
use std::sync::Arc;

use grapevine_dns::master::ZoneFile;
use grapevine_dns::zone::{Change, Name, Zone, ZoneContent, ZoneSet, metazone_name};

use super::change::{BlockingChange, ChangeOutcome, GroupClients, RuleScope};
use super::change_lists::checked_source;
use super::change_refused::ChangeRefused;
use super::config::ListPurpose;
use super::draft::BlockingDraft;
use super::expressions::expression_owner;
use super::generated_zone::new_policy_zone;
use super::listed_names::listed_names;
use super::subject::Subject;
use crate::cluster_state::*;
use crate::encryption::KeySealer;
use crate::migration::IgnoredRecord;
use crate::policy::{GroupMember, Hours, POLICY_ZONE};
use crate::tables::Author;

/// 2026-01-31T18:00:00Z
pub(crate) const NOW_MS: u64 = 1_769_882_400_000;

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

/// The zones of a cluster, without its nodes.
#[derive(Clone, Default)]
pub(crate) struct Decisions {
    zones: BTreeMap<Name, ZoneContent>,
    pub(super) node: &'static str,
    version: u64,
}

/// The changes of each zone, and the text for the user.
pub(crate) struct Edits(pub(super) Vec<(Name, Vec<Change>)>, pub(super) String);

impl Decisions {
    /// With these records in the policy zone, as an earlier release or a user wrote them.
    pub(super) fn with(records: &str) -> Decisions {
        let text = format!("$TTL 60\n@ SOA a. b. 1 2 3 4 5\n NS a.\n{records}");
        let mut include = |_: &str| Err(String::new());
        let file = ZoneFile::parse("rpz", text.as_bytes(), &name(POLICY_ZONE), &mut include).expect("a zone");
        Decisions { zones: BTreeMap::from([(name(POLICY_ZONE), file.zone().to_content())]), ..Decisions::default() }
    }

    pub(super) fn snapshot(&self) -> ClusterSnapshot {
        let versioned = |content: &ZoneContent| {
            let mut zone = Zone::from_content(content);
            zone.set_version(self.version.to_be_bytes());
            Arc::new(zone)
        };
        let zones = ZoneSet::new(self.zones.values().map(versioned));
        ClusterSnapshot::sealed_by(Arc::new(KeySealer::new(vec![[1; 32]]))).next(Arc::new(zones))
    }

    pub(super) fn check_all(
        &self,
        entry: Option<EntryChange>,
        changes: &[BlockingChange],
    ) -> Result<Edits, ChangeRefused> {
        let zones = self.snapshot();
        let author = Author::new(NOW_MS, &format!("ns{}", self.node), "ann");
        let mut entries = EntryDraft::new(&zones, zones.state().tables().clone(), author);
        entry.iter().try_for_each(|entry| entries.apply(entry))?;
        let mut draft = draft(&zones);
        changes.iter().try_for_each(|change| draft.apply(change, zones.get(&change.zone())))?;
        let checked = draft.finish(&mut entries.rows)?;
        let text = |outcome: &ChangeOutcome| match outcome {
            ChangeOutcome::Applied(sentence) => format!("{sentence}\n"),
            ChangeOutcome::Done(lines) => lines.clone(),
            fact => format!("{fact:?}"),
        };
        let said = checked.values().flat_map(|checked| &checked.said).map(text).collect();
        let edits = checked.into_iter().map(|(zone, checked)| (zone, checked.records));
        Ok(Edits(
            edits.chain([(metazone_name(), entries.finish()?.0)]).filter(|(_, it)| !it.is_empty()).collect(),
            said,
        ))
    }

    pub(super) fn check(&self, change: &BlockingChange) -> Result<Edits, ChangeRefused> {
        self.check_all(None, std::slice::from_ref(change))
    }

    /// Applies edits, also concurrent ones.
    pub(super) fn commit(&mut self, edits: &Edits) {
        edits.0.iter().for_each(|(zone, changes)| self.apply(zone.clone(), changes));
    }

    pub(super) fn apply(&mut self, zone: Name, changes: &[Change]) {
        self.version += 1;
        let content = self.zones.entry(zone.clone()).or_insert_with(|| new_policy_zone(&zone).to_content());
        for change in changes {
            match change {
                Change::Add(record) => content.add(record.clone()),
                Change::Remove(key) => content.remove(key.clone()),
                Change::RemoveRrset { owner, rtype } => content.rrsets.remove(&(owner.clone(), *rtype)).is_some(),
                other => panic!("{other:?}"),
            };
        }
    }

    /// Makes a change, and returns its message.
    pub(super) fn make(&mut self, change: BlockingChange) -> String {
        let edits = self.check(&change).unwrap_or_else(|refused| panic!("{change:?}: {refused}"));
        self.commit(&edits);
        edits.1
    }

    fn refusal(&self, change: BlockingChange) -> String {
        self.check(&change).err().expect("it is refused").to_string()
    }

    pub(super) fn ignored(&self) -> Vec<String> {
        let ignored = self.snapshot().state().ignored();
        ignored.into_iter().map(|IgnoredRecord { record, why, .. }| format!("{record}: {why}")).collect()
    }
}

fn draft(zones: &ClusterSnapshot) -> BlockingDraft {
    BlockingDraft::new(&zones.state().reader, zones.state().tables().clone(), zones.zones().clone(), NOW_MS)
}

fn names(place: RuleScope, names: &[&str], action: Option<ListPurpose>) -> BlockingChange {
    let names = names.iter().map(|name| Subject::read(name).expect("names")).collect();
    BlockingChange::Names { place, names, action, hours: None }
}

pub(crate) fn group(name: &str, clients: &[&str]) -> BlockingChange {
    let clients = clients.iter().map(|client| GroupMember::read(client).expect("a client")).collect();
    BlockingChange::SetGroup {
        name: name.to_owned(),
        clients: GroupClients::All(clients),
        exempt: None,
        moves_clients: false,
    }
}

pub(crate) fn list(name: &str, groups: &[&str]) -> BlockingChange {
    BlockingChange::SetList {
        name: name.to_owned(),
        source: format!("https://{}.example/", name.to_ascii_lowercase()),
        purpose: ListPurpose::Block,
        groups: groups.iter().map(|group| (*group).to_owned()).collect(),
        hours: None,
    }
}

#[test]
fn records_of_earlier_releases_say_who_gets_which_lists_and_for_how_long_nothing_is_blocked() {
    let decided = Decisions::with(
        "ads.rpz-list TXT https://ads.example\nadult.rpz-list TXT https://adult.example\nadult.rpz-scope TXT Kids\n\
         adult.rpz-allows TXT yes\nads.rpz-refresh TXT 2026-01-31T18:00:00Z\n\
         Kids.rpz-group TXT 192.0.2.17 2001:db8::/64\noffice.rpz-group TXT 198.51.100.0/24 exempt\n\
         kids.rpz-pause TXT 1970-01-01T00:01:40Z\n",
    );
    let zones = decided.snapshot();
    let blocking = zones.state().blocking();
    let [ads, adult] = &blocking.lists[..] else { panic!("{blocking:?}") };
    assert_eq!((&ads.source[..], &ads.wanted[..]), ("https://ads.example", "2026-01-31T18:00:00Z"));
    assert_eq!((ads.purpose, adult.purpose), (ListPurpose::Block, ListPurpose::Allow));
    assert_eq!((&ads.groups[..], &adult.groups[..]), (&[][..], &["kids".to_owned()][..]));
    let [kids, office] = &blocking.groups[..] else { panic!("{blocking:?}") };
    assert_eq!((kids.clients.len(), kids.is_exempt, kids.paused_until_s), (2, false, 100));
    assert_eq!(
        (&office.name[..], office.is_exempt, office.zone.to_string()),
        ("office", true, "office.group.".to_owned())
    );
    assert_eq!((blocking.paused_until_s, decided.ignored()), (0, Vec::new()));
}

#[test]
fn what_separated_nodes_wrote_is_united() {
    let zones = Decisions::with(
        "kids.rpz-group TXT 192.0.2.17 192.0.2.18\nkids.rpz-group TXT 192.0.2.17 192.0.2.19\nads.rpz-list TXT x\n\
         kids.rpz-group TXT exempt\nrpz-pause TXT 1970-01-01T00:01:40Z\nrpz-pause TXT 1970-01-01T00:03:20Z\n",
    )
    .snapshot();
    let blocking = zones.state().blocking();
    let kids = blocking.group("kids").expect("the group");
    assert_eq!((kids.clients.len(), kids.is_exempt, blocking.paused_until_s), (3, true, 200));
}

#[test]
fn records_that_make_no_sense_are_named_and_the_others_count() {
    let decided = Decisions::with(
        "kids.rpz-group TXT 192.0.2.17 tablet\nguests.rpz-group TXT 192.0.2.17\nold.rpz-scope TXT kids\n\
         ads.rpz-list TXT https://a.example\nads.rpz-list TXT https://b.example\nads.rpz-scope TXT nobody\n\
         a_b.rpz-group TXT 192.0.2.1\nx.rpz-group A 192.0.2.1\nrpz-pause TXT tomorrow\nnobody.rpz-pause TXT 2026-01-31T18:00:00Z\n\
         x.rpz-weather TXT rain\n32.1.2.0.192.rpz-ip CNAME .\n00.rpz-pattern TXT block \"(\"\n01.rpz-pattern TXT doubt ^a\n\
         32.1.2.0.192.rpz-client-ip CNAME rpz-passthru.\nads.example CNAME .\n",
    );
    let (ignored, zones) = (decided.ignored(), decided.snapshot());
    for (record, why) in [
        ("kids.rpz-group", "there is no device tablet"),
        ("kids.rpz-group", "also in the group guests"),
        ("old.rpz-scope", "there is no list old"),
        ("ads.rpz-list", "comes from https://a.example"),
        ("ads.rpz-scope", "there is no group nobody"),
        ("a_b.rpz-group", "letters, digits and hyphens"),
        ("x.rpz-group", "only TXT records"),
        ("rpz-pause", "\"tomorrow\" is no time"),
        ("nobody.rpz-pause", "there is no group nobody"),
        ("rpz-weather", "a later one may"),
        ("rpz-ip", "by its addresses"),
        ("/(/", "unclosed group"),
        ("1 of rpz-pattern", "a later one may"),
    ] {
        let is_named = |line: &String| line.starts_with(&format!("{record}: ")) && line.contains(why);
        assert!(ignored.iter().any(is_named), "{record}: {why}: {ignored:#?}");
    }
    assert_eq!(ignored.len(), 13, "{ignored:#?}");
    assert_eq!(zones.state().blocking().group("kids").map(|kids| kids.clients.len()), Some(1));
    assert!(zones.state().is_managed(&name("a_b.group.")), "it can have the addresses of clients");
}

#[test]
fn names_are_blocked_allowed_and_left_to_the_lists_again() {
    let mut decided = Decisions::with("nas.example A 192.0.2.1\n");
    let all = ["ads.example", "ads-*.example.net", "/^x[0-9]/"];
    let block = |action| names(RuleScope::Everybody, &all, action);
    let blocked = "3 names and their subdomains blocked\n";
    assert_eq!(decided.make(block(Some(ListPurpose::Block))), blocked);
    assert_eq!(decided.check(&block(Some(ListPurpose::Block))).map(|same| same.0), Ok(Vec::new()));
    let listed = |decided: &Decisions| -> Vec<String> {
        let zones = decided.snapshot();
        let listed = Vec::from_iter(listed_names(zones.get(&name(POLICY_ZONE)).expect("the zone")));
        listed
            .into_iter()
            .map(|it| format!("{} {}", it.name, it.action.split(' ').next().unwrap_or_default()))
            .collect()
    };
    let expected = ["ads.example nothing:", "nas.example own", "ads-*.example.net nothing:", "/^x[0-9]/ nothing:"];
    assert_eq!(listed(&decided), expected);
    decided.make(block(Some(ListPurpose::Allow)));
    assert_eq!(listed(&decided), expected.map(|line| line.replace("nothing:", "the")));
    let removed = "3 names removed; the lists decide about them again\n";
    assert_eq!(decided.make(block(None)), removed);
    decided.make(names(RuleScope::Everybody, &["nas.example"], None));
    assert_eq!(listed(&decided), Vec::<String>::new());
    let missing = decided.refusal(names(RuleScope::Everybody, &["ads.example"], None));
    assert_eq!(missing, "ads.example is not among the names that you blocked or allowed");

    decided.zones.insert(name("corp.example."), new_policy_zone(&name("corp.example.")).to_content());
    let own = decided.refusal(names(RuleScope::Everybody, &["www.corp.example"], Some(ListPurpose::Block)));
    assert!(own.contains("your own zone corp.example."), "{own}");
    let long = format!("{}example", "x123456789.".repeat(22));
    let long = decided.refusal(names(RuleScope::Everybody, &[&long], Some(ListPurpose::Block)));
    assert!(long.ends_with("too long for a policy zone"), "{long}");
    let other = RuleScope::Zone(name("policy.example."));
    assert!(decided.refusal(names(other, &["/^x/"], Some(ListPurpose::Block))).contains("no expressions"));
}

#[test]
fn a_policy_zone_can_have_any_name() {
    let long = "a".repeat(63);
    let hours = Hours::read("20:00", "07:00", None).expect("hours");
    for (last, holds_expressions) in [(30, true), (52, false), (61, false)] {
        let zone = name(&format!("{long}.{long}.{long}.{}.", "b".repeat(last)));
        let empty = Arc::new(Zone::from_content(&new_policy_zone(&zone).to_content()));
        let rules = super::zone_rules::ZoneRules::of(&empty, None);
        assert!(super::zone_rules::ZoneRules::of(&empty, Some(&rules)).counts_same(&rules));

        let zones = ClusterSnapshot::from(ZoneSet::new([Arc::clone(&empty)]));

        let change = |subject: &str, hours| BlockingChange::Names {
            place: RuleScope::Zone(zone.clone()),
            names: vec![Subject::read(subject).expect("a name")],
            action: Some(ListPurpose::Block),
            hours,
        };
        for change in [change("a.example", None), change("/^ads/", None), change("a.example", Some(hours))] {
            let refused = draft(&zones).apply(&change, Some(&empty)).err().map(|refused| refused.to_string());
            assert!(refused.is_none_or(|why| why.contains("policy zone")
                || why.contains("can have hours")
                || why.contains("only names")));
        }
        assert_eq!(expression_owner("^ads", &zone).is_some(), holds_expressions);
    }
}

#[test]
fn the_only_client_of_a_group_moves_to_another_and_leaves_it_empty() {
    let mut decided = Decisions::default();
    decided.make(group("kids", &["192.0.2.17"]));
    let clients = GroupClients::But { add: Vec::from_iter(GroupMember::read("192.0.2.17")), remove: Vec::new() };
    let said = decided.make(BlockingChange::SetGroup {
        name: "adults".to_owned(),
        clients,
        exempt: None,
        moves_clients: true,
    });
    assert_eq!(said, "group adults is new and has 1 client\n192.0.2.17 has left the group kids\n");
    let count = |group| decided.snapshot().state().blocking().group(group).map(|it| it.clients.len());
    assert_eq!([count("kids"), count("adults")], [Some(0), Some(1)]);
}

#[test]
fn groups_have_one_name_in_any_letters() {
    let mut decided = Decisions::default();
    assert_eq!(decided.make(group("Kids", &["192.0.2.17", "192.0.2.18"])), "group kids has 2 clients\n");
    let said = decided.make(group("kids", &["192.0.2.17"]));
    assert_eq!(said, "group kids has 1 client\nit no longer has 192.0.2.18/32\n");
    let of_group = RuleScope::Group("KIDS".to_owned());
    let said = decided.make(names(of_group.clone(), &["games.example"], Some(ListPurpose::Block)));
    assert_eq!(said, "1 name and its subdomains blocked for the group kids\n");
    assert!(decided.zones.contains_key(&name("kids.group.")));

    let more = |add: &[&str], remove: &[&str]| {
        let read = |all: &[&str]| all.iter().map(|client| GroupMember::read(client).expect("a client")).collect();
        let clients = GroupClients::But { add: read(add), remove: read(remove) };
        BlockingChange::SetGroup { name: "Kids".to_owned(), clients, exempt: Some(true), moves_clients: false }
    };
    decided.make(more(&["2001:db8::1", "192.0.2.17"], &[]));
    let kids = decided.snapshot().state().blocking().group("kids").cloned().expect("the group");
    assert_eq!((kids.clients.len(), kids.is_exempt), (2, true));
    assert_eq!(decided.refusal(more(&[], &["192.0.2.9"])), "192.0.2.9 is not in the group kids");
    decided.make(more(&["198.51.100.0/24"], &[]));
    let part = decided.refusal(more(&[], &["198.51.100.7"]));
    assert_eq!(part, "198.51.100.7 is in the group kids only as a part of 198.51.100.0/24");
    decided.make(more(&[], &["198.51.100.0/24"]));
    assert!(decided.refusal(group("guests", &["192.0.2.17"])).starts_with("the group kids has 192.0.2.17 already"));
    for strange in ["", "a.b", "a b", "-\"", "../x", &"x".repeat(64)] {
        assert_eq!(
            decided.refusal(group(strange, &["192.0.2.1"])),
            "use up to 63 letters, digits and hyphens for the names of groups, lists and devices"
        );
    }

    decided.make(list("adult", &["KIDS"]));
    let only = decided.refusal(BlockingChange::RemoveGroup("kids".to_owned()));
    assert!(only.contains("the list adult is only for the group"), "{only}");
    decided.make(group("guests", &["198.51.100.0/24"]));
    decided.make(list("adult", &["guests", "kids"]));
    decided.make(BlockingChange::Pause { group: Some("kids".to_owned()), seconds: 60 });
    assert_eq!(decided.make(BlockingChange::RemoveGroup("Kids".to_owned())), "group kids removed\n");
    let zones = decided.snapshot();
    assert_eq!(zones.state().blocking().lists[0].groups, ["guests"]);
    assert!(zones.state().blocking().group("kids").is_none() && decided.ignored().is_empty());
    assert!(decided.refusal(names(of_group, &["a.example"], None)).starts_with("there is no group kids"));
}

#[test]
fn a_change_says_what_it_does_to_a_list() {
    let mut decided = Decisions::default();
    let told = |decided: &mut Decisions, change| decided.make(change);
    assert!(told(&mut decided, list("Ads", &[])).starts_with("ListAdded"));
    assert_eq!(told(&mut decided, list("ads", &[])), "list ads was there already, and nothing has changed\n");
    let BlockingChange::SetList { name, groups, .. } = list("ads", &[]) else { unreachable!("it is one") };
    let source = "https://other.example/".to_owned();
    let other = BlockingChange::SetList { name, source, purpose: ListPurpose::Allow, groups, hours: None };
    let said = told(&mut decided, other.clone());
    assert!(said.contains("from https://other.example/ now, and no longer from https://ads.example/"), "{said}");
    assert!(said.contains("its names are allowed now"), "{said}");
    assert_eq!(decided.snapshot().state().blocking().lists[0].wanted, "2026-01-31T18:00:00.000Z");
    assert_eq!(decided.check(&other).map(|same| same.0), Ok(Vec::new()));
    assert!(decided.refusal(list("ads", &["nobody"])).starts_with("there is no group nobody"));
    assert!(decided.refusal(list("a.b", &[])).contains("letters, digits and hyphens"));
    let refresh = |names: &[&str]| BlockingChange::RefreshLists(names.iter().map(|name| (*name).to_owned()).collect());
    assert!(told(&mut decided, refresh(&[])).starts_with(r#"Refreshing(["ads"])"#));
    assert!(decided.refusal(refresh(&["missing"])).starts_with("there is no list missing"));
    assert_eq!(told(&mut decided, BlockingChange::RemoveList("ADS".to_owned())), "list ads removed\n");
    assert!(decided.refusal(BlockingChange::RemoveList("ads".to_owned())).starts_with("there is no list ads"));
    assert!(told(&mut decided, refresh(&[])).starts_with("Refreshing([])"));
    assert_eq!(decided.snapshot().state().blocking().rows, crate::migration::PolicyRows::default(), "nothing is left");
}

#[test]
fn the_source_of_a_list_is_a_url_or_a_file() {
    assert_eq!(checked_source("https://a.example/my list"), Ok("https://a.example/my%20list".to_owned()));
    for right in ["http://ann:x@a.example:8080/?q", "file://ns1/srv/ads", "https://a.example/ sealed:q83v"] {
        assert_eq!(checked_source(right), Ok(right.to_owned()));
    }
    for (wrong, part) in [
        ("ftp://a.example/", "not over ftp"),
        ("https://", "is no URL"),
        ("https://:80/", "is no URL"),
        ("https://a.example/x,https://b.example/", "several URLs"),
        ("https://ann:…@a.example/", "give the whole URL"),
        ("ads.txt", "is no URL"),
        ("file://ns1", "file://NODE/PATH"),
        ("", "is no URL"),
    ] {
        assert!(checked_source(wrong).is_err_and(|why| why.to_string().contains(part)), "{wrong}");
    }
}

#[test]
fn a_pause_has_an_end_and_can_be_ended() {
    let mut decided = Decisions::default();
    let pause = |seconds| BlockingChange::Pause { group: None, seconds };
    assert_eq!(decided.make(pause(600)), "nothing is blocked until 2026-01-31T18:10:00Z\n");
    assert_eq!(decided.make(pause(60)), "nothing is blocked until 2026-01-31T18:01:00Z\n");
    let blocking = Arc::clone(decided.snapshot().state().blocking());
    let now_s = NOW_MS / 1000;
    assert_eq!(Vec::from_iter(blocking.active_pauses(now_s)), [(None, now_s + 60)]);
    assert_eq!(blocking.active_pauses(now_s + 60).count(), 0);
    assert_eq!(decided.make(BlockingChange::Resume(None)), "names are blocked again\n");
    assert_eq!(decided.make(BlockingChange::Resume(None)), "NotPaused([])");
    assert!(
        decided.refusal(pause(0)).contains("a second or longer") && decided.refusal(pause(u64::MAX)).contains("a year")
    );
    let of_nobody = BlockingChange::Pause { group: Some("nobody".to_owned()), seconds: 60 };
    assert!(decided.refusal(of_nobody).starts_with("there is no group nobody"));
}

#[test]
fn a_group_has_a_client_that_is_in_no_smaller_group() {
    let decided = Decisions::with("office.rpz-group TXT 192.0.2.0/24\ndoor.rpz-group TXT 192.0.2.0/32\n");
    let zones = decided.snapshot();
    let client = |group| zones.state().client_of(group, |_| Vec::new()).map(|client| client.to_string());
    assert_eq!(client("office").as_deref(), Some("192.0.2.255"));
    assert_eq!(client("door").as_deref(), Some("192.0.2.0"));
    assert_eq!(client("kids"), None);
}

#[test]
fn a_state_follows_the_zones_and_shares_what_has_not_changed() {
    let mut decided = Decisions::with("ads.rpz-list TXT https://a.example\n");
    decided.make(group("kids", &["192.0.2.17"]));
    let first = decided.snapshot();
    let again = first.next(Arc::clone(first.zones()));
    assert!(Arc::ptr_eq(first.state(), again.state()));
    decided.make(names(RuleScope::Everybody, &["ads.example"], Some(ListPurpose::Block)));
    let next = |before: &ClusterSnapshot, decided: &Decisions| before.next(Arc::clone(decided.snapshot().zones()));
    let second = next(&first, &decided);
    assert!(Arc::ptr_eq(first.state().blocking(), second.state().blocking()), "only a name was blocked");
    decided.make(names(RuleScope::Everybody, &["/^x/"], Some(ListPurpose::Block)));
    let third = next(&second, &decided);
    let matches = |zones: &ClusterSnapshot| {
        zones
            .state()
            .policy_zone()
            .expressions
            .as_ref()
            .is_some_and(|it| it.find(name("x1.example.").as_wire()).is_some())
    };
    assert!(matches(&third) && !matches(&second));
    decided.make(BlockingChange::RemoveGroup("kids".to_owned()));
    let fourth = next(&third, &decided);
    assert!(
        fourth.state().blocking().groups.is_empty() && fourth.state().blocking().lists.len() == 1 && matches(&fourth)
    );
    assert_eq!(fourth.state().blocking(), decided.snapshot().state().blocking());
    let last = fourth.next(Arc::default());
    assert!(last.state().blocking().lists.is_empty() && !matches(&last));
}

pub(crate) fn device(mark: &str, name: &str, addresses: &[&str]) -> BlockingChange {
    let mark = GroupMember::read(mark).expect("a device");
    let addresses = addresses.iter().map(|address| address.parse().expect("an address")).collect();
    BlockingChange::NameDevice { mark, addresses, name: name.to_owned() }
}

pub(crate) fn members(decided: &Decisions, group: &str) -> Vec<String> {
    let zones = decided.snapshot();
    zones
        .state()
        .blocking()
        .group(group)
        .map_or(Vec::new(), |group| group.clients.iter().map(ToString::to_string).collect())
}

#[test]
fn a_device_stays_in_its_groups_whatever_it_is_called() {
    let mut decided = Decisions::default();
    decided.make(group("kids", &["192.0.2.17", "198.51.100.0/24"]));
    let said = decided.make(device("00:00:5e:00:53:01", "Kitchen-Tablet", &["192.0.2.17"]));
    assert!(said.contains("is kitchen-tablet\nit stays in the group kids"), "{said}");
    assert_eq!(members(&decided, "kids"), ["198.51.100.0/24", "kitchen-tablet"]);
    assert_eq!(
        decided.make(device("00:00:5e:00:53:01", "kitchen-tablet", &[])),
        "kitchen-tablet has that name already\n"
    );
    // It comes back with another MAC address.
    assert!(decided.make(device("02:00:5e:00:53:07", "kitchen-tablet", &[])).contains("kitchen-tablet is also 02:00"));
    decided.make(device("02:00:5e:00:53:07", "tablet", &[]));
    assert_eq!(members(&decided, "kids"), ["198.51.100.0/24", "tablet"]);
    let other = group("office", &["00:00:5e:00:53:01"]);
    assert!(decided.refusal(other).contains("the group kids has tablet already"));
    decided.make(device("192.0.2.99", "printer", &[]));
    assert!(
        decided
            .refusal(device("192.0.2.99", "tablet", &[]))
            .contains("is the device printer, and tablet is another one")
    );
    for (mark, name) in
        [("192.0.2.0/24", "x"), ("192.0.2.1", "new"), ("192.0.2.1", "exempt"), ("192.0.2.1", "a b"), ("192.0.2.1", "")]
    {
        decided.refusal(device(mark, name, &[]));
    }
    let said = decided.make(BlockingChange::ForgetDevice("tablet".to_owned()));
    assert!(said.contains("it stays in the group kids as 00:00:5e:00:53:01, 02:00:5e:00:53:07"), "{said}");
    assert_eq!(members(&decided, "kids"), ["198.51.100.0/24", "00:00:5e:00:53:01", "02:00:5e:00:53:07"]);
    assert!(
        decided.refusal(BlockingChange::ForgetDevice("tablet".to_owned())).contains("no device has the name tablet")
    );
    assert_eq!(decided.ignored(), [""; 0]);
}

#[test]
fn names_and_lists_count_in_some_hours_until_they_are_left_to_the_lists() {
    let mut decided = Decisions::default();
    let hours = Hours::read("20:00", "7", Some("weekdays")).ok();
    let block = |names: &[&str], hours| match names_for_all(names) {
        BlockingChange::Names { place, names, action, .. } => BlockingChange::Names { place, names, action, hours },
        other => other,
    };
    let said = decided.make(block(&["games.example"], hours));
    assert_eq!(said, "1 name and its subdomains blocked from 20:00 to 07:00 on weekdays\n");
    decided.make(block(&["games.example"], None));
    assert!(decided.refusal(block(&["/^x/"], hours)).contains("only names and lists can have hours"));
    let listed = |decided: &Decisions| -> Vec<Option<String>> {
        let zones = decided.snapshot();
        listed_names(zones.get(&name(POLICY_ZONE)).expect("the zone"))
            .map(|listed| Some(listed.schedule?.to_string()))
            .collect()
    };
    assert_eq!(listed(&decided), [None, Some("from 20:00 to 07:00 on weekdays".to_owned())]);
    decided.make(names(RuleScope::Everybody, &["games.example"], None));
    assert_eq!((listed(&decided), decided.ignored()), (Vec::new(), Vec::new()));
    let set = |hours| match list("social", &[]) {
        BlockingChange::SetList { name, source, purpose, groups, .. } => {
            BlockingChange::SetList { name, source, purpose, groups, hours }
        }
        other => other,
    };
    let added = decided.make(set(hours));
    assert!(added.starts_with("ListAdded") && added.contains(&format!("{hours:?}")), "{added}");
    assert!(decided.make(set(None)).contains("it counted from 20:00 to 07:00 on weekdays, and counts always now"));
    assert_eq!(decided.snapshot().state().blocking().lists[0].hours, None);
}

fn names_for_all(all: &[&str]) -> BlockingChange {
    names(RuleScope::Everybody, all, Some(ListPurpose::Block))
}

#[test]
fn a_name_at_or_below_a_delegation_can_be_blocked() {
    let (mut decided, origin) = (Decisions::default(), name("corp.example."));
    let text = b"$TTL 60\n@ SOA a. b. 1 2 3 4 5\n NS a.\nsub NS a.\nmoved DNAME other.example.\n";
    let file = ZoneFile::parse("corp", text, &origin, &mut |_| Err(String::new())).expect("a zone");
    decided.zones.insert(origin, file.zone().to_content());
    let block = |name: &str| names(RuleScope::Everybody, &[name], Some(ListPurpose::Block));
    for delegated in ["sub.corp.example", "ads.x.sub.corp.example"] {
        assert!(decided.make(block(delegated)).contains("blocked"), "{delegated}");
    }
    for own in ["corp.example", "www.corp.example", "www.moved.corp.example"] {
        assert!(decided.refusal(block(own)).contains("your own zone corp.example."), "{own}");
    }
}
