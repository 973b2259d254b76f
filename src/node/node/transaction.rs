//! The one value in which clients request changes. See `docs/internals/transactions.md`.

use grapevine_configuration::blocking::BlockingChange;
use grapevine_configuration::cluster_state::{ClusterChange, EntryChange};
use grapevine_configuration::update::ZoneUpdate;
use grapevine_dns::zone::{Change, Name, RecordType, Zone, metazone_name};
use grapevine_replication::{Annotation, EditSource, EditTerms, WholeSource};

use super::command::{Command, ConfigChange, Declare, DirectEdit, Edit};
use super::wait::Wait;

/// Changes of which all are stored, or none.
#[derive(Clone, Debug)]
pub struct Transaction {
    /// The changes. Those of the configuration apply in order. Any other part is the only one of its zone.
    pub parts: Vec<Part>,
    /// Whether to report what would change, and to change nothing.
    pub dry_run: bool,
    /// The author. The request in it identifies the transaction in the history of each zone.
    pub source: EditSource,
}

/// One change of a transaction.
#[derive(Clone, Debug)]
pub enum Part {
    /// Changes records of a zone that exists.
    Records {
        /// The zone.
        zone: Name,
        /// The changes, which apply in order.
        changes: Vec<Change>,
        /// A serial that a user wrote.
        serial: Option<u32>,
        /// Which RRsets the edit states as a whole, and which serial it expects.
        terms: EditTerms,
    },
    /// A dynamic update (RFC 2136). It is the only part of its transaction.
    Update(ZoneUpdate),
    /// Deploys a zone.
    Declare(Declare),
    /// Creates a zone.
    Create(Box<Zone>),
    /// Undoes the last deletion of a zone. Edits that were concurrent with the deletion follow.
    Restore(Box<Zone>),
    /// Deletes a zone on every node.
    Delete(Name),
    /// Makes a zone refuse further transfers. It keeps its content.
    Unmirror(Name),
    /// Changes the cluster's configuration.
    Config(ClusterChange),
    /// Changes the annotations of external tools about a zone that exists, or that an earlier part creates.
    Annotations {
        /// The zone.
        zone: Name,
        /// The annotations to remove.
        remove: Vec<Annotation>,
        /// The annotations to add.
        add: Vec<Annotation>,
    },
}

impl Transaction {
    /// A transaction that is no dry run.
    pub fn new(parts: Vec<Part>, source: EditSource) -> Transaction {
        Transaction { parts, dry_run: false, source }
    }

    /// Whether the transaction is a change set, which has a request id for all its zones.
    pub fn is_set(&self) -> bool {
        self.source.is_atomic()
    }

    /// Whether the history needs a common id to find all its parts.
    pub fn needs_change_id(&self) -> bool {
        self.parts.len() > 1 || matches!(self.parts[..], [Part::Annotations { .. }])
    }

    /// The command for the node. A single part becomes a command of its own, which joins the group commit.
    /// [`Command::wait`] tells whether the command has taken over `wait`.
    pub fn into_command(mut self, wait: Option<Wait>) -> Command {
        let single = if self.parts.len() == 1 && !self.is_set() { self.parts.pop() } else { None };
        let Transaction { mut parts, dry_run, source } = self;
        match single {
            Some(Part::Records { zone, changes, serial, terms }) => {
                let edit = Edit { zone, changes, serial, source };
                Command::Direct(DirectEdit { edit, wait, dry_run, prerequisites: None, terms })
            }
            Some(Part::Update(ZoneUpdate { zone, prerequisites, changes, serial })) => {
                let (edit, terms) = (Edit { zone, changes, serial, source }, EditTerms::default());
                Command::Direct(DirectEdit { edit, wait, dry_run, prerequisites: Some(prerequisites), terms })
            }
            Some(Part::Declare(declare)) if declare.is_signed() => {
                Command::Replace { content: declare.content, from: WholeSource::Signer, dry_run, wait, source }
            }
            Some(Part::Declare(declare)) => Command::Declare(Declare { dry_run, wait, source, ..declare }),
            Some(Part::Create(content)) if !dry_run => Command::Create { content, source },
            Some(Part::Delete(zone)) if !dry_run => Command::Delete { zone, source },
            Some(Part::Config(change)) if !dry_run && !change.edits_two_zones() => {
                Command::Config(ConfigChange { change, wait, source })
            }
            other => {
                parts.extend(other);
                Command::Commit(Transaction { parts, dry_run, source })
            }
        }
    }
}

impl From<EntryChange> for Part {
    fn from(change: EntryChange) -> Part {
        Part::Config(change.into())
    }
}

impl Part {
    /// The command for a transaction of this part alone, which waits for no member.
    pub fn into_command(self, source: EditSource) -> Command {
        Transaction::new(vec![self], source).into_command(None)
    }

    /// An edit of records without expectations.
    pub fn records(zone: Name, changes: Vec<Change>) -> Part {
        Part::Records { zone, changes, serial: None, terms: EditTerms::default() }
    }

    /// The change, if it is one of the tables other than those of blocking.
    pub fn entry_change(&self) -> Option<&EntryChange> {
        if let Part::Config(ClusterChange::Entry(change)) = self { Some(change) } else { None }
    }

    /// The change, if it is one of blocking.
    pub fn blocking_change(&self) -> Option<&BlockingChange> {
        if let Part::Config(ClusterChange::Blocking(change)) = self { Some(change) } else { None }
    }

    /// The zone, if the part deletes it.
    pub fn deleted(&self) -> Option<&Name> {
        if let Part::Delete(zone) = self { Some(zone) } else { None }
    }

    /// The zone that stores it.
    pub fn zone(&self) -> Name {
        match self {
            Part::Records { zone, .. } | Part::Update(ZoneUpdate { zone, .. }) | Part::Delete(zone) => zone.clone(),
            Part::Declare(Declare { content, .. }) | Part::Create(content) | Part::Restore(content) => {
                content.origin().clone()
            }
            Part::Config(change) => change.zone(),
            Part::Annotations { .. } | Part::Unmirror(_) => metazone_name(),
        }
    }
}

impl Declare {
    /// Whether another program has signed the content. Merging it with other records would break its signatures.
    pub fn is_signed(&self) -> bool {
        self.content.apex().get(RecordType::RRSIG).is_some()
    }
}
