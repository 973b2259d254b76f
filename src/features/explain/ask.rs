//! Compares the answers of all members to one query.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use domain::base::Message;
use grapevine_configuration::update::read_record;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::api::{ApiError, Caller, parse_question};
use grapevine_control::cluster::MemberReply;
use grapevine_dns::master::record_to_text;
use grapevine_dns::zone::{Name, RecordType, ViewName};
use grapevine_io::resolver::{blocked_by, explained};
use grapevine_membership::report::OwnAnswer;
use grapevine_node::inquiry::{ClientQuery, LocalQuery};
use serde::{Deserialize, Serialize};

use super::state::Ctx;

/// How long a member may take. It may have to query upstreams.
const ASK_TIME: std::time::Duration = std::time::Duration::from_secs(6);

/// The answers of all live members to one query.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct AskReport {
    /// The name.
    pub name: Name,
    /// The type, such as A.
    pub rtype: String,
    /// The answers, by member.
    pub answers: Vec<MemberAnswer>,
    /// Whether all members gave the same answer.
    pub is_same: bool,
    /// The members that are down. They were not queried.
    #[serde(default)]
    pub down: Vec<String>,
    /// The client's view, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub view: Option<ViewName>,
}

/// The answer of one member.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct MemberAnswer {
    /// The member's name.
    pub node: String,
    /// The response code, such as NOERROR. `null` if there was no answer.
    pub rcode: Option<String>,
    /// Whether the answer comes from a zone of the cluster.
    pub authoritative: bool,
    /// The records of the answer section, in a fixed order.
    pub records: Vec<String>,
    /// How long the answer took on the member's machine, in microseconds.
    pub took_us: u64,
    /// Why there was no answer.
    pub error: Option<String>,
    /// The policy zone or the blocklist that blocks the name.
    #[serde(default)]
    pub blocked_by: Option<String>,
    /// Why there are no records, or stale ones, such as expired signatures.
    #[serde(default)]
    pub reason: Option<String>,
}

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct AskQuery {
    /// The record type. Default: A.
    #[serde(rename = "type")]
    rtype: Option<String>,
    /// The client that gets the answer: its address, or its name as a device or in the cluster's zones. Without it, the answer is for this
    /// machine, which may then resolve all names.
    pub(super) client: Option<String>,
}

impl AskQuery {
    pub(super) fn rtype(&self) -> Result<RecordType, ApiError> {
        let Some(text) = &self.rtype else { return Ok(RecordType::A) };
        let is_askable = |rtype: &RecordType| !rtype.is_meta() || *rtype == RecordType::ANY;
        text.parse()
            .ok()
            .filter(is_askable)
            .ok_or_else(|| ApiError::new(StatusCode::BAD_REQUEST, format!("{text:?} is not a record type")))
    }
}

pub(crate) const ASK: ApiRequest<(), AskReport> = get("/v1/ask/{name}", "The answers of all members to one query");

/// Queries every live member.
pub(crate) async fn ask(
    State(shared): Ctx,
    caller: Caller,
    Path(name): Path<String>,
    Query(query): Query<AskQuery>,
) -> Result<Json<AskReport>, ApiError> {
    let (name, rtype, client) = (parse_question(&name)?, query.rtype()?, shared.client_of(&query, &caller).await?);
    let node_status = shared.cluster.node_status().await;
    let members = &shared.cluster.members;
    let others = async {
        match client {
            None => members.ask_each(&node_status, |_| LocalQuery(name.clone(), rtype), ASK_TIME).await,
            Some(client) => {
                members.ask_each(&node_status, |_| ClientQuery(name.clone(), rtype, client), ASK_TIME).await
            }
        }
    };
    let (own, replies) = tokio::join!(shared.ask_itself(&name, rtype, client), others);
    let mut answers = vec![read(node_status.name.clone(), own)];
    answers.extend(replies.into_iter().map(|MemberReply { node, reply, .. }| {
        read(node, reply.unwrap_or_else(|error| OwnAnswer { message: Err(error.to_string()), took_us: 0 }))
    }));
    if caller.is_public_reader() && client.is_some_and(|client| client.is_unspecified()) {
        let reason = "without a token, a caller in a view gets the answers for clients outside all views and networks";
        answers
            .iter_mut()
            .filter(|it| it.rcode.as_deref() == Some("REFUSED"))
            .for_each(|it| it.reason = Some(reason.to_owned()));
    }
    answers.sort_by(|a, b| a.node.cmp(&b.node));
    let is_same = answers.array_windows().all(|[a, b]| a.is_like(b));
    let down = node_status.missing().map(|member| member.name.clone()).collect();
    let view = shared.zones_for(client).view().cloned();
    Ok(Json(AskReport { name, rtype: rtype.to_string(), answers, is_same, down, view }))
}

impl MemberAnswer {
    /// Whether a client could not tell the two answers apart. The TTLs of cached answers count down.
    fn is_like(&self, other: &MemberAnswer) -> bool {
        if self.authoritative && other.authoritative {
            return self.rcode == other.rcode && self.records == other.records;
        }
        let without_ttl = |answer: &MemberAnswer| {
            let parts = answer.records.iter().map(|record| {
                let mut words = record.splitn(3, ' ').map(str::to_owned);
                (words.next(), words.nth(1))
            });
            parts.collect::<BTreeSet<_>>()
        };
        self.rcode == other.rcode && without_ttl(self) == without_ttl(other)
    }
}

pub(super) fn read(node: String, answer: OwnAnswer) -> MemberAnswer {
    let took_us = answer.took_us;
    let failed = |error| MemberAnswer { node: node.clone(), took_us, error: Some(error), ..MemberAnswer::default() };
    let message = match answer.message {
        Ok(message) => message,
        Err(reason) => return failed(reason),
    };
    let Ok(message) = Message::from_slice(&message) else { return failed("the answer is malformed".to_owned()) };
    let Ok(section) = message.answer() else { return failed("the answer is malformed".to_owned()) };
    let mut records: Vec<String> =
        section.filter_map(|record| read_record(&record.ok()?)).map(|record| record_to_text(&record)).collect();
    records.sort();
    let header = message.header();
    MemberAnswer {
        node,
        rcode: Some(header.rcode().to_string()),
        authoritative: header.aa(),
        records,
        took_us,
        error: None,
        blocked_by: blocked_by(message),
        reason: explained(message),
    }
}
