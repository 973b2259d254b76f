//! Finds the zone of a file, as users name files for BIND, Knot, NSD and Windows.
//!
//! The owner of the SOA record names the zone, if it is written as a whole name or completed by `$ORIGIN`. Otherwise the
//! file's name does: `example.org.zone`, `db.example.org`, `example.org.hosts`, or the network of a reverse zone, such as
//! `db.192.0.2`.

use std::path::Path;

use grapevine_dns::master::{Contradiction, contradiction, soa_owner};
use grapevine_dns::zone::Name;

use super::origin::{EXTENSION, file_name, of_stem};

/// Endings that stand after the name of a zone.
const ENDINGS: [&str; 6] = [".signed", ".zone", ".db", ".hosts", ".dns", ".rev"];

/// Zones in the BIND packages of Debian, Red Hat and FreeBSD, whose files are named after networks and machines.
const DEFAULTS: [(&str, &str); 10] = [
    ("db.local", "localhost."),
    ("db.127", "127.in-addr.arpa."),
    ("db.0", "0.in-addr.arpa."),
    ("db.255", "255.in-addr.arpa."),
    ("named.localhost", "localhost."),
    ("named.loopback", "1.0.0.127.in-addr.arpa."),
    ("named.empty", "0.in-addr.arpa."),
    ("localhost-forward.db", "localhost."),
    ("localhost-reverse.db", "127.in-addr.arpa."),
    ("localhost.rev", "0.0.127.in-addr.arpa."),
];

/// Words before the name of a zone, as in `pri.example.org` of ISPConfig. They can also be labels of a name.
const BEGINNINGS: [&str; 10] = ["fwd", "forward", "rev", "reverse", "pri", "sec", "master", "slave", "zone", "named"];

/// Words after the name of a zone. They are no top-level domains, or hardly used as such.
const UNUSUAL_ENDINGS: [&str; 24] = [
    "bind",
    "cfg",
    "conf",
    "ext",
    "external",
    "file",
    "forward",
    "fwd",
    "hint",
    "inc",
    "include",
    "ini",
    "int",
    "master",
    "primary",
    "private",
    "public",
    "reverse",
    "rr",
    "secondary",
    "slave",
    "soa",
    "txt",
    "zonefile",
];

/// The name of files that stand for several zones without content.
const TEMPLATE: &str = "empty";

/// Networks for private use and documentation, the first number first. They show in which order a network is written.
const KNOWN_NETWORKS: [&[u8]; 9] =
    [&[10], &[127], &[192, 168], &[192, 0, 2], &[198, 51, 100], &[203, 0, 113], &[169, 254], &[100, 64], &[198, 18]];

/// Why the zone of a file cannot be determined.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum OriginError {
    /// Its content is for the root zone, and its name is not.
    #[error("`$ORIGIN .` before its SOA record makes it the root zone: write the zone's own name there")]
    RootOrigin,
    /// Neither the content nor this file name gives an origin.
    #[error(
        "neither its SOA record nor its name says which zone {0} has: name it ORIGIN.zone, such as example.org.zone"
    )]
    Unknown(String),
    /// Its name has a prefix or a suffix that may be part of the origin.
    #[error("it may have the zone {inner} or {stem}: name it {inner_file} or {stem_file}")]
    Ambiguous {
        /// The origin without it.
        inner: String,
        /// The origin with it.
        stem: String,
        /// The file name for `inner`.
        inner_file: String,
        /// The file name for `stem`.
        stem_file: String,
    },
    /// Its records contradict its name.
    #[error("it is named after {zone}, but has records of {other}: name it {file}, if that is its zone")]
    OtherZone {
        /// The zone according to its name.
        zone: Name,
        /// The zone of its records.
        other: Name,
        /// The file name for `other`.
        file: String,
    },
    /// It is a reverse zone, and this file name gives no network.
    #[error(
        "it has the records of a reverse zone, and {0} does not say of which network: name it like db.192.0.2, or \
         begin it with $ORIGIN"
    )]
    UnknownNetwork(String),
    /// This file name is not UTF-8.
    #[error("{0} is not a name in UTF-8")]
    NotUtf8(String),
    /// This file name is abbreviated, and the content gives no origin.
    #[error("{0} is the short form of a long name: begin the file with $ORIGIN and the whole name of its zone")]
    ShortName(String),
    /// Its origin cannot be qualified by its view.
    #[error("the names of its zone and its view exceed 255 bytes together")]
    TooLongForView,
    /// It is a dangling symbolic link.
    #[error("it is a link that leads to no file")]
    BrokenLink,
    /// It is a conflict copy of a file synchronisation tool.
    #[error(
        "a program that synchronises folders has made this copy, because the zone file was changed in two places: \
         copy what is missing into the zone file, then remove this one"
    )]
    SyncConflict,
    /// It is a zone file, and needs this name.
    #[error("it has the records of a zone, and no name that zone files have: name it {0}")]
    Misnamed(String),
}

