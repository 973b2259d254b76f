//! Resolves the names of seeds: host names, and SRV names (RFC 2782). They are resolved again and again, because their machines change.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;

use domain::base::iana::Rcode;
use domain::base::{Name, Rtype};
use domain::rdata::Srv;
use domain::resolv::StubResolver;
use domain::resolv::stub::conf::{ResolvConf, ServerConf, Transport};
use futures_util::future::join_all;
use tokio::net::lookup_host;

use crate::resolv_conf::SystemResolver;

/// The most addresses of one name. One live member is enough.
const MAX_ADDRESSES: usize = 64;

/// The addresses of names in the form `host:port`, by name. A name that has never resolved has none.
pub(super) type Resolved = BTreeMap<String, BTreeSet<SocketAddr>>;

/// Resolves the names at once. One that fails keeps its `known` addresses.
pub(super) async fn resolve_all(names: Vec<String>, known: Resolved) -> Resolved {
    let resolve = async |name: String| {
        let found = resolve(&name).await.unwrap_or_else(|error| {
            if !known.contains_key(&name) {
                tracing::warn!(%name, %error, "the name does not resolve; the node keeps trying");
            }
            known.get(&name).cloned().unwrap_or_default()
        });
        (name, found)
    };
    join_all(names.into_iter().map(resolve)).await.into_iter().collect()
}

async fn resolve(name: &str) -> io::Result<BTreeSet<SocketAddr>> {
    let host = name.rsplit_once(':').map_or(name, |(host, _)| host);
    let is_service = host.starts_with('_') && matches!(host.split('.').nth(1), Some("_udp" | "_tcp"));
    let targets = if is_service { targets(host).await? } else { vec![name.to_owned()] };
    let (mut found, mut failure) = (BTreeSet::new(), io::Error::other("it has no addresses"));
    for (target, result) in targets.iter().zip(join_all(targets.iter().map(lookup_host)).await) {
        match result {
            Ok(addresses) => found.extend(addresses),
            Err(error) if is_service => failure = io::Error::other(format!("{}: {error}", target.to_ascii_lowercase())),
            Err(error) => failure = error,
        }
    }
    if found.is_empty() { Err(failure) } else { Ok(found.into_iter().take(MAX_ADDRESSES).collect()) }
}

/// The targets of the SRV records with their ports, by the resolvers and the search domains in `/etc/resolv.conf`.
async fn targets(service: &str) -> io::Result<Vec<String>> {
    let system = SystemResolver::read();
    let resolver = stub_resolver(&system);
    let domains = system.search.iter().filter(|domain| *domain != "." && !service.ends_with('.'));
    let names = Vec::from_iter(domains.map(|domain| format!("{service}.{domain}")));
    let mut failure = io::Error::other("it has no SRV records");
    for name in [service].into_iter().chain(names.iter().map(String::as_str)) {
        let Ok(name) = name.parse::<Name<Vec<u8>>>() else { continue };
        let Ok(response) = resolver.query((name, Rtype::SRV)).await.map_err(|error| failure = error) else { continue };
        if ![Rcode::NOERROR, Rcode::NXDOMAIN].contains(&response.header().rcode()) {
            failure = io::Error::other(format!("the resolver responded with {}", response.header().rcode()));
        }
        let records = response.answer().map_err(io::Error::other)?.limit_to::<Srv<_>>().flatten();
        // By the capitals, a joining node that is its machine's resolver knows that it has to forward these names.
        let target = |srv: Srv<_>| format!("{}.:{}", srv.target(), srv.port()).to_ascii_uppercase();
        let targets = Vec::from_iter(records.take(MAX_ADDRESSES).map(|record| target(record.into_data())));
        if !targets.is_empty() {
            return Ok(targets);
        }
    }
    Err(failure)
}

/// The library's own parser would stop at the first line that it does not understand.
fn stub_resolver(system: &SystemResolver) -> StubResolver {
    let mut conf = ResolvConf::new();
    conf.servers.extend(system.servers.iter().map(|server| ServerConf::new(*server, Transport::UdpTcp)));
    for option in &system.options {
        let _ = conf.parse(&mut format!("options {option}").as_bytes());
    }
    conf.finalize();
    StubResolver::from_conf(conf)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn names_and_addresses_are_resolved_and_one_that_fails_keeps_its_addresses() {
        let names = ["localhost:7946", "127.0.0.9:1", "never:99999", "once:99999"].map(str::to_owned);
        let address = |text: &str| BTreeSet::from([text.parse::<SocketAddr>().unwrap()]);
        let found = resolve_all(names.to_vec(), Resolved::from([(names[3].clone(), address("127.0.0.8:2"))])).await;
        assert!(found[&names[0]].iter().any(|addr| addr.ip().is_loopback() && addr.port() == 7946));
        assert_eq!(found[&names[1]], address("127.0.0.9:1"));
        assert_eq!((found[&names[2]].len(), &found[&names[3]]), (0, &address("127.0.0.8:2")));
    }
}
