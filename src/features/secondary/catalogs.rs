//! Catalogs of the cluster's zones for other name servers (RFC 9432): a secondary that has the catalog adds and removes the
//! zones in it by itself.
//!
//! A catalog is an ordinary zone, so it replicates and has a history. One node keeps its list of zones right. It leaves
//! other records alone, such as the properties `group` and `coo`, which people add.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::access::{ClientAction, Requester};
use crate::node::{Command, Declare, Edit};
use crate::ports::{CommandRequest, Published, PublishedZones, RecentStatus, StatusHandle};
use crate::rendezvous::choose_member;
use crate::replica::{EditOrigin, EditSource};
use crate::secondary::member_owner;
use crate::zone::{Change, Name, Rdata, Record, RecordKey, RecordType, Soa, Zone, ZoneContent};

/// How often the lists are compared with the zones.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// The TTL of the records. Nobody resolves them.
const TTL: u32 = 0;

/// Keeps the catalogs right.
pub struct Catalogs {
    /// The zones that are served.
    pub zones: Arc<Published>,
    /// The node's status.
    pub status_handle: StatusHandle,
    /// Receives commands for the node.
    pub commands: mpsc::Sender<CommandRequest>,
}

impl Catalogs {
    /// Runs until `stop`.
    pub async fn run(self, stop: CancellationToken) {
        let (mut seen, mut members) = (None, RecentStatus::new(self.status_handle));
        while stop.run_until_cancelled(sleep(LOOK_EVERY)).await.is_some() {
            let generation = self.zones.load().generation();
            let catalogs = self.zones.load().state().decisions().catalogs();
            if catalogs.is_empty() || seen == Some(generation) {
                continue;
            }
            let node_status = members.get().await;
            if choose_member(&"catalogs", node_status.names_alive()) != Some(&node_status.name) {
                continue;
            }
            for origin in &catalogs {
                let command = command_for(origin, &catalogs, &self.zones.load());
                if let Some(command) = command {
                    let (reply, result) = oneshot::channel();
                    if self.commands.send((command, reply)).await.is_err() {
                        return;
                    }
                    if let Ok(Err(error)) = result.await {
                        tracing::warn!(catalog = %origin, %error, "a catalog was not brought up to date");
                    }
                }
            }
            seen = Some(generation);
        }
    }
}

/// The command that makes a catalog right. `None` if it is.
fn command_for(origin: &Name, catalogs: &BTreeSet<Name>, zones: &PublishedZones) -> Option<Command> {
    let source = EditSource { who: "catalog".to_owned(), ..EditSource::new(EditOrigin::System) };
    let access = zones.state().decisions().access();
    // Its holder gets no other zones.
    let reader = access
        .is_for_one_key(origin)
        .then(|| Requester { key: Some(origin.clone()), address: Ipv4Addr::UNSPECIFIED.into() });
    let is_for_reader = |reader: &Requester, zone: &Name| {
        let is_restricted = zones.get(zone).is_some_and(|zone| zones.state().is_restricted(zone));
        access.allows(reader, ClientAction::Transfer, zone) && !is_restricted
    };
    let is_listed = |zone: &&Arc<Zone>| {
        let zone = (!zone.is_hidden()).then(|| zone.origin()).filter(|zone| !catalogs.contains(zone));
        zone.is_some_and(|zone| reader.as_ref().is_none_or(|reader| is_for_reader(reader, zone)))
    };
    let members: BTreeMap<Name, Name> = zones
        .iter()
        .filter(is_listed)
        .filter_map(|zone| Some((member_owner(origin, zone.origin())?, zone.origin().clone())))
        .collect();
    let record =
        |owner: Name, rtype: RecordType, rdata: &[u8]| Record { owner, rtype, ttl: TTL, rdata: Rdata::new(rdata) };
    let Some(present) = zones.get(origin) else {
        let invalid = Name::parse_to_wire(b"invalid.", None).ok()?;
        let [mname, rname] = [(); 2].map(|()| Rdata::new(invalid.as_slice()));
        let soa = Soa { ttl: TTL, mname, rname, serial: 1, refresh: 60, retry: 60, expire: 2_419_200, minimum: 0 };
        let mut content = ZoneContent::new(origin.clone(), soa);
        content.add(record(origin.clone(), RecordType::NS, &invalid));
        content.add(record(origin.child(b"version").ok()?, RecordType::TXT, b"\x012"));
        for (owner, zone) in members {
            content.add(record(owner, RecordType::PTR, zone.as_wire()));
        }
        let content = Box::new(Zone::from_content(&content));
        return Some(Command::Declare(Declare {
            content,
            prune: false,
            may_shrink: true,
            dry_run: false,
            wait: None,
            compared_with: None,
            expect: None,
            source,
        }));
    };
    let mut changes = Vec::new();
    let above = origin.child(b"zones").ok()?;
    for entry in present.iter() {
        let owner = Name::from_valid_wire(entry.owner());
        let is_member = owner.parent().as_ref() == Some(&above);
        let is_gone = is_member && !members.contains_key(&owner);
        // A zone that is gone takes its properties along.
        let is_property = owner.is_at_or_below(&above)
            && std::iter::successors(owner.parent(), Name::parent)
                .take_while(|name| *name != above)
                .any(|name| name.parent().as_ref() == Some(&above) && !members.contains_key(&name));
        if is_gone || is_property {
            let keys = entry.rrsets().flat_map(|rrset| rrset.rdatas().map(move |rdata| (rrset.rtype, rdata)));
            changes.extend(keys.map(|(rtype, rdata)| {
                Change::Remove(RecordKey { owner: owner.clone(), rtype, rdata: Rdata::new(rdata) })
            }));
        }
    }
    for (owner, zone) in members {
        if present.get(owner.as_wire()).and_then(|entry| entry.get(RecordType::PTR)).is_none() {
            changes.push(Change::Add(record(owner, RecordType::PTR, zone.as_wire())));
        }
    }
    (!changes.is_empty()).then(|| Command::Edit(Edit { zone: origin.clone(), changes, serial: None, source }))
}
