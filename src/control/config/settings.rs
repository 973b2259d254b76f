//! The list of all settings: key in the configuration file, flag, and purpose.

/// One setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Setting {
    /// Its key in the file, with the section and a dot first.
    pub key: &'static str,
    /// Its flag, if it has one.
    pub flag: Option<Flag>,
    /// Whether SIGHUP changes it in a running node.
    pub is_live: bool,
    /// Why each node has its own value. `None` if the cluster can have one, see [`super::ClusterValues`].
    pub per_node: Option<&'static str>,
    /// Its purpose, in one line for `--help` and `grapevine local-config show`.
    pub help: &'static str,
}

/// The flag of a setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Flag {
    /// The flag with its dashes.
    pub name: &'static str,
    /// A placeholder for its value. `None` for a switch.
    pub value: Option<&'static str>,
    /// Whether the flag may be repeated.
    pub is_list: bool,
}

macro_rules! settings {
    ($($constant:ident $key:literal $(($flag:literal $($value:literal $($list:ident)?)?))? $($live:ident)? [$($why:literal)?] : $help:literal;)*) => {
        $(pub(super) const $constant: Setting = Setting {
            key: $key,
            flag: settings!(@flag $($flag $($value $($list)?)?)?),
            is_live: settings!(@live $($live)?),
            per_node: settings!(@why $($why)?),
            help: $help,
        };)*

        /// Every setting, in the order in which `grapevine local-config show` prints them.
        pub const SETTINGS: &[Setting] = &[$($constant),*];
    };
    (@flag) => { None };
    (@flag $flag:literal) => { Some(Flag { name: $flag, value: None, is_list: false }) };
    (@flag $flag:literal $value:literal) => { Some(Flag { name: $flag, value: Some($value), is_list: false }) };
    (@flag $flag:literal $value:literal list) => { Some(Flag { name: $flag, value: Some($value), is_list: true }) };
    (@live live) => { true };
    (@live) => { false };
    (@why) => { None };
    (@why $why:literal) => { Some($why) };
}

