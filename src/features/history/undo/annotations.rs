//! Plans the undo of what a zone has outside its records: the annotations of external tools, and its properties in catalog zones.

use std::collections::BTreeSet;

use grapevine_configuration::cluster_state::{ZoneKind, granted_rules};
use grapevine_control::api::{ApiError, Needs, not_undone};
use grapevine_dns::zone::{Change, Name, Record};
use grapevine_node::node::Part;
use grapevine_replication::{Annotation, HistoryEntry, is_annotation, rrset_annotations, zone_annotations};

use super::plan::Planner;
use crate::secondary::removed_properties;

impl Planner<'_> {
    /// Restores the annotations. It comes last, because their zone must exist, or be one of the restored `secondaries`.
    pub(super) fn annotations(&mut self, secondaries: impl IntoIterator<Item = Name>) -> Result<(), ApiError> {
        let (mut removed, mut added) = (Vec::new(), Vec::new());
        for delta in self.change.entries.iter().filter(|it| it.is_configuration()).filter_map(|it| it.delta.as_ref()) {
            let is_annotation = |record: &&Record| is_annotation(record.owner.as_wire());
            removed.extend(delta.removed.iter().filter(is_annotation).cloned());
            added.extend(delta.added.iter().filter(is_annotation).cloned());
        }
        if removed.is_empty() && added.is_empty() {
            return Ok(());
        }
        let (zones, permissions) = (self.shared.cluster.zones.load(), &self.shared.permissions);
        let known = zones
            .of_kinds(ZoneKind::is_zone)
            .map(|zone| zone.origin().clone())
            .chain(self.plan.parts.iter().map(Part::zone))
            .chain(secondaries);
        let origins = Annotation::zones_of(removed.iter().chain(&added), known.collect());
        if origins.is_empty() {
            return Err(not_undone(
                "the zone of these comments or metadata has been deleted since; undo its deletion first",
            ));
        }
        for zone in origins {
            if self.plan.deleted.iter().any(|(deleted, _)| *deleted == zone) {
                // The rules of an earlier zone return, and must not count as manual ones.
                let add = Annotation::among(&removed, &zone);
                let has_rules = !granted_rules(&zone, &add).is_empty();
                self.plan.parts.extend(has_rules.then_some(Part::Annotations { zone, remove: Vec::new(), add }));
                continue;
            }
            let [before, after] =
                [&removed, &added].map(|records| BTreeSet::from_iter(Annotation::among(records, &zone)));
            if before == after {
                continue;
            }
            let rrsets = BTreeSet::from_iter((&before ^ &after).into_iter().map(|annotation| annotation.rrset));
            // The annotation about the zone itself has its metadata.
            let needs = if rrsets.contains(&None) { Needs::Editor } else { Needs::RecordEditor };
            permissions.check_right(self.caller, needs, Some(&zone))?;
            let named = rrsets.iter().flatten().cloned().map(|(owner, rtype)| Change::RemoveRrset { owner, rtype });
            permissions.permitted(self.caller, &zone, named.collect())?;
            let present =
                BTreeSet::from_iter([zone_annotations(&zones, &zone), rrset_annotations(&zones, &zone)].concat());
            let (remove, mut add) =
                (Vec::from_iter(&(&after - &before) & &present), Vec::from_iter(&(&before - &after) - &present));
            if remove.is_empty() && add.is_empty() && !before.is_empty() {
                continue;
            }
            // A zone has one annotation about itself.
            let is_replaced = |annotation: &Annotation| {
                annotation.rrset.is_none() && rrsets.contains(&None) && !after.contains(annotation)
            };
            if !(&after - &before).is_subset(&present) || present.iter().any(is_replaced) {
                return Err(not_undone(format_args!(
                    "a later change has changed the comments or metadata of {zone}; undo that first"
                )));
            }
            // Without an annotation of this side, a concurrent change of the metadata would win without a conflict.
            let empty = Annotation { rrset: None, text: "{}".to_owned() };
            if rrsets.contains(&None) && before.iter().all(|it| it.rrset.is_some()) && !remove.contains(&empty) {
                add.push(empty);
            }
            self.plan.parts.push(Part::Annotations { zone, remove, add });
        }
        Ok(())
    }

    /// Restores the records of a deleted zone in the generated catalogs, if a node has removed them since. Those that the change itself
    /// has removed return with its edit.
    pub(super) async fn catalog_properties(&mut self, deletion: &HistoryEntry) -> Result<(), ApiError> {
        for catalog in self.shared.cluster.configuration().catalogs() {
            for (zone, additions) in removed_properties(&self.shared.cluster, &catalog, deletion).await? {
                match self.plan.parts.iter_mut().find(|part| part.zone() == zone) {
                    Some(Part::Records { changes, .. }) => changes.extend(additions),
                    Some(_) => {}
                    None => self.plan.parts.push(Part::records(zone, additions)),
                }
            }
        }
        Ok(())
    }
}
