//! Plans a transaction without I/O: checks the caller's permissions, and adds the parts that others imply.

use std::collections::BTreeSet;

use axum::http::StatusCode;
use grapevine_configuration::blocking::{BlockingChange, zone_of_removed};
use grapevine_configuration::cluster_state::{
    ClusterChange, ClusterSnapshot, EntryChange, ZoneKind, ZoneOperation, is_disposable,
};
use grapevine_dns::zone::Name;
use grapevine_node::node::{Declare, Part, Transaction};
use grapevine_replication::{Annotation, rrset_annotations, zone_annotations};

use super::diagnostic::{Diagnostic, WarningCode};
use super::state::Transactions;
use crate::api::{ApiError, Caller, Needs};

/// Where the parts of a transaction come from.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub enum PartsOrigin {
    /// A client has written them.
    #[default]
    Request,
    /// They revert edits of one zone. Their permissions are checked like those of a request.
    ZoneUndo,
    /// They revert a whole change, whose permissions the caller has checked instead of theirs.
    Undo,
}

impl Transactions {
    /// Completes a transaction, or refuses it. Returns the warnings that do not depend on the effect.
    pub(super) fn plan(
        &self,
        caller: &Caller,
        transaction: &mut Transaction,
        origin: PartsOrigin,
    ) -> Result<Vec<Diagnostic>, ApiError> {
        let (is_single, mut warnings) = (is_single_deployment(transaction), Vec::new());
        if origin != PartsOrigin::Undo {
            transaction.parts.iter_mut().try_for_each(|part| self.authorise(caller, part, is_single))?;
        }
        if origin == PartsOrigin::Request {
            self.validators().find_map(|it| it.refusal(&transaction.parts)).map_or(Ok(()), Err)?;
            // A caller with permissions for records cannot create a zone, which is checked only for a single deployment.
            if caller.record_access().is_none() {
                for (zone, remove) in self.orphaned_annotations(&transaction.parts) {
                    transaction.parts.push(Part::Annotations { zone, remove, add: Vec::new() });
                }
            }
        }
        let deleted = transaction.parts.iter().filter_map(Part::deleted).cloned();
        for zone in Vec::from_iter(deleted.filter(|_| matches!(origin, PartsOrigin::Request | PartsOrigin::Undo))) {
            transaction.parts.extend(self.validators().filter_map(|it| it.deleted_with(&zone, caller, origin)));
        }
        for part in &transaction.parts {
            let zone = part.zone();
            match part {
                Part::Declare(declare) if declare.is_signed() && !is_single => {
                    let message =
                        format!("zone {zone} is signed elsewhere, and cannot be deployed with others: deploy it alone");
                    return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
                }
                Part::Declare(declare) => {
                    refuse_packed(&self.cluster.zones.load(), &zone, "a deployment")?;
                    let unused = self.permissions.unused_serial(caller, &declare.content);
                    warnings.extend(WarningCode::IgnoredInput.about(&zone, unused));
                }
                Part::Config(ClusterChange::Blocking(BlockingChange::SetList { source, .. })) => {
                    warnings.extend(WarningCode::UnencryptedSecret.about(&zone, self.urls.readable_url(source)));
                }
                _ => {}
            }
        }
        let leftovers = BTreeSet::from_iter(transaction.parts.iter().filter_map(|part| self.leftover(part)));
        transaction.parts.extend(leftovers.into_iter().map(Part::Delete));
        Ok(warnings)
    }

    /// Refuses a part that the caller may not make. The routes check the changes of tables other than those of blocking.
    fn authorise(&self, caller: &Caller, part: &mut Part, is_single_deployment: bool) -> Result<(), ApiError> {
        let require = |needs, zone: &Name| self.permissions.check_right(caller, needs, Some(zone));
        let origin = part.zone();
        match part {
            Part::Records { changes, .. } => {
                require(Needs::RecordEditor, &origin)?;
                *changes = self.permissions.permitted(caller, &origin, std::mem::take(changes))?;
                Ok(())
            }
            Part::Annotations { zone, .. } => require(Needs::RecordEditor, zone),
            // Its changes are checked once they are known.
            Part::Declare(_) if is_single_deployment => require(Needs::RecordEditor, &origin),
            Part::Create(_) | Part::Restore(_) => {
                self.permissions.refuse_mere_editor(caller, &origin, "the creation")?;
                require(Needs::Editor, &origin)
            }
            Part::Declare(_) | Part::Delete(_) | Part::Config(ClusterChange::Blocking(_)) => {
                require(Needs::Editor, &origin)
            }
            // Access rules decide about a dynamic update.
            Part::Config(ClusterChange::Entry(_)) | Part::Unmirror(_) | Part::Update(_) => Ok(()),
        }
    }

    /// The comments and metadata that new zones would inherit. They were written concurrently with a deletion, or a node of
    /// an earlier release has left them. The node removes their access rules with them.
    fn orphaned_annotations(&self, parts: &[Part]) -> Vec<(Name, Vec<Annotation>)> {
        let zones = self.cluster.zones.load();
        let created = |part: &Part| match part {
            Part::Create(_) | Part::Declare(Declare { expect: None, .. }) => Some(part.zone()),
            Part::Config(ClusterChange::Entry(change)) => match &**change {
                EntryChange::Follow(zone) => Some(zone.origin.clone()),
                _ => None,
            },
            _ => None,
        };
        let removal = |zone: Name| {
            let is_stated = |annotation: &Annotation| {
                parts
                    .iter()
                    .any(|it| matches!(it, Part::Annotations { zone: own, add, .. } if *own == zone && add.contains(annotation)))
            };
            let mut remove = [zone_annotations(&zones, &zone), rrset_annotations(&zones, &zone)].concat();
            remove.retain(|annotation| !is_stated(annotation));
            (!remove.is_empty()).then_some((zone, remove))
        };
        parts.iter().filter_map(created).filter(|zone| zones.is_vacant(zone)).filter_map(removal).collect()
    }

    /// The zone that is deleted with a list or a group, unless a user has written it.
    fn leftover(&self, part: &Part) -> Option<Name> {
        let (origin, zones) = (zone_of_removed(part.blocking_change()?)?, self.cluster.zones.load());
        zones.get(&origin).is_some_and(|zone| is_disposable(zone)).then_some(origin)
    }
}

/// Refuses an operation that would unpack a large blocklist. That can take more memory than the node has.
pub fn refuse_packed(zones: &ClusterSnapshot, origin: &Name, operation: &str) -> Result<(), ApiError> {
    let kind = zones.kind_of(origin);
    // The node refuses the metazone with its own message.
    if kind.allows(ZoneOperation::Unpack) || kind == ZoneKind::Metazone {
        return Ok(());
    }
    let message = format!(
        "{origin} is the zone of a large blocklist, which {operation} would have to unpack; change the list's source, \
         or use `grapevine block` and `grapevine allow`"
    );
    Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message))
}

/// Whether a transaction deploys one zone, and is no change set.
pub(super) fn is_single_deployment(transaction: &Transaction) -> bool {
    matches!(transaction.parts[..], [Part::Declare(_)]) && !transaction.is_set()
}
