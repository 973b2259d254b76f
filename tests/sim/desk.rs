//! The zone files of one machine, and the working copy beside its node. It does the work of the daemon's files task on
//! the virtual clock, with files in memory. The files survive every crash, which can happen between any two steps.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use grapevine_dns::master::{Marker, ZoneFile};
use grapevine_dns::zone::{Name, RecordType, Zone, ZoneSet};
use grapevine_membership::report::Decision;
use grapevine_node::node::{Command, CommandError, Event as NodeEvent, NoVersion, Ticket};
use grapevine_node::working_copy::{
    Arrival, DirectoryKind, FileEffect, FileEvent, IncludeBases, SavedText, Text, TextHash, WorkingCopy, marker_of,
};
use grapevine_replication::{FileBaseline, FoundVersion, VersionName};
use rand::RngExt;

use crate::workload::a_record;
use crate::world::{Happening, World};

/// The first ticket of working copies, above those of people.
const FIRST_TICKET: u64 = 1 << 32;

/// The name of a zone's main file among its texts, and that of the included file that all zones share.
pub const MAIN: &str = "main";
pub const COMMON: &str = "common.inc";

/// A file: its text and its author.
#[derive(Clone, Debug)]
pub struct Page {
    pub text: Text,
    pub who: String,
    /// Its lines and those of its included files. Most simulations need only the records.
    pub file: Option<ZoneFile>,
}

impl Page {
    /// A text with these records. The same records and marker give the same bytes.
    pub fn new(zone: Zone, marker: Option<Marker>, who: &str) -> Page {
        let mut hasher = blake3::Hasher::new();
        hasher.update(format!("{marker:?} {:?}", zone.soa()).as_bytes());
        for node in zone.sorted() {
            hasher.update(node.owner());
            for rrset in node.rrsets().filter(|rrset| rrset.rtype != RecordType::SOA) {
                hasher.update(format!("{} {}", rrset.rtype, rrset.ttl).as_bytes());
                for rdata in rrset.rdatas() {
                    hasher.update(rdata);
                }
            }
        }
        let hash: TextHash = *hasher.finalize().as_bytes();
        Page { text: Text { hash, marker, zone: Box::new(zone) }, who: who.to_owned(), file: None }
    }

    /// A zone file with these texts, by their names.
    pub fn parse(origin: &Name, texts: &BTreeMap<String, Vec<u8>>, who: &str) -> Page {
        let file =
            ZoneFile::parse(MAIN, &texts[MAIN], origin, &mut |name| Ok(texts[name].clone())).expect("it is valid");
        let hash = blake3::hash(&Vec::from_iter(texts.values().cloned()).join(&0)).into();
        let text = Text::of(&file, hash, &IncludeBases::default());
        Page { text, who: who.to_owned(), file: Some(file) }
    }

    /// Its texts, by their names.
    pub fn texts(&self) -> BTreeMap<String, Vec<u8>> {
        match &self.file {
            Some(file) => file.sources().map(|(name, text)| (name.to_owned(), text.to_vec())).collect(),
            None => [(MAIN.to_owned(), grapevine_dns::master::render(&self.text.zone, self.text.marker))].into(),
        }
    }
}

/// An action for a file at a later time.
#[derive(Debug)]
pub enum Chore {
    /// Tell the working copy which zones are served.
    Publish,
    Look,
    Retry,
    Write,
    Ask(Box<Command>),
    Find(Marker),
}

/// The zone files of a machine.
#[derive(Default)]
pub struct Desk {
    pub files: BTreeMap<Name, Page>,
    /// Files that are open in an editor, which has locked them.
    pub locked: BTreeSet<Name>,
    /// Baselines of files outside the store. A crash can lose any of them.
    agreed: BTreeMap<Name, (TextHash, Option<Marker>)>,
    bases: BTreeMap<Name, IncludeBases>,
    pub copy: Option<WorkingCopy>,
    arrivals: BTreeMap<Name, Arrival>,
    /// For each file that a tool replaced while the new node started: the zone in it before, and the new text.
    replaced: BTreeMap<Name, (Zone, TextHash)>,
    /// The commands and searches under way, with the marker of the version that is sought.
    asked: BTreeMap<Ticket, (Name, Option<Marker>)>,
    last_ticket: u64,
}

