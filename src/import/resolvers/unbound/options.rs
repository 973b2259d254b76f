//! The options of Unbound 1.24 that are not imported.

use crate::resolvers::report::{
    NO_ADDRESS_FILTER, NO_ECS, NO_FIREWALL, OWN_LISTENERS, OWN_TLS, OptionTable, STALE_ANSWERS, UDP_FIRST,
};

pub(super) const VIEWS: &str = "recreate views with `grapevine view add` and `grapevine local add --view`";

pub(super) const OTHERS: OptionTable = OptionTable {
    without_effect: "verbosity num-threads interface-automatic* outgoing-range outgoing-port-* outgoing-num-tcp \
         outgoing-tcp-mss incoming-num-tcp ip-transparent ip-freebind ip-dscp ip-ratelimit-* so-* msg-* rrset-* \
         edns-buffer-size edns-tcp-keepalive* max-udp-size max-reuse-tcp-queries max-sent-count max-query-restarts \
         max-global-quota stream-wait-size jostle-timeout delay-close udp-* tcp-mss tcp-idle-timeout \
         tcp-reuse-timeout tcp-auth-query-timeout unknown-server-time-limit infra-* do-ip4 do-ip6 do-udp do-tcp \
         prefer-ip4 prefer-ip6 do-daemonize do-not-query-localhost use-syslog use-systemd use-caps-for-id username \
         directory chroot logfile log-* pidfile statistics-* extended-statistics shm-* hide-trustanchor \
         hide-http-user-agent http-* https-port quic-* target-fetch-policy harden-* caps-* qname-minimisation* \
         aggressive-nsec unwanted-reply-threshold prefetch prefetch-key serve-expired-* minimal-responses \
         disable-dnssec-lame-check root-key-sentinel trust-anchor-signaling val-* key-cache-* neg-cache-size \
         add-holddown del-holddown keep-missing permit-small-holddown fast-server-* low-rtt* wait-limit* \
         discard-timeout num-queries-per-thread tls-port tls-additional-port* tls-cipher* tls-use-* \
         tls-session-ticket-keys tls-win-cert tls-system-cert ratelimit-* insecure-lan-zones ede ede-serve-expired \
         zonemd-* pad-* answer-cookie cookie-secret* iter-scrub-* sock-queue-timeout outbound-msg-retry \
         dns-error-reporting dlv-anchor* control-* server-key-file server-cert-file dnscrypt-* dnstap-* backend \
         secret-seed redis-* cachedb-* ipsecmod-* max-client-subnet-* min-client-subnet-* max-ecs-tree-size-* \
         client-subnet-opcode edns-client-string-opcode nat64-prefix stub-prime rpz-log* rpz-signal-nxdomain-ra \
         for-downstream",
    losses: "interface-action access-control-view interface-view access-control-tag* local-zone-tag \
         local-zone-override response-ip* python-script dynlib-file rpz* zonefile interface-tag* tags name-v4 \
         name-v6 harden-algo-downgrade qname-minimisation-strict outgoing-interface do-not-query-address \
         tcp-connection-limit ratelimit* deny-any tls-service-key dnscrypt-enable ipsecmod-enabled",
    reported: &[
        ("harden-algo-downgrade qname-minimisation-strict", "nodes accept the answers that this option rejects"),
        ("port=53 interface ip-address", OWN_LISTENERS),
        ("interface-action", "nodes limit clients by address; use resolver.allow and resolver.deny"),
        ("outgoing-interface", "the routing table chooses the source address; add routes for the upstreams"),
        ("tls-service-key= tls-service-pem= dnscrypt-enable proxy-protocol-port", OWN_TLS),
        ("tls-cert-bundle=", "nodes trust the system's CAs; SSL_CERT_FILE in their environment names others"),
        ("tcp-upstream forward-tcp-upstream stub-tcp-upstream", UDP_FIRST),
        ("tcp-connection-limit", "set dns.tcp.max-connections-per-client in each node's file"),
        (
            "forward-first stub-first",
            "a route has no fallback; add further servers to it, and set resolver.order to given",
        ),
        (
            "forward-no-cache stub-no-cache serve-original-ttl cache-max-negative-ttl=3600 cache-min-negative-ttl=0",
            "all answers are cached for their TTL, negative ones for at most an hour; resolver.max-ttl limits that",
        ),
        ("serve-expired", STALE_ANSWERS),
        ("root-hints=", "nodes know the public root servers; for a private root, set resolver.root-hints"),
        (
            "hide-identity hide-version identity= version= nsid",
            "nodes report their own name and version in CHAOS and NSID queries",
        ),
        (
            "ratelimit=0 ratelimit-for-domain ratelimit-below-domain",
            "queries to upstreams are not limited; dns.rrl.rate limits clients",
        ),
        ("deny-any", "ANY queries are resolved; dns.rrl.large-rate limits large responses"),
        (
            "do-not-query-address do-nat64",
            "full recursion queries name servers at their own addresses; use the firewall or a forwarder",
        ),
        ("unblock-lan-zones", "reverse names of private addresses are forwarded only by a route in resolver.routes"),
        (
            "val-override-date= ignore-cd-flag disable-edns-do harden-dnssec-stripped=yes",
            "validation always follows RFC 4035; see resolver.validate",
        ),
        ("access-control-view interface-view", VIEWS),
        (
            "define-tag access-control-tag* interface-tag* local-zone-tag local-zone-override tags",
            "rules are imported for all clients; limit them with `grapevine block --group` or `--device`",
        ),
        ("response-ip*", NO_ADDRESS_FILTER),
        ("send-client-subnet client-subnet-zone client-subnet-always-forward edns-client-string", NO_ECS),
        (
            "dns64-ignore-aaaa",
            "AAAA records are ignored by address, not by name; add their networks to resolver.dns64-exclude",
        ),
        ("dnstap-enable", "set log.dnstap in each node's file"),
        ("name-v4 name-v6", NO_FIREWALL),
        ("python-script dynlib-file ipsecmod-enabled", "nodes run no modules; keep Unbound as an upstream for that"),
        ("rpz-action-override rpz-cname-override", "blocked names get the response in resolver.blocked"),
    ],
};
