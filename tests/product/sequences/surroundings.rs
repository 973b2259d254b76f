//! The content of the fake servers.

use crate::world::Outside;

/// The text that only a server in the nodes' own network has.
pub(super) const INTERNAL_TEXT: &str = "intranet-only";

pub(super) fn furnish(outside: &mut Outside) {
    let records = [
        "cdn.public.net. A 203.0.113.5",
        "b0.public.net. A 203.0.113.10",
        "x.b0.public.net. A 203.0.113.11",
        "b1.public.net. A 203.0.113.12",
        "ads0.public.net. A 203.0.113.13",
        "cloak.public.net. CNAME b0.public.net.",
        "to-local.public.net. CNAME n0.lan.",
        "to-device.public.net. CNAME tv.home.lan.",
        "n1.lan. A 203.0.113.14",
    ];
    outside.records = records.map(|record| record.replacen(' ', " 86400 ", 1)).to_vec();
    set_primary_zones(outside, 1);
    set_lists(outside);
}

/// The primary has an ordinary zone, one with an alias whose address is overridden, and a catalog with a member.
pub(super) fn set_primary_zones(outside: &mut Outside, serial: u32) {
    let plain: &[&str] = &["www.@ 60 A 192.0.2.1"];
    for (origin, records) in [
        ("z0.example.", plain),
        ("m0.example.", &["www.@ 60 A 192.0.2.1", "www.@ 60 ALIAS cdn.public.net."]),
        ("feed.example.", &["version.@ 60 TXT 2", "one.zones.@ 60 PTR member.example."]),
        ("member.example.", plain),
    ] {
        let soa = format!("@ 60 SOA ns.public.net. hostmaster.public.net. {serial} 5 5 2419200 60");
        let all = [&[soa.as_str(), "@ 60 NS ns.public.net."], records].concat();
        outside.zones.insert(origin.to_owned(), all.iter().map(|record| record.replace('@', origin)).collect());
    }
}

pub(super) fn set_lists(outside: &mut Outside) {
    let lists = [
        ("http://lists.public.net/ads0", "ads0.public.net".to_owned()),
        ("http://user:hunter2@lists.public.net/ads1", "ads1.public.net".to_owned()),
        ("http://10.0.0.7/internal", format!("{INTERNAL_TEXT}.public.net")),
    ];
    outside.lists = lists.into_iter().map(|(url, text)| (url.to_owned(), text + "\n")).collect();
}