/// The zone of a file with this name that begins with this text, or why it is not known. `plain` turns the name of a zone, as in
/// a file name, into a name.
pub(super) fn zone_of_file(file: &str, head: &[u8], plain: impl Fn(&str) -> Option<Name>) -> Result<Name, OriginError> {
    let (stated, lower) = (soa_owner(head), file.to_lowercase());
    let stem = stem(&lower);
    let is_usual = lower.ends_with(EXTENSION);
    let by_name = || {
        let ascii = idna::domain_to_ascii(stem).ok().filter(|_| !stem.is_ascii());
        let known = DEFAULTS.iter().find(|(name, _)| *name == lower).and_then(|(_, zone)| zone.parse().ok());
        let zone = known.or_else(|| network(stem)).or_else(|| plain(ascii.as_deref().unwrap_or(stem)));
        zone.filter(|zone| !has_number_on_top(zone) && stem != TEMPLATE)
    };
    let wanted = |name: &str| plain(name).map_or_else(|| format!("{name}{EXTENSION}"), |zone| file_name(&zone));
    if let Some(zone) = stated {
        if zone.is_root() && by_name().is_some_and(|named| !named.is_root()) {
            return Err(OriginError::RootOrigin);
        }
        return Ok(by_name().filter(|named| named.without_view() == zone).unwrap_or(zone));
    }
    let Some(zone) = by_name() else {
        return Err(OriginError::Unknown(file.to_owned()));
    };
    if let Some(inner) = decorated(stem, lower.starts_with("db.")).filter(|_| !is_usual && network(stem).is_none()) {
        return Err(OriginError::Ambiguous {
            inner: inner.to_owned(),
            stem: stem.to_owned(),
            inner_file: wanted(inner),
            stem_file: wanted(stem),
        });
    }
    // A user who names a file as this program does means that name.
    match contradiction(head, &zone).filter(|_| !is_usual) {
        None => Ok(zone),
        Some(Contradiction::Elsewhere(other)) => {
            let name = file_name(&other);
            Err(OriginError::OtherZone { zone, other, file: name })
        }
        Some(Contradiction::Reverse) => Err(OriginError::UnknownNetwork(file.to_owned())),
    }
}

/// The file's name without `db.` and all endings: `db.example.org.signed` is of `example.org`.
fn stem(file: &str) -> &str {
    let mut stem = file.trim_prefix("db.");
    while let Some(shorter) =
        ENDINGS.iter().find_map(|ending| stem.strip_suffix(ending)).filter(|rest| !rest.is_empty())
    {
        stem = shorter;
    }
    stem
}

/// The zone that a file with an unknown ending is probably named after, such as `example.org.zone.txt`.
pub(super) fn likely_zone(path: &Path) -> Option<Name> {
    let lower = path.file_name()?.to_str()?.to_lowercase();
    let mut stem = stem(&lower);
    while let Some((shorter, _)) = stem.rsplit_once('.').filter(|(_, word)| UNUSUAL_ENDINGS.contains(word)) {
        stem = self::stem(shorter);
    }
    of_stem(stem).filter(|_| stem != lower && stem.contains('.'))
}

