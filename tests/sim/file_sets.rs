//! Users who edit the lines of main, included, generated and shared files, and who carry their copies between nodes.
//!
//! In each round two of them take a copy, and then save it one after the other. The model knows only which address each of them
//! saw and wrote. Every name has one address, unless two users have replaced the same one; that must be a listed conflict.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use grapevine_dns::zone::{Change, Name, Rdata, Record, RecordType, Zone};
use grapevine_node::node::{Command, DirectEdit, Edit, Ticket};
use grapevine_node::working_copy::Arrival;
use grapevine_replication::{EditOrigin, EditSource, EditTerms};
use rand::RngExt;
use rand::seq::{IteratorRandom, SliceRandom};

use crate::desk::{COMMON, Desk, MAIN, Page};
use crate::fleet::{Fleet, SECOND};
use crate::network::Network;
use crate::oracle::origin;
use crate::report::Report;

/// Users edit the first. The second only includes the common file too.
const ZONES: [&str; 2] = ["corp.example.", "other.example."];
const HOSTS: &str = "hosts.inc";
/// A program generates it from its own data.
const LEASES: &str = "leases.inc";
const ROUNDS: usize = 12;
const USER: &str = "user";

/// A user's copy of a file, and the machine where it is saved.
struct Draft {
    machine: usize,
    file: &'static str,
    lines: Vec<String>,
    /// The label and the address that its last save has replaced. The user may change it back.
    replaced: Option<(String, Ipv4Addr)>,
}

struct Office {
    fleet: Fleet,
    /// The addresses of each label in each zone.
    model: [BTreeMap<String, BTreeSet<Ipv4Addr>>; 2],
    /// What the users last wrote into the generated and the common file.
    written: BTreeMap<&'static str, String>,
    /// The label that was edited last. Users prefer it, so that their edits collide.
    popular: String,
    counter: u32,
}

pub(crate) fn run(seed: u64) -> Result<Report, String> {
    let mut office = Office::open(seed);
    for round in 0..ROUNDS {
        office.round().map_err(|violation| format!("seed {seed}: {violation}, in round {round}"))?;
    }
    Ok(office.fleet.world.report)
}

impl Office {
    /// Three nodes. The first has the layout with includes, and the others write files of their own.
    fn open(seed: u64) -> Office {
        let common = "$TTL 60\n@ SOA ns.test. hm 1 2 3 4 5\n@ NS ns.test.\nmail A 10.1.0.1\nftp A 10.1.0.2\n";
        let written =
            BTreeMap::from([(COMMON, common.to_owned()), (LEASES, "pc A 10.1.0.3\ntv A 10.1.0.4\n".to_owned())]);
        let mains =
            ["$INCLUDE common.inc\nwww A 10.1.0.5\n$INCLUDE hosts.inc\n$INCLUDE leases.inc\n", "$INCLUDE common.inc\n"];
        let pages = [0, 1].map(|zone| {
            let texts = [
                (MAIN, mains[zone]),
                (HOSTS, "db A 10.1.0.6\ngit A 10.1.0.7\n"),
                (COMMON, common),
                (LEASES, &written[LEASES]),
            ];
            Page::parse(&origin(ZONES[zone]), &texts.map(|(name, text)| (name.to_owned(), text.into())).into(), USER)
        });
        let model = pages.each_ref().map(|page| addresses(&page.text.zone));
        let mut fleet = Fleet::new(seed, 3, Network::good());
        fleet.world.machines.iter_mut().for_each(|machine| machine.desk = Some(Desk::default()));
        fleet.world.oracle.saves.trust(USER);
        let mut fleet = fleet.form();
        pages.into_iter().for_each(|page| fleet.world.save(0, page, Arrival::Written));
        fleet.pass(5 * SECOND);
        Office { fleet, model, written, popular: String::new(), counter: 0 }
    }

