//! The interface through which features warn about the effect of a transaction, whichever request has made it.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::future::{BoxFuture, join_all};
use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange};
use grapevine_dns::zone::{Change, Name, Record, RecordKey, Zone, ZoneSet};
use grapevine_node::node::{Applied, Declare, Part};

use super::diagnostic::Diagnostic;
use super::plan::PartsOrigin;
use super::state::Transactions;
use crate::api::{ApiError, Caller};

/// The methods of `Feature` that complete changes, refuse them, or warn about them.
pub trait Validator: Send + Sync {
    /// See [`crate::feature::Feature::deleted_with`].
    fn deleted_with(&self, zone: &Name, caller: &Caller, origin: PartsOrigin) -> Option<Part>;
    /// See [`crate::feature::Feature::refusal`].
    fn refusal(&self, parts: &[Part]) -> Option<ApiError>;
    /// See [`crate::feature::Feature::warnings`].
    fn warnings(&self, effect: &Effect<'_>) -> Vec<Diagnostic>;
    /// See [`crate::feature::Feature::follow_up`].
    fn follow_up<'a>(&'a self, effect: &'a Effect<'a>, limit: Option<Duration>) -> FollowUp<'a>;
}

/// The result of [`Validator::follow_up`]. `None` if there is nothing to wait for.
pub type FollowUp<'a> = Option<BoxFuture<'a, Vec<Diagnostic>>>;

/// The effect of a transaction, or that which a dry run would have.
pub struct Effect<'a> {
    /// The parts of the transaction.
    pub parts: &'a [Part],
    /// The written zones and the configuration before it.
    pub before: &'a ClusterSnapshot,
    /// The same after it.
    pub zones: ClusterSnapshot,
    /// The zones that it has created or edited, also without a change.
    pub edits: Vec<ZoneEffect<'a>>,
    /// Whether nothing was stored.
    pub dry_run: bool,
}

/// The effect on one zone.
pub struct ZoneEffect<'a> {
    /// The written zone afterwards.
    pub zone: Arc<Zone>,
    /// The records that have really changed. Empty for a new zone.
    pub changes: &'a [Change],
    /// The removed records that a deployment does not name.
    pub displaced: &'a [RecordKey],
    /// Whether the zone is new.
    pub is_created: bool,
    /// Whether the client has sent the whole zone.
    pub is_deployed: bool,
}

impl ZoneEffect<'_> {
    /// The records that were added to a zone that existed.
    pub fn added(&self) -> Vec<Record> {
        let added = |change: &Change| if let Change::Add(record) = change { Some(record.clone()) } else { None };
        self.changes.iter().filter_map(added).collect()
    }
}

impl Effect<'_> {
    /// True for the undo of a change of the configuration.
    pub fn undoes_rows(&self) -> bool {
        self.parts.iter().any(|part| matches!(part.entry_change(), Some(EntryChange::Undo { .. })))
    }

    /// The cluster's values of a setting before and after it, in TOML, if they differ.
    pub fn changed_setting(&self, key: &str) -> Option<[Option<String>; 2]> {
        self.parts.iter().find_map(Part::entry_change)?;
        let values =
            [self.before, &self.zones].map(|it| it.state().configuration().settings().usable_value(key, |_| true));
        (values[0] != values[1]).then_some(values)
    }

    /// The zones that it has deleted.
    pub fn deleted(&self) -> impl Iterator<Item = &Name> {
        self.parts.iter().filter_map(Part::deleted)
    }
}

impl Transactions {
    /// Only the first call has an effect.
    pub fn set_validators(&self, validators: Vec<Weak<dyn Validator>>) {
        self.validators.get_or_init(|| validators);
    }

    /// Completes the deletion of a zone by the approval of its missing file, and returns the warnings.
    pub async fn finish_deletion(&self, caller: &Caller, zone: Name, before: &ClusterSnapshot) -> Vec<String> {
        let parts = [Part::Delete(zone)];
        let effect = self.effect(before, &parts, &[], None);
        let warnings = [self.warnings(&effect), self.follow_up(&effect, None).await].concat();
        warnings.into_iter().filter(|warning| warning.audience.includes(caller)).map(|warning| warning.text).collect()
    }

    pub(super) fn validators(&self) -> impl Iterator<Item = Arc<dyn Validator>> {
        self.validators.get().into_iter().flatten().filter_map(Weak::upgrade)
    }

    /// A dry run has `metazone_changes`, which it would make.
    pub(super) fn effect<'a>(
        &self,
        before: &'a ClusterSnapshot,
        parts: &'a [Part],
        results: &'a [(Name, Applied)],
        metazone_changes: Option<&[Change]>,
    ) -> Effect<'a> {
        let mut zones = ClusterSnapshot::clone(&self.cluster.zones.load());
        if let Some(metazone_changes) = metazone_changes {
            zones = zones.previewing(preview(&zones, parts, results), metazone_changes);
        }
        let deployed = BTreeSet::from_iter(parts.iter().filter(|it| matches!(it, Part::Declare(_))).map(Part::zone));
        let edits = results.iter().filter_map(|(origin, applied)| {
            let (changes, displaced, is_created) =
                applied.detail.as_deref().map_or_default(|it| (&it.changes[..], &it.displaced[..], it.created));
            let is_deployed = is_created || deployed.contains(origin);
            Some(ZoneEffect { zone: zones.get(origin)?.clone(), changes, displaced, is_created, is_deployed })
        });
        Effect { parts, before, edits: edits.collect(), zones, dry_run: metazone_changes.is_some() }
    }

    pub(super) fn warnings(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        self.validators().flat_map(|validator| validator.warnings(effect)).collect()
    }

    pub(super) async fn follow_up(&self, effect: &Effect<'_>, limit: Option<Duration>) -> Vec<Diagnostic> {
        let validators = Vec::from_iter(self.validators());
        let waits = Vec::from_iter(validators.iter().filter_map(|it| it.follow_up(effect, limit)));
        join_all(waits).await.concat()
    }
}

/// The zones as they would be after a dry run.
fn preview(before: &ClusterSnapshot, parts: &[Part], results: &[(Name, Applied)]) -> ZoneSet {
    let deleted = BTreeSet::from_iter(parts.iter().filter_map(Part::deleted));
    let kept = before.of_kinds(|_| true).filter(|zone| !deleted.contains(zone.origin()));
    let mut after = if deleted.is_empty() { ZoneSet::clone(before) } else { ZoneSet::new(kept.cloned()) };
    for (origin, detail) in results.iter().filter_map(|(origin, it)| Some((origin, it.detail.as_deref()?))) {
        let new_overlay = || origin.has_view().then(|| Arc::new(Zone::empty_overlay(origin.clone())));
        if let Some(zone) = before.get(origin).cloned().or_else(new_overlay).filter(|_| !detail.changes.is_empty()) {
            after.insert(Arc::new(zone.preview(&detail.changes)));
        }
    }
    for part in parts {
        if let Part::Declare(Declare { content, .. }) | Part::Create(content) | Part::Restore(content) = part
            && (before.get(content.origin()).is_none() || content.is_signed())
        {
            after.insert(Arc::new(Zone::clone(content)));
        }
        // The result of an undo lacks the records that it shadows.
        if let Part::Records { zone, changes, terms, .. } = part
            && let Some(zone) = after.get(zone).filter(|_| terms.reverts.is_some())
        {
            after.insert(Arc::new(zone.preview(changes)));
        }
    }
    after
}
