//! Invitations for new nodes, and rotation of the cluster key on all members.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use grapevine_configuration::encryption::{KeyChange, KeyStep, KeyText};
use grapevine_configuration::tables::Trouble;
use grapevine_control::api::api_request::{ApiRequest, post, post_body};
use grapevine_control::api::{ApiError, Caller, read};
use grapevine_control::cluster::{ClusterKeysError, others};
use grapevine_io::gossip::ClusterKey;
use grapevine_io::host::spawn_blocking;
use grapevine_node::inquiry::ChangeClusterKey;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, sleep_until};

use super::state::{Ctx, EncryptionFeature};
use crate::settings::{SERVICE, addresses};

/// The maximum lifetime of an invitation.
const MAX_VALID: Duration = Duration::from_hours(24);

/// How long a member may take to write its key file.
const WRITE_TIME: Duration = Duration::from_secs(10);

/// How long re-encrypting the TSIG keys with the new key may take.
const SEAL_TIME: Duration = Duration::from_secs(45);

/// How long gossip can take to report a node that has just joined another member.
const JOIN_TIME: Duration = Duration::from_secs(2);

/// How often the TSIG keys are checked in the meantime.
const LOOK_AGAIN: Duration = Duration::from_millis(200);

/// The result of a rotation.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct KeyRotation {
    /// The members that use the new key.
    pub members: Vec<String>,
}

/// Why a step of a key rotation has not reached all members.
#[derive(Debug, thiserror::Error)]
enum RotationError {
    /// This member is down.
    #[error("{0} is down and would not get the new key: start it, or remove it with `grapevine member remove {0}`")]
    MemberDown(String),
    /// A member has refused the step, or did not answer.
    #[error("{node}: {reason}")]
    Refused { node: String, reason: String },
    /// Some secrets still have the old key.
    #[error(
        "the TSIG keys, the keys of signed zones and the URLs with passwords are not encrypted with the new key yet"
    )]
    NotResealed,
}

pub(crate) const INVITE: ApiRequest<u64, String> = post_body("/v1/invite", "Create an invitation for a new node");

/// Creates an invitation. The body is the number of seconds for which it is valid.
pub(crate) async fn invite(State(shared): Ctx, caller: Caller, body: Bytes) -> Result<Json<String>, ApiError> {
    let valid = Duration::from_secs(read(&body)?).min(MAX_VALID);
    let node_status = shared.cluster.node_status().await;
    let names: Vec<String> =
        others(&node_status).map(|member| &member.name).chain([&node_status.name]).map(ToOwned::to_owned).collect();
    let mut service = addresses(shared.cluster.configuration().settings().value(SERVICE).as_deref());
    // The report is empty until this node takes part, some seconds after its start.
    service.extend(shared.service_address.service.report.borrow().addresses.iter().map(|state| state.address));
    let service = Vec::from_iter(BTreeSet::from_iter(service.iter().map(ToString::to_string)));
    let invitation = shared.keys.invite(valid, &names, &service, caller.credential());
    invitation.map(Json).map_err(|error| refused(error.to_string()))
}

pub(crate) const ROTATE_KEY: ApiRequest<(), KeyRotation> =
    post("/v1/keys/rotate", "Rotate the cluster key").longer_by(60);

/// Rotates the cluster key on all members. First all accept the new key, then all encrypt with it, then all remove the
/// old ones, so members can communicate throughout.
pub(crate) async fn rotate(State(shared): Ctx, caller: Caller) -> Result<Json<KeyRotation>, ApiError> {
    if !shared.keys.is_secret() {
        return Err(refused(ClusterKeysError::NoKey.to_string()));
    }
    // Right after a restart, the node does not yet list the members that are down, and would lock them out.
    while shared.cluster.node_status().await.rejoining {
        sleep(LOOK_AGAIN).await;
    }
    let began = Instant::now();
    let by = shared.cluster.node_status().await.name.clone();
    let key = KeyText(ClusterKey::generate().to_base64());
    let change = |step| KeyChange { by: by.clone(), key: key.clone(), step };
    if let Err(reason) = shared.change_keys(&change(KeyStep::Accept)).await {
        let _ = shared.change_keys(&change(KeyStep::Withdraw)).await;
        return Err(refused(format!("the key stays as it was: {reason}")));
    }
    let unfinished = |reason: RotationError| {
        refused(format!(
            "{reason}; all nodes keep running, and accept the old key too: run the command again when this is solved"
        ))
    };
    shared.change_keys(&change(KeyStep::SealWith)).await.map_err(unfinished)?;
    shared.await_sealed().await.map_err(unfinished)?;
    // Once more, in case that a member has joined with the old key.
    sleep_until(began + JOIN_TIME).await;
    shared.change_keys(&change(KeyStep::SealWith)).await.map_err(unfinished)?;
    let members = shared.change_keys(&change(KeyStep::AcceptOnly)).await.map_err(unfinished)?;
    shared.transactions.record_irreversible(&caller, "cluster key rotated".to_owned()).await?;
    Ok(Json(KeyRotation { members }))
}

fn refused(reason: String) -> ApiError {
    ApiError::new(StatusCode::CONFLICT, reason)
}

impl EncryptionFeature {
    /// Changes this node's own keys.
    pub(crate) async fn change_own_keys(&self, change: KeyChange) -> Result<(), ClusterKeysError> {
        let keys = Arc::clone(&self.keys);
        spawn_blocking(move || keys.change(&change)).await.unwrap_or(Err(ClusterKeysError::Stopping))
    }

    /// Runs one step on all members, and returns their names. It fails if one of them is unreachable or refuses.
    async fn change_keys(&self, change: &KeyChange) -> Result<Vec<String>, RotationError> {
        let node_status = self.cluster.node_status().await;
        if let Some(away) = node_status.missing().next() {
            return Err(RotationError::MemberDown(away.name.clone()));
        }
        let others = self.cluster.members.ask_each(&node_status, |_| ChangeClusterKey(change.clone()), WRITE_TIME);
        let (own, replies) = tokio::join!(self.change_own_keys(change.clone()), others);
        let mut results = vec![(node_status.name.clone(), own.map_err(|error| error.to_string()))];
        results
            .extend(replies.into_iter().map(|it| (it.node, it.reply.unwrap_or_else(|error| Err(error.to_string())))));
        results.sort();
        let named = |(node, result): (String, Result<(), String>)| match result {
            Ok(()) => Ok(node),
            Err(reason) => Err(RotationError::Refused { node, reason }),
        };
        results.into_iter().map(named).collect()
    }

    /// Waits until no encrypted key needs the cluster's old key any more.
    async fn await_sealed(&self) -> Result<(), RotationError> {
        let since = Instant::now();
        while self.cluster.configuration().tables().with_trouble(Trouble::OldKey).next().is_some()
            || self.urls.has_old_seal()
        {
            if since.elapsed() > SEAL_TIME {
                return Err(RotationError::NotResealed);
            }
            sleep(LOOK_AGAIN).await;
        }
        Ok(())
    }
}
