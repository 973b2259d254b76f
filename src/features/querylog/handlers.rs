//! Handlers for the query log and its statistics, merged from all nodes.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use domain::base::iana::Rcode;
use grapevine_answering::querylog::{
    AnswerSource, AskingClient, CacheCounts, DROPPED, FoundQueries, GapCause, KeptQuery, KeptSpan, Modification,
    NodeFigures, QueryGap, QuerySearch, WantedAnswers, WantedNames, unpack_addresses,
};
use grapevine_control::api::ApiError;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::cluster::{MemberReply, blocking};
use grapevine_dns::text::{QueryNameError, asked_name};
use grapevine_dns::zone::{Name, ViewName};
use grapevine_io::host::wall_ms;
use grapevine_membership::swim::MemberState;
use grapevine_node::node::{MemberStatus, NodeStatus};
use serde::{Deserialize, Serialize};

use super::reasons::{AnswerCause, PastRule, rule_note};
use super::state::{Ctx, QueryLogFeature};
use super::traffic::{TrafficPart, intervals};
use crate::devices::DeviceNames;
use crate::explain::PresentReason;

/// The default number of queries in a response.
const USUAL_LIMIT: u32 = 100;
const MAX_LIMIT: u32 = 1000;
/// The number of names and clients in statistics.
const TOP: usize = 20;
/// The clock skew that users notice in a list.
const CLOCK_DIFFERENCE_MS: u64 = 2000;

/// The filter for the statistics.
#[derive(Clone, Debug, Default, Deserialize, schemars::JsonSchema)]
pub(crate) struct FiguresQuery {
    /// A name and its subdomains, or, without a dot, a substring of names.
    name: Option<String>,
    /// A device, an address or a network.
    client: Option<String>,
    /// `answered`, `blocked`, `errors` or `slow`.
    answers: Option<String>,
    /// Only queries at this time or later, in milliseconds since 1970. Default: one hour ago.
    from: Option<u64>,
    /// Only queries before this time.
    until: Option<u64>,
    /// The least length of an interval in `traffic`, in milliseconds.
    interval: Option<u64>,
}

/// The filter for the query log.
#[derive(Clone, Debug, Default, Deserialize, schemars::JsonSchema)]
pub(crate) struct QueriesQuery {
    /// A name and its subdomains, or, without a dot, a substring of names.
    name: Option<String>,
    /// A device, an address or a network.
    client: Option<String>,
    /// `answered`, `blocked`, `errors` or `slow`.
    answers: Option<String>,
    /// Only queries at this time or later, in milliseconds since 1970.
    from: Option<u64>,
    /// Only queries before this time.
    until: Option<u64>,
    /// The number of queries, up to 1000.
    limit: Option<u32>,
    /// `newest` of an earlier response: only queries after it.
    after: Option<String>,
}

/// The query log of all nodes.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct QueriesReport {
    /// The queries, the newest first.
    pub queries: Vec<QueryLine>,
    /// `until` for the queries before these. `null` if there are none.
    pub older: Option<u64>,
    /// `after` for the queries that come later.
    pub newest: String,
    /// The log coverage of each node.
    pub nodes: Vec<KeptOnNode>,
}

/// One query, or several equal ones in a row.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct QueryLine {
    /// The time, in milliseconds since 1970. For several queries, that of the last one.
    pub at_ms: u64,
    /// The number of queries.
    pub count: u64,
    /// The client's address. `null` if it is not logged.
    pub client: Option<IpAddr>,
    /// The name of its device, if it has one.
    pub device: Option<String>,
    /// The queried name.
    pub name: String,
    /// The same in Unicode, if it is an international name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unicode_name: Option<String>,
    /// The type, such as A.
    pub rtype: String,
    /// The response code, such as NOERROR. DROPPED if a policy zone has dropped the query.
    pub rcode: String,
    /// Where the answer came from: `own`, `cache`, `upstream`, `blocked`, or `none` if there was none.
    pub from: String,
    /// The source in detail: the upstream's address, the list that blocks the name, or the error.
    pub source: String,
    /// The same as data.
    #[serde(default)]
    pub cause: AnswerCause,
    /// The rule of that time, if one has blocked or rewritten the answer. Entries from before release 0.3.0 have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<PastRule>,
    /// Up to eight addresses of the answer to an A or AAAA query, sorted.
    #[serde(default)]
    pub addresses: Vec<IpAddr>,
    /// The client's view, if the node answered from its own zones or local names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub view: Option<ViewName>,
    /// The reason for the answer at that time, and after "now" the reason that `explain` gives today.
    pub why: String,
    /// How long the answer took, in microseconds.
    pub took_us: u64,
    /// The node that answered.
    pub node: String,
}