    fn round(&mut self) -> Result<(), String> {
        let mut places = [(0, MAIN), (1, MAIN), (2, MAIN), (0, HOSTS), (0, LEASES), (0, COMMON)];
        places.shuffle(&mut self.fleet.world.rng);
        let [mut first, mut second] = [places[0], places[1]].map(|(machine, file)| self.copy(machine, file));
        if self.fleet.world.rng.random_bool(0.4) {
            let label = self.choose(&second).map_or("www".to_owned(), |(_, label, _)| label);
            // Without a statement, a record at a removed name is a pure addition, and no replacement.
            let is_stated = self.fleet.world.rng.random_bool(0.6) || !self.model[0].contains_key(&label);
            self.set(&label, is_stated);
            // Without a statement, only a save that arrives later is compared with it.
            if !is_stated {
                self.fleet.pass(4 * SECOND);
            }
        } else {
            self.edit(&mut first);
            // Two files that change at once are one save.
            if first.machine == second.machine {
                self.fleet.pass(4 * SECOND);
            }
        }
        if self.fleet.world.rng.random_bool(0.6) {
            self.fleet.pass(4 * SECOND);
            self.maybe_restart();
        }
        self.edit(&mut second);
        self.check()?;
        while self.fleet.world.rng.random_bool(0.4) {
            if second.machine > 0 {
                second.machine = 3 - second.machine;
                self.fleet.world.report.count("carried copies");
            }
            self.edit(&mut second);
            self.check()?;
        }
        Ok(())
    }

    fn maybe_restart(&mut self) {
        if self.fleet.world.rng.random_bool(0.1) {
            let machine = self.fleet.world.rng.random_range(0..3);
            self.fleet.world.crash(machine);
            self.fleet.start(machine);
            self.fleet.pass(10 * SECOND);
        }
    }

    fn page(&self, machine: usize, zone: usize) -> &Page {
        &self.fleet.world.machines[machine].desk.as_ref().expect("each has files").files[&origin(ZONES[zone])]
    }

    fn copy(&self, machine: usize, file: &'static str) -> Draft {
        let on_disk = || String::from_utf8_lossy(&self.page(machine, 0).texts()[file]).into_owned();
        let text = self.written.get(file).cloned().unwrap_or_else(on_disk);
        Draft { machine, file, lines: text.lines().map(str::to_owned).collect(), replaced: None }
    }

    /// The number, the label and the address of some line.
    fn choose(&mut self, draft: &Draft) -> Option<(usize, String, Ipv4Addr)> {
        let records = draft.lines.iter().enumerate().filter(|(_, line)| !line.starts_with(';'));
        let records = records.filter_map(|(number, line)| {
            let mut words = line.split_whitespace();
            Some((number, words.next()?.to_owned(), words.last()?.parse().ok()?))
        });
        let popular = records.clone().find(|(_, label, _)| *label == self.popular);
        let rng = &mut self.fleet.world.rng;
        popular.filter(|_| rng.random_bool(0.5)).or_else(|| records.choose(rng))
    }

    fn new_address(&mut self) -> Ipv4Addr {
        self.counter += 1;
        Ipv4Addr::from(0x0A02_0000 + self.counter)
    }

    /// Replaces or removes a line, adds one, and saves the copy. With the new line, it never equals a backup.
    fn edit(&mut self, draft: &mut Draft) {
        let added = self.new_address();
        let mut changes = vec![(format!("new{}", self.counter), None, Some(added))];
        if let Some((number, label, old)) = self.choose(draft) {
            let mut new = self.fleet.world.rng.random_bool(0.6).then(|| self.new_address());
            if let Some((_, first)) = draft.replaced.take().filter(|(of, _)| *of == label && draft.file == MAIN) {
                self.fleet.world.report.count("addresses changed back");
                new = Some(first);
            } else if new.is_some() && self.model[0].get(&label).is_some_and(|served| served.contains(&old)) {
                draft.replaced = Some((label.clone(), old));
            }
            draft.lines[number] = new.map_or_else(String::new, |new| format!("{label} A {new}"));
            self.popular.clone_from(&label);
            changes.push((label, Some(old), new));
        }
        draft.lines.push(format!("{} A {added}", changes[0].0));
        let text = draft.lines.join("\n") + "\n";
        self.written.entry(draft.file).and_modify(|written| written.clone_from(&text));
        self.fleet.world.report.count(draft.file);
        self.fleet.world.note(|| format!("{} on machine {}: {changes:?}\n{text}", draft.file, draft.machine));
        for (zone, name) in ZONES.into_iter().enumerate().take(if draft.file == COMMON { 2 } else { 1 }) {
            let mut texts = self.page(draft.machine, zone).texts();
            let main = String::from_utf8_lossy(&texts[MAIN]).into_owned();
            // A zone that has removed a whole RRset of the common file does not follow it any more.
            let is_excluded =
                |label: &str| draft.file == COMMON && main.contains(&format!("excludes: {label}.{name} A\n"));
            for (label, old, new) in changes.iter().filter(|(label, ..)| !is_excluded(label)) {
                let addresses = self.model[zone].entry(label.clone()).or_default();
                addresses.retain(|address| Some(*address) != *old);
                addresses.extend(new);
            }
            self.model[zone].retain(|_, addresses| !addresses.is_empty());
            texts.insert(draft.file.to_owned(), text.clone().into());
            self.fleet.world.save(draft.machine, Page::parse(&origin(name), &texts, USER), Arrival::Written);
        }
    }

