//! Searches the query logs of the other members.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::state::QueryLogFeature;
use crate::cluster::MemberReply;
use crate::inquiry::NamedRequest;
use crate::node::NodeStatus;
use crate::querylog::{FoundQueries, QuerySearch};

/// How long a node may search. A large store on a slow disk takes a while.
pub(super) const SEARCH_TIME: Duration = Duration::from_secs(8);

/// Like [`crate::inquiry::SearchQueries`], with the answered addresses of each query.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct SearchWithAddresses(pub(super) QuerySearch);

impl NamedRequest for SearchWithAddresses {
    const WIRE_NAME: &'static str = "queries.search-with-addresses";
    type Answer = (FoundQueries, Vec<Vec<u8>>);
}

impl QueryLogFeature {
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
        let replies = members.ask_each(status, |node| SearchWithAddresses(search(node)), SEARCH_TIME).await;
        replies.into_iter().map(|it| MemberReply { node: it.node, reply: it.reply.map(join), took: it.took }).collect()
    }

    /// The answer to [`SearchWithAddresses`].
    pub(super) async fn search_with_addresses(&self, search: QuerySearch) -> Option<(FoundQueries, Vec<Vec<u8>>)> {
        let mut found = self.search_queries(search).await.ok()?;
        let addresses = found.queries.iter_mut().map(|query| std::mem::take(&mut query.addresses)).collect();
        Some((found, addresses))
    }
}