impl World {
    /// Gives a machine a directory with its first files.
    pub fn furnish(&mut self, index: usize) {
        let machine = &mut self.machines[index];
        let pages = machine.files.iter().map(|content| Page::new(content.clone().into(), None, "founder"));
        let files = pages.map(|page| (page.text.zone.origin().clone(), page)).collect();
        machine.desk = Some(Desk { files, ..Desk::default() });
    }

    /// The process starts: the working copy gets the baselines from the store and beside it.
    pub fn start_desk(&mut self, index: usize, baselines: &[FileBaseline], stored: &ZoneSet, is_new: bool) {
        let machine = &mut self.machines[index];
        let Some(desk) = &mut machine.desk else { return };
        let mut copy = WorkingCopy::new(&machine.name, DirectoryKind::Edited, baselines, stored);
        for (origin, (hash, marker)) in &desk.agreed {
            if self.rng.random_bool(0.9) {
                copy.remember(origin, *hash, *marker);
            }
        }
        if is_new {
            desk.files.values().for_each(|page| copy.offer(&page.text.zone, page.text.marker));
        }
        desk.copy = Some(copy);
        desk.asked.clear();
        desk.replaced.clear();
        let origins: Vec<Name> = desk.files.keys().cloned().collect();
        desk.arrivals = origins.iter().map(|origin| (origin.clone(), Arrival::Found)).collect();
        for origin in origins {
            if is_new && self.rng.random_bool(0.1) {
                self.replace_at_start(index, &origin);
            }
            self.do_later(index, &origin, Chore::Look, 50);
        }
    }

    /// A tool removes a file that a new node has just offered, and writes it anew with one more record.
    fn replace_at_start(&mut self, index: usize, origin: &Name) {
        let Some(desk) = &mut self.machines[index].desk else { return };
        let Text { zone, marker: None, .. } = desk.files[origin].text.clone() else { return };
        if zone.is_signed() {
            return;
        }
        let (mut content, who) = (zone.to_content(), format!("installer on {index}"));
        content.add(a_record(origin, &format!("installed{index}"), 1));
        let page = Page::new(content.into(), None, &who);
        desk.replaced.insert(origin.clone(), (*zone, page.text.hash));
        desk.files.remove(origin);
        self.report.count("files replaced during a start");
        self.look_at_file(index, origin);
        self.oracle.saves.deploys(&who);
        self.save(index, page, Arrival::Written);
    }

    /// The zone replaces the text of a file. That must not happen to an edit of the very zone that is served.
    fn keep_aside(&mut self, index: usize, origin: &Name) {
        if let Some(Desk { replaced, files, copy: Some(copy), .. }) = &self.machines[index].desk
            && let Some((offered, text)) = replaced.get(origin)
            && files.get(origin).is_some_and(|page| page.text.hash == *text)
            && copy.served(origin).is_some_and(|served| served.has_same_content(offered))
        {
            self.oracle
                .violations
                .push(format!("node {index} set aside a file of {origin} that was saved while it started"));
        }
        self.tell_desk(index, origin, FileEvent::KeptAside);
    }

    /// The process ends.
    pub fn end_desk(&mut self, index: usize) {
        if let Some(desk) = &mut self.machines[index].desk {
            desk.copy = None;
        }
    }

    /// A person or a tool saves a file.
    pub fn save(&mut self, index: usize, page: Page, arrival: Arrival) {
        let origin = page.text.zone.origin().clone();
        self.oracle.saves.zones.insert(origin.clone());
        self.oracle.saves.note_author(&page);
        self.note(|| format!("{} saves {origin} on machine {index}, {:?}", page.who, page.text.marker));
        let Some(desk) = &mut self.machines[index].desk else { return };
        desk.files.insert(origin.clone(), page);
        // A save before the first look after a start cannot be distinguished from an older one.
        let before = desk.arrivals.get(&origin).copied();
        desk.arrivals.insert(origin.clone(), before.filter(|before| *before == Arrival::Found).unwrap_or(arrival));
        self.do_later(index, &origin, Chore::Look, 600);
    }

