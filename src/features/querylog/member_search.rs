//! Searches the query logs of the other members.

use std::time::Duration;

use grapevine_answering::querylog::{FoundQueries, NodeFigures, QuerySearch, TrafficDetails};
use grapevine_control::cluster::MemberReply;
use grapevine_node::inquiry::NamedRequest;
use grapevine_node::node::NodeStatus;
use serde::{Deserialize, Serialize};

use super::state::QueryLogFeature;

/// How long a node may search. A large store on a slow disk takes a while.
const SEARCH_TIME: Duration = Duration::from_secs(8);
/// The cluster level from which members are sent the rules. The release before would take them for a part of the zone's name.
const RULES_LEVEL: u8 = 9;

/// Searches a member's query log. The answered addresses of the queries follow them.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct SearchWithAddresses(pub(super) QuerySearch);

impl NamedRequest for SearchWithAddresses {
    const WIRE_NAME: &'static str = "queries.search-with-addresses";
    type Answer = (FoundQueries, Vec<Vec<u8>>);
}

/// The statistics of the queries that match a search, and the details of each interval.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct DetailedStatistics(pub(super) QuerySearch);

impl NamedRequest for DetailedStatistics {
    const WIRE_NAME: &'static str = "queries.detailed-statistics";
    type Answer = (NodeFigures, Vec<TrafficDetails>);
}

impl QueryLogFeature {
    /// The statistics of each other member, or the reason why it has sent none.
    pub(super) async fn stats_of_members(
        &self,
        status: &NodeStatus,
        search: &QuerySearch,
    ) -> Vec<MemberReply<NodeFigures>> {
        let members = &self.cluster.members;
        let replies = members.ask_each(status, |_| DetailedStatistics(search.clone()), SEARCH_TIME).await;
        map_replies(replies, |(mut figures, details)| {
            for (part, details) in figures.traffic.iter_mut().zip(details) {
                figures.sum.cache += details.cache;
                part.details = details;
            }
            figures
        })
    }

    /// The answer to [`DetailedStatistics`].
    pub(super) async fn detailed_stats(&self, search: QuerySearch) -> Option<(NodeFigures, Vec<TrafficDetails>)> {
        let figures = self.query_stats(search).await.ok()?;
        let details = figures.traffic.iter().map(|part| part.details.clone()).collect();
        Some((figures, details))
    }

    pub(super) async fn search_members(
        &self,
        status: &NodeStatus,
        search: impl Fn(&str) -> QuerySearch,
    ) -> Vec<MemberReply<FoundQueries>> {
        let members = &self.cluster.members;
        let join = |(mut found, addresses): (FoundQueries, Vec<Vec<u8>>)| {
            found.queries.iter_mut().zip(addresses).for_each(|(query, packed)| query.addresses = packed);
            found
        };
        map_replies(members.ask_each(status, |node| SearchWithAddresses(search(node)), SEARCH_TIME).await, join)
    }

    /// The answer to [`SearchWithAddresses`].
    pub(super) async fn search_with_addresses(&self, search: QuerySearch) -> Option<(FoundQueries, Vec<Vec<u8>>)> {
        let mut found = self.search_queries(search).await.ok()?;
        if self.cluster.status_handle.last_members().level < RULES_LEVEL {
            found.queries.iter_mut().for_each(|query| query.source = query.source.without_rule());
        }
        let addresses = found.queries.iter_mut().map(|query| std::mem::take(&mut query.addresses)).collect();
        Some((found, addresses))
    }
}

fn map_replies<T, U>(replies: Vec<MemberReply<T>>, convert: impl Fn(T) -> U) -> Vec<MemberReply<U>> {
    replies.into_iter().map(|it| MemberReply { node: it.node, reply: it.reply.map(&convert), took: it.took }).collect()
}
