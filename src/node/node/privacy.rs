//! Makes zones private that are known to be so from outside the metazone: by their text, or by the record of the node's last run.
//!
//! The metazone lacks their rows after the loss of a store, after the restore of an older backup, and in another cluster. Until the
//! rows are stored, the node publishes these names with its zones.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_configuration::access::ZonePrivacy;
use grapevine_configuration::cluster_state::EntryChange;
use grapevine_dns::zone::{Name, Zone, marked_but_public};

use super::remembered_privacy::RememberedPrivacy;
use super::state::NodeState;
use super::{Command, CommandError, Part};

impl NodeState {
    /// Forgets the remembered zones whose rows decide by now.
    pub(super) fn follow_privacy(&mut self) {
        if self.privacy.origins.is_empty() {
            return;
        }
        let tables = self.tables().clone();
        let RememberedPrivacy { origins, newer } = &mut self.privacy;
        newer.retain(|origin| ZonePrivacy::of(origin, &tables) != Some(true));
        let is_undecided = |origin: &Name| newer.contains(origin) || ZonePrivacy::of(origin, &tables).is_none();
        if !origins.iter().all(is_undecided) {
            Arc::make_mut(origins).retain(is_undecided);
        }
    }

    /// The zones that are private without a row: the remembered ones, and those that are served from a marked file alone.
    pub(super) fn private_without_rows(&self) -> Arc<BTreeSet<Name>> {
        let mut origins = Arc::clone(&self.privacy.origins);
        for zone in self.bootstrap.provisional().filter(|zone| zone.is_marked_private) {
            Arc::make_mut(&mut origins).insert(zone.origin().without_view());
        }
        origins
    }

    /// The command that stores the rows of the remembered zones, if any is missing.
    pub(super) fn missing_privacy(&mut self) -> Option<Command> {
        self.follow_privacy();
        let origins = Vec::from_iter(self.privacy.origins.iter().cloned());
        if origins.is_empty() || self.may_have_previous_member() { None } else { Some(self.privacy_command(origins)) }
    }

    /// Refuses a text that says that its zone is private, if the zone is public or a member would ignore that.
    pub(super) fn check_privacy(&mut self, content: &Zone) -> Result<(), CommandError> {
        if !content.is_marked_private {
            return Ok(());
        }
        let origin = content.origin().without_view();
        if self.may_have_previous_member() {
            return Err(CommandError::Invalid(format!(
                "the private zone {origin} needs all members to be upgraded; `grapevine status` names the others"
            )));
        }
        let exists = !self.is_new(&origin) || !self.is_new(content.origin());
        let is_private =
            ZonePrivacy::of(&origin, self.tables()) == Some(true) || self.privacy.origins.contains(&origin);
        if exists && !is_private { Err(CommandError::Invalid(marked_but_public(&origin))) } else { Ok(()) }
    }

    /// Takes the marks from the zones in a command. Returns the command that makes them private, which must be staged first.
    pub(super) fn take_privacy(&mut self, command: &mut Command) -> Result<Option<Command>, CommandError> {
        let is_checked = matches!(command, Command::Import(_));
        let (contents, dry_run): (Vec<&mut Zone>, bool) = match command {
            Command::Import(contents) => (contents.iter_mut().collect(), false),
            Command::Create { content, .. } => (vec![content], false),
            Command::Replace { content, dry_run, .. } => (vec![content], *dry_run),
            Command::Declare(declare) => (vec![&mut declare.content], declare.dry_run),
            Command::Commit(transaction) => {
                (transaction.parts.iter_mut().filter_map(content_of).collect(), transaction.dry_run)
            }
            _ => return Ok(None),
        };
        let mut origins = Vec::new();
        for content in contents.into_iter().filter(|content| content.is_marked_private) {
            if !is_checked {
                self.check_privacy(content)?;
            }
            content.is_marked_private = false;
            let origin = content.origin().without_view();
            if !dry_run && ZonePrivacy::of(&origin, self.tables()) != Some(true) {
                origins.push(origin);
            }
        }
        if origins.is_empty() {
            return Ok(None);
        }
        Arc::make_mut(&mut self.privacy.origins).extend(origins.iter().cloned());
        self.privacy.newer.extend(origins.iter().cloned());
        Ok(Some(self.privacy_command(origins)))
    }

    fn privacy_command(&mut self, origins: Vec<Name>) -> Command {
        Command::system(EntryChange::Rows(ZonePrivacy::changes(origins, true, self.tables())), String::new())
    }
}

/// The content of a part that comes from a text.
fn content_of(part: &mut Part) -> Option<&mut Zone> {
    match part {
        Part::Declare(declare) => Some(&mut declare.content),
        Part::Create(content) => Some(content),
        _ => None,
    }
}
