//! Parses DHCP lease files. dnsmasq writes one lease per line. Kea appends to a table, where the last line for an
//! address wins.

use std::collections::HashMap;
use std::net::IpAddr;

use grapevine_configuration::devices::{Sighting, ValidLease};
use grapevine_dns::net::HardwareAddress;

/// The first column in Kea's files.
pub(super) const KEA: &str = "address,";
/// dnsmasq's placeholder for a device without a name.
const NO_NAME: &str = "*";

/// The MAC addresses of DHCPv4 clients by the IAID and DUID that they also have in DHCPv6.
pub(super) type ClientIds = HashMap<(u32, String), HardwareAddress>;

/// The leases in a file that are valid at this time, and the IDs of its clients. `written_s` is when the file was written.
/// Kea has a file for each family, so `others` has the IDs in other files.
pub(super) fn leases(text: &str, others: &[&ClientIds], written_s: u64, now_s: u64) -> (Vec<ValidLease>, ClientIds) {
    if text.starts_with(KEA) { leases_of_kea(text, others, now_s) } else { leases_of_dnsmasq(text, written_s, now_s) }
}

/// `EXPIRES MAC ADDRESS NAME CLIENT`. For IPv6, an id comes instead of the MAC address.
fn leases_of_dnsmasq(text: &str, written_s: u64, now_s: u64) -> (Vec<ValidLease>, ClientIds) {
    let lines = text.lines().filter_map(|line| Vec::from_iter(line.split_whitespace()).try_into().ok());
    let lines: Vec<[&str; 5]> = lines.collect();
    // Other networks than Ethernet have their number before the address.
    let hardware = |id: &str| id.rsplit_once('-').map_or(id, |(_, hardware)| hardware).parse().ok();
    let ids: ClientIds =
        lines.iter().filter_map(|[_, id, .., client]| iaid_and_duid(client).zip(hardware(id))).collect();
    let lease = |&[expires, id, address, host, client]: &[&str; 5]| {
        // 0 stands for a lease without an end.
        let expires: u64 = expires.parse().ok().filter(|expires| *expires == 0 || *expires > now_s)?;
        // The IAID of a temporary address begins with T.
        let of_ipv4 = || ids.get(&(id.trim_start_matches('T').parse().ok()?, client.to_owned())).copied();
        let hardware = hardware(id).or_else(of_ipv4).or_else(|| hardware_of_duid(client));
        let host = (host != NO_NAME).then(|| host.to_owned());
        // The file does not say when the device was there. Later leases expire later.
        let seen = Sighting { address: address.parse().ok()?, hardware, host, seen_s: written_s };
        Some(ValidLease { seen, expires_s: expires })
    };
    let mut leases = Vec::from_iter(lines.iter().filter_map(lease));
    leases.sort_by_key(|lease| lease.expires_s);
    (leases, ids)
}

fn leases_of_kea(text: &str, others: &[&ClientIds], now_s: u64) -> (Vec<ValidLease>, ClientIds) {
    let mut lines = text.lines();
    let head: Vec<&str> = lines.next().unwrap_or_default().split(',').collect();
    let column = |name: &str| head.iter().position(|column| *column == name);
    let (address, hardware, duid, host) = (column("address"), column("hwaddr"), column("duid"), column("hostname"));
    let (lifetime, expire, state) = (column("valid_lifetime"), column("expire"), column("state"));
    let (kind, client, iaid) = (column("lease_type"), column("client_id"), column("iaid"));
    let mut ids = ClientIds::new();
    let mut last: HashMap<IpAddr, Option<ValidLease>> = HashMap::new();
    for line in lines {
        let fields: Vec<&str> = line.split(',').collect();
        let field = |column: Option<usize>| column.and_then(|column| fields.get(column).copied()).unwrap_or_default();
        let number = |column| field(column).parse::<u64>().ok();
        let (Ok(address), Some(lifetime), Some(expire)) = (field(address).parse(), number(lifetime), number(expire))
        else {
            continue;
        };
        let id = field(iaid).parse::<u32>().ok().map(|iaid| (iaid, field(duid).to_owned()));
        let of_ipv4 = id.and_then(|id| others.iter().find_map(|ids| ids.get(&id).copied()));
        let hardware = field(hardware).parse().ok().or(of_ipv4).or_else(|| hardware_of_duid(field(duid)));
        ids.extend(iaid_and_duid(field(client)).zip(hardware));
        // State 0 is an address in use, and a lifetime of 0 one that was given back.
        // Type 2 is a delegated prefix.
        let is_valid = field(kind) != "2" && lifetime > 0 && expire > now_s && matches!(field(state), "" | "0");
        // Commas in names are escaped.
        let host = field(host).replace("&#x2c", ",");
        let host = (!host.is_empty()).then_some(host);
        let seen = Sighting { address, hardware, host, seen_s: expire.saturating_sub(lifetime) };
        last.insert(address, is_valid.then_some(ValidLease { seen, expires_s: expire }));
    }
    let mut leases = Vec::from_iter(last.into_values().flatten());
    leases.sort_by_key(|lease| (lease.seen.seen_s, lease.seen.address));
    (leases, ids)
}

