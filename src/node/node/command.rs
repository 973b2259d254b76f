//! Requests to change zones, and their answers.

use std::sync::Arc;

use grapevine_configuration::blocking::{ChangeOutcome, ChangeRefused};
use grapevine_configuration::cluster_state::{ClusterChange, EntryChange};
use grapevine_dns::zone::{Change, Name, Prerequisite, RecordKey, RecordType, Zone, metazone_name};
use grapevine_replication::{
    DropRefused, EditOrigin, EditSource, EditTerms, FileBaseline, IncarnationId, MetazoneDraft, Rival, SharedFactKind,
    Stated, VersionHash, WholeSource, change_shared_facts,
};

use super::transaction::{Part, Transaction};
use super::wait::{Spread, Wait};

/// A request to change something.
#[derive(Clone, Debug)]
pub enum Command {
    /// Change a zone that exists.
    Edit(Edit),
    /// Like `Edit`, but as a part of a deployment: added records become declared, and removed ones cease to be.
    Amend(Edit),
    /// Change records of a zone that exists, as a client asked. The changes apply one after another.
    Direct(DirectEdit),
    /// Change the cluster's configuration.
    Config(ConfigChange),
    /// Make several changes atomically, also of several zones.
    Commit(Transaction),
    /// Wait until members have stored a zone, or the metazone, as it is on this node.
    Await {
        /// The zone's origin.
        zone: Name,
        /// The result of the client's edit. Concurrent edits or creations that conflict with it are reported.
        edit: Option<Arc<Detail>>,
        /// The members to wait for.
        wait: Wait,
    },
    /// Create a zone with this content. It begins with the serial in the SOA.
    Create {
        /// The first content.
        content: Box<Zone>,
        /// Where it comes from.
        source: EditSource,
    },
    /// Create the zones of this node's files, all or none, when it joins or starts a cluster.
    Import(Vec<Zone>),
    /// Record the last serial of a deleted zone in the metazone. Only the node itself requests it.
    Remember {
        /// The zone's origin.
        zone: Name,
        /// The last serial here, 64 bits.
        serial: u64,
    },
    /// Delete a zone on every node.
    Delete {
        /// Its origin.
        zone: Name,
        /// Where the request comes from.
        source: EditSource,
    },
    /// Drop, on every node, an incarnation of a zone that is kept but not served.
    Drop {
        /// The zone's origin.
        zone: Name,
        /// Which incarnation.
        incarnation: IncarnationId,
        /// Where the request comes from.
        source: EditSource,
    },
    /// Deploy a declared zone. Records that were never declared stay.
    Declare(Declare),
    /// Serve another version of a whole zone, such as a signed one, with exactly its serial. Creates the zone if it
    /// does not exist.
    Replace {
        /// The new version.
        content: Box<Zone>,
        /// The source of the version.
        from: WholeSource,
        /// Whether to report what would change, and to change nothing.
        dry_run: bool,
        /// Which members to wait for before the answer.
        wait: Option<Wait>,
        /// Where it comes from.
        source: EditSource,
    },
    /// Remove the versions of a whole zone that lost to the one served, or all of an unused zone. Only the node itself requests it.
    DropOutdated {
        /// The zone's origin.
        zone: Name,
    },
    /// Remove records that a merge has brought back. Only the node itself requests it.
    Withdraw {
        /// The zone's origin.
        zone: Name,
    },
    /// Treat a member that is down as having left for good, on all nodes.
    Forget {
        /// The member's name.
        member: String,
    },
    /// Stop waiting for a cluster, and start one from this node's zone files.
    NewCluster,
    /// Turn a whole zone into a merged one: its signatures go, its serial continues.
    Adopt {
        /// The zone's origin.
        zone: Name,
        /// Where the request comes from.
        source: EditSource,
    },
    /// Execute a command for a saved file, and store the baseline of the file in the same write.
    FromFile {
        /// The command.
        command: Box<Command>,
        /// The baseline.
        baseline: FileBaseline,
    },
    /// Store the baseline of a file; nothing else changes.
    Baseline(FileBaseline),
    /// Change entries of the metazone that nodes make for themselves: shared facts, and edits that they have to repeat. The configuration
    /// changes with [`ConfigChange`].
    Configure {
        /// The changes.
        edit: MetazoneDraft,
        /// Where the request comes from.
        source: EditSource,
    },
}

