//! Revocations: they apply at once on every reachable member, and the response lists the members that did not confirm
//! them.
//!
//! The metazone edit replicates like any other. But a member applies an edit only after storing it, so each is also
//! notified directly, and then refuses the credential from memory.

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use futures_util::future::join_all;
use grapevine_configuration::access::{EndedSessions, Removal, Revocations};
use grapevine_configuration::blocking::ChangeRefused;
use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange};
use grapevine_configuration::tables::TableError;
use grapevine_control::api::{ApiError, Caller};
use grapevine_control::cluster::jobs::Job;
use grapevine_control::cluster::{CommandFailed, others};
use grapevine_control::transaction::Confirmation;
use grapevine_io::host::wall_ms;
use grapevine_node::inquiry::{ApplyRevocations, StoreRemoval};
use grapevine_node::node::{CommandError, MemberStatus, NodeStatus, Part};
use grapevine_replication::{EditOrigin, EditSource};
use tokio::time::{Instant, sleep, timeout};

use super::state::AccessFeature;

/// How long this node's disk may take before another member is asked to store a revocation.
const DISK_TIME: Duration = Duration::from_secs(10);
/// How long a member may take to confirm.
const CONFIRM_TIME: Duration = Duration::from_secs(3);
/// How long a member waits for the stored edit. A user with a new scope then never lacks an entry on a healthy node.
const STORE_TIME: Duration = Duration::from_millis(500);
/// The pause before a member, or this node's metazone, is checked again.
const AGAIN: Duration = Duration::from_millis(20);
/// The pause between two attempts to store logouts.
const LOGOUT_PAUSE: Duration = Duration::from_secs(5);

impl AccessFeature {
    /// Makes a change that can revoke credentials or sessions.
    pub(crate) async fn revoke(&self, change: EntryChange, caller: &Caller) -> Result<Confirmation, ApiError> {
        let mut revocations = change.revocations(&self.cluster.zones.load());
        let Some(removal) = change.as_removal() else {
            self.transactions.commit_config(caller, change, None).await?;
            return Ok(self.confirm(revocations).await);
        };
        // This node's disk may be slow. But a user with a new entry should not lack one meanwhile.
        if !matches!(removal, Removal::UserEntry { .. }) {
            self.cluster.zones.revoke(&revocations);
        }
        let mut storing = pin!(timeout(DISK_TIME, self.transactions.commit_config(caller, change, None)));
        let stored = match timeout(STORE_TIME, &mut storing).await {
            Ok(stored) => stored,
            // The other members must not wait for a slow disk or a long edit either.
            Err(_) => tokio::join!(storing, self.confirm(revocations.clone())).0,
        };
        let refusal = match stored {
            Ok(Ok(_)) => return Ok(self.confirm(revocations).await),
            Ok(Err(refusal)) => refusal,
            Err(_) => {
                let message = format!("this node has not stored the revocation within {} s", DISK_TIME.as_secs());
                ApiError::new(StatusCode::GATEWAY_TIMEOUT, message)
            }
        };
        // A node with a full disk does not know newer credentials.
        let is_unknown = refusal.status() == StatusCode::NOT_FOUND;
        if is_unknown && (!revocations.is_empty() || others(&*self.quick_status().await).all(|member| member.in_sync)) {
            return Err(refusal);
        }
        let is_logout = matches!(removal, Removal::Sessions(_));
        let stored = self.store_elsewhere(removal, caller).await;
        let is_stored = stored.is_some();
        revocations.extend(stored.unwrap_or_default());
        if revocations.is_empty() {
            return Err(refusal);
        }
        let confirmation = self.confirm(revocations).await;
        if is_stored {
            return Ok(confirmation);
        }
        let remedy =
            if is_logout { "they store it when they can" } else { "repeat the request when a node can store it" };
        let except = confirmation.unconfirmed().map_or_default(|names| format!(" except {names}"));
        Err(refusal.and(&format!(
            "no other node could store it either. All nodes{except} refuse the credential until they restart; {remedy}"
        )))
    }

    /// Delegates the change of an entry that this node lacks, for example because its disk is full, to another member.
    /// `None` if no member made it.
    pub(crate) async fn revoke_elsewhere(&self, removal: Removal, caller: &Caller) -> Option<Confirmation> {
        let revocations = self.store_elsewhere(removal, caller).await?;
        Some(self.confirm(revocations).await)
    }

    /// Applies revocations on this node, and notifies all other members.
    pub(crate) async fn confirm(&self, revocations: Revocations) -> Confirmation {
        if revocations.is_empty() {
            return Confirmation::default();
        }
        self.cluster.zones.revoke(&revocations);
        let mut node_status = self.quick_status().await;
        // A node that has just restarted does not know its members yet.
        let deadline = Instant::now() + CONFIRM_TIME;
        while node_status.rejoining && Instant::now() < deadline {
            sleep(5 * AGAIN).await;
            node_status = self.quick_status().await;
        }
        let asked =
            others(&node_status).map(|member| timeout(CONFIRM_TIME, self.confirmed_in_time(member, &revocations)));
        let replies = others(&node_status).zip(join_all(asked).await);
        let mut pending: Vec<String> =
            replies.filter(|(_, reply)| reply.is_err()).map(|(member, _)| member.name.clone()).collect();
        if !self.would_remember(&revocations).await {
            pending.push(node_status.name.clone());
        }
        let down = node_status.missing().map(|member| member.name.clone()).collect();
        let confirmation = Confirmation { confirmed: 1 + others(&node_status).count() - pending.len(), pending, down };
        if let Some(members) = confirmation.unconfirmed() {
            tracing::warn!(
                members,
                "these members have not confirmed a revocation, and apply it when they are reachable"
            );
        }
        confirmation
    }