/// The coverage of a node's query log.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct KeptOnNode {
    /// The node.
    pub node: String,
    /// The time since which its log is complete, in milliseconds since 1970. `null` if it logs no queries.
    pub since_ms: Option<u64>,
    /// Why its queries are not in the response, or what is wrong with them.
    pub problem: Option<String>,
    /// The gaps since then.
    pub missing: Vec<MissingQueries>,
}

/// Queries that were not logged.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct MissingQueries {
    /// The time of the first one, in milliseconds since 1970.
    pub from_ms: u64,
    /// The time of the last one.
    pub until_ms: u64,
    /// Their number.
    pub queries: u64,
    /// The reason.
    pub reason: String,
}

/// Statistics of the queries of all nodes.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct FiguresReport {
    /// The number of queries.
    pub queries: u64,
    /// The number of blocked queries.
    pub blocked: u64,
    /// The number of errors, such as SERVFAIL. NXDOMAIN is not an error.
    pub errors: u64,
    /// The use of the cache. `null` during a rolling upgrade.
    #[serde(default)]
    pub cache: Option<CacheCounts>,
    /// The median latency, in microseconds.
    pub half_us: Option<u64>,
    /// The 99th percentile of the latency.
    pub most_us: Option<u64>,
    /// The most frequent names.
    pub names: Vec<NameCount>,
    /// The most frequent blocked names.
    pub blocked_names: Vec<NameCount>,
    /// The query types.
    pub types: Vec<NameCount>,
    /// The busiest clients.
    pub clients: Vec<ClientCount>,
    /// The upstreams.
    pub upstreams: Vec<UpstreamCount>,
    /// The number of queries per interval, oldest first.
    pub traffic: Vec<TrafficPart>,
    /// The log coverage of each node.
    pub nodes: Vec<KeptOnNode>,
}

/// The query count of a name or a type.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct NameCount {
    /// The name or the type.
    pub name: String,
    /// The same in Unicode, if it is an international name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unicode_name: Option<String>,
    /// The number of queries.
    pub queries: u64,
}

impl NameCount {
    pub(super) fn new(name: String, queries: u64) -> NameCount {
        NameCount { unicode_name: in_unicode(&name), name, queries }
    }
}

/// The query count of a client.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ClientCount {
    /// Its address. `null` if it is not logged.
    pub client: Option<IpAddr>,
    /// The name of its device, if it has one.
    pub device: Option<String>,
    /// The number of queries.
    pub queries: u64,
}

/// The answers of one upstream.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct UpstreamCount {
    /// Its address.
    pub address: String,
    /// The number of queries sent to it.
    pub asked: u64,
    /// The number of queries without a usable answer.
    pub failed: u64,
    /// Its median latency, in microseconds.
    pub half_us: Option<u64>,
    /// The 99th percentile of its latency.
    pub most_us: Option<u64>,
}

pub(crate) const QUERIES: ApiRequest<(), QueriesReport> =
    get("/v1/queries", "The query log of all nodes, the newest query first");

