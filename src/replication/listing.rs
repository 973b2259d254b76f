//! Follows changes of the metazone: which incarnations are listed, which are retired, and which zones are served.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_dns::zone::{Change, Name};

use crate::{IncarnationId, Metazone, Replica, Write};

/// The most listed zones, and the most names, with which debug builds check a followed metazone against one that was read.
const MAX_CHECKED: usize = 50;
const MAX_CHECKED_NAMES: usize = 1000;

impl Replica {
    /// Follows a change of the metazone. If it only lists new zones or new versions, the other zones cost nothing.
    pub(super) fn follow_metazone(&mut self) -> Vec<Write> {
        let before = self.served.clone();
        let Some(origins) = self.follow_listings() else {
            let mut writes = self.reread_metazone();
            writes.extend(self.record_all(&before));
            return writes;
        };
        self.listed_from = self.metazone_snapshot().clone();
        Arc::make_mut(&mut self.served).insert(self.listed_from.clone());
        debug_assert!(
            self.listed.len() > MAX_CHECKED
                || self.listed_from.name_count() > MAX_CHECKED_NAMES
                || self.listed == Metazone::read(self.metazone_state()),
            "a followed metazone says the same as one that was read"
        );
        let mut writes = if origins.is_empty() { Vec::new() } else { self.delete_unlisted() };
        writes.extend(origins.iter().flat_map(|origin| self.record_change(origin, before.get(origin))));
        writes
    }

    /// Applies the changed listings, and serves their zones. Returns their names, or `None` if the whole metazone must be read, as
    /// after a deletion.
    fn follow_listings(&mut self) -> Option<BTreeSet<Name>> {
        let (mut origins, mut incarnations) = (BTreeSet::new(), std::mem::take(&mut self.adopted));
        for change in self.listed_from.diff(self.metazone_snapshot()) {
            let Some(owner) = change.owner().filter(|owner| Metazone::concerns_zones(owner.as_wire())) else {
                continue;
            };
            let incarnation = Metazone::incarnation_at(owner)?;
            incarnations.insert(incarnation);
            origins.extend(self.listed.get(incarnation).map(|member| member.origin.clone()));
            match &change {
                Change::Add(record) => self.listed.take_in(owner, record.rtype, &record.rdata),
                Change::Remove(key) => self.listed.take_out(key)?,
                _ => return None,
            }
        }
        for incarnation in incarnations {
            origins.extend(self.listed_zone(incarnation).map(|zone| zone.state().zone().clone()));
            origins.extend(self.listed.get(incarnation).map(|member| member.origin.clone()));
            self.follow_listing(incarnation);
        }
        if origins.iter().any(|origin| self.listed.of(origin).next().is_none()) {
            return None;
        }
        for origin in &origins {
            match self.choose(origin) {
                Some(zone) => Arc::make_mut(&mut self.served).insert(zone),
                None if self.served.get(origin).is_some() => return None,
                None => {}
            }
        }
        Some(origins)
    }

    /// Reads the whole changed metazone: retires zones that are not listed any more, and updates the served zones. Returns
    /// the writes that delete old data.
    pub(super) fn reread_metazone(&mut self) -> Vec<Write> {
        (self.listed, self.listed_from) = (Metazone::read(self.metazone_state()), self.metazone_snapshot().clone());
        self.adopted.clear();
        for incarnation in Vec::from_iter(self.retired.keys().chain(self.zones.keys()).copied()) {
            self.follow_listing(incarnation);
        }
        self.serve_all()
    }

    /// Retires an incarnation that is not listed any more, or returns one that is listed again.
    fn follow_listing(&mut self, incarnation: IncarnationId) {
        if self.listed.contains(incarnation) {
            let Some(zone) = self.retired.remove(&incarnation) else { return };
            // If it was fetched again meanwhile, that copy stays. Members send the edits that it lacks.
            self.zones.entry(incarnation).or_insert_with(|| Box::new(zone));
        } else {
            let Some(zone) = self.zones.remove(&incarnation) else { return };
            self.overtaken.extend(self.staged.contains_key(&incarnation).then_some(incarnation));
            self.displaced.extend((zone.state().version().total() > 1).then(|| (*zone).clone()));
            self.retired.insert(incarnation, *zone);
        }
        self.reprint(incarnation);
    }
}
