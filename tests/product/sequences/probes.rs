//! The DNS queries that observe a node, and the laws about their answers: the model's, and law 5.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::facts::{Fact, Facts};
use super::listings::split_view;
use super::merges::REPAIR_TIME;
use super::model::{Expected, Lease, Surroundings, expect_answer, view_of};
use super::run::Run;
use super::signatures::validate;
use crate::world::{Answer, Message, Node};

/// How long nodes may take to notice a change outside. An address that has flapped must pass many probes.
const OBSERVATION_TIME: Duration = Duration::from_secs(40);
/// The same in a sequence in which an address fails six times. It then needs a minute of successes.
const DAMPED_TIME: Duration = Duration::from_secs(70);

/// The client without recursion, and the ordinary one.
pub(super) const OUTSIDER: &str = "192.0.2.200";
pub(super) const INSIDER: &str = "10.77.0.1";

/// Clients, each with the word in a sequence that can make it special, and whether zones or recursion can differ for it.
const CLIENTS: [(&str, &str, bool, bool); 7] = [
    (OUTSIDER, "", true, false),
    (INSIDER, "", true, true),
    ("10.77.1.1", "vw0", true, true),
    ("10.77.1.2", "vw1", true, true),
    ("10.77.2.1", "grp", false, true),
    ("10.77.2.2", "10.77.2.", false, true),
    (Lease::ADDRESS, "lease", false, true),
];

/// Queries, each with the words of which a sequence needs one. `Z` stands for each of its zones.
const QUERIES: &[(&str, &str)] = &[
    ("", "Z SOA, www.Z A, app.Z A, app.Z TXT, cdn.public.net. A"),
    ("MX", "Z MX"),
    (".zone", "old.Z A"),
    (
        "local import",
        "n0.lan. A, n0.lan. AAAA, n0.lan. TXT, n1.lan. A, to-local.public.net. A, 1.0.0.10.in-addr.arpa. PTR",
    ),
    (
        "block allow import",
        "b0.public.net. A, x.b0.public.net. A, b1.public.net. A, cloak.public.net. A, ads0.public.net. A",
    ),
    (
        "devices.domain",
        "tv.home.lan. A, dev0.home.lan. A, tv.z0.example. A, to-device.public.net. A, 1.3.77.10.in-addr.arpa. PTR",
    ),
    (
        "dns64 ipv6",
        "cdn.public.net. AAAA, 9.0.1.7.0.0.b.c.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.b.9.f.f.4.6.0.0.ip6.arpa. PTR",
    ),
];
const ZONES: [&str; 6] = ["z0.example", "z1.example", "m0.example", "only.example", "p0.example", "s0.example"];

/// A client, a name and a type.
type Probe = (&'static str, String, &'static str);

#[derive(Default)]
pub(super) struct Probes {
    /// With the messages of each client.
    all: Vec<(Vec<Probe>, Vec<Message>)>,
    parsed: BTreeMap<Vec<u8>, Answer>,
    validated: BTreeSet<Vec<u8>>,
    /// The last serial of each zone, by node, probe and view.
    serials: BTreeMap<(usize, Probe, Option<String>), u32>,
    /// The wrong answers that were reported, and need no more waiting.
    known: BTreeSet<(Probe, Vec<String>)>,
    /// The probes that each node has answered with an address.
    resolved: BTreeSet<(usize, Probe)>,
    /// How long nodes may take to notice a change outside.
    observation_time: Duration,
}

/// The responses of one node at one moment.
pub(super) struct Responses {
    node: usize,
    all: Vec<(Probe, Message, Answer)>,
}

impl Probes {
    /// The probes that a sequence can affect.
    pub(super) fn of(sequence: &str) -> Probes {
        let is_used = |words: &str| words.split(' ').any(|word| sequence.contains(word));
        let lists = QUERIES.iter().filter(|(words, _)| is_used(words)).flat_map(|(_, list)| list.split(", "));
        let queries = BTreeSet::from_iter(lists.flat_map(|query| {
            let (name, rtype) = query.split_once(' ').expect("a name and a type");
            let zones = ZONES.iter().filter(|zone| **zone == ZONES[0] || is_used(zone));
            zones.map(move |zone| (name.replace('Z', &format!("{zone}.")), rtype))
        }));
        let of_client = |(client, _, in_zones, outside): &(&'static str, &str, bool, bool)| {
            let wanted =
                queries.iter().filter(|(name, _)| if name.ends_with(".example.") { *in_zones } else { *outside });
            let probes = Vec::from_iter(wanted.map(|(name, rtype)| (*client, name.clone(), *rtype)));
            let queries = probes.iter().map(|(_, name, rtype)| Message::query(name, rtype).with_dnssec());
            let messages = queries.zip(0..).map(|(query, id)| query.with_id(id)).collect();
            (probes, messages)
        };
        let has_flapped =
            ["192.0.2.1", "192.0.2.2"].iter().any(|it| sequence.matches(&format!("{it} down")).count() >= 6);
        Probes {
            all: CLIENTS.iter().filter(|(_, word, ..)| is_used(word)).map(of_client).collect(),
            observation_time: if has_flapped { DAMPED_TIME } else { OBSERVATION_TIME },
            ..Probes::default()
        }
    }