    /// Other zones are served on a machine. Its working copy is told some time later, as with thousands of files.
    pub fn publish_to_desk(&mut self, index: usize) {
        if self.machines[index].desk.is_some() {
            let at = self.now + Duration::from_millis(self.rng.random_range(0..200));
            self.schedule(at, index, Happening::Chore(Name::root(), Chore::Publish));
        }
    }

    fn hear_of_zones(&mut self, index: usize) {
        let (now, machine) = (self.now, &mut self.machines[index]);
        let Some(copy) = machine.desk.as_mut().and_then(|desk| desk.copy.as_mut()) else { return };
        for (origin, effects) in copy.publish(machine.served.clone(), now) {
            self.do_for_desk(index, &origin, effects);
        }
    }

    /// The node has answered a command. Returns whether the working copy had sent it.
    pub fn answer_desk(
        &mut self,
        index: usize,
        ticket: Ticket,
        result: &Result<grapevine_node::node::Applied, CommandError>,
    ) {
        let desk = self.machines[index].desk.as_mut();
        if let Some((origin, _)) = desk.and_then(|desk| desk.asked.remove(&ticket)) {
            self.tell_desk(index, &origin, FileEvent::Answered(result.clone()));
        }
    }

    /// The search for a version has ended. Returns whether the working copy had requested it.
    pub fn find_for_desk(
        &mut self,
        index: usize,
        ticket: Ticket,
        result: &Result<std::sync::Arc<FoundVersion>, NoVersion>,
    ) -> bool {
        let desk = self.machines[index].desk.as_mut();
        let asked = desk.and_then(|desk| desk.asked.remove(&ticket));
        if let Some((origin, Some(marker))) = &asked {
            self.tell_desk(index, origin, FileEvent::Found(*marker, result.clone()));
        }
        asked.is_some()
    }

    /// A person decides about a held file.
    pub fn decide(&mut self, index: usize, origin: &Name, decision: Decision) {
        self.note(|| format!("{decision:?} the file of {origin} on machine {index}"));
        self.look_at_file(index, origin);
        self.tell_desk(index, origin, FileEvent::Decided(decision));
    }

    pub fn do_chore(&mut self, index: usize, origin: Name, chore: Chore) {
        match chore {
            Chore::Publish => self.hear_of_zones(index),
            Chore::Look => self.look_at_file(index, &origin),
            Chore::Retry => self.tell_desk(index, &origin, FileEvent::Retry),
            Chore::Write => self.write_file(index, &origin),
            Chore::Ask(command) => {
                let Some(ticket) = self.desk_ticket(index, &origin, None) else { return };
                self.command(index, ticket, *command);
            }
            Chore::Find(marker) => {
                let Some(ticket) = self.desk_ticket(index, &origin, Some(marker)) else { return };
                let wanted = VersionName { serial: marker.serial, hash: marker.version };
                self.handle(index, NodeEvent::FindVersion { ticket, zone: origin, wanted });
            }
        }
    }

    fn desk_ticket(&mut self, index: usize, origin: &Name, sought: Option<Marker>) -> Option<Ticket> {
        let desk = self.machines[index].desk.as_mut()?;
        desk.last_ticket += 1;
        let ticket = Ticket(FIRST_TICKET + ((index as u64) << 24) + desk.last_ticket);
        desk.asked.insert(ticket, (origin.clone(), sought));
        Some(ticket)
    }

    fn look_at_file(&mut self, index: usize, origin: &Name) {
        let Some(desk) = &mut self.machines[index].desk else { return };
        let event = match desk.files.get(origin) {
            None => FileEvent::Missing,
            Some(Page { text, who, file }) => FileEvent::Read(Box::new(SavedText {
                text: text.clone(),
                arrival: desk.arrivals.insert(origin.clone(), Arrival::Written).unwrap_or(Arrival::Written),
                file: "file".to_owned(),
                who: who.clone(),
                offset: desk
                    .bases
                    .get(origin)
                    .zip(file.as_ref())
                    .map_or(Ok(Default::default()), |(it, file)| it.offset(file)),
                found: None,
            })),
        };
        self.tell_desk(index, origin, event);
    }

