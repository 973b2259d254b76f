//! The counters of a daemon. Their doc comments are the help texts of the metrics.

mod answers;
mod blocked;
mod own_queries;
mod upstream_times;

use std::sync::atomic::{AtomicU64, Ordering};

pub use answers::{AnswerCounts, AnswerTable, TimeHistogram};
pub use blocked::BlockedCounts;
pub use own_queries::OwnQueries;
pub use upstream_times::{UpstreamTime, UpstreamTimes};

/// A count that only grows.
#[derive(Debug, Default)]
pub struct Counter(AtomicU64);

impl Counter {
    /// Counts one.
    pub fn inc(&self) {
        self.add(1);
    }

    /// Counts `n`. It is often zero, and a write would share the memory between the cores.
    #[inline]
    pub fn add(&self, n: u64) {
        if n > 0 {
            self.0.fetch_add(n, Ordering::Relaxed);
        }
    }

    /// The count so far.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

macro_rules! counters {
    ($($(#[doc = $help:literal])+ $name:ident,)*) => {
        /// Every counter. Reading them never blocks a writer.
        #[derive(Debug, Default)]
        pub struct Metrics {
            $($(#[doc = $help])+ pub $name: Counter,)*
            /// Answers by type, code and zone.
            pub answers: AnswerCounts,
            /// Blocked names by policy zone.
            pub blocked: BlockedCounts,
            /// The node's queries to itself, which are not counted.
            pub own_queries: OwnQueries,
            /// How long upstreams take.
            pub upstream_times: UpstreamTimes,
        }

        impl Metrics {
            /// Name, help and value of each counter.
            pub fn read(&self) -> Vec<(&'static str, &'static str, u64)> {
                vec![$((stringify!($name), concat!($($help),+).trim_ascii(), self.$name.get()),)*]
            }
        }
    };
}

counters! {
    /// DNS queries received over UDP.
    queries_udp,
    /// DNS queries received over TCP.
    queries_tcp,
    /// DNS queries received over TLS.
    queries_tls,
    /// DNS queries received over QUIC.
    queries_quic,
    /// Queries over HTTPS.
    queries_https,
    /// DNS packets dropped without a response: malformed, or themselves responses.
    queries_dropped,
    /// Queries that made the lookup panic and were dropped. Each is a bug.
    answers_panicked,
    /// UDP responses withheld by rate limiting.
    responses_withheld,
    /// UDP responses sent empty with TC set by rate limiting.
    responses_slipped,
    /// UDP responses sent with TC set.
    responses_truncated,
    /// UDP responses that the system would not send: no route, a full queue or a firewall.
    responses_unsent,
    /// Queries about other zones answered from the resolver's cache.
    resolved_from_cache,
    /// Queries about other zones that waited for the answer to an identical one.
    resolved_together,
    /// Queries about other zones that another member answered.
    resolved_by_members,
    /// Queries about other zones that were sent to upstream resolvers.
    resolved_by_upstream,
    /// Queries about other zones answered with data beyond its TTL, because no upstream answered.
    resolved_stale,
    /// Queries about other zones that no upstream answered.
    resolved_failed,
    /// Queries sent to upstream resolvers, including repetitions at another one.
    upstream_queries,
    /// Queries about other zones whose owner in the shared cache was too slow or too far away, so that this node asked the
    /// upstreams itself.
    owners_passed_over,
    /// Dynamic updates executed.
    updates,
    /// Dynamic updates refused: malformed, not allowed, or with an unmet prerequisite.
    updates_refused,
    /// Signed messages with an unknown key, a wrong signature or a wrong time.
    signatures_refused,
    /// Notifications of primaries refused, because no rule allows them.
    notifications_refused,
    /// HTTP requests refused: without a token that permits them, or from a page of another site.
    http_refused,
    /// Zone transfers received from primaries outside the cluster.
    transfers_received,
    /// Zone transfers served.
    transfers,
    /// Zone transfers that sent only the difference to the client's version (IXFR).
    transfers_incremental,
    /// Zone transfers refused.
    transfers_refused,
    /// Messages sent to secondaries about changed zones (NOTIFY).
    notifies_sent,
    /// Answers of secondaries to these messages.
    notifies_answered,
    /// Changes of which a secondary could not be notified.
    notifies_unanswered,
    /// TCP and TLS connections refused or cut: over a limit, idle or too slow.
    tcp_limited,
    /// TLS connections dropped in the handshake: garbage, no version or cipher in common, or too slow.
    tls_refused,
    /// Gossip datagrams received and accepted.
    gossip_datagrams,
    /// Gossip datagrams dropped: not authentic (wrong key, wrong cluster, garbage, truncated).
    gossip_unauthentic,
    /// Gossip datagrams dropped: seen before, or too old.
    gossip_replayed,
    /// Gossip datagrams dropped and their senders told how to address this node: first contacts, and recordings of what
    /// was sent to other nodes or before a restart.
    gossip_misaddressed,
    /// Gossip messages dropped: authentic but not understood, as from another version.
    gossip_malformed,
    /// Gossip streams accepted.
    gossip_streams,
    /// Requests of members that arrived over gossip streams.
    gossip_requests,
    /// Gossip streams dropped in the handshake: wrong key, wrong cluster, garbage.
    gossip_streams_unauthentic,
    /// Edits made on this node.
    edits_local,
    /// Edits refused because they could not be stored.
    edits_refused,
    /// Batches of other nodes applied.
    batches_remote,
    /// Serials found to have stood for two contents while edits were concurrent.
    ambiguous_serials,
    /// Zone files held because of errors.
    files_held,
    /// Zone files patched with the edits of other nodes.
    files_written,
}
