//! Makes zones private that are known to be so from outside the catalog: by their text, or by the record of the node's last run.
//!
//! The catalog lacks their rows after the loss of a store, after the restore of an older backup, and in another cluster. Until the
//! rows are stored, the node publishes these names with its zones.

use std::sync::Arc;

use super::state::NodeState;
use super::{Command, CommandError, Part};
use crate::access::ZonePrivacy;
use crate::cluster_state::EntryChange;
use crate::zone::{Name, Zone};

impl NodeState {
    /// Treats these zones as private, unless they have a row.
    pub(super) fn remember_private(&mut self, origins: impl IntoIterator<Item = Name>) {
        let mut origins = origins.into_iter().peekable();
        if origins.peek().is_some() || !self.remembered_private.is_empty() {
            let (tables, known) = (self.tables().clone(), self.remembered_private.iter().cloned());
            let all = known.chain(origins).filter(|origin| ZonePrivacy::of(origin, &tables).is_none());
            self.remembered_private = Arc::new(all.collect());
        }
    }

    /// The command that stores the rows of the remembered zones, if any is missing.
    pub(super) fn missing_privacy(&mut self) -> Option<Command> {
        self.remember_private([]);
        let origins = Vec::from_iter(self.remembered_private.iter().cloned());
        if origins.is_empty() || self.may_have_previous_member() { None } else { Some(self.privacy_command(origins)) }
    }

    /// Refuses a text that says that its zone is private, while a member would ignore that.
    pub(super) fn check_privacy(&self, content: &Zone) -> Result<(), CommandError> {
        if content.is_marked_private && self.may_have_previous_member() {
            let origin = content.origin().without_view();
            return Err(CommandError::Invalid(format!(
                "the private zone {origin} needs all members to be upgraded; `grapevine status` names the others"
            )));
        }
        Ok(())
    }

    /// Takes the marks from the zones in a command. Returns the command that makes them private, which must be staged first.
    pub(super) fn take_privacy(&mut self, command: &mut Command) -> Result<Option<Command>, CommandError> {
        // The creation of a zone that exists is refused, and so is without effect.
        let (contents, dry_run): (Vec<(&mut Zone, bool)>, bool) = match command {
            Command::Import(contents) => (contents.iter_mut().map(|content| (content, false)).collect(), false),
            Command::Create { content, .. } => (vec![(content, true)], false),
            Command::Replace { content, dry_run, .. } => (vec![(content, false)], *dry_run),
            Command::Declare(declare) => (vec![(&mut declare.content, false)], declare.dry_run),
            Command::Commit(transaction) => {
                (transaction.parts.iter_mut().filter_map(content_of).collect(), transaction.dry_run)
            }
            _ => return Ok(None),
        };
        let mut origins = Vec::new();
        for (content, is_creation) in contents.into_iter().filter(|(content, _)| content.is_marked_private) {
            self.check_privacy(content)?;
            content.is_marked_private = false;
            let origin = content.origin().without_view();
            let is_refused = is_creation && !self.is_new(content.origin());
            if !dry_run && !is_refused && ZonePrivacy::of(&origin, self.tables()) != Some(true) {
                origins.push(origin);
            }
        }
        if origins.is_empty() {
            return Ok(None);
        }
        self.remember_private(origins.iter().cloned());
        Ok(Some(self.privacy_command(origins)))
    }

    fn privacy_command(&mut self, origins: Vec<Name>) -> Command {
        Command::system(EntryChange::Rows(ZonePrivacy::changes(origins, true, self.tables())), String::new())
    }
}

/// The content of a part that comes from a text, and whether the part only creates a zone.
fn content_of(part: &mut Part) -> Option<(&mut Zone, bool)> {
    match part {
        Part::Declare(declare) => Some((&mut declare.content, false)),
        Part::Create(content) => Some((content, true)),
        _ => None,
    }
}
