//! Converts the groups, devices, lists, pauses and local names that earlier releases store as records, and refuses new ones.

use grapevine_configuration::blocking::BlockingChange;
use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::migration::{
    CONVERSION, has_convertible_rows, imported_names, is_imported, is_screened, late_removals, screen_changes,
    screen_zone, seal_restored,
};
use grapevine_configuration::policy::{imported_zone, policy_zone};
use grapevine_configuration::system_tables::CONVERSION_LEVEL;
use grapevine_dns::zone::{Change, Name, Zone, metazone_name};
use grapevine_replication::{ClientRequest, EditOrigin, EditSource};

use super::state::NodeState;
use super::{Command, CommandError, Declare, DirectEdit, Edit, Node, Part, Transaction};

/// The versions that were last searched for old forms.
#[derive(Debug, Default)]
pub(super) struct ScannedVersions {
    /// Those of the metazone, of `rpz` and of `imported`.
    last: [Option<[u8; 8]>; 3],
    /// One of `imported` without names to convert. That zone can be large.
    without_names: Option<[u8; 8]>,
}

impl Node {
    /// Converts the old forms, if this node is the one to do it. All members must be in sync, because a concurrent
    /// removal of a record applies only as long as the zone's log has it.
    pub(super) fn convert_old_forms(&mut self) {
        let state = &self.state;
        let version = |origin: Name| Some(state.replica.serving_or_metazone(&origin)?.snapshot().version());
        let versions = [metazone_name(), policy_zone(), imported_zone()].map(version);
        let may_convert = state.level() >= CONVERSION_LEVEL;
        if versions == self.scanned.last
            || versions[1..] == [None, None]
            || !state.can_do_upkeep()
            // Until the level rises, the owner can be a node that does not apply late removals.
            || may_convert && !state.owns(&"tables")
            || !self.is_in_sync_with_all()
        {
            return;
        }
        self.scanned.last = versions;
        let (state, mut conversions) = (&mut self.state, Vec::new());
        let tables = state.tables().clone();
        let (metazone, wall_ms) = (state.replica.metazone_zone(), state.out.now().wall_ms);
        let mut zones =
            [policy_zone(), imported_zone()].into_iter().filter_map(|origin| state.replica.serving(&origin));
        if let Some((rows, source)) = zones.find_map(|zone| late_removals(zone, metazone, &tables, wall_ms)) {
            // The other edits and the conversion of late additions follow in the next versions.
            let transaction = Transaction::new(vec![EntryChange::Rows(rows).into()], source);
            return self.edits.enqueue(state, None, Command::Commit(transaction));
        }
        if !may_convert {
            return;
        }
        if state.editable(&policy_zone()).is_some() && self.edits.blocking(state).rows.convertible().next().is_some() {
            conversions.push(("rows", vec![Part::Config(BlockingChange::Convert.into())]));
        }
        let is_unknown = versions[2] != self.scanned.without_names && is_imported(&imported_zone(), &tables);
        match state.editable(&imported_zone()).filter(|_| is_unknown).map(|zone| imported_names(zone, &tables, None)) {
            Some((removals, _)) if removals.is_empty() => self.scanned.without_names = versions[2],
            Some((removals, names)) => conversions
                .push(("names", vec![Part::records(imported_zone(), removals), EntryChange::Local(names).into()])),
            None => {}
        }
        for (what, parts) in conversions {
            let request = Some(ClientRequest::of_set(&format!("{CONVERSION}-{what}"), wall_ms));
            let source = EditSource { request, ..EditSource::system("records of an earlier release converted") };
            self.edits.enqueue(state, None, Command::Commit(Transaction::new(parts, source)));
        }
    }
}

impl NodeState {
    fn editable(&self, origin: &Name) -> Option<&Zone> {
        self.replica.serving(origin).filter(|_| !self.replica.is_whole(origin)).map(|zone| &**zone.snapshot())
    }

    /// Refuses a client's command that writes old forms, and drops those that only repeat rows. An undo may restore them, and the
    /// file of a new zone may have them. They are then converted. Restored URLs are encrypted first.
    pub(super) fn screen_old_forms(&mut self, command: &mut Command) -> Result<(), CommandError> {
        let is_new = |source: &EditSource| source.origin != EditOrigin::System && !source.kind.is_revert();
        match command {
            Command::Edit(edit) | Command::Amend(edit) | Command::Direct(DirectEdit { edit, .. })
                if is_new(&edit.source) =>
            {
                let Edit { zone, changes, .. } = edit;
                self.screen_edit(zone, changes)
            }
            Command::Create { content, source } | Command::Declare(Declare { content, source, .. })
                if is_new(source) && (source.origin != EditOrigin::File || !self.is_new(content.origin())) =>
            {
                self.screen_content(content)
            }
            Command::Commit(Transaction { parts, source, .. }) if is_new(source) => {
                parts.iter_mut().try_for_each(|part| match part {
                    Part::Records { zone, changes, .. } => self.screen_edit(zone, changes),
                    Part::Create(content) | Part::Declare(Declare { content, .. }) => self.screen_content(content),
                    Part::Delete(zone) => self.screen_deletion(zone),
                    _ => Ok(()),
                })
            }
            Command::Delete { zone, source } if is_new(source) => self.screen_deletion(zone),
            Command::Edit(edit) | Command::Amend(edit) | Command::Direct(DirectEdit { edit, .. })
                if edit.source.kind.is_revert() =>
            {
                seal_restored(&mut edit.changes, self.tables());
                Ok(())
            }
            Command::Commit(Transaction { parts, source, .. }) if source.kind.is_revert() => {
                for part in parts {
                    if let Part::Records { changes, .. } = part {
                        seal_restored(changes, self.tables());
                    }
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn screen_edit(&mut self, zone: &Name, changes: &mut Vec<Change>) -> Result<(), CommandError> {
        if !is_screened(zone) {
            return Ok(());
        }
        let tables = self.tables().clone();
        screen_changes(zone, self.editable(zone), changes, &tables).map_err(CommandError::Invalid)
    }

    /// Refuses to delete rows together with the zone `rpz`.
    fn screen_deletion(&self, zone: &Name) -> Result<(), CommandError> {
        let stored = self.replica.serving(zone).filter(|_| *zone == policy_zone() && !self.replica.is_whole(zone));
        match stored.is_some_and(|zone| has_convertible_rows(zone.snapshot(), &self.newest_tables())) {
            true => Err(CommandError::Invalid(
                "the zone rpz still has groups, devices, lists or pauses as records; they are converted when all members are \
                 upgraded and in sync"
                    .to_owned(),
            )),
            false => Ok(()),
        }
    }

    fn screen_content(&mut self, content: &mut Zone) -> Result<(), CommandError> {
        if !is_screened(content.origin()) {
            return Ok(());
        }
        let tables = self.tables().clone();
        screen_zone(self.editable(content.origin()), content, &tables).map_err(CommandError::Invalid)
    }
}