    pub(super) fn ask(&mut self, node: usize, nodes: &[Node]) -> Responses {
        let mut all = Vec::new();
        for (probes, messages) in &self.all {
            let mut responses = nodes[node].exchange(probes[0].0, messages);
            // The responses to cache misses come later. Their IDs are their positions.
            responses.sort_by_key(|response| [response.0[0], response.0[1]]);
            assert_eq!(responses.len(), probes.len(), "a query got no response");
            for (probe, response) in probes.iter().zip(responses) {
                let answer = self.parsed.entry(response.0.clone()).or_insert_with(|| response.answer()).clone();
                all.push((probe.clone(), response, answer));
            }
        }
        Responses { node, all }
    }

    /// A node's serials begin anew.
    pub(super) fn forget_serials(&mut self, node: usize) {
        self.serials.retain(|(it, ..), _| *it != node);
    }
}

/// An answer as the model writes it: without quotes, and without the data of an SOA record.
fn simplified(Answer { rcode, records }: &Answer) -> Answer {
    let record = |it: &String| if it.starts_with("SOA") { "SOA ".to_owned() } else { it.replace('"', "") };
    Answer { rcode: rcode.clone(), records: records.iter().map(record).collect() }
}

/// A transferred record of a zone that has no primary.
fn unfollowed(facts: &Facts) -> Option<&Fact> {
    facts.table("fetched").find(|it| it.scope.ends_with("0.example.") && !facts.has("secondary", &it.scope))
}

impl Run {
    pub(super) fn expect(&self, facts: &Facts, (client, name, rtype): &Probe) -> Expected {
        let around = Surroundings { outside: &self.world.outside(), lease: self.lease() };
        expect_answer(facts, &around, [client, name, rtype])
    }

    /// The answers that contradict the model. During a partition, only the end of a lease is sure to be observed.
    fn wrong_answers(&self, facts: &Facts, responses: &Responses) -> Vec<(Probe, Expected, Answer)> {
        let wrong = responses.all.iter().filter_map(|(probe, _, answer)| {
            let (expected, found) = (self.expect(facts, probe), simplified(answer));
            let counts = !expected.is_observed || self.is_whole() || expected.causes.contains(&"expired lease");
            let is_wrong = counts && *expected.answer.as_ref()? != found;
            let is_new = || !self.probes.known.contains(&(probe.clone(), found.records.clone()));
            (is_wrong && is_new()).then(|| (probe.clone(), expected, found.clone()))
        });
        wrong.collect()
    }