settings! {
    NAME "name" ("--name" "NAME") ["it names the node"]: "The node's name. It must be unique in the cluster.";
    CLUSTER "cluster" ("--cluster" "NAME") ["a node finds its cluster by it"]: "The cluster's name. Nodes of different clusters ignore each other, even with the same key.";
    SITE "site" ("--site" "NAME") ["it is the location of this machine"]: "The node's site, such as a data centre or an office. Nodes without one share the site named default.";
    ZONES "zones" ("--zones" "DIR") ["it is a path on this machine"]: "The zone directory, with one file <origin>.zone for each zone.";
    DECLARED "declared" ("--declared" "DIR" list) ["it is a path on this machine"]: "Read-only directories of zone files that another program manages, such as a Git checkout.";
    INCLUDE "include" ("--include" "DIR" list) ["it is a path on this machine"]: "Directories from which $INCLUDE may read, in addition to the zone directories.";
    DATA "data" ("--data" "DIR") ["it is a path on this machine"]: "The data directory, with the store of zones and their history.";
    CONTROL "control" ("--control" "PATH") ["it is a path on this machine"]: "The control socket, through which commands reach the node.";
    DNS_LISTEN "dns.listen" ("--dns" "ADDR:PORT" list) ["it is an address of this machine"]: "Addresses on which the node serves DNS over UDP and TCP. It waits for addresses that no interface has yet.";
    DNS_ANYCAST "dns.anycast" ("--anycast" "ADDR:PORT" list) ["the node binds it at startup"]: "Addresses that several nodes serve at the same time: on one machine with SO_REUSEPORT, on several by external routing.";
    DNS_SERVICE "dns.service" live []: "Service addresses: virtual IPs that one healthy node of their LAN holds, or anycast addresses that nodes announce by BGP. `grapevine service` manages them.";
    DNS_SERVICE_SITES "dns.service-sites" live []: "Limits service addresses to some sites, such as 192.0.2.53=berlin,paris. `grapevine service add --site` sets it.";
    DNS_DRAIN_FILE "dns.drain-file" live ["it is a path on this machine"]: "The node is drained while this file exists: it leaves its service addresses to other nodes.";
    DNS_ALLOW_TRANSFER "dns.allow-transfer" ("--allow-transfer" "NETWORK" list) live []: "Networks that may transfer all zones (AXFR, IXFR). The networks of the default do not count for private zones.";
    DNS_NOTIFY "dns.notify" ("--notify" "MODE") live []: "Which secondaries get NOTIFY messages: yes for the zone's name servers and also-notify, explicit for also-notify only, or no.";
    DNS_ALSO_NOTIFY "dns.also-notify" ("--also-notify" "ADDR" list) live []: "Secondaries that get NOTIFY messages, such as 192.0.2.7, 192.0.2.7:5353, or 192.0.2.7#KEY with a TSIG key. They learn of a private zone only if they may transfer it.";
    DNS_MAX_UDP_PAYLOAD "dns.max-udp-payload" live []: "The maximum size of a UDP response in bytes (EDNS buffer size). On some paths, responses above 1232 bytes are fragmented and lost.";
    DNS_MINIMAL_RESPONSES "dns.minimal-responses" live []: "Omit optional records from responses: the zone's NS records, and addresses other than glue.";
    DNS_ROTATE "dns.rotate" live []: "Rotate the records of an RRset from query to query (round robin).";
    DNS_REVERSE_NAMES "dns.reverse-names" live []: "Synthesize PTR records from the A and AAAA records of the cluster's zones, if the cluster has no reverse zone for the address.";
    DNS_STRICT_COOKIES "dns.strict-cookies" live []: "Require a valid DNS cookie from UDP clients that support cookies; otherwise they get BADCOOKIE.";
    DNS_WORKERS "dns.workers" ("--workers" "N") ["it depends on the machine's CPU cores"]: "The number of UDP worker threads for each address. By default one for each core.";
    TCP_MAX_CONNECTIONS "dns.tcp.max-connections" live ["it depends on the machine's file descriptor limit"]: "The maximum number of TCP, TLS and QUIC connections, on all addresses together. At the limit, the node closes a connection whose client does not read its responses, or the one that has been idle longest.";
    TCP_MAX_PER_CLIENT "dns.tcp.max-connections-per-client" live ["it depends on the machine's file descriptor limit"]: "The maximum number of connections from one client, which is an IPv4 address or an IPv6 /64.";
    TCP_IDLE_TIMEOUT "dns.tcp.idle-timeout" live []: "The time without a query after which a connection is closed.";
    TCP_WRITE_TIMEOUT "dns.tcp.write-timeout" live []: "The time that a client may take to read a part of a response.";
    RRL_RATE "dns.rrl.rate" live []: "Response rate limiting (RRL): UDP responses per second to one network, or 0 for no limit. Clients with a valid cookie are exempt.";
    RRL_LARGE_RATE "dns.rrl.large-rate" live []: "Large UDP responses per second to one network: signed denials, and those of more than 512 bytes. Further ones are shortened or truncated. 0 means no limit, and is the default if `rate` is explicitly set to 0.";
    RRL_SLIP "dns.rrl.slip" live []: "Every Nth response above the limit is sent truncated instead of dropped, so that real clients retry over TCP; 0 for none.";
    RRL_WINDOW "dns.rrl.window" live []: "How long a network stays limited after a flood.";
    RRL_IPV4_PREFIX "dns.rrl.ipv4-prefix" live []: "The prefix length of an IPv4 network.";
    RRL_IPV6_PREFIX "dns.rrl.ipv6-prefix" live []: "The prefix length of an IPv6 network.";
    RRL_EXEMPT "dns.rrl.exempt" live []: "Networks that are never limited.";
    TLS_LISTEN "dns.tls.listen" ["it is an address of this machine"]: "Addresses for DNS over TLS (DoT), usually on port 853.";
    TLS_HTTPS "dns.tls.https" ["it is an address of this machine"]: "Addresses for DNS over HTTPS (DoH), usually on port 443. The path is /dns-query.";
    TLS_QUIC "dns.tls.quic" ["it is an address of this machine"]: "Addresses for DNS over QUIC (DoQ), usually on port 853.";
    TLS_CERTIFICATE "dns.tls.certificate" live ["it is a path on this machine"]: "The certificate chain in PEM, the node's own certificate first.";
    TLS_KEY "dns.tls.key" live ["it is a path on this machine"]: "The certificate's private key in PEM.";
    BGP_AS "bgp.as" live ["it describes the machine's network"]: "This node's AS number, such as 65010.";
    BGP_ROUTER_ID "bgp.router-id" live ["it describes the machine's network"]: "This node's BGP identifier, such as 198.51.100.2. By default one of the machine's IPv4 addresses, or a hash of the node's name.";
    BGP_NEIGHBOURS "bgp.neighbours" live ["it describes the machine's network"]: "Routers to which this node announces the service addresses, such as \"198.51.100.1 as 65000\", \"fe80::1%eth0 as 65000\" or \"interface eth0 as 65000\". Options: password @FILE, multihop, gtsm, source ADDR, next-hop ADDR, hold-time 30s, bfd, bfd-interval 200ms, bfd-multiplier 3, backup, no-probe, community 65000:1.";
    BGP_PREFIXES "bgp.prefixes" live []: "Covering prefixes, such as 192.0.2.0/24. Each is announced as a whole instead of the service addresses in it.";
    RESOLVER_UPSTREAMS "resolver.upstreams" ("--upstream" "ADDR" list) live []: "Upstream resolvers (forwarders) for names outside the cluster's zones. system stands for those in /etc/resolv.conf, and root for full recursion. Without any, such queries are refused.";
    RESOLVER_FALLBACK "resolver.fallback" live []: "Fallback upstreams, which are queried only if none of resolver.upstreams responds.";
    RESOLVER_BOOTSTRAP "resolver.bootstrap" live []: "Resolvers for the host names of upstreams. By default the system's resolver, and then the upstreams that have an address.";
    RESOLVER_ORDER "resolver.order" live []: "Which upstream is queried first: fastest, or given for the first one in resolver.upstreams or in a route. The others are queried if it fails.";
    RESOLVER_ROUTES "resolver.routes" live []: "Conditional forwarding: upstreams for certain domains or networks, such as corp.internal=192.0.2.1 or 10.0.0.0/8=192.0.2.1,192.0.2.2.";
    RESOLVER_SINGLE_LABEL "resolver.single-label" live []: "Upstreams for single-label names such as printer, usually the router.";
    RESOLVER_ALLOW "resolver.allow" ("--allow-resolve" "NETWORK" list) live []: "Networks whose clients may use the recursive resolver.";
    RESOLVER_ALLOW_LOCAL "resolver.allow-local" live []: "Also allow the networks of the node's interfaces, including global IPv6 prefixes that change.";
    RESOLVER_DENY "resolver.deny" live []: "Networks whose clients may not use the recursive resolver, unless a smaller network in resolver.allow has them.";
    RESOLVER_NO_IPV6 "resolver.no-ipv6" live []: "Filter AAAA records of names outside the cluster's zones, for networks without IPv6.";
    RESOLVER_DNS64 "resolver.dns64" live []: "The NAT64 prefix for DNS64, such as 64:ff9b::/96. The resolver synthesizes AAAA records for names that have only A records.";
    RESOLVER_DNS64_EXCLUDE "resolver.dns64-exclude" live []: "Exceptions from DNS64: domains, IPv4 networks that are not translated, and IPv6 networks whose AAAA records are ignored.";
    RESOLVER_NO_REBINDING "resolver.no-rebinding" live []: "DNS rebinding protection: filter private addresses of names outside the cluster's zones.";
    RESOLVER_PRIVATE_DOMAINS "resolver.private-domains" live []: "Domains that are exempt from rebinding protection, such as plex.direct. Those in resolver.routes are exempt too.";
    RESOLVER_PRIVATE_NETWORKS "resolver.private-networks" live []: "The addresses that rebinding protection filters. By default all private, loopback, link-local and CGNAT addresses.";
    RESOLVER_DOMAIN_NEEDED "resolver.domain-needed" live []: "Do not forward address queries for single-label names.";
    RESOLVER_VALIDATE "resolver.validate" ("--validate") live []: "DNSSEC validation of forwarders: auto for those that have ever supplied signatures, true for all, or false. The flag sets true.";
    RESOLVER_TRUST_ANCHOR "resolver.trust-anchor" live []: "A file with the DS or DNSKEY records of the root zone, instead of the built-in trust anchor. Another program, such as unbound-anchor, can keep it up to date.";
    RESOLVER_ROOT_HINTS "resolver.root-hints" live []: "A root hints file with the name servers of a private root zone, for the upstream `root`.";
    RESOLVER_CACHE "resolver.cache-size" live ["it depends on the machine's memory"]: "The size of the resolver's cache on this node.";
    RESOLVER_MIN_TTL "resolver.min-ttl" live []: "The minimum TTL of records from upstreams in seconds, in the cache and for clients.";
    RESOLVER_MAX_TTL "resolver.max-ttl" live []: "The maximum TTL of answers from upstreams in seconds. It overrides resolver.min-ttl.";
    RESOLVER_BLOCKED "resolver.blocked" live []: "The response for a blocked name: nxdomain, nodata, refused, or an address such as 0.0.0.0, optionally with an IPv6 address after a comma.";
    RESOLVER_POLICIES "resolver.policies" live []: "Response policy zones (RPZ), which block or rewrite names outside the cluster's zones. The first zone that matches applies.";
    RESOLVER_TIME_ZONE "resolver.time-zone" live []: "The time zone of blocking schedules, such as Europe/Berlin.";
    RESOLVER_FILTER_SOURCE "resolver.filter-source" live []: "The directory from which content filters are downloaded: AdGuard's Hostlists Registry, or a mirror of it.";
    DEVICES_LEASES "devices.leases" live ["it is a path on this machine"]: "DHCP lease files of dnsmasq and Kea, which identify the devices of clients. By default those in the usual places.";
    DEVICES_FORWARDERS "devices.forwarders" live []: "Networks of forwarders that are trusted to identify their clients, by EDNS Client Subnet (RFC 7871) or dnsmasq's add-mac.";
    DEVICES_DOMAIN "devices.domain" live []: "The domain in which devices get the names that users or their DHCP leases gave them, such as home.arpa.";
    QUERIES_KEEP "queries.keep" live []: "The retention time of the query log, such as 7d, or off to disable it. `grapevine query list` searches the log.";
    QUERIES_SIZE "queries.size" live []: "The maximum size of the query log on each node. At the limit, the oldest queries are deleted.";
    QUERIES_DISK "queries.disk" live []: "Store the query log on disk, so that it survives a restart.";
    QUERIES_ADDRESSES "queries.addresses" live []: "How the query log records clients: whole for addresses and devices, networks for anonymized addresses, or none.";
    QUERIES_IGNORE_CLIENTS "queries.ignore-clients" live []: "Clients that the query log and the statistics omit: named devices, MAC addresses, addresses and networks.";
    QUERIES_IGNORE_NAMES "queries.ignore-names" live []: "Names that the query log and the statistics omit: domains with their subdomains, wildcards and /regular expressions/.";
    CHECKS_NETWORKS "checks.networks" live []: "Private and loopback networks in which health checks may probe addresses, such as 10.0.0.0/8. Public addresses are always probed.";
    UPDATE_WAIT "update.wait" live []: "Which live members must have a dynamic update (RFC 2136) before the response is sent: all, quorum or local.";
    UPDATE_TIMEOUT "update.timeout" live []: "How long a dynamic update waits for those members. After that, the response is sent anyway.";
    HTTP_LISTEN "http.listen" ("--http" "ADDR:PORT" list) ["it is an address of this machine"]: "Addresses of the HTTP interface: the web console, metrics and the API. Without any, the API is only on the control socket.";
    HTTP_TLS "http.tls" ["it belongs to the addresses in http.listen"]: "Accept only TLS on the HTTP interface, with the certificate in dns.tls.certificate. Otherwise it accepts plain HTTP too, and the cluster's own CA issues the certificate.";
    HTTP_HOSTS "http.hosts" ["it belongs to the addresses in http.listen"]: "Host names at which browsers may open the web console, in addition to IP addresses, localhost and the node's name.";
    HTTP_ANONYMOUS "http.anonymous" ["it belongs to the addresses in http.listen"]: "What clients without a token may read: with true, the zones, the status and the metrics; with false, nothing. If it is not set, they get the totals in the metrics and in `status --check`.";
    METRICS_ANSWERS "metrics.answers" live []: "Count responses by type, response code and zone, and measure their latency. It reduces throughput by a few percent.";
    GOSSIP_JOIN "gossip.join" ("--join" "HOST:PORT" list) live ["a node finds its cluster by it"]: "Seed nodes through which the node finds its cluster: addresses, host names, or SRV names such as _grapevine._udp.example.net. A new node starts a cluster if it has none, or if they name only itself.";
    GOSSIP_DISCOVER "gossip.discover" ("--discover") ["a node finds its cluster by it"]: "Find the nodes in the LAN that have the same cluster key, by multicast.";
    GOSSIP_KEY_FILE "gossip.key-file" ("--key-file" "FILE") live ["a node finds its cluster by it"]: "The file with the cluster key. `grapevine key generate` generates one.";
    GOSSIP_INSECURE "gossip.insecure" ("--insecure") ["a node finds its cluster by it"]: "Allow gossip beyond this machine without a key. Anyone who reaches the port can then edit every zone.";
    GOSSIP_LISTEN "gossip.listen" ("--gossip" "ADDR:PORT") ["it is an address of this machine"]: "The address for gossip and replication between nodes, over UDP and TCP: an IP address, an interface, a network, a host name, or auto. The default is auto with a key and either discovery or a seed on another machine, and otherwise loopback. A node without a key, a seed or a gossip address opens no port.";
    GOSSIP_ADVERTISE "gossip.advertise" ("--advertise" "ADDR:PORT") ["it is an address of this machine"]: "The address at which other nodes reach this one, if it differs from gossip.listen.";
    GOSSIP_ABSENCE_TIMEOUT "gossip.absence-timeout" ("--absence-timeout" "TIME") live []: "The time after which a member that stays away no longer counts as a problem, such as 5m for containers that are replaced. It is still contacted for 30 days.";
    HISTORY_KEEP "history.keep" ["it depends on the machine's disk"]: "The retention time of the history.";
    HISTORY_EDITS "history.edits" ["it depends on the machine's disk"]: "The maximum number of history entries for each zone.";
    HISTORY_BYTES "history.bytes" ["it depends on the machine's disk"]: "The maximum disk space for the history of all zones.";
    LOG_LEVEL "log.level" ("--log-level" "LEVEL") live ["the log is on this machine"]: "error, warn, info, debug or trace, or a filter by module such as info,grapevine::gossip=debug.";
    LOG_FORMAT "log.format" ("--log-format" "FORMAT") ["the log is on this machine"]: "text or json.";
    LOG_QUERIES "log.queries" ("--log-queries" "N") live ["the log is on this machine"]: "Log one in N queries with its response: 1 for all, 0 for none. Entries are dropped if the log is too slow.";
    LOG_QUERIES_BELOW "log.queries-below" live ["the log is on this machine"]: "Log only queries for names at or below these.";
    LOG_QUERIES_FROM "log.queries-from" live ["the log is on this machine"]: "Log only queries of clients in these networks.";
    LOG_DNSTAP "log.dnstap" ("--log-dnstap" "ADDR") live ["the log is on this machine"]: "A dnstap collector that gets the logged responses instead of the log: the path of its socket, or ADDR:PORT for TCP. With it, all queries are logged unless `queries` is set.";
}
