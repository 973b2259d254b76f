//! Edits of the overlays of views. An overlay is created before the first edit that would change it, if its view and its
//! base zone permit it.

use grapevine_configuration::blocking::is_generated;
use grapevine_configuration::policy::policy_zone;
use grapevine_configuration::view::{SERIAL_OFFSET, View, ViewRefusal, overlay_changes};
use grapevine_dns::zone::{Change, Name, Soa, Zone, is_wire_occluded, metazone_name, serial_gt};
use grapevine_replication::{EditOrigin, EditSource};

use super::queue::Creation;
use super::{Edits, Expected};
use crate::node::state::NodeState;
use crate::node::{Command, CommandError, DirectEdit, Edit, Ticket};

impl Command {
    /// Creates an overlay without records.
    pub fn create_overlay(origin: Name) -> Command {
        Command::Create { content: Box::new(Zone::empty_overlay(origin)), source: creator() }
    }
}

/// An empty overlay is no part of a client's change, and stays after its undo.
pub(super) fn creator() -> EditSource {
    EditSource { who: "view".to_owned(), ..EditSource::new(EditOrigin::System) }
}

impl Edits {
    /// Defers a valid command that would change missing overlays, and returns their creations.
    pub(super) fn defer(
        &mut self,
        mut ticket: Option<Ticket>,
        command: Command,
        overlays: Vec<Name>,
    ) -> Vec<(Name, Creation)> {
        self.expect(ticket, Expected { deferred: Some(command), ..Expected::default() });
        let creation = |origin: Name| {
            let content = Box::new(Zone::empty_overlay(origin.clone()));
            // They are stored together, so the command waits for one of them.
            (origin, Creation { ticket: ticket.take(), content, source: creator(), is_declared: false })
        };
        overlays.into_iter().map(creation).collect()
    }
}

impl NodeState {
    /// Whether this is the origin of an overlay that does not exist yet.
    pub(super) fn is_new_overlay(&self, origin: &Name) -> bool {
        origin.has_view() && self.is_new(origin)
    }

    /// Whether a command is a dynamic update of names that a view inherits, or that the base occludes. Its changes depend on
    /// the overlay, so it must be the first edit of its group.
    pub(super) fn updates_inherited(&self, DirectEdit { edit, prerequisites, .. }: &DirectEdit) -> bool {
        let base =
            (prerequisites.is_some() && edit.zone.has_view()).then(|| self.replica.serving(&edit.zone.without_view()));
        let Some(base) = base.flatten().map(|base| base.snapshot()) else { return false };
        let mut owners = edit.changes.iter().filter_map(Change::owner).map(Name::without_view);
        owners.any(|it| base.get(it.as_wire()).is_some() || is_wire_occluded(base, it.as_wire()))
    }

    /// Translates such an update into an edit of the overlay, which counts as empty if it does not exist yet.
    pub(super) fn translate_update(&self, edit: &mut Edit) -> Result<(), CommandError> {
        if let [Some(base), overlay] = [&edit.zone.without_view(), &edit.zone].map(|it| self.replica.serving(it)) {
            let overlay: &Zone = match overlay {
                Some(overlay) => overlay.snapshot(),
                None => &Zone::empty_overlay(edit.zone.clone()),
            };
            let changes = overlay_changes(std::mem::take(&mut edit.changes), base.snapshot(), overlay);
            edit.changes = changes.map_err(|refusal| CommandError::Decision(refusal.into()))?;
        }
        Ok(())
    }

    /// Refuses an edit whose records could not be served. Records can always be removed.
    pub(super) fn check_overlay_edit(&self, origin: &Name, changes: &[Change]) -> Result<(), CommandError> {
        let adds = |change: &Change| matches!(change, Change::Add(_) | Change::AddDefault(_) | Change::Soa(_));
        if !origin.has_view() || changes.is_empty() || !self.is_new(origin) && !changes.iter().any(adds) {
            return Ok(());
        }
        let soa = changes.iter().rev().find_map(|change| if let Change::Soa(soa) = change { Some(soa) } else { None });
        let soa = self.replica.serving(origin).map(|zone| soa.unwrap_or(zone.snapshot().soa()));
        self.check_overlay(origin, soa.is_none_or(Soa::is_inherited))
    }

    /// Refuses the first content of an overlay. Other zones pass.
    pub(super) fn check_new_overlay(&self, content: &Zone, needs_base: bool) -> Result<(), CommandError> {
        let (origin, serial) = (content.origin(), content.soa().serial);
        if origin.has_view()
            && !self.is_new(&origin.without_view())
            && !serial_gt(serial.wrapping_add(SERIAL_OFFSET), 0)
        {
            return Err(CommandError::Decision(ViewRefusal::SerialTooHigh(serial).into()));
        }
        self.check_overlay(origin, needs_base)
    }

    /// Refuses an overlay that could not be served. Other zones pass.
    pub(super) fn check_overlay(&self, origin: &Name, needs_base: bool) -> Result<(), CommandError> {
        let Some(view) = origin.view() else { return Ok(()) };
        let (base, tables) = (origin.without_view(), self.newest_tables());
        let is_internal = base.has_view() || [metazone_name(), policy_zone()].contains(&base);
        let metazone = self.replica.metazone();
        let refusal = match self.replica.serving(&base) {
            _ if tables.get::<View>(view.as_str()).is_none() => ViewRefusal::NoSuchView(view),
            zone if is_internal || zone.is_some_and(|zone| is_generated(zone.snapshot())) => {
                ViewRefusal::InternalBase(base)
            }
            _ if self.replica.is_whole(&base) => ViewRefusal::WholeBase(base),
            // The listing of a secondary zone arrives before its records.
            None if metazone.of(&base).any(|it| metazone.is_mirrored(it.incarnation)) => ViewRefusal::WholeBase(base),
            _ if needs_base && self.is_new(&base) => ViewRefusal::NoBase(base),
            _ => return Ok(()),
        };
        Err(CommandError::Decision(refusal.into()))
    }
}