    /// Replaces an address on some node: with a statement like `record set`, or without one like an undo.
    fn set(&mut self, label: &str, is_stated: bool) {
        let (address, owner, rtype) = (self.new_address(), origin(&format!("{label}.{}", ZONES[0])), RecordType::A);
        let record = Record { owner: owner.clone(), rtype, ttl: 60, rdata: Rdata::new(&address.octets()[..]) };
        let changes = vec![Change::RemoveRrset { owner: owner.clone(), rtype }, Change::Add(record)];
        let edit = Edit { zone: origin(ZONES[0]), changes, serial: None, source: EditSource::new(EditOrigin::Api) };
        let terms =
            EditTerms { whole: is_stated.then_some((owner, rtype)).into_iter().collect(), ..EditTerms::default() };
        let command = Command::Direct(DirectEdit { edit, wait: None, dry_run: false, prerequisites: None, terms });
        let machine = self.fleet.world.rng.random_range(0..3);
        self.fleet.world.command(machine, Ticket(self.counter.into()), command);
        self.model[0].insert(label.to_owned(), [address].into());
        label.clone_into(&mut self.popular);
    }

    /// Compares the zones, the conflicts and the files of all nodes with the model, and then resolves the conflicts.
    fn check(&mut self) -> Result<(), String> {
        self.fleet.pass(5 * SECOND);
        for (machine, zone) in (0..3).flat_map(|machine| [(machine, 0), (machine, 1)]) {
            let (node, page) =
                (self.fleet.world.machines[machine].node.as_ref().expect("it runs"), self.page(machine, zone));
            let replica = node.replica().serving(&origin(ZONES[zone])).expect("it is served");
            let (served, model) = (addresses(replica.snapshot()), &self.model[zone]);
            if let Some(label) = served.keys().chain(model.keys()).find(|label| served.get(*label) != model.get(*label))
            {
                return Err(format!(
                    "{label} has {:?} on node {machine}, not {:?}",
                    served.get(label),
                    model.get(label)
                ));
            }
            let listed =
                BTreeSet::from_iter(replica.contested_rrsets(10).iter().map(|it| label_of(&it[0].statement.owner)));
            if listed != self.contested(zone) {
                return Err(format!("node {machine} lists the conflicts {listed:?}, not {:?}", self.contested(zone)));
            }
            let is_attached = machine > 0 || page.texts().get(COMMON) == Some(&self.written[COMMON].clone().into());
            if !is_attached || !page.text.zone.has_same_content(replica.snapshot()) {
                return Err(format!("the files of {} on machine {machine} are wrong", ZONES[zone]));
            }
        }
        for label in self.contested(0) {
            self.fleet.world.report.count("conflicts");
            self.set(&label, true);
            self.fleet.pass(4 * SECOND);
        }
        Ok(())
    }

    fn contested(&self, zone: usize) -> BTreeSet<String> {
        self.model[zone].iter().filter(|(_, addresses)| addresses.len() > 1).map(|(label, _)| label.clone()).collect()
    }
}

fn label_of(owner: &Name) -> String {
    String::from_utf8_lossy(owner.labels().next().unwrap_or_default()).into_owned()
}

fn addresses(zone: &Zone) -> BTreeMap<String, BTreeSet<Ipv4Addr>> {
    let address = |rdata: &[u8]| Ipv4Addr::from(<[u8; 4]>::try_from(rdata).expect("an address"));
    zone.iter()
        .filter_map(|it| Some((label_of(&it.name()), it.get(RecordType::A)?.rdatas().map(address).collect())))
        .collect()
}