/// A DHCPv4 client ID of type 255 has an IAID and a DUID (RFC 4361 §6.1).
fn iaid_and_duid(client: &str) -> Option<(u32, String)> {
    let (iaid, duid) = client.strip_prefix("ff:")?.split_at_checked("00:00:00:00:".len())?;
    Some((u32::from_str_radix(&iaid.replace(':', ""), 16).ok()?, duid.to_owned()))
}

/// The MAC address in a DHCPv6 client's DUID, if it was derived from an Ethernet address (RFC 8415 §11.2, §11.4).
fn hardware_of_duid(duid: &str) -> Option<HardwareAddress> {
    let bytes: Option<Vec<u8>> = duid.split(':').map(|byte| u8::from_str_radix(byte, 16).ok()).collect();
    match &bytes?[..] {
        [0, 1, 0, 1, _, _, _, _, hardware @ ..] | [0, 3, 0, 1, hardware @ ..] => HardwareAddress::of_device(hardware),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str) -> Vec<String> {
        let (leases, _) = leases(text, &[], 1_700_000_000, 1_700_000_000);
        let text = |ValidLease { seen: lease, .. }: &ValidLease| {
            let hardware = lease.hardware.map_or_default(|hardware| hardware.to_string());
            format!("{} {hardware} {}", lease.address, lease.host.as_deref().unwrap_or("-"))
        };
        leases.iter().map(text).collect()
    }

    #[test]
    fn the_leases_of_dnsmasq_are_read() {
        let text = "1700003600 00:00:5e:00:53:01 192.0.2.17 tablet 01:00:00:5e:00:53:01\n\
            1600000000 00:00:5e:00:53:02 192.0.2.18 gone *\n\
            0 06-00:00:5e:00:53:03 192.0.2.19 * *\n\
            nonsense\n\nduid 00:01:00:01:2a:00:00:00:00:00:5e:00:53:ff\n\
            1700003601 7340033 2001:db8::17 tablet 00:01:00:01:2a:00:00:00:00:00:5e:00:53:01\n\
            1700003602 T7340034 2001:db8::18 * 00:04:aa\n\
            1700003603 T7 2001:db8::20 server 00:04:bb\n\
            1700003604 00:00:5e:00:53:04 192.0.2.20 server ff:00:00:00:07:00:04:bb\n\
            1700003605 00:00:5e:00:53:05 192.0.2.21 clone ff:00:00:00:08:00:04:bb\n";
        assert_eq!(
            shown(text),
            [
                "192.0.2.19 00:00:5e:00:53:03 -",
                "192.0.2.17 00:00:5e:00:53:01 tablet",
                "2001:db8::17 00:00:5e:00:53:01 tablet",
                "2001:db8::18  -",
                "2001:db8::20 00:00:5e:00:53:04 server",
                "192.0.2.20 00:00:5e:00:53:04 server",
                "192.0.2.21 00:00:5e:00:53:05 clone",
            ]
        );
    }

    #[test]
    fn the_last_line_about_an_address_counts_in_files_of_kea() {
        let text = "address,hwaddr,client_id,valid_lifetime,expire,subnet_id,fqdn_fwd,fqdn_rev,hostname,state,user_context,pool_id\n\
            192.0.2.17,00:00:5e:00:53:01,,3600,1700001000,1,0,0,old,0,,0\n\
            192.0.2.18,00:00:5e:00:53:02,,3600,1700001000,1,0,0,given back,0,,0\n\
            192.0.2.17,00:00:5e:00:53:03,,3600,1700002000,1,0,0,a&#x2cb,0,,0\n\
            192.0.2.18,00:00:5e:00:53:02,,0,1700001000,1,0,0,given back,0,,0\n\
            192.0.2.19,00:00:5e:00:53:04,,3600,1700001000,1,0,0,declined,1,,0\n\
            192.0.2.20,00:00:5e:00:53:05,,3600,1600000000,1,0,0,expired,0,,0\n\
            192.0.2.21,00:00:5e";
        assert_eq!(shown(text), ["192.0.2.17 00:00:5e:00:53:03 a,b"]);
        let text = "address,duid,valid_lifetime,expire,subnet_id,pref_lifetime,lease_type,iaid,prefix_len,fqdn_fwd,fqdn_rev,hostname,hwaddr,state,user_context,hwtype,hwaddr_source,pool_id\n\
            2001:db8::17,00:03:00:01:00:00:5e:00:53:01,4000,1700001000,1,3000,0,1,128,0,0,tablet.lan.,,0,,,,0\n";
        assert_eq!(shown(text), ["2001:db8::17 00:00:5e:00:53:01 tablet.lan."]);
        assert_eq!(shown("address,\n\n,,,\n"), [""; 0]);
    }
}
