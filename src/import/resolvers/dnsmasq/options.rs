//! The options of dnsmasq 2.91 that are not imported.

use crate::resolvers::report::{
    NO_ADDRESS_FILTER, NO_DHCP, NO_ECS, NO_FIREWALL, OWN_LISTENERS, OptionTable, STALE_ANSWERS,
};

pub(super) const OTHERS: OptionTable = OptionTable {
    without_effect: "user group bind-interfaces bind-dynamic pid-file keep-in-foreground no-daemon log-facility \
         log-debug log-async log-dhcp quiet-* cache-size cache-rr dns-forward-max edns-packet-max min-port max-port \
         query-port port-limit no-poll clear-on-reload no-ident all-servers fast-dns-retry no-round-robin \
         dnssec-no-timecheck dnssec-timestamp dnssec-limits enable-dbus enable-ubus strip-mac strip-subnet \
         no-0x20-encode do-0x20-encode max-tcp-connections dns-loop-detect dumpfile dumpmask conntrack help version \
         test",
    losses: "auth-zone bogus-nxdomain ignore-address alias interface-name dynamic-host selfmx localmx synth-domain \
         conf-script ipset nftset connmark-allowlist* filter-A filter-rr filterwin2k",
    reported: &[
        ("port=53", OWN_LISTENERS),
        (
            "dhcp-* no-dhcp* bootp-dynamic bridge-interface shared-network tag-if no-ping leasefile-ro read-ethers \
             script-* enable-ra ra-param enable-tftp tftp-* pxe-*",
            NO_DHCP,
        ),
        ("add-mac add-subnet add-cpe-id umbrella", NO_ECS),
        ("ipset nftset connmark-allowlist*", NO_FIREWALL),
        ("auth-*", "create authoritative zones with `grapevine zone add`"),
        ("bogus-nxdomain ignore-address", NO_ADDRESS_FILTER),
        ("alias", "addresses in answers are not translated; override the names with `grapevine local add`"),
        (
            "interface-name dynamic-host selfmx localmx",
            "its records depend on the old machine; add them with `grapevine local add`",
        ),
        ("synth-domain", "use $GENERATE in a zone file for such names"),
        ("localise-queries", "clients get all addresses of a name; `grapevine view add` gives each network its own"),
        ("filter-A filter-rr filterwin2k", "only AAAA records can be filtered by type, with resolver.no-ipv6"),
        (
            "no-negcache neg-ttl",
            "negative answers are cached for the time in their SOA record; resolver.max-ttl limits that",
        ),
        ("use-stale-cache", STALE_ANSWERS),
        ("proxy-dnssec", "only the AD bit of an upstream on loopback is passed on; set resolver.validate instead"),
        (
            "dnssec-debug dnssec-check-unsigned=",
            "validation is always strict; a route in resolver.routes exempts a domain",
        ),
        ("conf-script", "the import runs no scripts; save its output in a file, and import that"),
    ],
};