    /// Checks responses from the moment at which a node had confirmed a change, given as its law and the facts before it.
    /// Observations may follow later. Without a change, all answers may.
    pub(super) fn check_answers(&mut self, early: &Responses, change: Option<(&str, &Facts)>) {
        let (node, mut facts, (law, before)) = (early.node, self.states[early.node].clone(), change.unzip());
        if unfollowed(&facts).is_some() {
            // A transfer was under way on another node, and the repair follows the merge.
            self.world.run_for(REPAIR_TIME);
            let repaired = self.listings.read(&self.nodes[node]);
            if let Some(fetched) = unfollowed(&repaired) {
                self.violate("law 2: a transfer overrides a removal or an adoption".to_owned(), format!("{fetched:?}"));
            }
            self.note_state(node, &repaired);
            facts = repaired;
        }
        if let Some(zone) = facts.table("signed").find(|it| facts.has("fetched", &it.scope)) {
            self.violate("law 5: the cluster signs a secondary zone".to_owned(), format!("{zone:?}"));
        }
        // The alias of a new zone has no earlier addresses.
        let side = self.side(node);
        for (missing, ..) in early.all.iter().filter(|(.., answer)| ["REFUSED", "NXDOMAIN"].contains(&&*answer.rcode)) {
            self.probes.resolved.retain(|(other, probe)| probe != missing || !side.contains(other));
        }
        let resolved = early.all.iter().filter(|(_, _, answer)| !answer.data("A").is_empty());
        self.probes.resolved.extend(resolved.map(|(probe, ..)| (node, probe.clone())));
        self.check_serials(early, &facts);
        self.check_signatures(early, &facts);
        let mut first = self.wrong_answers(&facts, early);
        for (probe, expected, _) in &mut first {
            // An observation also takes time to end.
            expected.is_observed |= before.is_some_and(|before| self.expect(before, probe).is_observed);
        }
        if first.is_empty() {
            return;
        }
        let is_observed = first.iter().any(|(_, expected, _)| expected.is_observed);
        let limit = if is_observed { self.probes.observation_time } else { Duration::from_secs(2) };
        let lasting = self.world.clone().eventually(limit, || {
            facts = self.listings.read(&self.nodes[node]);
            let responses = self.probes.ask(node, &self.nodes);
            let wrong = self.wrong_answers(&facts, &responses);
            if wrong.is_empty() { Ok(()) } else { Err(wrong) }
        });
        let lasting = lasting.err().unwrap_or_default();
        let report = |run: &mut Run, kind: &str, (probe, expected, found): &(Probe, Expected, Answer)| {
            let detail = format!("n{node} answers {probe:?} with {found:?}, not {:?}", expected.answer);
            run.violate(format!("{kind}: {}", expected.causes.join(", ")), detail);
        };
        for wrong @ (probe, expected, found) in first.iter().filter(|it| lasting.iter().all(|other| other.0 != it.0)) {
            let has_address = |answer: Option<&Answer>| answer.is_some_and(|it| !it.data("A").is_empty());
            // The first lookup of an alias may not have reached this node.
            let is_resolved = self.probes.resolved.contains(&(node, probe.clone()));
            let had_address = before
                .map(|before| self.expect(before, probe))
                .is_some_and(|it| has_address(it.answer.as_ref()) && (is_resolved || !it.causes.contains(&"alias")));
            // A list has its former rules until its next download, and they can block with NODATA.
            let may_be_blocked =
                expected.causes == ["upstream"] && facts.has_any("list") && facts.has("setting", "resolver.blocked");
            if let Some(law) = law.filter(|_| !expected.is_observed) {
                report(self, &format!("{law}: late answer"), wrong);
            } else if had_address
                && !may_be_blocked
                && has_address(expected.answer.as_ref())
                && found.rcode == "NOERROR"
                && !has_address(Some(found))
            {
                report(self, "law 1: gap in the addresses", wrong);
            }
        }
        for wrong @ (probe, _, found) in &lasting {
            report(self, "model", wrong);
            self.probes.known.insert((probe.clone(), found.records.clone()));
        }
    }

    fn check_serials(&mut self, responses: &Responses, facts: &Facts) {
        for (probe @ (client, origin, _), _, answer) in responses.all.iter().filter(|(probe, ..)| probe.2 == "SOA") {
            // A secondary or pre-signed zone has the serial of its author. So has the base, for a client that leaves a view.
            let is_followed = match view_of(facts, client) {
                Some(view) => facts.has("record", &format!("{origin}@{view}.")),
                None => *client == OUTSIDER && !facts.has("secondary", origin) && origin != "p0.example.",
            };
            let key = (responses.node, probe.clone(), view_of(facts, client).map(str::to_owned));
            let serial = answer.data("SOA").first().and_then(|soa| soa.split(' ').nth(2)?.parse::<u32>().ok());
            if !is_followed {
                self.probes.serials.retain(|(_, other, _), _| other != probe);
            } else if let Some(serial) = serial
                && let Some(last) =
                    self.probes.serials.insert(key, serial).filter(|last| serial.wrapping_sub(*last) > 1 << 31)
            {
                let kind = if *client == OUTSIDER { "a zone" } else { "a view" };
                self.violate(format!("law 5: the serial of {kind} falls"), format!("{probe:?}: {last}, then {serial}"));
            }
        }
    }

    fn check_signatures(&mut self, responses: &Responses, facts: &Facts) {
        for (origin, view) in facts.table("signed").map(|it| split_view(&it.scope)) {
            let sees_zone = |client: &str| view.is_empty() || view_of(facts, client) == Some(view);
            let Some((client, ..)) = CLIENTS.iter().find(|it| sees_zone(it.0)) else { continue };
            let query = Message::query(origin, "DNSKEY").with_dnssec();
            // A resolver can have the keys from any node.
            let source = if self.is_whole() { (responses.node + 1) % 3 } else { responses.node };
            let keys = self.nodes[source].exchange(client, &[query]).remove(0);
            // A node may answer SERVFAIL while it starts. The model notices if that lasts.
            if keys.answer().rcode == "SERVFAIL" {
                continue;
            }
            let now_s = self.world.unix_time().as_secs() as u32;
            let in_zone = responses.all.iter().filter(|((client, name, _), _, it)| {
                sees_zone(client) && name.ends_with(origin) && it.rcode != "SERVFAIL"
            });
            for response in in_zone.map(|(_, response, _)| response).chain([&keys]) {
                let is_new = self.probes.validated.insert([&response.0[..], &(now_s / 3600).to_be_bytes()].concat());
                if is_new && let Err(problem) = validate(response, origin, &keys, now_s) {
                    self.violate(format!("law 5: {problem}"), format!("n{}: {:?}", responses.node, response.records()));
                }
            }
        }
    }
}
