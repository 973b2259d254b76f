//! Details that [`super::NodeStatus`] leaves out because they would make it too large.

use std::sync::Arc;

use grapevine_dns::zone::{Name, Record, Zone};
use grapevine_membership::report::DiskFault;
use grapevine_membership::swim::MemberEvent;
use grapevine_replication::{IncarnationId, LiveStatement, Shadowed, Stamp, Standing, UnservedRecords, ZoneReplica};

use super::node::Node;
use super::{CommandError, NodeStatus};

/// The most records in one answer about a whole zone. For a larger zone, ask about single names.
const MAX_STANDINGS: usize = 100_000;
/// The most shadowed records listed for one zone. More are the work of a faulty script, and the first ones show which.
const MAX_SHADOWED: usize = 1000;

/// The condition of a node. See [`NodeStatus`].
#[derive(Debug)]
pub struct NodeCondition {
    /// The node's problems.
    pub problems: Vec<String>,
    /// Why its disk refuses writes, if it does.
    pub disk_fault: Option<DiskFault>,
    /// Its warnings.
    pub warnings: Vec<String>,
    /// Whether the node gossips over TCP, because datagrams are dropped.
    pub uses_tcp: bool,
    /// The number of other live members.
    pub members: usize,
}

/// The conflicts in one zone.
#[derive(Clone, Debug)]
pub struct ZoneConflicts {
    /// The zone.
    pub origin: Name,
    /// Records that are live but not served, at most `MAX_SHADOWED`.
    pub shadowed: Vec<Shadowed>,
    /// The number of such records.
    pub shadowed_count: usize,
    /// RRsets that several clients stated differently at the same time, at most `MAX_SHADOWED`, each with the statements
    /// and the records served now.
    pub contested: Vec<(Vec<LiveStatement>, Vec<Record>)>,
    /// The number of such RRsets.
    pub contested_count: usize,
    /// The incarnation served, if there are others.
    pub served: Option<Incarnation>,
    /// The others.
    pub others: Vec<Incarnation>,
}

/// One incarnation of a zone.
#[derive(Clone, Debug)]
pub struct Incarnation {
    /// Its id.
    pub id: IncarnationId,
    /// The number of incarnations of this name so far, this one included.
    pub generation: u64,
    /// Its content; `None` if it has not arrived here yet.
    pub zone: Option<Arc<Zone>>,
}

/// The RRsets about which clients disagree, each with the records served now.
fn contested(serving: &ZoneReplica) -> Vec<(Vec<LiveStatement>, Vec<Record>)> {
    let zone = serving.snapshot();
    let with_records = |statements: Vec<LiveStatement>| {
        let about = &statements.first()?.statement;
        let records =
            zone.rrset(&about.owner, about.rtype).into_iter().flat_map(|it| it.records(&about.owner)).collect();
        Some((statements, records))
    };
    serving.contested_rrsets(MAX_SHADOWED).into_iter().filter_map(with_records).collect()
}

impl Node {
    /// The node's problems and warnings alone.
    pub fn condition(&self) -> NodeCondition {
        let of_paths = self.state.swim.read(|swim| swim.path_warnings());
        NodeCondition {
            problems: self.problems(),
            disk_fault: self.state.durability.disk_fault(),
            uses_tcp: !of_paths.is_empty(),
            warnings: of_paths.into_iter().chain(self.state.level_warnings()).collect(),
            members: self.state.membership.alive_count(),
        }
    }

    /// The status at the last event, without its zones, which can be many.
    pub fn last_status_of_members(&self) -> NodeStatus {
        self.status_of_members(self.state.out.now())
    }

    /// The member event log, the oldest event first.
    pub fn member_events(&self) -> Vec<MemberEvent> {
        self.state.swim.read(|swim| swim.events().cloned().collect())
    }

    /// Whether the served incarnation of a zone is a primary zone. If the metazone lists several, it does not show that.
    pub fn is_primary(&self, zone: &Name) -> bool {
        self.replica().serving(zone).is_some() && !self.replica().is_whole(zone)
    }

    /// The records of an edit that its history entry can lack.
    pub fn unserved_records(&self, zone: &Name, edit: Stamp) -> UnservedRecords {
        self.replica().serving(zone).map_or_default(|zone| zone.unserved_records(edit))
    }

    /// The live records of a zone, or of one name in it, and the edits that they come from.
    pub fn standings(&self, origin: &Name, owner: Option<&Name>) -> Result<Vec<Standing>, CommandError> {
        let zone = self.replica().serving(origin).ok_or_else(|| CommandError::NoSuchZone(origin.clone()))?;
        zone.standings(owner, MAX_STANDINGS).ok_or_else(|| {
            CommandError::Invalid(format!(
                "zone {origin} has more than {MAX_STANDINGS} records; name one of its owners"
            ))
        })
    }

    /// Everything that a user has to settle, by zone.
    pub fn conflicts(&self) -> Vec<ZoneConflicts> {
        let mut found = Vec::new();
        for (origin, _) in self.replica().metazone().origins() {
            let Some(serving) = self.replica().serving(origin) else { continue };
            let (mut incarnations, id) = (self.incarnations(origin), serving.state().incarnation());
            let conflicts = ZoneConflicts {
                origin: origin.clone(),
                shadowed: serving.shadowed_records(MAX_SHADOWED),
                shadowed_count: serving.shadowed(),
                contested: contested(serving),
                contested_count: serving.state().contested_count(),
                served: incarnations.iter().find(|one| one.id == id).cloned().filter(|_| incarnations.len() > 1),
                others: incarnations.extract_if(.., |one| one.id != id).collect(),
            };
            if conflicts.shadowed_count + conflicts.contested_count + conflicts.others.len() > 0 {
                found.push(conflicts);
            }
        }
        found
    }

    fn incarnations(&self, origin: &Name) -> Vec<Incarnation> {
        let listed = self.replica().metazone().of(origin);
        let incarnation = |id, generation| Incarnation {
            id,
            generation,
            zone: self.replica().get(id).map(|zone| zone.snapshot().clone()),
        };
        listed.map(|zone| incarnation(zone.incarnation, zone.generation)).collect()
    }

    /// An incarnation of a zone, served or not. `id` is its id in hex, or enough of the first digits.
    pub fn incarnation(&self, origin: &Name, id: &str) -> Result<Incarnation, CommandError> {
        let mut found = self.incarnations(origin);
        if found.is_empty() {
            return Err(CommandError::NoSuchZone(origin.clone()));
        }
        found.retain(|one| !id.is_empty() && one.id.to_string().starts_with(&id.to_ascii_lowercase()));
        match found.len() {
            1 => Ok(found.remove(0)),
            0 => Err(CommandError::NoSuchIncarnation { zone: origin.clone(), prefix: id.to_owned() }),
            count => Err(CommandError::Invalid(format!(
                "{count} incarnations of {origin} begin with {id}; give more digits"
            ))),
        }
    }
}