pub(crate) async fn queries(
    State(shared): Ctx,
    Query(query): Query<QueriesQuery>,
) -> Result<Json<QueriesReport>, ApiError> {
    let wrong = |_| ApiError::new(StatusCode::BAD_REQUEST, "`after` is not the `newest` of an earlier answer");
    let after = query.after.as_deref().map(serde_json::from_str::<BTreeMap<String, u64>>).transpose().map_err(wrong)?;
    let limit = query.limit.unwrap_or(USUAL_LIMIT).clamp(1, MAX_LIMIT);
    let QueriesQuery { name, client, answers, from, until, .. } = query;
    shared.devices.prepare_filter(client.as_deref()).await;
    let wanted = shared.query_search(&FiguresQuery { name, client, answers, from, until, interval: None })?;
    let wanted = QuerySearch { limit, is_settled: after.is_some(), ..wanted };
    let node_status = shared.cluster.node_status().await;
    check_level(&wanted, &node_status)?;
    // A node that no earlier poll has reached begins at the time of the last one.
    let latest = after.as_ref().and_then(|after| after.values().max().copied());
    let search = |node: &str| {
        let after = after.as_ref().and_then(|after| after.get(node).copied()).or(latest);
        QuerySearch { from_ms: wanted.from_ms.max(after.unwrap_or_default()), ..wanted.clone() }
    };
    let (own, others) =
        tokio::join!(shared.search_queries(search(&node_status.name)), shared.search_members(&node_status, search));
    let mut nodes = absent(&node_status);
    // A node that does not respond keeps its position.
    let (mut found, mut newest) = (Vec::new(), after.clone().unwrap_or_default());
    let own = MemberReply { node: node_status.name.clone(), reply: Ok(own?), took: Duration::ZERO };
    for MemberReply { node, reply, took } in [own].into_iter().chain(others) {
        match reply {
            Ok(FoundQueries { queries, until_ms, kept }) => {
                newest.insert(node.clone(), until_ms);
                nodes.push(kept_on(&node, kept, took));
                found.extend(queries.into_iter().map(|query| (query, node.clone())));
            }
            Err(error) => nodes.push(unheard(node, error.to_string())),
        }
    }
    found.sort_by(|(a, at_a), (b, at_b)| b.at_ms.cmp(&a.at_ms).then_with(|| at_a.cmp(at_b)));
    let last = found.get(limit as usize - 1).map(|(query, _)| query.at_ms);
    if let Some(last) = last {
        found.retain(|(query, _)| query.at_ms >= last);
    }
    let names = shared.devices.device_names(found.iter().filter_map(|(it, _)| it.client.address).collect()).await;
    let queries =
        together(found).into_iter().map(|(query, count, node)| shared.line(query, count, node, &names)).collect();
    let newest = serde_json::to_string(&newest).expect("its keys are texts");
    nodes.sort_by(|a, b| a.node.cmp(&b.node));
    Ok(Json(QueriesReport { queries, older: last, newest, nodes }))
}

pub(crate) const FIGURES: ApiRequest<(), FiguresReport> =
    get("/v1/figures", "Query statistics of all nodes, with the most frequent names and clients");