impl Command {
    /// A change of the tables that the node makes by itself.
    pub fn system(change: EntryChange, note: String) -> Command {
        let source = EditSource::system(note);
        Part::from(change).into_command(source)
    }

    /// A change of the shared facts that the node makes by itself.
    pub fn facts(kind: SharedFactKind, remove: Vec<String>, add: Vec<String>) -> Command {
        let edit = MetazoneDraft::of_entries(change_shared_facts(kind, &remove, &add));
        Command::Configure { edit, source: EditSource::new(EditOrigin::System) }
    }

    /// The members that the answer waits for.
    pub fn wait(&self) -> Option<Wait> {
        match self {
            Command::Direct(DirectEdit { wait, .. })
            | Command::Config(ConfigChange { wait, .. })
            | Command::Declare(Declare { wait, .. })
            | Command::Replace { wait, .. } => *wait,
            Command::Await { wait, .. } => Some(*wait),
            _ => None,
        }
    }

    /// The zone that the command concerns. For an import, the first one.
    pub fn zone(&self) -> Name {
        match self {
            Command::Edit(edit) | Command::Amend(edit) | Command::Direct(DirectEdit { edit, .. }) => edit.zone.clone(),
            Command::Config(config) => config.change.zone(),
            Command::Commit(transaction) => transaction.parts.first().map_or_else(metazone_name, Part::zone),
            Command::Create { content, .. } => content.origin().clone(),
            Command::Import(contents) => {
                contents.first().map_or_else(metazone_name, |content| content.origin().clone())
            }
            Command::Declare(Declare { content, .. }) | Command::Replace { content, .. } => content.origin().clone(),
            Command::FromFile { command, .. } => command.zone(),
            Command::Baseline(baseline) => baseline.zone.clone(),
            Command::Configure { .. } | Command::Forget { .. } | Command::NewCluster => metazone_name(),
            Command::Delete { zone, .. }
            | Command::Await { zone, .. }
            | Command::Drop { zone, .. }
            | Command::Remember { zone, .. }
            | Command::DropOutdated { zone }
            | Command::Withdraw { zone }
            | Command::Adopt { zone, .. } => zone.clone(),
        }
    }
}

/// A deployment of a zone. Records that only the last deployment declared are removed, declared records that the zone
/// lacks are added, and records that were never declared stay.
#[derive(Clone, Debug)]
pub struct Declare {
    /// All declared records.
    pub content: Box<Zone>,
    /// Records that count as declared before, although an edit has added them.
    pub previous: Option<Box<Zone>>,
    /// Whether to remove records that were never declared as well.
    pub prune: bool,
    /// Whether the deployment may remove a large part of the zone.
    pub may_shrink: bool,
    /// Whether to report what would change, and to change nothing.
    pub dry_run: bool,
    /// Which members to wait for before the answer.
    pub wait: Option<Wait>,
    /// The [`Zone::edited_version`] that the content was compared with. If the zone has changed since, the deployment is
    /// refused.
    pub compared_with: Option<VersionHash>,
    /// The serial that the client has seen. If another one is served, the deployment is refused.
    pub expect: Option<u32>,
    /// Where it comes from.
    pub source: EditSource,
}

impl Declare {
    /// A deployment without options, as a part of a transaction.
    pub fn of(content: impl Into<Box<Zone>>) -> Declare {
        Declare {
            content: content.into(),
            previous: None,
            prune: false,
            may_shrink: false,
            dry_run: false,
            wait: None,
            compared_with: None,
            expect: None,
            source: EditSource::new(EditOrigin::Api),
        }
    }
}

/// One atomic edit of one zone.
#[derive(Clone, Debug)]
pub struct Edit {
    /// The zone's origin.
    pub zone: Name,
    /// The changes to the current zone. Changes without effect are ignored.
    pub changes: Vec<Change>,
    /// A serial that a user wrote. Obeyed if it is newer than the current one (RFC 1982).
    pub serial: Option<u32>,
    /// Where the edit comes from. The node adds its own name.
    pub source: EditSource,
}

