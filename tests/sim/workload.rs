//! The edits of people: all kinds of edits on any node, and zones that are created and deleted.

use grapevine_configuration::cluster_state::EntryChange;
use grapevine_dns::zone::{Change, Name, Rdata, Record, RecordKey, RecordType, Soa, Zone, ZoneContent};
use grapevine_node::node::{Command, Declare, DirectEdit, Edit, Part, Ticket, Transaction};
use grapevine_replication::{ClientRequest, EditOrigin, EditSource, EditTerms};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;

use crate::oracle::origin;
use crate::script::Run;

/// The number of large records that an edit replaces, and the bytes of each.
const LARGE_RECORDS: u32 = 4;
const LARGE_RECORD: usize = 16 << 10;
/// The number of zones that are created and deleted.
const PASSING_ZONES: u32 = 3;

impl Run {
    pub fn ticket(&mut self) -> (Ticket, EditSource) {
        self.tickets += 1;
        let request = Some(ClientRequest { id: self.tickets.to_string(), hash: [0; 8] });
        (Ticket(self.tickets), EditSource { request, ..EditSource::new(EditOrigin::Api) })
    }

    /// One edit on some machine, if it serves anything.
    pub fn edit(&mut self) {
        let index = self.any();
        let machine = &self.world.machines[index];
        if !machine.is_up() || machine.served.is_empty() {
            return;
        }
        let mut zones: Vec<&Name> =
            machine.served.iter_in_tests().filter(|zone| !zone.is_hidden()).map(|z| z.origin()).collect();
        zones.sort_unstable();
        let Some(zone) = zones.choose(&mut self.world.rng).map(|zone| (*zone).clone()) else { return };
        self.edit_zone(index, &zone);
    }

    /// One edit of this zone on this machine.
    pub fn edit_zone(&mut self, index: usize, origin: &Name) {
        let Some(zone) = self.world.machines[index].served.get(origin).cloned() else { return };
        if self.world.rng.random_bool(0.05) {
            return self.declare(index, &zone);
        }
        let rng = &mut self.world.rng;
        let steps = if rng.random_bool(0.2) { rng.random_range(2..5) } else { 1 };
        let fresh = self.tickets as u32 + 1;
        let mut changes: Vec<Change> = (0..steps).filter_map(|step| change(&zone, fresh * 8 + step, rng)).collect();
        if rng.random_bool(0.02) {
            // Too large for a datagram.
            changes.extend((0..40).map(|n| Change::Add(a_record(origin, &format!("bulk{n}"), fresh))));
        }
        let now = zone.soa().serial;
        let serial = rng.random_bool(0.1).then(|| now.wrapping_add(rng.random_range(0..50)));
        self.submit(index, origin, changes, serial);
    }

    /// A client replaces an address. Often it repeats the request soon at any machine, as if it had got no answer.
    pub fn request(&mut self) {
        let index = self.any();
        if !self.world.machines[index].is_up() {
            return;
        }
        let edit = match self.request.take() {
            Some(edit) if self.world.rng.random_bool(0.8) => {
                self.world.report.count("repeated requests");
                edit
            }
            _ => {
                let number = self.world.rng.random_range(0..6);
                self.replacement(number / 2, 100 + number % 2)
            }
        };
        self.request = Some(edit.clone());
        self.send_request(index, edit);
    }

    /// A new request that leaves a host with this address alone.
    pub fn replacement(&mut self, host: u32, address: u32) -> Edit {
        let zone = origin("corp.example.");
        let record = a_record(&zone, &format!("host{host}"), address);
        let old = Change::RemoveRrset { owner: record.owner.clone(), rtype: record.rtype };
        let (_, source) = self.ticket();
        Edit { zone, changes: vec![old, Change::Add(record)], serial: None, source }
    }