pub(crate) async fn figures(
    State(shared): Ctx,
    Query(query): Query<FiguresQuery>,
) -> Result<Json<FiguresReport>, ApiError> {
    const HOUR_MS: u64 = 3_600_000;
    shared.devices.prepare_filter(query.client.as_deref()).await;
    let mut wanted = shared.query_search(&query)?;
    if query.from.is_none() {
        wanted.from_ms = wanted.until_ms.min(wall_ms()).saturating_sub(HOUR_MS);
    }
    let node_status = shared.cluster.node_status().await;
    check_level(&wanted, &node_status)?;
    let (own, others) =
        tokio::join!(shared.query_stats(wanted.clone()), shared.stats_of_members(&node_status, &wanted));
    let NodeFigures { mut sum, mut traffic, kept } = own?;
    let mut nodes = absent(&node_status);
    nodes.push(kept_on(&node_status.name, kept, Duration::ZERO));
    for MemberReply { node, reply, took } in others {
        match reply.map_err(|error| error.to_string()) {
            Ok(NodeFigures { sum: other, traffic: parts, kept }) => {
                sum.merge(&other);
                traffic.extend(parts);
                nodes.push(kept_on(&node, kept, took));
            }
            Err(problem) => nodes.push(unheard(node, problem)),
        }
    }
    nodes.sort_by(|a, b| a.node.cmp(&b.node));
    let names = shared.devices.device_names(sum.clients.iter().filter_map(|(it, _)| it.address).collect()).await;
    let name_count = |(name, queries): &(Name, u64)| NameCount::new(shown(name), *queries);
    let client_count = |(client, queries): &(AskingClient, u64)| ClientCount {
        client: client.address,
        device: names.of(client).map(str::to_owned),
        queries: *queries,
    };
    let mut upstreams = Vec::from_iter(sum.upstreams.iter().map(|(address, figures)| UpstreamCount {
        address: address.to_string(),
        asked: figures.asked,
        failed: figures.failed,
        half_us: figures.took.within(0.5),
        most_us: figures.took.within(0.99),
    }));
    let types = sum.types.iter().map(|(rtype, queries)| NameCount::new(rtype.to_string(), *queries));
    upstreams.sort_by_key(|upstream| std::cmp::Reverse(upstream.asked));
    Ok(Json(FiguresReport {
        queries: sum.queries,
        blocked: sum.blocked,
        errors: sum.errors,
        half_us: sum.took.within(0.5),
        most_us: sum.took.within(0.99),
        names: sum.names.iter().take(TOP).map(name_count).collect(),
        blocked_names: sum.blocked_names.iter().take(TOP).map(name_count).collect(),
        types: types.collect(),
        clients: together_by_device(sum.clients.iter().map(client_count)),
        upstreams,
        cache: Some(sum.cache),
        traffic: intervals(&traffic, query.interval.unwrap_or_default()),
        nodes,
    }))
}

/// The busiest clients. A device with several addresses counts as one.
fn together_by_device(all: impl Iterator<Item = ClientCount>) -> Vec<ClientCount> {
    let mut clients: Vec<ClientCount> = Vec::new();
    for client in all {
        let is_same = |other: &&mut ClientCount| client.device.is_some() && other.device == client.device;
        match clients.iter_mut().find(is_same) {
            Some(other) => other.queries += client.queries,
            None => clients.push(client),
        }
    }
    clients.sort_by_key(|client| std::cmp::Reverse(client.queries));
    clients.truncate(TOP);
    clients
}

fn wanted_answers(text: Option<&str>) -> Result<WantedAnswers, FilterError> {
    match text {
        None | Some("all") => Ok(WantedAnswers::All),
        Some("answered") => Ok(WantedAnswers::Answered),
        Some("blocked") => Ok(WantedAnswers::Blocked),
        Some("errors") => Ok(WantedAnswers::Errors),
        Some("slow") => Ok(WantedAnswers::Slow),
        Some(other) => Err(FilterError::Answers(other.to_owned())),
    }
}

/// Refuses a filter that some members could not decode.
fn check_level(search: &QuerySearch, node_status: &NodeStatus) -> Result<(), ApiError> {
    const ANSWERED_LEVEL: u8 = 9;
    if search.answers == WantedAnswers::Answered && node_status.level < ANSWERED_LEVEL {
        return Err(ApiError::new(StatusCode::CONFLICT, "upgrade all members before you filter for answered queries"));
    }
    Ok(())
}

/// Why a filter for the query log is invalid.
#[derive(Debug, thiserror::Error)]
enum FilterError {
    #[error("{0:?} is not all, answered, blocked, errors or slow")]
    Answers(String),
    #[error(transparent)]
    Name(QueryNameError),
}

/// Parses a name filter: a single word matches as a substring.
fn wanted_names(text: &str) -> Result<WantedNames, FilterError> {
    let text = text.trim();
    let word = if text.is_ascii() { text.to_ascii_lowercase() } else { idna::domain_to_unicode(text).0 };
    if !word.contains(['.', '/', ':', '\\']) {
        return Ok(WantedNames::With(word.into_bytes()));
    }
    asked_name(text).map(WantedNames::Below).map_err(FilterError::Name)
}

