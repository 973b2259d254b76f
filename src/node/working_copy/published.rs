//! New versions of the zones that are served, and what they mean for the files.

use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::zone::{Name, PrivateZones, Zone, ZoneSet, metazone_name, serial_gt};
use grapevine_replication::is_deleted;

use super::declared::drift;
use super::file::FileState;
use super::machine::DELETED;
use super::{DirectoryKind, FileEffect, FileEvent, Hold, HoldReason, SavedText, WorkingCopy, is_replicated};

impl WorkingCopy {
    /// Takes the new zones that are served. Returns the actions for each file.
    #[cfg(any(test, feature = "testing"))]
    pub fn publish(&mut self, zones: Arc<ZoneSet>, now: Duration) -> Vec<(Name, Vec<FileEffect>)> {
        let changed = self.serve(zones).into_iter();
        changed
            .map(|(origin, event)| {
                let effects = self.handle(&origin, event, now);
                (origin, effects)
            })
            .collect()
    }

    /// Takes the new zones that are served. Returns the event for the file of each zone that has changed.
    pub fn serve(&mut self, zones: Arc<ZoneSet>) -> Vec<(Name, FileEvent)> {
        let zones = self.without_name_sets(zones);
        let before = std::mem::replace(&mut self.zones, zones);
        let event = |origin: &Name| {
            let before = before.get(origin).map(|zone| zone.serial());
            (origin.clone(), FileEvent::Served { before })
        };
        let gone = replicated_zones(&before).filter(|zone| self.served(zone.origin()).is_none());
        // Observations do not concern the file.
        let is_observed = |old: &Zone, new: &Zone| {
            new.edited_version() != new.version() && new.edited_version() == old.edited_version()
        };
        let is_news = |zone: &&Arc<Zone>| {
            !before.get(zone.origin()).is_some_and(|old| Arc::ptr_eq(old, zone) || is_observed(old, zone))
        };
        let news = replicated_zones(&self.zones).filter(is_news);
        let has_new_settings = self.zones.get(&metazone_name()).is_some_and(|metazone| is_news(&metazone));
        let is_concerned =
            |origin: &Name| has_new_settings || self.zones.get(origin).is_some_and(|zone| is_news(&zone));
        let refused = self.files.iter().filter(|(origin, file)| file.may_be_refused() && is_concerned(origin));
        // The reason why a file was refused may be gone.
        let refused = refused.map(|(origin, _)| (origin.clone(), FileEvent::Retry));
        gone.chain(news).map(|zone| event(zone.origin())).chain(refused).collect()
    }

    /// Takes the zones that are private now. Returns the event for each file that needs another marker.
    pub fn set_private(&mut self, private: &PrivateZones) -> Vec<(Name, FileEvent)> {
        let before = std::mem::replace(&mut self.private, private.clone());
        let zones = replicated_zones(&self.zones).take_while(|_| !before.is_copy_of(private));
        let changed = zones.filter(|zone| before.contains(zone.origin()) != private.contains(zone.origin()));
        changed.map(|zone| (zone.origin().clone(), FileEvent::Served { before: Some(zone.serial()) })).collect()
    }

    /// The file of a large blocklist has only the rules that are not packed.
    fn without_name_sets(&self, zones: Arc<ZoneSet>) -> Arc<ZoneSet> {
        let mut plain = Arc::clone(&zones);
        for zone in zones.iter().filter(|zone| zone.has_name_set()) {
            let is_same = |known: &&Arc<Zone>| (known.version(), known.serial()) == (zone.version(), zone.serial());
            let known = self.zones.get(zone.origin()).filter(is_same).cloned();
            Arc::make_mut(&mut plain).insert(known.unwrap_or_else(|| Arc::new(zone.without_name_set())));
        }
        plain
    }

    /// Whether the cluster has deleted the zone.
    pub fn is_deleted(&self, origin: &Name) -> bool {
        self.served(origin).is_none() && is_deleted(&self.zones, origin) == Some(true)
    }

    /// Separates the state of one zone's file, so that a worker can handle its events. Until it is returned with
    /// [`WorkingCopy::reclaim`], this one knows nothing of the file.
    pub fn lend(&mut self, origin: &Name) -> WorkingCopy {
        let stored = self.stored.get(origin).map(|marker| (origin.clone(), *marker));
        WorkingCopy {
            kind: self.kind,
            node: Arc::clone(&self.node),
            files: self.files.remove_entry(origin).into_iter().collect(),
            zones: Arc::clone(&self.zones),
            private: self.private.clone(),
            stored: stored.into_iter().collect(),
            unread: Vec::new(),
        }
    }

