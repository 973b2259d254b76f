//! The settings of Pi-hole 5 under their names in version 6, as FTL migrates them.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::resolvers::option_tree::OptionTree;

const RENAMED: &str = "BLOCKING_ENABLED=dns.blocking.active BLOCKINGMODE=dns.blocking.mode \
     PIHOLE_DOMAIN=dns.domain.name DNS_FQDN_REQUIRED=dns.domainNeeded DNS_BOGUS_PRIV=dns.bogusPriv DNSSEC=dns.dnssec \
     PIHOLE_INTERFACE=dns.interface HOSTRECORD=dns.hostRecord DNSMASQ_LISTENING=dns.listeningMode \
     QUERY_LOGGING=dns.queryLogging DHCP_ACTIVE=dhcp.active REV_SERVER=dns.revServer.active \
     REV_SERVER_CIDR=dns.revServer.cidr REV_SERVER_TARGET=dns.revServer.target \
     REV_SERVER_DOMAIN=dns.revServer.domain BLOCK_TTL=dns.blockTTL CNAME_DEEP_INSPECT=dns.CNAMEdeepInspect \
     EDNS0_ECS=dns.EDNS0ECS IGNORE_LOCALHOST=dns.ignoreLocalhost PIHOLE_PTR=dns.piholePTR \
     PRIVACYLEVEL=misc.privacylevel MOZILLA_CANARY=dns.specialDomains.mozillaCanary \
     BLOCK_ICLOUD_PR=dns.specialDomains.iCloudPrivateRelay BLOCK_IPV4=dns.reply.blocking.IPv4 \
     BLOCK_IPV6=dns.reply.blocking.IPv6 MAXDBDAYS=database.maxDBdays \
     API_EXCLUDE_CLIENTS=webserver.api.excludeClients API_EXCLUDE_DOMAINS=webserver.api.excludeDomains";

/// Reads the lines of `setupVars.conf` and `pihole-FTL.conf`.
pub(super) fn options(text: &str) -> OptionTree {
    let (mut tree, mut upstreams) = (OptionTree::default(), BTreeMap::new());
    for (key, value) in
        text.lines().map(str::trim).filter(|it| !it.starts_with(['#', ';'])).filter_map(|it| it.split_once('='))
    {
        let (key, value) = (key.trim(), value.trim().trim_matches('"'));
        match (key.strip_prefix("PIHOLE_DNS_"), value.split_once('/')) {
            (Some(number), _) => _ = upstreams.insert((number.len(), number), Value::from(value)),
            (_, Some((count, interval))) if key == "RATE_LIMIT" => {
                tree.insert("dns.rateLimit.count", key, count.into());
                tree.insert("dns.rateLimit.interval", key, interval.into());
            }
            _ => tree.insert(key, key, value.into()),
        }
    }
    if !upstreams.is_empty() {
        tree.insert("dns.upstreams", "PIHOLE_DNS_n", upstreams.into_values().collect());
    }
    if *tree.peek("DNS_FQDN_REQUIRED") == "true" {
        tree.insert("dns.expandHosts", "DNS_FQDN_REQUIRED", true.into());
    }
    RENAMED.split_whitespace().filter_map(|pair| pair.split_once('=')).for_each(|(old, new)| tree.rename(old, new));
    tree
}