/// The members whose query logs cannot be requested.
fn absent(node_status: &NodeStatus) -> Vec<KeptOnNode> {
    let others = node_status.members.iter().filter(|member| !member.is_forgotten());
    let problem = |member: &MemberStatus| match member.state {
        MemberState::Down => Some("it is down"),
        MemberState::Left => Some("it was stopped"),
        MemberState::Alive | MemberState::Suspect => None,
    };
    others.filter_map(|member| Some(unheard(member.name.clone(), problem(member)?.to_owned()))).collect()
}

fn unheard(node: String, problem: String) -> KeptOnNode {
    KeptOnNode { node, problem: Some(problem), ..KeptOnNode::default() }
}

/// Describes a node's log coverage. The time that its response took does not count as clock skew.
fn kept_on(node: &str, kept: KeptSpan, took: Duration) -> KeptOnNode {
    let now_ms = wall_ms();
    let (before, after) = (now_ms.saturating_sub(took.as_millis() as u64), now_ms);
    let clock = if kept.now_ms + CLOCK_DIFFERENCE_MS < before {
        Some(format!("its clock is {} s behind, so its queries seem older", (before - kept.now_ms) / 1000))
    } else if kept.now_ms > after + CLOCK_DIFFERENCE_MS {
        Some(format!("its clock is {} s ahead, so its queries seem newer", (kept.now_ms - after) / 1000))
    } else {
        None
    };
    let disk = kept.problem.map(|problem| format!("it cannot write its queries to the disk: {problem}"));
    let problems: Vec<String> = disk.into_iter().chain(clock).collect();
    let missing = kept.gaps.into_iter().map(|QueryGap { from_ms, until_ms, queries, cause }| {
        let reason = match cause {
            GapCause::TooFast => "they came faster than the node could log them".to_owned(),
            GapCause::Disk(problem) => format!("writing to disk failed: {problem}"),
            GapCause::Flood(AskingClient { address: Some(address), .. }) => {
                format!("{address} sent so many queries that those of other clients were dropped")
            }
            GapCause::Flood(_) => "one client sent so many queries that those of other clients were dropped".to_owned(),
        };
        MissingQueries { from_ms, until_ms, queries, reason }
    });
    KeptOnNode {
        node: node.to_owned(),
        since_ms: kept.since_ms,
        problem: (!problems.is_empty()).then(|| problems.join("; ")),
        missing: missing.collect(),
    }
}

/// Collapses consecutive equal queries into one line. Clients query several types of a name at once, so a few others
/// may lie between them.
fn together(found: Vec<(KeptQuery, String)>) -> Vec<(KeptQuery, u64, String)> {
    const BETWEEN: usize = 4;
    let mut lines: Vec<(KeptQuery, u64, String)> = Vec::new();
    for (query, node) in found {
        let begin = lines.len().saturating_sub(BETWEEN);
        let is_equal = |(other, _, at): &&mut (KeptQuery, u64, String)| {
            *at == node
                && (&other.name, other.rtype, other.rcode) == (&query.name, query.rtype, query.rcode)
                && (&other.client, &other.source, &other.addresses) == (&query.client, &query.source, &query.addresses)
        };
        match lines[begin..].iter_mut().find(is_equal) {
            Some((other, count, _)) => {
                *count += u64::from(query.count);
                other.took_us = other.took_us.max(query.took_us);
            }
            None => lines.push((query.clone(), query.count.into(), node)),
        }
    }
    lines
}

/// A name without its trailing dot.
fn shown(name: &Name) -> String {
    let text = name.to_string();
    if text == "." { text } else { text.trim_end_matches('.').to_owned() }
}

/// An international name in Unicode, if it is valid.
fn in_unicode(name: &str) -> Option<String> {
    let (decoded, result) = name.contains("xn--").then(|| idna::domain_to_unicode(name))?;
    result.ok().map(|()| decoded)
}

