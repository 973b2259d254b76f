//! The credential audit: the creator and last use of each token, key and rule, and refused clients. Each node knows
//! only its own clients, so all members are queried.

use std::collections::BTreeMap;
use std::net::IpAddr;

use axum::Json;
use axum::extract::State;
use grapevine_configuration::access::{Credential, CredentialKind, CredentialUse, RefusedAttempts, Rule, TsigKey};
use grapevine_configuration::tables::{Author, Kind, Row};
use grapevine_configuration::users::Token;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::cluster::{ANSWER_TIME, MemberReply};
use grapevine_node::inquiry::{LastUses, ListRefusals, MemberRequest};
use serde::{Deserialize, Serialize};

use super::state::{AccessFeature, Ctx};

/// The tolerated clock skew between nodes. An earlier use belongs to a former entry with the same name.
const CLOCKS_DIFFER_MS: u64 = 60_000;

/// The author of a token, a key or a rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct MadeBy {
    /// The user or the token. Empty if the node did not know the user.
    pub who: String,
    /// The node that received the request.
    pub node: String,
    /// When, in milliseconds since 1970.
    pub at_ms: u64,
}

/// The last time at which a node accepted a token, a key or a rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LastUse {
    /// When, in milliseconds since 1970.
    pub at_ms: u64,
    /// The client's address, or the remote server's if the node itself signed a message with the key.
    pub client: IpAddr,
    /// The node.
    pub node: String,
}

/// A token, a key or a rule with its author and its last use.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct CredentialReport {
    /// The kind of credential.
    pub kind: CredentialKind,
    /// The name of the token or the key, or the text of the rule.
    pub name: String,
    /// Its creator. Absent for entries from releases that did not record it.
    pub made: Option<MadeBy>,
    /// The last use, if a member knows one.
    pub last_use: Option<LastUse>,
}

/// A member that did not respond.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct SilentMember {
    /// Its name.
    pub node: String,
    /// Why there is no answer.
    pub reason: String,
}

/// All tokens, keys and rules.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct CredentialsReport {
    /// The entries.
    pub credentials: Vec<CredentialReport>,
    /// The members whose last uses are unknown.
    pub unknown_on: Vec<SilentMember>,
}

/// Refused attempts on one node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RefusedOn {
    /// The node.
    pub node: String,
    /// The attempts.
    #[serde(flatten)]
    pub attempts: RefusedAttempts,
}

/// The refused attempts on all nodes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RefusedReport {
    /// The attempts, the newest first.
    pub refused: Vec<RefusedOn>,
    /// The members whose refused attempts are unknown.
    pub unknown_on: Vec<SilentMember>,
}

/// The last uses that the members know.
pub(crate) struct KnownUses {
    last: BTreeMap<Credential, LastUse>,
    /// The members that did not answer.
    pub(crate) silent: Vec<SilentMember>,
}

pub(crate) const CREDENTIALS: ApiRequest<(), CredentialsReport> =
    get("/v1/credentials", "The creator and the last use of each token, key and rule");

pub(crate) async fn credentials(State(shared): Ctx) -> Json<CredentialsReport> {
    let uses = shared.credential_uses().await;
    let report = |kind, name: String, made: Option<MadeBy>| {
        let last_use = uses.last(kind, &name, made.as_ref());
        CredentialReport { kind, name, made, last_use }
    };
    let configuration = shared.cluster.configuration();
    let tables = configuration.tables();
    let tokens = tables.all::<Token>().map(|row| report(CredentialKind::Token, row.key(), MadeBy::of(&row)));
    let keys = tables.all::<TsigKey>().map(|row| report(CredentialKind::Key, row.key(), MadeBy::of(&row)));
    let rules = tables.all::<Rule>().map(|row| report(CredentialKind::Rule, row.key(), MadeBy::of(&row)));
    let credentials = tokens.chain(keys).chain(rules).collect();
    Json(CredentialsReport { credentials, unknown_on: uses.silent })
}

pub(crate) const REFUSED: ApiRequest<(), RefusedReport> =
    get("/v1/access/refused", "The clients that were refused, the newest first");

pub(crate) async fn refused(State(shared): Ctx) -> Json<RefusedReport> {
    let (replies, unknown_on) = shared.ask_everybody(ListRefusals, shared.audit.refusals()).await;
    let of_node = |(node, attempts): (String, Vec<RefusedAttempts>)| {
        attempts.into_iter().map(move |attempts| RefusedOn { node: node.clone(), attempts })
    };
    let mut refused: Vec<RefusedOn> = replies.into_iter().flat_map(of_node).collect();
    refused.sort_by_key(|refused| std::cmp::Reverse(refused.attempts.last_ms));
    Json(RefusedReport { refused, unknown_on })
}

impl MadeBy {
    /// The author of the latest change of a row.
    pub(crate) fn of<K>(row: &Row<'_, K>) -> Option<MadeBy> {
        let Author { at_ms, node, who } = row.author?.clone();
        Some(MadeBy { who, node, at_ms })
    }
}

impl KnownUses {
    /// The last use of an entry since it was created.
    pub(crate) fn last(&self, kind: CredentialKind, name: &str, made: Option<&MadeBy>) -> Option<LastUse> {
        let last = self.last.get(&Credential { kind, name: name.to_owned() })?;
        let is_of_former = made.is_some_and(|made| last.at_ms + CLOCKS_DIFFER_MS < made.at_ms);
        (!is_of_former).then(|| last.clone())
    }
}

impl AccessFeature {
    /// Queries all members for when they last accepted each token, key and rule.
    pub(crate) async fn credential_uses(&self) -> KnownUses {
        let (replies, silent) = self.ask_everybody(LastUses, self.audit.uses()).await;
        let mut last = BTreeMap::<Credential, LastUse>::new();
        for (node, uses) in replies {
            for CredentialUse { credential, at_ms, client } in uses {
                let is_newer = last.get(&credential).is_none_or(|known| known.at_ms < at_ms);
                if is_newer {
                    last.insert(credential, LastUse { at_ms, client, node: node.clone() });
                }
            }
        }
        KnownUses { last, silent }
    }

    /// The responses of all members, this node included, and the members that are down or did not respond.
    async fn ask_everybody<Q: MemberRequest>(
        &self,
        request: Q,
        own: Q::Response,
    ) -> (Vec<(String, Q::Response)>, Vec<SilentMember>) {
        let node_status = self.cluster.node_status().await;
        let mut replies = vec![(node_status.name.clone(), own)];
        let mut silent: Vec<SilentMember> = node_status
            .missing()
            .map(|member| SilentMember { node: member.name.clone(), reason: "it is down".to_owned() })
            .collect();
        for MemberReply { node, reply, .. } in
            self.cluster.members.ask_each(&node_status, |_| request.clone(), ANSWER_TIME).await
        {
            match reply {
                Ok(reply) => replies.push((node, reply)),
                Err(error) => silent.push(SilentMember { node, reason: error.to_string() }),
            }
        }
        (replies, silent)
    }
}