/// An edit by records, and its options.
#[derive(Clone, Debug)]
pub struct DirectEdit {
    /// The edit.
    pub edit: Edit,
    /// Which members to wait for before the answer. Without it the answer waits for this node's disk alone.
    pub wait: Option<Wait>,
    /// Whether to report what would change, and to change nothing.
    pub dry_run: bool,
    /// For a dynamic update (RFC 2136): what must be true of the zone. Then changes that the zone cannot have are left
    /// out. All other edits with such changes are refused.
    pub prerequisites: Option<Vec<Prerequisite>>,
    /// Which RRsets the edit states as a whole, and which serial it expects.
    pub terms: EditTerms,
}

/// A typed change, which is checked and turned into records when its edit is made.
#[derive(Clone, Debug)]
pub struct ConfigChange {
    /// The change.
    pub change: ClusterChange,
    /// Which members to wait for before the answer. A change of blocking with rows is answered like [`Transaction`], without a wait.
    pub wait: Option<Wait>,
    /// Where it comes from. Without a note, the change has one of its own.
    pub source: EditSource,
}

/// More about the result of an edit by records.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Detail {
    /// Whether the same request was executed before. Then nothing was done now.
    pub repeated: bool,
    /// Whether the command created the zone. Then no record is listed.
    pub created: bool,
    /// For an edit of an overlay that does not exist yet, the serial of the empty one. The edit is based on that.
    pub first_serial: Option<u64>,
    /// The changes, record by record.
    pub changes: Vec<Change>,
    /// The records that a deployment removes although they were never declared, without having been told to prune.
    pub displaced: Vec<RecordKey>,
    /// How far the edit had spread, if the client waited for members.
    pub spread: Option<Spread>,
    /// The live members that had not stored it by then.
    pub lagging: Vec<String>,
    /// The statements of a part of a transaction, which [`Command::Await`] compares with concurrent ones.
    pub stated: Option<Arc<Stated>>,
    /// Concurrent, conflicting statements about the same RRsets, if the client waited for members.
    pub rivals: Vec<Rival>,
    /// Whether another node stored the whole zone with other content at the same time, if the client waited for members.
    pub is_overtaken: bool,
    /// The outcomes of the typed changes.
    pub said: Vec<ChangeOutcome>,
    /// The results of the parts of a transaction, by zone.
    pub parts: Vec<(Name, Applied)>,
    /// The changes that the dry run of a transaction would make in the metazone. They are not for clients.
    pub metazone_changes: Vec<Change>,
}

/// The result of a command: the zone as it is now on this node's disk.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Applied {
    /// The zone's serial, 64 bits.
    pub serial: u64,
    /// The short hash of its version vector.
    pub version: [u8; 8],
    /// Whether anything changed.
    pub changed: bool,
    /// Whether this node serves it already. If its disk fails at that moment, other nodes may serve it earlier.
    pub is_served: bool,
    /// More about an edit by records.
    pub detail: Option<Arc<Detail>>,
}

