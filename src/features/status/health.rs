//! This node's report about itself, and its own answers to DNS queries, for users who ask any member.

use std::net::IpAddr;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use tokio::time::timeout;

use crate::admin::Admin;
use crate::metrics::Metrics;
use crate::report::{MemberHealth, OwnAnswer};
use crate::zone::{Name, RecordType};
use crate::{certificate, late_address};

/// A certificate that is valid for less time than this is reported. Programs such as certbot renew it 30 days before.
const CERTIFICATE_TIME: Duration = Duration::from_secs(14 * 86_400);
/// How long the node's own servers may take to answer. Names outside the zones can take as long as upstreams do.
const ANSWER_TIME: Duration = Duration::from_secs(5);

impl Admin {
    /// The node's health, for members of protocol 5.
    pub(crate) async fn health(&self) -> MemberHealth {
        let (process, node_status) = (&self.process, self.cluster.status_handle.now().await);
        MemberHealth {
            version: process.version.clone(),
            started_ms: process.started_ms,
            queries: self.queries_received(),
            dns: process.dns.clone(),
            problems: node_status.problems.clone(),
            warnings: [node_status.warnings.clone(), self.warnings()].concat(),
        }
    }

    /// The number of DNS queries since the start.
    pub(crate) fn queries_received(&self) -> u64 {
        let Metrics { queries_udp, queries_tcp, queries_tls, queries_quic, queries_https, .. } = &*self.metrics;
        [queries_udp, queries_tcp, queries_tls, queries_quic, queries_https].iter().map(|count| count.get()).sum()
    }

    /// The warnings about addresses, upstreams and the certificate.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let others = self.expiring_certificate().into_iter().chain(self.service.drain_file_problem.borrow().clone());
        [self.missing_addresses(), self.failing_upstreams(), others.collect(), self.jobs.warnings()].concat()
    }

    fn expiring_certificate(&self) -> Option<String> {
        let path = self.process.certificate.as_ref()?;
        let now = SystemTime::now().duration_since(UNIX_EPOCH).ok()?;
        let left = Duration::from_secs(certificate::expiry(path)?).checked_sub(now);
        let when = match left {
            None => "has expired".to_owned(),
            Some(left) if left < CERTIFICATE_TIME => format!("expires in {} days", left.as_secs() / 86_400),
            Some(_) => return None,
        };
        Some(format!("the certificate {} {when}; the node notices a new file by itself", path.display()))
    }

    /// The addresses on which clients do not reach the node.
    fn missing_addresses(&self) -> Vec<String> {
        let own = self.process.dns.iter().chain(&self.process.service);
        let missing = own.filter(|address| !late_address::is_here(address.ip()));
        let tell =
            |address| format!("no interface has the address of {address}; the node answers there once one has it");
        missing.map(tell).collect()
    }

    /// The domains of which no upstream resolver works.
    fn failing_upstreams(&self) -> Vec<String> {
        let Some(resolver) = self.resolver.get() else { return Vec::new() };
        if resolver.settings().is_without_system {
            let reason = "/etc/resolv.conf names no resolver except this node";
            return vec![format!("names outside the zones do not resolve: {reason}")];
        }
        let upstreams = resolver.failing();
        let by_domain = upstreams.chunk_by(|a, b| a.domain == b.domain);
        let failing = by_domain.filter_map(|upstreams| {
            let problems = upstreams.iter().map(|upstream| {
                upstream.problem.as_ref().map(|problem| format!("{} {}", upstream.address, problem.reason))
            });
            let problems = problems.collect::<Option<Vec<_>>>()?.join(", ");
            Some(match upstreams[0].domain.as_str() {
                "." if resolver.is_relayed() => {
                    format!("other members resolve for it, because its upstreams fail: {problems}")
                }
                "." => format!("names outside the zones do not resolve: {problems}"),
                domain => format!("names below {domain} do not resolve: {problems}"),
            })
        });
        failing.collect()
    }

    /// The answer of the node's own DNS server to this client, or else to the user who asks.
    pub(crate) async fn ask_itself(&self, name: &Name, rtype: RecordType, client: Option<IpAddr>) -> OwnAnswer {
        let began = Instant::now();
        let answer = timeout(ANSWER_TIME, self.answers.answer(&query(name, rtype), client)).await;
        let message = match answer {
            Ok(message) => message.ok_or_else(|| "it gives this client no answer".to_owned()),
            Err(_) => Err(format!("no answer within {} seconds", ANSWER_TIME.as_secs())),
        };
        OwnAnswer { message, took_us: began.elapsed().as_micros() as u64 }
    }
}

/// A query with the RD flag.
fn query(name: &Name, rtype: RecordType) -> Vec<u8> {
    let mut query = vec![0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1];
    query.extend_from_slice(name.as_wire());
    query.extend_from_slice(&rtype.0.to_be_bytes());
    query.extend_from_slice(&[0, 1]);
    // With an OPT record, the answer says why a name is blocked (RFC 8914).
    query.extend_from_slice(&[0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0]);
    query
}