/// The shorter name that a name may stand for, without a word that users put before or after it.
fn decorated(stem: &str, is_named_db: bool) -> Option<&str> {
    let has_dot = |name: &&str| name.contains('.');
    let before =
        stem.split_once('.').filter(|(word, _)| BEGINNINGS.contains(word) && !is_named_db).map(|(_, name)| name);
    let after = || stem.rsplit_once('.').filter(|(_, word)| UNUSUAL_ENDINGS.contains(word)).map(|(name, _)| name);
    before.filter(has_dot).or_else(|| after().filter(has_dot))
}

/// No top-level domain is a number (RFC 3696 §2), or part of a network such as `192.0.2.0_24`.
fn has_number_on_top(zone: &Name) -> bool {
    let is_number = |label: &[u8]| label.iter().all(u8::is_ascii_digit);
    let Some(top) = zone.labels().last() else { return false };
    let is_network = zone.labels().next().is_some_and(is_number) && top.first().is_some_and(u8::is_ascii_digit);
    is_number(top) || is_network
}

/// The reverse zone of a network, in the forms in which users write it.
fn network(stem: &str) -> Option<Name> {
    let bare = stem.split_once('.').filter(|(word, _)| BEGINNINGS.contains(word)).map_or(stem, |(_, rest)| rest);
    ipv4_network(bare).or_else(|| ipv6_network(bare))
}

/// The reverse zone of an IPv6 network: `2001:db8:1` or `2001-db8-1`, a whole number of groups.
fn ipv6_network(stem: &str) -> Option<Name> {
    let groups: Vec<&str> = stem.trim_end_matches([':', '-']).split([':', '-']).collect();
    let is_group = |group: &&str| (1..=4).contains(&group.len()) && group.bytes().all(|byte| byte.is_ascii_hexdigit());
    // Global and private addresses begin with these digits (RFC 4291 §2.4, RFC 4193 §3.1).
    let is_address = groups[0].len() == 4 && groups[0].starts_with(['2', '3', 'f']) && (2..=8).contains(&groups.len());
    if !is_address || !groups.iter().all(is_group) {
        return None;
    }
    let digits: String = groups.iter().map(|group| format!("{group:0>4}")).collect();
    let labels: String = digits.chars().rev().map(|digit| format!("{digit}.")).collect();
    format!("{labels}ip6.arpa.").parse().ok()
}