    fn tell_desk(&mut self, index: usize, origin: &Name, event: FileEvent) {
        let (now, machine) = (self.now, &mut self.machines[index]);
        let Some(copy) = machine.desk.as_mut().and_then(|desk| desk.copy.as_mut()) else { return };
        let effects = copy.handle(origin, event, now);
        self.do_for_desk(index, origin, effects);
    }

    fn do_for_desk(&mut self, index: usize, origin: &Name, effects: Vec<FileEffect>) {
        for effect in effects {
            match effect {
                FileEffect::Ask(command) => self.do_later(index, origin, Chore::Ask(command), 5),
                FileEffect::Find(marker) => self.do_later(index, origin, Chore::Find(marker), 5),
                FileEffect::Reload(delay) => self.do_at(index, origin, Chore::Look, delay),
                FileEffect::Wait(delay) => self.do_at(index, origin, Chore::Retry, delay),
                FileEffect::Outdated => self.do_later(index, origin, Chore::Write, 300),
                FileEffect::KeepAside => self.keep_aside(index, origin),
                FileEffect::MoveAside => {
                    if let Some(desk) = &mut self.machines[index].desk {
                        desk.files.remove(origin);
                        desk.agreed.remove(origin);
                    }
                    let forget = Command::Baseline(FileBaseline { zone: origin.clone(), baseline: None });
                    self.do_later(index, origin, Chore::Ask(Box::new(forget)), 5);
                }
                FileEffect::Restore => match self.machines[index].served.get(origin).cloned() {
                    Some(zone) => self.put_in_file(index, &zone),
                    // There is no zone to restore it from, so the person removes it.
                    None => {
                        if let Some(desk) = &mut self.machines[index].desk {
                            desk.files.remove(origin);
                        }
                        self.do_later(index, origin, Chore::Look, 5);
                    }
                },
                FileEffect::Accepted | FileEffect::Shown | FileEffect::Reply(_) => {}
            }
        }
    }

    fn write_file(&mut self, index: usize, origin: &Name) {
        let Some(desk) = &self.machines[index].desk else { return };
        let Some(copy) = &desk.copy else { return };
        let Some(zone) = copy.to_write(origin) else { return };
        match desk.files.get(origin) {
            Some(_) if desk.locked.contains(origin) => self.do_later(index, origin, Chore::Write, 2000),
            Some(page) if copy.accepted(origin) != Some(page.text.hash) => {
                self.do_later(index, origin, Chore::Look, 20)
            }
            None if copy.accepted(origin).is_some() => self.do_later(index, origin, Chore::Look, 20),
            _ => self.put_in_file(index, &zone),
        }
    }

    fn put_in_file(&mut self, index: usize, zone: &std::sync::Arc<Zone>) {
        let (origin, marker) = (zone.origin().clone(), marker_of(zone).written_by(&self.machines[index].name));
        // If a disk is lost and the file is not, the file can create the zone again.
        self.oracle.saves.zones.insert(origin.clone());
        let Some(desk) = &mut self.machines[index].desk else { return };
        let page = match desk.files.get(&origin) {
            Some(old @ Page { file: Some(file), .. }) => {
                let (bases, mut texts) = (desk.bases.entry(origin.clone()).or_default(), old.texts());
                texts.extend(bases.patch(file, zone, marker, &[COMMON.to_owned()].into(), |_| true));
                let page = Page::parse(&origin, &texts, "");
                bases.record(Some(file), page.file.as_ref().expect("it was parsed"), |name| name != COMMON);
                page
            }
            _ => Page::new(Zone::clone(zone), Some(marker), ""),
        };
        let hash = page.text.hash;
        desk.files.insert(origin.clone(), page);
        desk.agreed.insert(origin.clone(), (hash, Some(marker)));
        // The process may end before it records the write.
        self.tell_desk(index, &origin, FileEvent::Written { hash, zone: zone.clone() });
    }

    fn do_later(&mut self, index: usize, origin: &Name, chore: Chore, most_ms: u64) {
        let delay = Duration::from_millis(self.rng.random_range(0..=most_ms));
        self.do_at(index, origin, chore, delay);
    }

    fn do_at(&mut self, index: usize, origin: &Name, chore: Chore, delay: Duration) {
        self.schedule(self.now + delay, index, Happening::Chore(origin.clone(), chore));
    }
}