/// Why a command was refused. Nothing was changed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CommandError {
    /// No zone of that name.
    #[error("this node has no zone {0}; `grapevine zone list` lists its zones")]
    NoSuchZone(Name),
    /// No member that is down has this name.
    #[error("no member that is down or was stopped is named {0:?}")]
    NoSuchMember(String),
    /// Another node deleted the zone or created it anew while the edit was being stored.
    #[error(
        "zone {0} was deleted or created again on another node while this edit was being stored, so the edit is not in \
         the zone: check the zone, and repeat the edit if you still want it"
    )]
    Replaced(Name),
    /// A zone of that name exists already.
    #[error("zone {0} exists already")]
    ZoneExists(Name),
    /// A secondary zone of that name waits for its first transfer.
    #[error("{0} is a secondary zone that was not transferred yet")]
    SecondaryExists(Name),
    /// The node has not read its zone files or not reached its cluster yet.
    #[error("this node is still reading its zone files or looking for its cluster, and takes no edits until then")]
    NotInitialised,
    /// The node was told to start a cluster, and has one. Nothing was changed.
    #[error("this node is in a cluster or is joining one, so it starts no new one")]
    HasCluster,
    /// The edit could not be made durable.
    #[error("the edit was not stored and is refused: {0}")]
    NotStored(String),
    /// The change is wrong, or does not fit what is decided now.
    #[error(transparent)]
    Decision(#[from] ChangeRefused),
    /// The zone would not be valid after the edit.
    #[error("the edit is refused: {0}")]
    Invalid(String),
    /// No incarnation of a zone has an id with a prefix.
    #[error("zone {zone} has no incarnation {prefix:?}")]
    NoSuchIncarnation {
        /// The zone.
        zone: Name,
        /// The prefix.
        prefix: String,
    },
    /// An incarnation cannot be dropped.
    #[error("the edit is refused: {0}")]
    NotDropped(DropRefused),
    /// A prerequisite of a dynamic update is not met.
    #[error("a prerequisite is not met: {0}")]
    Unmet(Prerequisite),
    /// A serial that is 2^31 or more ahead, which secondaries would take for older (RFC 1982).
    #[error("serial {wanted} is more than 2^31-1 ahead of {current}: secondaries would consider it older")]
    SerialJump {
        /// The serial asked for.
        wanted: u32,
        /// The serial now.
        current: u32,
    },
    /// The client has seen another version than the one served.
    #[error("zone {zone} has serial {served}, and not {expected}, so nothing was changed")]
    Outdated {
        /// The zone.
        zone: Name,
        /// The serial that the client has seen.
        expected: u32,
        /// The serial served.
        served: u32,
    },
    /// A record that the client has seen was changed.
    #[error("the {rtype} record of {owner} was changed since you saw it, so nothing was changed: look at it again")]
    Changed {
        /// Its owner.
        owner: Name,
        /// Its type.
        rtype: RecordType,
    },
    /// A request id that was used for another edit.
    #[error("request id {id:?} was used for another edit, which made serial {serial}: choose a new id for each edit")]
    RequestReused {
        /// The id.
        id: String,
        /// The serial that the first edit under it made.
        serial: u64,
    },
    /// While the edit was being stored, the node had to continue as a new actor.
    #[error(
        "this node's data directory has just turned out to be a copy, or an earlier state of itself; nothing was \
         changed, try again"
    )]
    Disowned,
    /// A deployment would remove much of the zone at once.
    #[error("{lost} of the zone's {records} records are missing from it, so it may have been cut off")]
    Shrinks {
        /// How many records would be removed.
        lost: usize,
        /// How many records the zone has.
        records: usize,
    },
    /// A deployed file has a CNAME or a DNAME beside records that were never declared, or the reverse.
    #[error("it would replace records that were never declared, such as {0} {1}")]
    Displaces(Name, RecordType),
    /// Single records of a whole zone cannot be edited.
    #[error(
        "zone {0} is made elsewhere, so single records cannot be edited here: edit it at its primary or where it is \
         signed, or take it over: `grapevine zone adopt {0}`"
    )]
    Whole(Name),
    /// A new version of a whole zone has a lower serial than the one served.
    #[error("serial {given} is not above {served}, which is served; give it serial {next} or more")]
    OldSerial {
        /// The serial of the new version.
        given: u32,
        /// The serial that is served.
        served: u32,
        /// The lowest serial that is accepted.
        next: u32,
    },
    /// The zone has changed since the content was compared with it.
    #[error("zone {0} has just changed, so nothing was done; try again")]
    HasChanged(Name),
    /// A set of changes has two of one zone.
    #[error("the request has two changes of zone {0}; combine them")]
    Twice(Name),
    /// One of several changes is refused, so none is made.
    #[error("nothing was changed, because of {zone}: {reason}")]
    Part {
        /// The zone of that change.
        zone: Name,
        /// Why it is refused.
        reason: Box<CommandError>,
    },
    /// Too many edits are waiting.
    #[error("too many edits are waiting to be stored; try again")]
    Busy,
}