impl QueryLogFeature {
    /// Converts a request's filter to a search.
    fn query_search(&self, query: &FiguresQuery) -> Result<QuerySearch, ApiError> {
        let wrong = |error: FilterError| ApiError::new(StatusCode::BAD_REQUEST, error.to_string());
        let name = query.name.as_deref().filter(|name| !name.trim().is_empty());
        Ok(QuerySearch {
            names: name.map(wanted_names).transpose().map_err(wrong)?,
            clients: query.client.as_deref().map(|client| self.devices.wanted_clients(client)).transpose()?,
            answers: wanted_answers(query.answers.as_deref()).map_err(wrong)?,
            from_ms: query.from.unwrap_or_default(),
            until_ms: query.until.unwrap_or(u64::MAX),
            ..QuerySearch::default()
        })
    }

    fn line(&self, query: KeptQuery, count: u64, node: String, names: &DeviceNames) -> QueryLine {
        let from = match &query.source {
            AnswerSource::Own | AnswerSource::View(_) => "own",
            AnswerSource::Cache => "cache",
            AnswerSource::Upstream(_) => "upstream",
            AnswerSource::Blocked(_) => "blocked",
            source @ AnswerSource::Explained(_) => match Modification::of(source) {
                None => "none",
                Some(Modification::Stale) => "cache",
                Some(Modification::UpstreamFilter) => "upstream",
                Some(_) => "own",
            },
        };
        QueryLine {
            at_ms: query.at_ms,
            count,
            client: query.client.address,
            device: names.of(&query.client).map(str::to_owned),
            name: shown(&query.name),
            unicode_name: in_unicode(&shown(&query.name)),
            rtype: query.rtype.to_string(),
            rcode: match query.rcode {
                DROPPED => "DROPPED".to_owned(),
                rcode => Rcode::masked_from_int(rcode).to_string(),
            },
            from: from.to_owned(),
            source: match &query.source {
                AnswerSource::Own if query.rcode == Rcode::REFUSED.to_int() => "refused".to_owned(),
                source => source.to_string(),
            },
            view: if let AnswerSource::View(view) = &query.source { Some(view.clone()) } else { None },
            cause: AnswerCause::of(&query),
            rule: PastRule::of(&query),
            addresses: unpack_addresses(&query.addresses, query.rtype),
            why: self.why(&query),
            took_us: query.took_us,
            node,
        }
    }

    fn why(&self, query: &KeptQuery) -> String {
        if let AnswerSource::Explained(reason) = &query.source {
            return Modification::of(&query.source)
                .map_or_else(|| reason.to_string(), |it| super::reasons::describe(&it, &query.name));
        }
        let PresentReason { why, is_resolved } =
            self.explain.reason_now(&query.name, query.rtype, self.devices.present_address(&query.client));
        let then = match &query.source {
            source @ AnswerSource::Blocked(matched) if is_resolved => {
                return format!(
                    "{source}{} blocked it, or an alias that it leads to; `grapevine explain` shows the current result",
                    rule_note(matched)
                );
            }
            source @ AnswerSource::Blocked(matched) => format!("{source}{} blocked it", rule_note(matched)),
            AnswerSource::Cache | AnswerSource::Upstream(_) if is_resolved => return why,
            AnswerSource::Cache | AnswerSource::Upstream(_) => "it was resolved".to_owned(),
            _ if query.rcode == Rcode::REFUSED.to_int() => "it was refused".to_owned(),
            _ => "the node answered it".to_owned(),
        };
        format!("{then}; now, {why}")
    }

    pub(crate) async fn search_queries(&self, search: QuerySearch) -> Result<FoundQueries, ApiError> {
        let store = self.queries.clone();
        blocking(move || store.search(&search)).await
    }

    pub(crate) async fn query_stats(&self, search: QuerySearch) -> Result<NodeFigures, ApiError> {
        let store = self.queries.clone();
        blocking(move || store.figures(&search)).await
    }
}
