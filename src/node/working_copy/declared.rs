//! Files of declared directories. They state the content of zones, and Grapevine never writes them.
//!
//! A file counts as a deployment only if it was written after this node first read it. A file that was there at
//! the start, such as last week's checkout on a machine that returns, declares nothing about a zone that exists.
//! If the zone differs from it, that is drift, and is reported.

use std::sync::Arc;

use grapevine_configuration::migration::is_old_form;
use grapevine_dns::zone::{Change, Name, Zone};
use grapevine_replication::is_declared;

use super::file::{Accepted, FileState};
use super::{Arrival, DirectoryKind, FileEffect, Hold, HoldReason, SavedText, WorkingCopy, soa_signature};

impl WorkingCopy {
    pub(super) fn decide_declared(
        &mut self,
        saved: Box<SavedText>,
        served: &Arc<Zone>,
        may_shrink: bool,
    ) -> Vec<FileEffect> {
        let origin = saved.origin().clone();
        let file = self.file(&origin);
        let is_news = file.accepted.is_none_or(|accepted| accepted.hash != saved.text.hash);
        if saved.arrival != Arrival::Found && is_news {
            return match soa_signature(&saved.text.zone).or(soa_signature(served)).is_some() {
                true => self.decide_whole(saved, served),
                false => self.declare(saved, may_shrink),
            };
        }
        file.accepted = Some(Accepted { hash: saved.text.hash, marker: None });
        file.declared = Some(Box::new(saved.text.clone()));
        self.look_for_drift(&origin)
    }

    /// Compares the zone with its declared file, and reports or clears the drift.
    pub(super) fn look_for_drift(&mut self, origin: &Name) -> Vec<FileEffect> {
        if self.kind == DirectoryKind::Edited {
            return self.compare_shared(origin);
        }
        let Some(served) = self.served(origin) else { return Vec::new() };
        let Some(file) = self.files.get_mut(origin) else { return Vec::new() };
        let (Some(text), true) = (file.declared.as_deref().cloned(), served.serial() >= file.applied) else {
            return Vec::new();
        };
        let is_free =
            file.hold().map_or(matches!(file.state, FileState::Settled), |hold| hold.cause == HoldReason::Drift);
        if !is_free {
            return Vec::new();
        }
        let is_unmarked = self.private.contains(origin) && !text.zone.is_marked_private;
        let hold = drift(&text.zone, &served).map(|what| Hold::drift(origin, text.hash, &what));
        match hold.or_else(|| is_unmarked.then(|| Hold::not_marked_private(text.hash))) {
            Some(hold) => drop(self.hold(origin, hold, Some(SavedText::again(text)))),
            None => file.state = FileState::Settled,
        }
        vec![FileEffect::Shown]
    }
}

fn count(records: usize) -> String {
    if records == 1 { "a record".to_owned() } else { format!("{records} records") }
}

/// Describes how a zone differs from a declared file. Records that were never declared are ignored.
pub(super) fn drift(declared: &Zone, served: &Zone) -> Option<String> {
    if soa_signature(declared).or(soa_signature(served)).is_some() {
        let (file, zone) = (declared.soa().serial, served.soa().serial);
        let differs = file != zone || !served.has_same_content(declared);
        return differs.then(|| format!("the file has serial {file} of this signed zone, and serial {zone} is served"));
    }
    let mut changes = served.diff(declared);
    // A file of an earlier release can repeat rows, which the zone does not store.
    changes.retain(|change| !matches!(change, Change::Add(record) if is_old_form(declared, &record.owner)));
    let lacks = changes.iter().filter(|change| matches!(change, Change::Add(_))).count();
    let more =
        changes.iter().filter(|change| matches!(change, Change::Remove(key) if is_declared(served, key))).count();
    let others = changes.iter().filter(|change| matches!(change, Change::Ttl { .. } | Change::Soa(_))).count();
    match (lacks, more, others) {
        (0, 0, 0) => None,
        (0, 0, _) => Some("the zone has other TTLs or SOA timers than this file declares".to_owned()),
        (0, _, _) => Some(format!("the zone has {} declared elsewhere, which this file lacks", count(more))),
        (_, 0, _) => Some(format!("the zone lacks {} that this file declares", count(lacks))),
        _ => Some(format!(
            "the zone lacks {} that this file declares, and has {} declared elsewhere",
            count(lacks),
            count(more)
        )),
    }
}
