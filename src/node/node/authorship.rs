//! Guards the numbers of this node's edits: an actor belongs to one store, and each of its numbers is used once.
//!
//! A store that is copied, or restored to an earlier state, would count on where another has counted already. The store
//! itself notices a copy when it is opened, because the file is another one. This module notices what only other
//! members can tell: they hold more edits of this node's actor than it has made, or other edits under the same numbers,
//! or they edit as this actor themselves. The node then continues as a new actor. It does so, too, after an edit that
//! the disk refused, and when a deleted incarnation of a zone returns, because the numbers used in it are forgotten.
//!
//! A machine that was reverted to a snapshot looks like one that has restarted. So a restarted node keeps its actor only if it has
//! the edits of all its members before it makes one. If a number is used twice anyway, as after a snapshot with the memory, the
//! nodes whose content loses repeat their edits.

use grapevine_dns::zone::{Change, Name};
use grapevine_replication::{ActorId, Author, Batch, EditSource, IncarnationId, MetazoneDraft, Staged, VersionVector};

use super::state::NodeState;
use super::{Command, Edit, Node, Severity};

impl Node {
    /// Keeps the actor of the last run once no member can have an edit of it that this node lacks.
    pub(super) fn confirm_actor(&mut self) {
        self.state.is_actor_suspect = self.state.is_actor_suspect && !self.has_edits_of_all();
    }
}

/// The command that repeats edits which the cluster's version of a zone has replaced.
pub(super) fn repeat_edits((zone, changes): (Name, Vec<Change>)) -> Command {
    Command::Edit(Edit { zone, changes, serial: None, source: repetition() })
}

/// The same for the metazone.
pub(super) fn repeat_in_metazone(edit: MetazoneDraft) -> Command {
    Command::Configure { edit, source: repetition() }
}

fn repetition() -> EditSource {
    EditSource::system("edits that the cluster's version had replaced")
}

impl NodeState {
    /// The actor for the next edit: that of this store, or a new one, which counts once its edit is written.
    pub(super) fn actor(&mut self) -> ActorId {
        self.facts.actor.filter(|_| !self.is_actor_suspect).unwrap_or_else(|| {
            let mut id = [0; 16];
            rand::Rng::fill_bytes(&mut self.rng, &mut id);
            ActorId(id)
        })
    }

    /// The author of the next edit, which comes from this source.
    pub(super) fn author(&mut self, source: &EditSource) -> Author {
        Author { source: self.with_node_name(source), actor: self.actor(), wall_ms: self.out.now().wall_ms }
    }

    /// Continues as the actor of an edit that is about to be written.
    pub(super) fn continue_as(&mut self, actor: ActorId) {
        self.is_actor_suspect = false;
        if self.facts.actor.replace(actor) != Some(actor) {
            self.persist_facts();
        }
    }

    /// Compares a member's version of a zone with the edits that this node has made in it.
    pub(super) fn compare_version(&mut self, incarnation: IncarnationId, version: &VersionVector) {
        if let Some(actor) = self.facts.actor {
            self.compare_count(incarnation, actor, version.get(actor));
        }
    }

    fn compare_count(&mut self, incarnation: IncarnationId, actor: ActorId, count: u64) {
        // No edit can be made in a zone that is not here, so there is nothing to compare.
        let Some(zone) = self.replica.get(incarnation) else { return };
        if count >= zone.next_dot(actor).seq {
            let name = zone.state().zone();
            let reason = format!(
                "members have more edits of zone {name} by this node than it has made: its data directory was restored \
                 to an earlier state, or another node runs on a copy of it"
            );
            self.disown(&reason);
        }
    }

    /// Compares a batch from a member with the batches that this node has made.
    pub(super) fn compare_batch(&mut self, batch: &Batch) {
        let Some(actor) = self.facts.actor else { return };
        let own = if batch.dot.actor == actor { batch.dot.seq } else { 0 };
        self.compare_count(batch.incarnation, actor, batch.deps.get(actor).max(own));
        let zone = self.replica.get(batch.incarnation);
        if self.facts.actor == Some(batch.dot.actor) && zone.is_some_and(|zone| zone.contradicts(batch)) {
            let reason = "another node has made an edit under a number of this node: one of them runs on a copy of the \
                          other's data directory, or on an earlier state of it";
            self.disown(reason);
        }
    }

    /// Compares the actor of a member with this node's.
    pub(super) fn compare_actor(&mut self, theirs: Option<ActorId>) {
        if theirs.is_some() && theirs == self.facts.actor {
            let reason = "another node makes its edits as the same actor: one of the two runs on a copy of the \
                          other's data directory";
            self.disown(reason);
        }
    }

    /// Makes no further edit as the present actor. Its edits on their way to disk will not count, because their numbers
    /// may have been used.
    fn disown(&mut self, reason: &str) {
        self.disowned.extend(self.facts.actor.take());
        self.persist_facts();
        self.out.report_once(Severity::Warn, format!("{reason}; this node continues as a new actor"));
    }

    /// Whether this edit was made as an actor that was disowned since.
    pub(super) fn is_disowned(&self, staged: &Staged) -> bool {
        staged.batches().iter().any(|batch| self.disowned.contains(&batch.dot.actor))
    }
}

#[cfg(test)]
mod tests;
