//! The options of AdGuard Home that are not imported, and their places in older schema versions.

use crate::resolvers::option_tree::OptionTree;
use crate::resolvers::report::{
    BLOCKING_OFF, NO_ADDRESS_FILTER, NO_DHCP, NO_ECS, NO_FIREWALL, OWN_LISTENERS, OWN_TLS, OptionTable, STALE_ANSWERS,
};

pub(super) const BY_LIST: &str = "parental control and safe browsing need a list \
     here: `grapevine blocklist add NAME URL`, with --group for some clients";

pub(super) const OTHERS: OptionTable = OptionTable {
    without_effect: "schema_version http.* bind_host bind_port beta_bind_port web_session_ttl auth_* block_auth_min \
         language theme debug_pprof rlimit_nofile log* verbose os.* unsafe_use_custom_update_index_url tls.* dhcp.* \
         statistics.* querylog.* clients.runtime_sources.* dns.resolve_clients dns.statistics_interval \
         dns.querylog_* dns.bootstrap_prefer_ipv6 dns.upstream_mode dns.all_servers dns.fastest_timeout \
         dns.upstream_timeout dns.trusted_proxies dns.cache_size dns.cache_enabled dns.cache_optimistic_* \
         dns.cache_time dns.max_goroutines dns.handle_ddr dns.serve_http3 dns.use_http3_upstreams \
         dns.pending_requests.* dns.edns_client_subnet.* dns.local_domain_name dns.autohost_tld dns.safe* \
         dns.parental_* dns.blocked_services.* dns.protection_disabled_until dns.filters_update_interval \
         filtering.safe* filtering.parental_* filtering.blocked_services.* filtering.protection_disabled_until \
         filtering.filters_update_interval filtering.cache_time filtering.max_http_size",
    losses: "dns.bogus_nxdomain dns.ipset dns.ipset_file filtering.parental_enabled filtering.safebrowsing_enabled \
         dns.hostsfile_enabled dns.refuse_any tls.enabled",
    reported: &[
        ("dns.port=53 dns.bind_host dns.bind_hosts dns.serve_plain_dns=yes", OWN_LISTENERS),
        ("users auth_name", "passwords are not copied; create users with `grapevine user add`"),
        ("http_proxy", "set https_proxy in the nodes' environment for the download of lists"),
        ("tls.enabled", OWN_TLS),
        ("tls.allow_unencrypted_doh", "DoH is served only over TLS; set dns.tls, and let the proxy connect with TLS"),
        ("dhcp.enabled", NO_DHCP),
        ("dns.edns_client_subnet dns.edns_client_subnet.enabled", NO_ECS),
        ("dns.ipset dns.ipset_file", NO_FIREWALL),
        ("dns.bogus_nxdomain", NO_ADDRESS_FILTER),
        ("dns.refuse_any", "ANY queries are resolved; dns.rrl.large-rate limits large responses"),
        ("dns.fastest_addr", "clients get all addresses of a name, and choose one themselves"),
        (
            "dns.enable_dnssec",
            "AdGuard Home leaves validation to its upstreams; \
             `grapevine settings set resolver.validate true` validates here",
        ),
        ("dns.cache_optimistic", STALE_ANSWERS),
        ("dns.hostsfile_enabled", "nodes do not answer from /etc/hosts; add its names with `grapevine local add`"),
        (
            "filtering.blocked_response_ttl=10",
            "blocked answers always have a TTL of 10 seconds, so that changes apply quickly",
        ),
        ("filtering.protection_enabled=yes filtering.filtering_enabled=yes", BLOCKING_OFF),
        ("filtering.parental_enabled filtering.safebrowsing_enabled", BY_LIST),
    ],
};

/// Moves options to their current paths (`internal/configmigrate` in AdGuard Home).
pub(super) fn migrate(tree: &mut OptionTree) {
    tree.rename("clients", "clients.persistent");
    tree.rename("dns.safesearch_enabled", "dns.safe_search.enabled");
    tree.rename("dns.blocked_services", "dns.blocked_services.ids");
    tree.rename("filtering.blocked_services", "filtering.blocked_services.ids");
    for key in ["enabled", "file_enabled", "interval"] {
        tree.rename(&format!("dns.querylog_{key}"), &format!("querylog.{key}"));
    }
    let filtering = "protection_enabled filtering_enabled blocking_mode blocking_ipv4 blocking_ipv6 \
         blocked_response_ttl rewrites blocked_services.ids safe_search.enabled parental_enabled \
         safebrowsing_enabled";
    for key in filtering.split_whitespace() {
        tree.rename(&format!("dns.{key}"), &format!("filtering.{key}"));
    }
}
