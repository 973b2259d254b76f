//! People with editors and tools that deploy files: what they have seen, what they save, and which records a save can
//! therefore remove.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::zone::{Name, RecordKey, RecordType, Zone, ZoneContent, metazone_name};
use grapevine_membership::report::Decision;
use grapevine_node::working_copy::{Arrival, Text};
use grapevine_replication::{Batch, EditOrigin, VersionHash, Write};
use rand::RngExt;
use rand::seq::IteratorRandom;

use crate::desk::Page;
use crate::script::Run;
use crate::workload::a_record;

/// The most people at once.
const MAX_AUTHORS: usize = 4;

/// A person who has a zone file open.
pub struct Author {
    index: usize,
    page: Page,
    /// Every record that this person has ever seen.
    seen: BTreeSet<RecordKey>,
}

/// The records that a save may remove.
#[derive(Clone, Debug)]
pub enum Knowledge {
    /// Records that the author has seen.
    Seen(BTreeSet<RecordKey>),
    /// Records at owners that had been declared by then: a tool deployed the file before the node ran again.
    Declared(BTreeSet<Name>),
    /// Records at any declared owner, including those of tools that deployed at the same time.
    Deploys,
    /// Any record, because a person allowed it.
    Everything,
}

/// The knowledge of each author, by the name in the save.
#[derive(Default)]
pub struct Saves {
    known: BTreeMap<String, Knowledge>,
    /// Every owner that was declared, by a new zone or a deployment.
    declared: BTreeSet<Name>,
    /// The zones that have files on some machine.
    pub zones: BTreeSet<Name>,
    /// The records that people had seen who saved a copy with some marker, on any machine. The next save is compared with
    /// theirs.
    under_marker: BTreeMap<(Name, VersionHash), BTreeSet<RecordKey>>,
    /// All authors of a text, by its hash.
    authors: BTreeMap<[u8; 32], BTreeSet<String>>,
}

impl Saves {
    /// Records the author of a text.
    pub fn note_author(&mut self, page: &Page) {
        self.authors.entry(page.text.hash).or_default().insert(page.who.clone());
    }

    /// A person approves a text. The edit has the name of its first author.
    fn approve(&mut self, page: &Page) {
        let authors = self.authors.get(&page.text.hash).into_iter().flatten().chain([&page.who]);
        self.known.extend(authors.map(|who| (who.clone(), Knowledge::Everything)));
    }

    /// Records the declarations in what a node is about to store.
    pub fn staged(&mut self, writes: &[Write]) {
        for write in writes {
            match write {
                Write::Checkpoint { state, .. } if state.state().version().total() == 1 => {
                    self.declared.extend(state.state().served().iter().map(|node| node.name()));
                }
                // Declarations have odd times.
                Write::Journal { batch, .. } if batch.hlc.0 % 2 == 1 => {
                    self.declared.extend(batch.adds.iter().map(|key| key.owner.clone()));
                }
                _ => {}
            }
        }
    }

    /// This tool may remove declared records.
    pub fn deploys(&mut self, who: &str) {
        self.known.insert(who.to_owned(), Knowledge::Deploys);
    }

    /// This person may remove any record.
    pub fn trust(&mut self, who: &str) {
        self.known.insert(who.to_owned(), Knowledge::Everything);
    }

    /// Records a save: its author, and the records that the author has seen or that the file contained.
    fn saved_by(&mut self, who: &str, text: &Text, seen: impl IntoIterator<Item = RecordKey>) {
        let knowledge = match text.marker {
            Some(marker) => {
                let place = (text.zone.origin().clone(), marker.copy_id());
                let known = self.under_marker.entry(place).or_default();
                known.extend(seen);
                let known = known.iter().cloned();
                // The same text can be saved on several machines.
                match self.known.remove(who) {
                    Some(Knowledge::Everything) => Knowledge::Everything,
                    Some(Knowledge::Seen(before)) => Knowledge::Seen(known.chain(before).collect()),
                    _ => Knowledge::Seen(known.collect()),
                }
            }
            // A person who opened a deployed file before it had a marker makes a deployment too.
            None => Knowledge::Deploys,
        };
        self.known.insert(who.to_owned(), knowledge);
    }