    /// The current status, or the last one if the node is in a long step.
    async fn quick_status(&self) -> Arc<NodeStatus> {
        timeout(STORE_TIME, self.cluster.status_handle.members())
            .await
            .unwrap_or_else(|_| self.cluster.status_handle.last_members())
    }

    /// Repeats the request until the member confirms. The attempts overlap, because a long step can begin on either node
    /// while a request is under way.
    async fn confirmed_in_time(&self, member: &MemberStatus, revocations: &Revocations) {
        let attempt = |number: u32| async move {
            sleep(CONFIRM_TIME / 3 * number).await;
            let request = ApplyRevocations(revocations.clone());
            while self.cluster.members.ask_urgently(member.gossip, request.clone(), CONFIRM_TIME).await.is_err() {
                sleep(10 * AGAIN).await;
            }
        };
        tokio::select! {
            () = attempt(0) => {}
            () = attempt(1) => {}
            () = attempt(2) => {}
        }
    }

    /// Asks one member after another to store a revocation. Returns the resulting revocations in that member's metazone.
    async fn store_elsewhere(&self, removal: Removal, caller: &Caller) -> Option<Revocations> {
        /// Further members would take longer than a client waits.
        const MAX_TRIED: usize = 5;
        let node_status = self.quick_status().await;
        let request = StoreRemoval(removal, caller.who().to_owned());
        let mut members: Vec<&MemberStatus> = others(&node_status).collect();
        members.sort_by_key(|member| !member.in_sync);
        for member in members.into_iter().take(MAX_TRIED) {
            let reply = self.cluster.members.ask_urgently(member.gossip, request.clone(), CONFIRM_TIME).await;
            if let Ok(Ok(revocations)) = reply {
                if !revocations.is_empty() {
                    tracing::warn!(member = member.name, "this node cannot store a revocation, so another member has");
                }
                return Some(revocations);
            }
        }
        None
    }
}

/// Stores the logouts that this node has only in memory. Unlike other revocations, nobody can repeat them.
pub(super) struct LogoutJob(pub(super) Arc<AccessFeature>);

impl Job for LogoutJob {
    type Key = ();
    /// The logouts that were not stored at the last run. Newer ones are usually on their way to the disk.
    type State = BTreeSet<EndedSessions>;
    type Error = RemovalFailed;

    const NAME: &'static str = "logout storage";
    /// The node reports a disk that fails.
    const HAS_OWN_NOTICE: bool = true;

    fn keys(&self, _: &ClusterSnapshot) -> Vec<()> {
        vec![()]
    }

    async fn run(&self, (): &(), before: &mut Self::State) -> Result<Duration, RemovalFailed> {
        let now = self.0.cluster.zones.load().state().revoked().sessions.clone();
        let waiting = &*before & &now;
        *before = now;
        for ended in waiting {
            let user = ended.user.clone();
            self.0.store_removal(Removal::Sessions(ended), user).await?;
        }
        Ok(LOGOUT_PAUSE)
    }

    fn retry_after(_: &Self::State) -> Option<Duration> {
        Some(LOGOUT_PAUSE)
    }
}

/// Why a revocation was not stored.
#[derive(Debug, thiserror::Error)]
pub(super) enum RemovalFailed {
    #[error("it is not understood")]
    Unknown,
    #[error(transparent)]
    Command(#[from] CommandFailed),
}

impl AccessFeature {
    /// Applies the revocations of another member.
    pub(crate) async fn apply_revocations(&self, revocations: &Revocations) -> bool {
        let end = Instant::now() + STORE_TIME;
        while Instant::now() < end && !revocations.pending(self.cluster.zones.load().state().tables()).is_empty() {
            sleep(AGAIN).await;
        }
        self.cluster.zones.revoke(revocations);
        self.would_remember(revocations).await
    }

    /// False if the disk refuses the revocations, so that this node would accept the credentials again after a restart.
    async fn would_remember(&self, revocations: &Revocations) -> bool {
        let is_stored = revocations.pending(self.cluster.zones.load().state().tables()).is_empty();
        is_stored || self.quick_status().await.disk_fault.is_none()
    }

    /// Stores a revocation for another member.
    pub(super) async fn store_removal(&self, removal: Removal, who: String) -> Result<Revocations, RemovalFailed> {
        let change = EntryChange::of_removal(removal, self.cluster.configuration().tables(), wall_ms() / 1000)
            .ok_or(RemovalFailed::Unknown)?;
        let revocations = change.revocations(&self.cluster.zones.load());
        let source = EditSource { who, ..EditSource::new(EditOrigin::Api) };
        match self.cluster.execute(Part::from(change).into_command(source)).await {
            // It was removed earlier, which the other member could not store either.
            Ok(_)
            | Err(CommandFailed::Refused(CommandError::Decision(ChangeRefused::Table(TableError::Missing(_))))) => {
                Ok(revocations)
            }
            Err(error) => Err(error.into()),
        }
    }
}