    /// Sends a request to a machine, for the first time or again.
    pub fn send_request(&mut self, index: usize, edit: Edit) {
        self.tickets += 1;
        // The client states the whole RRset, like `record set`.
        let stated = |change: &Change| Some((change.owner()?.clone(), change.rtype()?));
        let terms = EditTerms { whole: edit.changes.iter().filter_map(stated).collect(), ..EditTerms::default() };
        let direct = DirectEdit { edit, wait: None, dry_run: false, prerequisites: None, terms };
        self.world.command(index, Ticket(self.tickets), Command::Direct(direct));
    }

    /// A tool deploys the zone as it was, with a few changes.
    fn declare(&mut self, index: usize, zone: &Zone) {
        let (ticket, source) = self.ticket();
        let (mut content, rng) = (zone.to_content(), &mut self.world.rng);
        content.rrsets.retain(|(owner, _), _| owner == zone.origin() || rng.random_bool(0.9));
        content.add(a_record(zone.origin(), &format!("declared{}", rng.random_range(0..3)), ticket.0 as u32));
        let prune = rng.random_bool(0.2);
        let content = Box::new(content.into());
        let (dry_run, wait, compared_with) = (false, None, None);
        let expect = None;
        let declare =
            Declare { content, previous: None, prune, may_shrink: true, dry_run, wait, compared_with, expect, source };
        self.world.command(index, ticket, Command::Declare(declare));
    }

    /// Changes all zones of a machine, and a rule, as one.
    pub fn commit_set(&mut self) {
        let index = self.any();
        if !self.world.machines[index].is_up() {
            return;
        }
        let (ticket, source) = self.ticket();
        let served = self.world.machines[index].served.clone();
        let edit = |zone: &Name| Part::Records {
            zone: zone.clone(),
            changes: vec![Change::Add(a_record(zone, &format!("together{}", ticket.0 % 3), ticket.0 as u32))],
            serial: None,
            terms: EditTerms::default(),
        };
        let mut parts: Vec<Part> =
            served.iter_in_tests().filter(|zone| !zone.is_hidden()).map(|zone| edit(zone.origin())).collect();
        let rule = format!("10.0.0.{} transfer all", ticket.0 % 256).parse().expect("a rule");
        parts.push(Part::Config(EntryChange::add_rule(&rule).into()));
        self.world.report.count("changes of several zones as one");
        self.world.command(index, ticket, Command::Commit(Transaction { parts, dry_run: false, source }));
    }

    /// Sends an edit to a machine.
    pub fn submit(&mut self, index: usize, zone: &Name, changes: Vec<Change>, serial: Option<u32>) {
        let (ticket, source) = self.ticket();
        self.world.oracle.ask(ticket, &changes);
        let edit = Edit { zone: zone.clone(), changes, serial, source };
        self.world.command(index, ticket, Command::Edit(edit));
    }

    /// Replaces large records of a zone on this machine.
    pub fn edit_largely(&mut self, index: usize, origin: &Name) {
        let Some(zone) = self.world.machines[index].served.get(origin).cloned() else { return };
        let fresh = self.tickets as u32;
        let owner = name(origin, &format!("large{}", fresh % 2));
        let old = zone.get(owner.as_wire()).and_then(|node| node.get(RecordType::TXT));
        let key = |rdata: Rdata| RecordKey { owner: owner.clone(), rtype: RecordType::TXT, rdata };
        let mut changes: Vec<Change> = old
            .into_iter()
            .flat_map(|rrset| rrset.rdatas())
            .map(|rdata| Change::Remove(key(Rdata::new(rdata))))
            .collect();
        changes.extend((0..LARGE_RECORDS).map(|number| {
            let text = [&[4][..], &(fresh * LARGE_RECORDS + number).to_be_bytes()].concat();
            let text: Vec<u8> = text.into_iter().cycle().take(LARGE_RECORD / 5 * 5).collect();
            let RecordKey { owner, rtype, rdata } = key(Rdata::new(text.as_slice()));
            Change::Add(Record { owner, rtype, ttl: 60, rdata })
        }));
        self.submit(index, origin, changes, None);
    }