    /// The errors in a batch that a saved file made: a save must not remove records that its author had not seen.
    pub fn wrong(&self, batch: &Batch) -> Vec<String> {
        if batch.source.origin != EditOrigin::File || batch.zone == metazone_name() {
            return Vec::new();
        }
        // A declared record excludes a CNAME at its owner. It may exist already, shadowed by the CNAME.
        let is_replaced =
            |key: &RecordKey| key.rtype == RecordType::CNAME || batch.adds.iter().any(|added| added.owner == key.owner);
        let is_known = |key: &RecordKey| match self.known.get(&batch.source.who) {
            Some(Knowledge::Seen(seen)) => seen.contains(key),
            Some(Knowledge::Declared(owners)) => owners.contains(&key.owner) || is_replaced(key),
            Some(Knowledge::Deploys) => self.declared.contains(&key.owner) || is_replaced(key),
            Some(Knowledge::Everything) => true,
            None => false,
        };
        let removed = batch.removes.iter().map(|(key, _)| key);
        // A record that is removed and added again only becomes a declared one.
        let removed = removed.filter(|key| key.rtype != RecordType::RESERVED && !batch.adds.contains(key));
        let unseen = removed.filter(|key| !is_known(key));
        unseen
            .map(|key| format!("a save by {:?} removed {key:?}, which its author had not seen", batch.source.who))
            .collect()
    }
}

fn records(zone: &Zone) -> impl Iterator<Item = RecordKey> {
    let content = zone.to_content();
    content.rrsets.into_iter().flat_map(|((owner, rtype), rrset)| {
        rrset.rdatas.into_iter().map(move |rdata| RecordKey { owner: owner.clone(), rtype, rdata })
    })
}

impl Run {
    /// One action with files.
    pub fn use_files(&mut self) {
        match self.world.rng.random_range(0..12) {
            0..3 => self.open_editor(),
            3..7 => self.save_from_editor(),
            7 => self.close_editor(),
            8..10 => self.deploy_file(),
            10 => self.put_back(),
            _ => self.decide_about_a_file(),
        }
    }

    /// A file of a merged zone on a running machine.
    pub fn some_file(&mut self) -> Option<(usize, Name)> {
        let machines = self.world.machines.iter().enumerate().filter(|(_, machine)| machine.is_up());
        let files = machines.flat_map(|(index, machine)| {
            let files = machine.desk.iter().flat_map(|desk| &desk.files);
            files.filter(|(_, page)| !page.text.zone.is_signed()).map(move |(origin, _)| (index, origin.clone()))
        });
        files.choose(&mut self.world.rng)
    }

    fn open_editor(&mut self) {
        if self.authors.len() >= MAX_AUTHORS {
            return;
        }
        let Some((index, origin)) = self.some_file() else { return };
        if self.authors.iter().any(|author| author.index == index && *author.page.text.zone.origin() == origin) {
            return;
        }
        let locks = self.world.rng.random_bool(0.5);
        let Some(desk) = &mut self.world.machines[index].desk else { return };
        let page = desk.files[&origin].clone();
        if locks {
            desk.locked.insert(origin);
        }
        let seen = records(&page.text.zone).collect();
        self.authors.push(Author { index, page, seen });
    }

    fn save_from_editor(&mut self) {
        let Some(at) = (0..self.authors.len()).choose(&mut self.world.rng) else { return };
        self.saves += 1;
        let who = format!("author{}", self.saves);
        let fresh = self.saves as u32 + 500_000;
        let author = &mut self.authors[at];
        let mut content = author.page.text.zone.to_content();
        let removable: Vec<RecordKey> =
            records(&author.page.text.zone).filter(|key| key.owner != content.origin).collect();
        if self.world.rng.random_bool(0.4)
            && let Some(key) = removable.into_iter().choose(&mut self.world.rng)
        {
            remove(&mut content, &key);
        } else {
            content.add(a_record(&content.origin.clone(), &format!("typed{fresh}"), fresh));
        }
        author.page = Page::new(content.into(), author.page.text.marker, &who);
        author.seen.extend(records(&author.page.text.zone));
        let (index, page) = (author.index, author.page.clone());
        self.world.oracle.saves.saved_by(&who, &page.text, author.seen.iter().cloned());
        self.world.report.count("saves from editors");
        self.world.save(index, page, Arrival::Written);
    }

    fn close_editor(&mut self) {
        if let Some(at) = (0..self.authors.len()).choose(&mut self.world.rng) {
            let author = self.authors.remove(at);
            if let Some(desk) = &mut self.world.machines[author.index].desk {
                desk.locked.remove(author.page.text.zone.origin());
            }
        }
    }

