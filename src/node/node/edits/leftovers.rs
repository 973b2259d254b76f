//! Removes the comments, metadata and access rules that were written concurrently with the deletion of a zone, so that a new zone
//! with its name does not inherit them. Until then they stay, for an undo of the deletion.

use grapevine_configuration::access::Rule;
use grapevine_configuration::cluster_state::{EntryChange, granted_rules};
use grapevine_configuration::tables::RowChange;
use grapevine_dns::zone::{Change, Name};
use grapevine_replication::{Annotation, EditSource, change_annotations, rrset_annotations, zone_annotations};

use crate::node::state::NodeState;
use crate::node::{CommandError, Severity};

impl NodeState {
    /// The removal of the rules that these annotations of a deleted zone have granted.
    pub(super) fn leftover_rules(&mut self, origin: &Name, annotations: &[Annotation], dry_run: bool) -> EntryChange {
        let mut rules = granted_rules(origin, annotations);
        rules.retain(|rule| self.tables().get::<Rule>(rule).is_some());
        for rule in rules.iter().filter(|_| !dry_run) {
            let message = format!("the access rule `{rule}` is removed, because its zone was deleted");
            self.out.report(Severity::Warn, message);
        }
        EntryChange::Rows(rules.iter().map(|rule| RowChange::discard::<Rule>(rule)).collect())
    }

    /// The changes of the metazone for a zone that is not created by a transaction, which has a part for the annotations.
    pub(super) fn remove_leftovers(&mut self, origin: &Name, source: &EditSource) -> Result<Vec<Change>, CommandError> {
        if !self.is_new(origin) || self.replica.metazone().stub(origin).is_none() {
            return Ok(Vec::new());
        }
        let zones = self.served();
        let annotations = [zone_annotations(&zones, origin), rrset_annotations(&zones, origin)].concat();
        if annotations.is_empty() {
            return Ok(Vec::new());
        }
        let mut entries = self.entry_draft(&zones, source);
        entries.apply(&self.leftover_rules(origin, &annotations, false))?;
        let (rules, _) = entries.finish()?;
        Ok([rules, change_annotations(origin, &annotations, &[])].concat())
    }
}