    /// Reclaims the state of a zone's file.
    pub fn reclaim(&mut self, lent: WorkingCopy) {
        self.files.extend(lent.files);
    }

    /// Handles a new version of the zone, or its deletion.
    pub(super) fn served_anew(&mut self, origin: &Name, before: Option<u64>, now: Duration) -> Vec<FileEffect> {
        let Some(served) = self.served(origin) else { return self.deleted(origin) };
        let Some(file) = self.files.get_mut(origin) else { return vec![FileEffect::Outdated] };
        if Some(served.serial()) < before {
            // The zone was repaired to a lower serial, so serials before and after it cannot be compared.
            file.applied = 0;
        }
        if let FileState::Waiting { saved } = &file.state {
            let saved = saved.clone();
            return self.handle(origin, FileEvent::Read(saved), now);
        }
        file.is_served(&served);
        if let FileState::Held { hold, saved: Some(saved) } = &file.state
            && **hold == Hold::public(origin, saved.text.hash)
            && self.private.contains(origin)
        {
            let saved = saved.clone();
            return self.decide(saved, false);
        }
        let has_kept = !file.taken_out.is_empty();
        if let Some(saved) = self.obsolete_hold(origin, &served) {
            return self.accept(&saved, None, None);
        }
        let mut effects = self.look_for_drift(origin);
        effects.extend(has_kept.then_some(FileEffect::Shown));
        effects.push(FileEffect::Outdated);
        effects
    }

    /// The text that awaits approval although the zone has all its changes, as after the approval on another node.
    fn obsolete_hold(&self, origin: &Name, served: &Zone) -> Option<Box<SavedText>> {
        let file = self.files.get(origin).filter(|file| served.serial() >= file.applied)?;
        let FileState::Held { hold, saved: Some(saved) } = &file.state else { return None };
        let text = &saved.text;
        let is_deployment = self.kind == DirectoryKind::Declared || text.marker.is_none() && file.shared.is_none();
        // A regenerated included file also removes records that were never declared.
        let is_plain = saved.offset.as_ref().is_ok_and(|offset| offset.previous.is_none());
        let is_obsolete = match &hold.cause {
            HoldReason::Shrunk if is_deployment && is_plain => drift(&text.zone, served).is_none(),
            HoldReason::Shrunk | HoldReason::Restored | HoldReason::UnknownVersion | HoldReason::UnlikelyName => {
                served.has_same_content(&text.zone) && !serial_gt(text.zone.soa().serial, served.soa().serial)
            }
            _ => false,
        };
        is_obsolete.then(|| saved.clone())
    }

    /// Handles the deletion of the zone. Its file must not create it again.
    pub(super) fn deleted(&mut self, origin: &Name) -> Vec<FileEffect> {
        let Some(file) = self.files.remove(origin) else { return Vec::new() };
        let mut effects = vec![FileEffect::Shown];
        match file.declared.as_deref().cloned().or_else(|| file.written_text()) {
            _ if self.kind == DirectoryKind::Edited && !file.is_needed_by_others() => {
                effects.push(FileEffect::MoveAside)
            }
            _ if self.kind == DirectoryKind::Declared
                && file.hold().is_some_and(|it| it.cause == HoldReason::Missing) => {}
            Some(text) if !matches!(file.state, FileState::Asked { saved: None, .. }) => {
                // The file belongs to another program or to other zones. It creates no zone until it is written again.
                let hold = Hold::drift(origin, text.hash, DELETED);
                let kept = self.file(origin);
                (kept.accepted, kept.shared, kept.declared) =
                    (file.accepted, file.shared, Some(Box::new(text.clone())));
                self.hold(origin, hold, Some(SavedText::again(text)));
            }
            _ => {}
        }
        if matches!(file.state, FileState::Asked { decides: true, .. }) {
            effects.push(FileEffect::Reply(Ok("the zone is deleted".to_owned())));
        }
        effects
    }
}

/// The zones that have files.
pub fn replicated_zones(zones: &ZoneSet) -> impl Iterator<Item = &Arc<Zone>> {
    zones.iter().filter(|zone| is_replicated(zone))
}
