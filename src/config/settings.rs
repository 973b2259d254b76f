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
    /// Its purpose, in one line for `--help` and `grapevine config`.
    pub help: &'static str,
}

/// The flag of a setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Flag {
    /// The flag with its dashes.
    pub name: &'static str,
    /// A placeholder for its value. `None` for a switch.
    pub value: Option<&'static str>,
    /// Whether it may be repeated.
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

        /// Every setting, in the order in which `grapevine config` prints them.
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
    NAME "name" ("--name" "NAME") ["it names the node"]: "This node's name. It must be unique in the cluster.";
    CLUSTER "cluster" ("--cluster" "NAME") ["a node finds its cluster by it"]: "The cluster's name. Nodes of different clusters ignore each other, even with the same key.";
    SITE "site" ("--site" "NAME") ["it is the place of this machine"]: "The site of this node, such as a data centre or an office. Nodes without one share the site named default.";
    ZONES "zones" ("--zones" "DIR") ["it is a place on this machine"]: "The directory of the zone files, <origin>.zone each.";
    DECLARED "declared" ("--declared" "DIR" list) ["it is a place on this machine"]: "Directories of zone files that another program owns, such as a Git checkout. They are only read.";
    INCLUDE "include" ("--include" "DIR" list) ["it is a place on this machine"]: "Directories from which $INCLUDE may read, besides those of the zone files.";
    DATA "data" ("--data" "DIR") ["it is a place on this machine"]: "The directory of the node's own data: zones, their history, and texts of zone files.";
    CONTROL "control" ("--control" "PATH") ["it is a place on this machine"]: "The socket through which commands reach the node.";
    DNS_LISTEN "dns.listen" ("--dns" "ADDR:PORT" list) ["it is an address of this machine"]: "Addresses on which the node answers DNS over UDP and TCP. It waits for those that no interface has yet.";
    DNS_ANYCAST "dns.anycast" ("--anycast" "ADDR:PORT" list) ["the node opens it at its start"]: "Addresses that several nodes answer at the same time: on one machine by SO_REUSEPORT, on several by routing.";
    DNS_SERVICE "dns.service" live []: "Service addresses: virtual IPs that one healthy node of their LAN holds, or anycast addresses that nodes announce by BGP. `grapevine service` manages them.";
    DNS_SERVICE_SITES "dns.service-sites" live []: "Limits service addresses to some sites, such as 192.0.2.53=berlin,paris. `grapevine service add --site` sets it.";
    DNS_DRAIN_FILE "dns.drain-file" live ["it is a place on this machine"]: "The node is drained while this file exists: it leaves its service addresses to other nodes.";
    DNS_ALLOW_TRANSFER "dns.allow-transfer" ("--allow-transfer" "NETWORK" list) live []: "Networks that may transfer zones (AXFR, IXFR).";
    DNS_NOTIFY "dns.notify" ("--notify" "MODE") live []: "Which secondaries are notified of changed zones: yes for the zone's name servers and those in also-notify, explicit for the latter alone, or no.";
    DNS_ALSO_NOTIFY "dns.also-notify" ("--also-notify" "ADDR" list) live []: "Secondaries that are notified of every zone, such as 192.0.2.7 or 192.0.2.7:5353.";
    DNS_MAX_UDP_PAYLOAD "dns.max-udp-payload" live []: "The longest UDP response in bytes. On some paths, responses above 1232 bytes are fragmented and lost.";
    DNS_MINIMAL_RESPONSES "dns.minimal-responses" live []: "Leave out optional records: the zone's name servers, and addresses other than glue.";
    DNS_ROTATE "dns.rotate" live []: "Change the order of the records of an RRset from query to query, for clients that use the first one.";
    DNS_REVERSE_NAMES "dns.reverse-names" live []: "Answer reverse queries for the addresses in the cluster's zones with their names, if no zone of the cluster has the reverse name.";
    DNS_STRICT_COOKIES "dns.strict-cookies" live []: "Answer UDP clients that support DNS cookies only when they send a valid one (BADCOOKIE).";
    DNS_WORKERS "dns.workers" ("--workers" "N") ["it depends on the machine's processors"]: "Threads that answer UDP on each address. By default one for each core.";
    TCP_MAX_CONNECTIONS "dns.tcp.max-connections" live ["it depends on the files that the machine may open"]: "Connections at a time over TCP, TLS and QUIC, on all addresses together. At the limit, a connection makes room whose client does not read its answers, or that has been idle longest.";
    TCP_MAX_PER_CLIENT "dns.tcp.max-connections-per-client" live ["it depends on the files that the machine may open"]: "Connections at a time from one client, which is an IPv4 address or an IPv6 /64.";
    TCP_IDLE_TIMEOUT "dns.tcp.idle-timeout" live []: "How long a connection may go without a query before it is closed.";
    TCP_WRITE_TIMEOUT "dns.tcp.write-timeout" live []: "How long a client may take to read a part of a response.";
    RRL_RATE "dns.rrl.rate" live []: "UDP responses a second to one network; 0 for no limit. Clients with a valid cookie are not limited.";
    RRL_LARGE_RATE "dns.rrl.large-rate" live []: "UDP responses of more than 512 bytes a second to one network about one name and type; 0 for no limit, as by default if `rate` is set to 0. Beyond it, clients are told to use TCP.";
    RRL_SLIP "dns.rrl.slip" live []: "One in this many responses above the limit is sent truncated, so that real clients switch to TCP; 0 for none.";
    RRL_WINDOW "dns.rrl.window" live []: "How long a network stays limited after a flood.";
    RRL_IPV4_PREFIX "dns.rrl.ipv4-prefix" live []: "The prefix length of an IPv4 network.";
    RRL_IPV6_PREFIX "dns.rrl.ipv6-prefix" live []: "The prefix length of an IPv6 network.";
    RRL_EXEMPT "dns.rrl.exempt" live []: "Networks that are never limited.";
    TLS_LISTEN "dns.tls.listen" ["it is an address of this machine"]: "Addresses on which the node answers DNS over TLS, usually on port 853.";
    TLS_HTTPS "dns.tls.https" ["it is an address of this machine"]: "Addresses on which the node answers DNS over HTTPS, usually on port 443. The path is /dns-query.";
    TLS_QUIC "dns.tls.quic" ["it is an address of this machine"]: "Addresses on which the node answers DNS over QUIC, usually on port 853.";
    TLS_CERTIFICATE "dns.tls.certificate" live ["it is a place on this machine"]: "The certificate chain in PEM, the node's own certificate first.";
    TLS_KEY "dns.tls.key" live ["it is a place on this machine"]: "The certificate's private key in PEM.";
    BGP_AS "bgp.as" live ["it describes the machine's network"]: "This node's AS number, such as 65010.";
    BGP_ROUTER_ID "bgp.router-id" live ["it describes the machine's network"]: "This node's BGP identifier, such as 198.51.100.2. By default one of the machine's IPv4 addresses, or a hash of the node's name.";
    BGP_NEIGHBOURS "bgp.neighbours" live ["it describes the machine's network"]: "Routers to which this node announces the service addresses, such as \"198.51.100.1 as 65000\", \"fe80::1%eth0 as 65000\" or \"interface eth0 as 65000\". Options: password @FILE, multihop, gtsm, source ADDR, next-hop ADDR, hold-time 30s, bfd, bfd-interval 200ms, bfd-multiplier 3, backup, no-probe, community 65000:1.";
    BGP_PREFIXES "bgp.prefixes" live []: "Covering prefixes, such as 192.0.2.0/24. Each is announced as a whole instead of the service addresses in it.";
    RESOLVER_UPSTREAMS "resolver.upstreams" ("--upstream" "ADDR" list) live []: "Resolvers for names outside the cluster's zones; system stands for those in /etc/resolv.conf, and root for none: the node resolves from the root zone itself. Without any, such names are refused.";
    RESOLVER_ORDER "resolver.order" live []: "Which upstream is asked first: the fastest one, or given for the first one in resolver.upstreams or in a route. The others are asked if it fails.";
    RESOLVER_ROUTES "resolver.routes" live []: "Other resolvers for some domains or networks, such as corp.internal=192.0.2.1 or 10.0.0.0/8=192.0.2.1,192.0.2.2.";
    RESOLVER_ALLOW "resolver.allow" ("--allow-resolve" "NETWORK" list) live []: "Networks whose clients get answers about names outside the cluster's zones.";
    RESOLVER_NO_IPV6 "resolver.no-ipv6" live []: "Whether names outside the cluster's zones have no IPv6 addresses, for networks without IPv6.";
    RESOLVER_DNS64 "resolver.dns64" live []: "The network of a NAT64 translator, such as 64:ff9b::/96: names that have only IPv4 addresses also have IPv6 addresses there, for clients without IPv4.";
    RESOLVER_NO_REBINDING "resolver.no-rebinding" live []: "Whether names outside the cluster's zones must not have private addresses. With them, web pages could reach machines of this network (DNS rebinding).";
    RESOLVER_PRIVATE_DOMAINS "resolver.private-domains" live []: "Domains whose names may have private addresses all the same, such as plex.direct. Those in resolver.routes may too.";
    RESOLVER_DOMAIN_NEEDED "resolver.domain-needed" live []: "Whether upstreams are never asked for the addresses of names without a dot.";
    RESOLVER_VALIDATE "resolver.validate" ("--validate") live []: "Whether the node validates such answers with DNSSEC. Answers from resolver.routes are not validated.";
    RESOLVER_TRUST_ANCHOR "resolver.trust-anchor" live []: "A file with the keys of the root zone as DS or DNSKEY records, if they are not the public ones. Another program can keep it up to date, such as unbound-anchor.";
    RESOLVER_ROOT_HINTS "resolver.root-hints" live []: "A file with the name servers of a private root zone, for the upstream `root`.";
    RESOLVER_CACHE "resolver.cache-size" live ["it depends on the machine's memory"]: "The memory for such answers.";
    RESOLVER_BLOCKED "resolver.blocked" live []: "The answer for a blocked name: nxdomain, nodata, or an address such as 0.0.0.0, with another one for IPv6 after a comma.";
    RESOLVER_POLICIES "resolver.policies" live []: "Policy zones (RPZ): they block or replace names outside the cluster's zones. The first one that has a name counts.";
    RESOLVER_TIME_ZONE "resolver.time-zone" live []: "The time zone in which people mean the hours of rules, such as Europe/Berlin.";
    DEVICES_LEASES "devices.leases" live ["it is a place on this machine"]: "Lease files of dnsmasq and Kea, which tell the devices of clients. By default those in the usual places.";
    DEVICES_FORWARDERS "devices.forwarders" live []: "Networks of forwarders that are trusted to name the clients for whom they ask, by EDNS client subnet (RFC 7871) or dnsmasq's add-mac.";
    QUERIES_KEEP "queries.keep" live []: "How long each node keeps who has asked what, such as 7d; off for not at all. `grapevine queries` searches them.";
    QUERIES_SIZE "queries.size" live []: "The room for them on each node. If it does not suffice, the oldest ones are removed earlier.";
    QUERIES_DISK "queries.disk" live []: "Whether they are on disk too, so that a restart keeps them.";
    QUERIES_ADDRESSES "queries.addresses" live []: "What is kept of clients: whole addresses with their devices, their networks, or none.";
    UPDATE_WAIT "update.wait" live []: "Which live members must have an update (RFC 2136) before it is answered: all, quorum or local.";
    UPDATE_TIMEOUT "update.timeout" live []: "How long an update may wait for them. After that it is answered all the same.";
    HTTP_LISTEN "http.listen" ("--http" "ADDR:PORT" list) ["it is an address of this machine"]: "Addresses of the HTTP interface: a page for browsers, metrics, and the API. Without any, only the control socket has it.";
    HTTP_TLS "http.tls" ["it belongs to the addresses in http.listen"]: "Whether the HTTP interface takes only TLS, with the certificate in dns.tls.certificate. Otherwise clients choose, and get a certificate that the cluster makes.";
    HTTP_HOSTS "http.hosts" ["it belongs to the addresses in http.listen"]: "Names by which browsers may open the page, besides addresses, localhost and the node's name.";
    HTTP_ANONYMOUS "http.anonymous" ["it belongs to the addresses in http.listen"]: "Whether clients without a token may read the zones, the status and the metrics. Changes always need a token.";
    METRICS_ANSWERS "metrics.answers" live []: "Whether the metrics count answers by type, response code and zone, and measure their time. It costs a few percent of the answers per second.";
    GOSSIP_LISTEN "gossip.listen" ("--gossip" "ADDR:PORT") ["it is an address of this machine"]: "The address on which nodes reach this one, over UDP and TCP.";
    GOSSIP_ADVERTISE "gossip.advertise" ("--advertise" "ADDR:PORT") ["it is an address of this machine"]: "The address by which other nodes reach this one, if it differs from the one it listens on.";
    GOSSIP_JOIN "gossip.join" ("--join" "HOST:PORT" list) live ["a node finds its cluster by it"]: "Members through which the node finds its cluster. Without any it starts a cluster of its own, unless it has been in one.";
    GOSSIP_KEY_FILE "gossip.key-file" ("--key-file" "FILE") live ["a node finds its cluster by it"]: "The file with the cluster's keys. `grapevine keygen` makes one.";
    GOSSIP_INSECURE "gossip.insecure" ("--insecure") ["a node finds its cluster by it"]: "Allow gossip beyond this machine without a key. Everybody who reaches the port can then edit every zone.";
    HISTORY_KEEP "history.keep" ["it depends on the machine's disk"]: "How long the history of zones is kept.";
    HISTORY_EDITS "history.edits" ["it depends on the machine's disk"]: "How many edits of each zone the history keeps.";
    HISTORY_BYTES "history.bytes" ["it depends on the machine's disk"]: "How much disk space the history of all zones takes.";
    LOG_LEVEL "log.level" ("--log-level" "LEVEL") live ["the log is on this machine"]: "error, warn, info, debug or trace, or a filter by module such as info,grapevine::gossip=debug.";
    LOG_FORMAT "log.format" ("--log-format" "FORMAT") ["the log is on this machine"]: "text or json.";
    LOG_QUERIES "log.queries" ("--log-queries" "N") live ["the log is on this machine"]: "Log one in N queries with its answer: 1 for all, 0 for none. Those that the log is too slow for are left out.";
    LOG_QUERIES_BELOW "log.queries-below" live ["the log is on this machine"]: "Log only queries for names at or below these.";
    LOG_QUERIES_FROM "log.queries-from" live ["the log is on this machine"]: "Log only queries of clients in these networks.";
    LOG_DNSTAP "log.dnstap" ("--log-dnstap" "ADDR") live ["the log is on this machine"]: "A dnstap collector that gets the logged answers instead of the log: the path of its socket, or ADDR:PORT for TCP. With it, all queries are logged unless `queries` says otherwise.";
}
