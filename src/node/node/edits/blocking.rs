//! Changes of blocking. Each is checked when its edit is staged, so no earlier change is lost.

use grapevine_configuration::blocking::{Blocking, BlockingChange, BlockingDraft};
use grapevine_configuration::policy::POLICY_ZONE;
use grapevine_replication::EditSource;

use super::queue::{QueuedEdit, QueuedMode};
use super::{Edits, Expected};
use crate::node::state::NodeState;
use crate::node::wait::Wait;
use crate::node::{CommandError, Edit, Ticket};

impl Edits {
    /// A draft that begins with the present blocking configuration.
    pub(super) fn blocking_draft(&mut self, state: &mut NodeState) -> BlockingDraft {
        self.blocking(state);
        BlockingDraft::new(&self.blocking_reader, state.tables().clone(), state.served(), state.out.now().wall_ms)
    }

    /// Reads the present blocking configuration.
    pub(in crate::node) fn blocking(&mut self, state: &mut NodeState) -> &Blocking {
        let tables = state.tables().clone();
        let policy_zone = state.replica.serving(&POLICY_ZONE.parse().expect("a name"));
        self.blocking_reader.read(policy_zone.map(|zone| zone.snapshot()), &tables)
    }

    /// The edit of a change that writes no rows. The zone has no edit under way.
    pub(super) fn blocking_edit(
        &mut self,
        state: &mut NodeState,
        ticket: Option<Ticket>,
        change: &BlockingChange,
        wait: Option<Wait>,
        source: EditSource,
    ) -> Result<QueuedEdit, CommandError> {
        let zone = change.zone();
        let zones = state.served();
        let mut entries = state.entry_draft(&zones, &source);
        let (mut draft, edited) = (self.blocking_draft(state), state.replica.serving(&zone));
        draft.apply(change, edited.map(|zone| zone.snapshot()))?;
        if edited.is_none() {
            return Err(CommandError::NoSuchZone(zone));
        }
        let checked = draft.finish(&mut entries.rows)?.remove(&zone).unwrap_or_default();
        self.expect(ticket, Expected { wait, said: checked.said, ..Expected::default() });
        let source = source.or_noted(checked.note);
        let edit = Edit { zone, changes: checked.records, serial: None, source };
        Ok(QueuedEdit { ticket, edit, mode: QueuedMode::InOrder })
    }
}
