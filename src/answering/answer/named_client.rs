//! Finds clients by their names in the node's zones: names with addresses, and reverse names.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use grapevine_configuration::cluster_state::{ClusterSnapshot, ZoneOperation};
use grapevine_dns::zone::{Name, RecordType, Zone};

/// The clients with this name, each with one address. A single label is looked for in all zones.
pub fn clients_named(zones: &ClusterSnapshot, name: &Name) -> BTreeMap<Name, IpAddr> {
    let Some(label) = name.labels().next() else { return BTreeMap::new() };
    let is_short = name.label_count() == 1;
    let mut found = BTreeMap::new();
    for zone in zones.of_kinds(|kind| kind.allows(ZoneOperation::ReadPublicly)) {
        if zone.origin().labels().last() == Some(b"arpa") {
            let is_meant = |client: &Name| client == name || is_short && client.labels().next() == Some(label);
            found.extend(reverse_names(zone).filter(|(client, _)| is_meant(client)));
            continue;
        }
        let client = if is_short { zone.origin().child(label).ok() } else { Some(name.clone()) };
        let address = |client: &Name| zone.get(client.as_wire())?.addresses().first().copied();
        found.extend(client.and_then(|client| Some((client.clone(), address(&client)?))));
    }
    found
}

/// The names in a reverse zone, with their addresses.
fn reverse_names(zone: &Zone) -> impl Iterator<Item = (Name, IpAddr)> {
    zone.iter().filter_map(|node| {
        let target = node.get(RecordType::PTR)?.rdatas().next()?;
        Some((Name::from_wire(target).ok()?, address_of(&node.name())?))
    })
}

/// The address with this reverse name (RFC 1035 §3.5, RFC 3596 §2.5).
pub fn address_of(reverse: &Name) -> Option<IpAddr> {
    let labels: Vec<&str> = reverse.labels().map(std::str::from_utf8).collect::<Result<_, _>>().ok()?;
    let numbers = |radix, labels: &[&str]| -> Option<Vec<u8>> {
        labels.iter().rev().map(|label| u8::from_str_radix(label, radix).ok()).collect()
    };
    match labels[..] {
        [ref bytes @ .., "in-addr", "arpa"] => {
            <[u8; 4]>::try_from(numbers(10, bytes)?).ok().map(|bytes| Ipv4Addr::from(bytes).into())
        }
        [ref digits @ .., "ip6", "arpa"] if digits.len() == 32 && digits.iter().all(|digit| digit.len() == 1) => {
            let bytes: Vec<u8> =
                numbers(16, digits)?.as_chunks().0.iter().map(|[high, low]| (high << 4) | low).collect();
            <[u8; 16]>::try_from(bytes).ok().map(|bytes| Ipv6Addr::from(bytes).into())
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use grapevine_dns::master::ZoneFile;
    use grapevine_dns::zone::ZoneSet;

    use super::*;

    #[test]
    fn only_a_name_of_32_nibbles_is_that_of_an_ipv6_address() {
        let address =
            |first: &str| address_of(&format!("{first}{}ip6.arpa.", "0.".repeat(31)).parse().expect("a name"));
        assert_eq!(address("1."), Some(Ipv6Addr::LOCALHOST.into()));
        assert_eq!(["", "0.1.", "01.", "ff.", "+1."].map(address), [None; 5]);
    }

    #[test]
    fn a_client_is_found_by_its_name_in_either_kind_of_zone() {
        let zone = |origin: &str, records: &str| {
            let text = format!("$TTL 60\n@ SOA ns hm 1 2 3 4 5\n@ NS ns.example.net.\n{records}");
            let mut include = |_: &str| Err(String::new());
            let file = ZoneFile::parse("z", text.as_bytes(), &origin.parse().expect("a name"), &mut include);
            Arc::new(file.expect("it is right").zone().clone())
        };
        let zones = ZoneSet::new([
            zone("corp.example.", "laptop A 192.0.2.7\nphone AAAA 2001:db8::7\n"),
            zone("lab.example.", "laptop A 198.51.100.7\n"),
            zone("2.0.192.in-addr.arpa.", "17 PTR tablet.lan.\n"),
            zone("0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa.", "7.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0 PTR watch.lan.\n"),
        ]);
        let found = |name: &str| -> Vec<String> {
            let clients = clients_named(&zones.clone().into(), &name.parse().expect("a name"));
            clients.iter().map(|(name, address)| format!("{name} {address}")).collect()
        };
        assert_eq!(found("laptop"), ["laptop.corp.example. 192.0.2.7", "laptop.lab.example. 198.51.100.7"]);
        assert_eq!(found("laptop.lab.example"), ["laptop.lab.example. 198.51.100.7"]);
        assert_eq!(found("phone"), ["phone.corp.example. 2001:db8::7"]);
        assert_eq!(found("tablet"), ["tablet.lan. 192.0.2.17"]);
        assert_eq!(found("watch.lan"), ["watch.lan. 2001:db8::7"]);
        assert_eq!(found("."), [""; 0]);
    }
}