    /// A tool writes its version of a zone, without a marker, on one machine, on some, or on all.
    fn deploy_file(&mut self) {
        let Some((index, origin)) = self.some_file() else { return };
        self.saves += 1;
        let (who, fresh) = (format!("tool{}", self.saves), self.saves as u32 + 500_000);
        let served = self.world.machines[index].served.get(&origin).map(|zone| zone.to_content());
        let Some(content) = self.repository.get(&origin).cloned().or(served) else { return };
        let mut content = content;
        let zone = Zone::from(content.clone());
        let old = records(&zone).filter(|key| key.owner.to_string().starts_with("built")).choose(&mut self.world.rng);
        match old.filter(|_| self.world.rng.random_bool(0.5)) {
            Some(key) => remove(&mut content, &key),
            None => drop(content.add(a_record(&origin, &format!("built{fresh}"), fresh))),
        }
        self.repository.insert(origin.clone(), content.clone());

        let zone = Zone::from(content);
        let share = [0.0, 0.5, 1.0][self.world.rng.random_range(0..3)];
        self.world.report.count("deployments of files");
        for other in 0..self.world.machines.len() {
            if other == index || self.world.rng.random_bool(share) {
                let who = format!("{who} on {other}");
                let saves = &mut self.world.oracle.saves;
                let knowledge = match self.world.machines[other].is_up() {
                    true => Knowledge::Deploys,
                    false => Knowledge::Declared(saves.declared.clone()),
                };
                saves.known.insert(who.clone(), knowledge);
                self.world.save(other, Page::new(zone.clone(), None, &who), Arrival::Written);
            }
        }
    }

    /// Restores or makes a backup of a file, or changes the target of the directory's link.
    fn put_back(&mut self) {
        let Some((index, origin)) = self.some_file() else { return };
        let Some(backup) = self.backups.remove(&(index, origin.clone())) else {
            let page = self.world.machines[index].desk.as_ref().map(|desk| desk.files[&origin].clone());
            self.backups.extend(page.map(|page| ((index, origin), page)));
            return;
        };
        // The same text has the same name, because approving it applies to every copy.
        let who = format!("backup {}", u16::from_be_bytes([backup.text.hash[0], backup.text.hash[1]]));
        let switched = self.world.rng.random_bool(0.3);
        let saves = &mut self.world.oracle.saves;
        match switched {
            true => drop(saves.known.insert(who.clone(), Knowledge::Everything)),
            false => saves.saved_by(&who, &backup.text, records(&backup.text.zone)),
        }
        self.world.report.count("files put back to a backup");
        let arrival = if switched { Arrival::Switched } else { Arrival::Written };
        self.world.save(index, Page { who, ..backup }, arrival);
    }

    fn decide_about_a_file(&mut self) {
        let Some((index, origin)) = self.some_file() else { return };
        let decision = if self.world.rng.random_bool(0.3) { Decision::Approve } else { Decision::Reject };
        self.decide(index, &origin, decision);
    }

    /// A person decides about a held file. After an approval everything can be removed.
    fn decide(&mut self, index: usize, origin: &Name, decision: Decision) {
        let Some(desk) = &self.world.machines[index].desk else { return };
        if desk.copy.as_ref().is_none_or(|copy| copy.held(origin).is_none()) {
            return;
        }
        if decision == Decision::Approve
            && let Some(page) = desk.files.get(origin)
        {
            self.world.oracle.saves.approve(page);
        }
        self.world.report.count("decisions about held files");
        self.world.decide(index, origin, decision);
    }

    /// All editors are closed, and held files are rejected.
    pub fn tidy_up_files(&mut self) {
        self.authors.clear();
        for index in 0..self.world.machines.len() {
            let Some(desk) = &mut self.world.machines[index].desk else { continue };
            desk.locked.clear();
            let held = desk.copy.iter().flat_map(|copy| copy.all_held());
            let held: Vec<Name> = held.map(|(origin, _)| origin.clone()).collect();
            held.iter().for_each(|origin| self.decide(index, origin, Decision::Reject));
        }
    }

    /// The first file that differs from the zone that its node serves.
    pub fn outdated_file(&self) -> Option<String> {
        for (index, machine) in self.world.machines.iter().enumerate().filter(|(_, machine)| machine.is_up()) {
            let Some(desk) = &machine.desk else { continue };
            for zone in machine.served.iter_in_tests().filter(|zone| !zone.is_hidden()) {
                let page = desk.files.get(zone.origin());
                if page.is_none_or(|page| *page.text.zone != **zone || page.text.zone.soa() != zone.soa()) {
                    let origin = zone.origin();
                    let state = desk.copy.as_ref().map(|copy| (copy.held(origin), copy.is_busy(origin)));
                    return Some(format!("the file of {origin} on machine {index} is out of date: {state:?}"));
                }
            }
        }
        None
    }
}

fn remove(content: &mut ZoneContent, key: &RecordKey) {
    let rrset = (key.owner.clone(), key.rtype);
    if let Some(records) = content.rrsets.get_mut(&rrset) {
        records.rdatas.remove(&key.rdata);
        if records.rdatas.is_empty() {
            content.rrsets.remove(&rrset);
        }
    }
}
