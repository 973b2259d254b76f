//! A wait for all members also covers the saved files of the edited zones.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use grapevine_dns::zone::{Name, metazone_name};
use grapevine_io::ports::Stopped;
use grapevine_membership::report::HeldOn;
use grapevine_node::inquiry::SettleFile;
use grapevine_node::node::{Part, REQUEST_TIMEOUT, Wait, WaitFor};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout_at};

use super::outcome::Edited;
use super::state::Transactions;
use crate::api::ApiError;
use crate::cluster::others;

/// How soon a member that did not answer is queried again.
const ASK_AGAIN: Duration = Duration::from_millis(200);

/// The most zones whose files are settled at once.
const AT_ONCE: usize = 16;
/// The least time for the second attempt, after the edit.
const MIN_RETRY: Duration = Duration::from_millis(250);
/// How long a deletion waits for saves. A file system that does not answer must not prevent it.
const BEFORE_DELETION: Duration = Duration::from_secs(1);

/// The saves of the zones of an edit.
#[derive(Default)]
pub(super) struct Saves {
    /// `None` until the first attempt to apply them.
    zones: BTreeMap<Name, Option<ZoneSaves>>,
    /// When the client's timeout ends.
    deadline: Option<Instant>,
}

#[derive(Default)]
struct ZoneSaves {
    held: Option<HeldOn>,
    /// The members on which a save may still be waiting.
    unsettled: Vec<String>,
}

impl Saves {
    /// The saves of the zones that these parts edit, if the client waits for all members.
    pub(super) fn new(parts: &[Part], wait: Option<Wait>) -> Saves {
        let Some(Wait { level: WaitFor::All, timeout }) = wait else { return Saves::default() };
        let edits =
            parts.iter().filter(|part| matches!(part, Part::Records { .. } | Part::Declare(_) | Part::Config(_)));
        let zones = edits.map(Part::zone).filter(|zone| *zone != metazone_name()).map(|zone| (zone, None));
        Saves { zones: zones.collect(), deadline: Some(Instant::now() + timeout) }
    }

    /// Applies the saves, so that the edit follows them. That gets half of the time.
    pub(super) async fn apply_before_edit(&mut self, shared: &Transactions) -> Result<(), ApiError> {
        let Some(deadline) = self.deadline else { return Ok(()) };
        let half = Instant::now() + deadline.saturating_duration_since(Instant::now()) / 2;
        self.settle(shared, half).await
    }

    /// Adds the state of the saves to the results of the edit. Those that were not applied in time get the rest of it.
    pub(super) async fn report(mut self, shared: &Transactions, results: &mut [Edited]) -> Result<(), ApiError> {
        let Some(deadline) = self.deadline else { return Ok(()) };
        self.settle(shared, deadline.max(Instant::now() + MIN_RETRY)).await?;
        for edited in results {
            let ZoneSaves { held, unsettled } = self.zones.remove(&edited.origin).flatten().unwrap_or_default();
            (edited.held, edited.unsettled) = (held, unsettled);
        }
        Ok(())
    }

    /// Applies the saves that may still be waiting.
    async fn settle(&mut self, shared: &Transactions, deadline: Instant) -> Result<(), ApiError> {
        let waiting = self.zones.iter().filter(|(_, saves)| saves.as_ref().is_none_or(|it| !it.unsettled.is_empty()));
        let zones = stream::iter(Vec::from_iter(waiting.map(|(zone, _)| zone.clone())));
        let mut settled = zones.map(|zone| settle_one(shared, zone, deadline)).buffer_unordered(AT_ONCE);
        while let Some((zone, saves)) = settled.try_next().await.map_err(|Stopped| ApiError::stopping())? {
            self.zones.insert(zone, Some(saves));
        }
        Ok(())
    }
}

impl Transactions {
    /// Applies this node's saves of a zone that is about to be deleted. After the deletion, they would create it again.
    pub(super) async fn settle_before_deletion(&self, parts: &[Part]) {
        let deadline = Instant::now() + BEFORE_DELETION;
        for zone in parts.iter().filter_map(Part::deleted) {
            if timeout_at(deadline, self.files.await_saves(zone)).await.is_err() {
                return;
            }
        }
    }

    /// Waits until all complete saves of the zone's file are applied on every live member, or until one member holds
    /// the file. `silent` keeps the members that have not answered.
    pub async fn settle_everywhere(&self, zone: &Name, silent: &mut Vec<String>) -> Result<Option<HeldOn>, Stopped> {
        let node_status = self.cluster.status_handle.members().await;
        let mut settling = JoinSet::new();
        let (files, here, origin) = (self.files.clone(), node_status.name.clone(), zone.clone());
        settling.spawn(async move { files.await_saves(&origin).await.map(|held| (here, held)) });
        for member in others(&node_status) {
            silent.push(member.name.clone());
            let (members, status_handle, zone) =
                (self.cluster.members.clone(), self.cluster.status_handle.clone(), zone.clone());
            let (name, to) = (member.name.clone(), member.gossip);
            settling.spawn(async move {
                loop {
                    if let Ok(held) = members.ask(to, SettleFile(zone.clone()), REQUEST_TIMEOUT).await {
                        return Ok((name, held));
                    }
                    // It may be busy with a large file, or be down without this node having noticed yet.
                    sleep(ASK_AGAIN).await;
                    let node_status = status_handle.members().await;
                    if !others(&node_status).any(|member| member.gossip == to) {
                        return Ok((name, None));
                    }
                }
            });
        }
        while let Some(settled) = settling.join_next().await {
            // A task of this set neither panics nor is cancelled while the set is here.
            let (node, held) = settled.unwrap_or(Err(Stopped))?;
            silent.retain(|name| *name != node);
            if let Some(held) = held {
                return Ok(Some(HeldOn { node, held }));
            }
        }
        Ok(None)
    }
}

async fn settle_one(shared: &Transactions, zone: Name, deadline: Instant) -> Result<(Name, ZoneSaves), Stopped> {
    let mut silent = Vec::new();
    let saves = match timeout_at(deadline, shared.settle_everywhere(&zone, &mut silent)).await {
        Ok(held) => ZoneSaves { held: held?, unsettled: Vec::new() },
        Err(_) if silent.is_empty() => {
            ZoneSaves { held: None, unsettled: vec![shared.cluster.status_handle.last_members().name.clone()] }
        }
        Err(_) => ZoneSaves { held: None, unsettled: silent },
    };
    Ok((zone, saves))
}