/// The reverse zone of an IPv4 network with one to three numbers, in either order. A fourth one is the 0 of `192.0.2.0`, which may
/// have a length after it.
fn ipv4_network(given: &str) -> Option<Name> {
    let stem = ["_24", "-24", ""].iter().find_map(|length| {
        let whole = given.strip_suffix(length)?.strip_suffix(".0")?;
        (whole.split('.').count() == 3 && !whole.ends_with(".0")).then_some(whole)
    });
    let stem = stem.unwrap_or(given);
    let mut numbers: Vec<u8> = stem.split(['.', '-']).map(|part| part.parse().ok()).collect::<Option<_>>()?;
    if numbers.len() > 3 {
        return None;
    }
    let is_known = |numbers: &[u8]| {
        KNOWN_NETWORKS.iter().any(|known| numbers.starts_with(known)) || matches!(numbers, [172, 16..=31, ..])
    };
    let reversed: Vec<u8> = numbers.iter().rev().copied().collect();
    if !is_known(&numbers) && is_known(&reversed) {
        numbers = reversed;
    }
    let labels: String = numbers.iter().rev().map(|number| format!("{number}.")).collect();
    format!("{labels}in-addr.arpa.").parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn zone(file: &str, text: &str) -> Option<String> {
        zone_of_file(file, text.as_bytes(), |stem| stem.parse().ok()).ok().map(|zone| zone.to_string())
    }

    #[test]
    fn the_owner_of_the_soa_names_the_zone_whatever_the_file_is_called() {
        let whole = "; a zone\n$TTL 1h\nshop.example. IN SOA ns1 hm 1 2 3 4 5\n";
        let completed = "$ORIGIN .\n$TTL 60\nshop.example\t3600\tIN SOA ns1.shop.example. hm. (\n1 2 3 4 5 )\n";
        let at = "$ORIGIN example.\n$ORIGIN shop\n@ SOA ns1 hm 1 2 3 4 5\n";
        for text in [whole, completed, at] {
            for file in ["customer-17", "db.x", "other.example.zone"] {
                assert_eq!(zone(file, text).as_deref(), Some("shop.example."), "{file} {text}");
            }
        }
    }

    #[test]
    fn the_usual_names_of_files_name_their_zones() {
        let text = "$TTL 60\n@ IN SOA ns1 hm 1 2 3 4 5\n@ NS ns1\n";
        for (file, expected) in [
            ("shop.example.zone", "shop.example."),
            ("db.shop.example", "shop.example."),
            ("Shop.Example.DB", "shop.example."),
            ("shop.example.hosts", "shop.example."),
            ("shop.example.dns", "shop.example."),
            ("db.shop.example.signed", "shop.example."),
            ("shop.example.zone.signed", "shop.example."),
            ("db.local", "localhost."),
            ("db.127", "127.in-addr.arpa."),
            ("db.192.0.2", "2.0.192.in-addr.arpa."),
            ("db.2.0.192", "2.0.192.in-addr.arpa."),
            ("192.168.1.rev", "1.168.192.in-addr.arpa."),
            ("db.20.172", "20.172.in-addr.arpa."),
            ("db.10", "10.in-addr.arpa."),
            ("198.51.100.0_24.zone", "100.51.198.in-addr.arpa."),
            ("203.0.113.0.db", "113.0.203.in-addr.arpa."),
            ("rev.192.168.7", "7.168.192.in-addr.arpa."),
            ("db.2001-db8-1", "1.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa."),
            ("2001:db8::.zone", "8.b.d.0.1.0.0.2.ip6.arpa."),
            ("pri.shop.example.zone", "pri.shop.example."),
            ("db.master.shop.example", "master.shop.example."),
            ("named.localhost", "localhost."),
            ("named.loopback", "1.0.0.127.in-addr.arpa."),
            ("b\u{f6}nn.example", "xn--bnn-sna.example."),
            ("2.0.192.in-addr.arpa.zone", "2.0.192.in-addr.arpa."),
        ] {
            assert_eq!(zone(file, text).as_deref(), Some(expected), "{file}");
        }
        assert_eq!(zone("192.0.2.7.db", text), None, "a host is no network");
        assert_eq!(zone("empty.db", text), None, "it stands for several zones");
        assert_eq!(zone("192.0.2.0_25.zone", text), None, "it is a part of a network");
        for file in ["pri.shop.example", "fwd.shop.example.db", "shop.example.external", "db.shop.example.txt"] {
            let why =
                zone_of_file(file, text.as_bytes(), |stem| stem.parse().ok()).expect_err("it is not clear").to_string();
            assert!(why.contains("name it shop.example.zone or "), "{file}: {why}");
        }
    }

    #[test]
    fn a_file_whose_records_contradict_its_name_has_no_zone() {
        let soa = "$TTL 60\n@ IN SOA ns1 hm 1 2 3 4 5\n@ NS ns1\n";
        let why = |file: &str, text: &str| {
            zone_of_file(file, text.as_bytes(), |stem| stem.parse().ok()).expect_err("it is not clear").to_string()
        };
        let reverse = format!("{soa}1 PTR a.shop.example.\n2\tPTR\tb.shop.example.\n");
        assert!(why("001.rev6", &reverse).contains("like db.192.0.2"));
        assert_eq!(zone("db.192.0.2", &reverse).as_deref(), Some("2.0.192.in-addr.arpa."));
        let other = format!("{soa}$ORIGIN shop.example.\nwww A 192.0.2.1\n");
        assert!(why("customers.db", &other).contains("name it shop.example.zone"));
        assert_eq!(zone("shop.example", &other).as_deref(), Some("shop.example."));
        let services = format!("{soa}_http._tcp PTR shop._http._tcp\n");
        assert_eq!(zone("shop.example", &services).as_deref(), Some("shop.example."));
        assert!(why("shop.example", &format!("$ORIGIN .\n{soa}")).contains("makes it the root zone"));
    }
}