    /// Creates a zone, or deletes it if it exists.
    pub fn create_or_delete(&mut self) {
        let index = self.any();
        if !self.world.machines[index].is_up() {
            return;
        }
        let name = format!("passing{}.example.", self.world.rng.random_range(0..PASSING_ZONES));
        if self.world.machines[index].served.get(&origin(&name)).is_none() {
            let serial = self.world.rng.random_range(1..10);
            self.create(index, content(&name, serial));
        } else {
            let (ticket, source) = self.ticket();
            self.world.command(index, ticket, Command::Delete { zone: origin(&name), source });
        }
    }

    pub fn create(&mut self, index: usize, content: ZoneContent) {
        let (ticket, source) = self.ticket();
        self.world.command(index, ticket, Command::Create { content: Box::new(content.into()), source });
    }
}

/// One step of an edit. No other step of the run has the number `fresh`.
fn change(zone: &Zone, fresh: u32, rng: &mut StdRng) -> Option<Change> {
    let origin = zone.origin();
    let few = rng.random_range(0..3);
    Some(match rng.random_range(0..12) {
        0..3 => Change::Add(a_record(origin, &format!("r{fresh}"), fresh)),
        // Few names and few addresses, so that the same records are added and removed on all nodes.
        3..6 => Change::Add(a_record(origin, &format!("host{}", rng.random_range(0..5)), 100 + few)),
        6..9 => Change::Remove(some_record(zone, rng)?),
        9 => Change::Add(match rng.random_bool(0.5) {
            true => cname(origin, &format!("shared{few}"), &format!("r{fresh}")),
            false => a_record(origin, &format!("shared{few}"), fresh),
        }),
        10 => Change::Ttl { owner: origin.clone(), rtype: RecordType::NS, ttl: fresh },
        _ if fresh.is_multiple_of(2) => Change::SignBy(fresh.to_be_bytes().to_vec()),
        _ => Change::Soa(Soa { refresh: fresh, ..zone.soa().clone() }),
    })
}

/// A served record that is not needed.
fn some_record(zone: &Zone, rng: &mut StdRng) -> Option<RecordKey> {
    let nodes = zone.sorted();
    let sets: Vec<_> = nodes
        .iter()
        .filter(|node| node.owner() != zone.origin().as_wire())
        .flat_map(|node| node.rrsets().map(move |set| (node, set)))
        .collect();
    let (node, set) = sets.choose(rng)?;
    let rdatas: Vec<_> = set.rdatas().collect();
    let rdata = Rdata::new(*rdatas.choose(rng)?);
    Some(RecordKey { owner: node.name(), rtype: set.rtype, rdata })
}

fn name(zone: &Name, label: &str) -> Name {
    zone.child(label.as_bytes()).expect("short names")
}

pub fn a_record(zone: &Name, label: &str, number: u32) -> Record {
    let rdata = Rdata::new((0x0a00_0000 + number).to_be_bytes().as_slice());
    // Every author uses a different TTL, which shows whose edit is served.
    Record { owner: name(zone, label), rtype: RecordType::A, ttl: 300 + number, rdata }
}

fn cname(zone: &Name, label: &str, target: &str) -> Record {
    let rdata = Rdata::new(name(zone, target).as_wire());
    Record { owner: name(zone, label), rtype: RecordType::CNAME, ttl: 60, rdata }
}

/// A small zone.
pub fn content(text: &str, serial: u32) -> ZoneContent {
    let origin = origin(text);
    let primary = Rdata::new(name(&origin, "ns1").as_wire());
    let soa = Soa {
        ttl: 3600,
        mname: primary.clone(),
        rname: Rdata::new(name(&origin, "hostmaster").as_wire()),
        serial,
        refresh: 3600,
        retry: 600,
        expire: 604_800,
        minimum: 60,
    };
    let mut content = ZoneContent::new(origin.clone(), soa);
    content.add(Record { owner: origin.clone(), rtype: RecordType::NS, ttl: 3600, rdata: primary });
    for key in 0..5 {
        content.add(a_record(&origin, &format!("host{key}"), 100 + key % 2));
    }
    content
}
