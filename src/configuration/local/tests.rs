//! The rules for the names of devices. Tests with real nodes check the answers against a model.

use grapevine_dns::net::HardwareAddress;

use super::*;
use crate::devices::{Sighting, ValidLease};

fn sighting(client: u8, address: u8, host: &str) -> ValidLease {
    let hardware = Some(HardwareAddress([0, 0, 0x5e, 0, 0x53, client]));
    let seen = Sighting { address: [10, 0, 0, address].into(), hardware, host: Some(host.to_owned()), seen_s: 0 };
    ValidLease { seen, expires_s: 0 }
}

/// The rows that a node writes for its leases.
fn written(stored: &[Lease], current: &[ValidLease], now_s: u64) -> Vec<Lease> {
    let changes = lease_changes(&Vec::from_iter(stored), ("ns1", current), |_| true, now_s);
    changes.iter().filter_map(|change| change.written()).collect()
}

fn assigned(leases: &[Lease]) -> Vec<DeviceName> {
    assign_device_names(&"lan".parse().expect("a name"), (&[], &Vec::from_iter(leases)), |_| Vec::new(), |_, _| None)
}

#[test]
fn a_lease_gets_one_plain_label_or_none() {
    let (invalid, reserved) = (Err(NameRefusal::Invalid), Err(NameRefusal::Reserved));
    for (host, expected) in [
        ("ESP_1a", Ok("esp_1a")),
        ("pc.bank.example.", Ok("pc")),
        ("WPAD.lan", reserved),
        ("isatap", reserved),
        ("*.x", invalid),
        ("_ldap", invalid),
        ("a\nb <i>\\046", invalid),
        (&"x".repeat(300), invalid),
    ] {
        let name = assigned(&written(&[], &[sighting(1, 1, host)], 0)).remove(0);
        assert_eq!(name.refusal.map_or(Ok(name.host.as_str()), Err), expected, "{host}");
        assert!(name.host.len() <= 64 && !name.host.contains(['\n', '<']));
    }
}

#[test]
fn the_first_claim_outlasts_a_new_address_and_a_clock_that_goes_back() {
    let first = written(&[], &[sighting(2, 2, "pc")], 100);
    assert!(lease_changes(&[&first[0]], ("ns1", &[sighting(2, 2, "pc")]), |_| true, 200).is_empty());
    let names = assigned(&written(&first, &[sighting(1, 1, "pc"), sighting(2, 3, "pc")], 50));
    assert_eq!(names[0].addresses, [[10, 0, 0, 3].into()].into());
    assert_eq!([names[0].refusal, names[1].refusal], [None, Some(NameRefusal::Taken)]);
}

#[test]
fn a_renewal_is_written_well_before_the_stored_lease_ends() {
    let until = |expires_s| [ValidLease { expires_s, ..sighting(1, 1, "pc") }];
    let stored = written(&[], &until(3600), 0);
    let ends =
        |expires_s, now_s| Vec::from_iter(written(&stored, &until(expires_s), now_s).iter().map(|it| it.expires_s));
    assert_eq!(
        [ends(5400, 1800), ends(5400, 2800), ends(2000, 1800), ends(0, 1800)],
        [vec![], vec![5400], vec![2000], vec![0]]
    );
}

#[test]
fn only_the_leases_of_former_members_are_removed_by_others() {
    let stored = written(&[], &[sighting(1, 1, "pc")], 0);
    let removals = |is_member| lease_changes(&[&stored[0]], ("ns2", &[]), |_| is_member, 0).len();
    assert_eq!([removals(true), removals(false)], [0, 1]);
}

#[test]
fn an_address_belongs_to_its_latest_lease() {
    let stale = [Lease { node: "down".to_owned(), ..written(&[], &[sighting(1, 1, "pc")], 9).remove(0) }];
    let names = assigned(&[&written(&stale, &[sighting(2, 1, "guest")], 0)[..], &stale].concat());
    assert_eq!(Vec::from_iter(names.iter().map(|name| &name.host)), ["guest"]);
    let moved = assigned(&[&written(&stale, &[sighting(1, 2, "pc")], 0)[..], &stale].concat());
    assert_eq!(moved[0].addresses, [[10, 0, 0, 2].into()].into());
}

#[test]
fn a_dhcpv6_lease_without_a_mac_address_does_not_displace_the_ipv4_address() {
    let seen = Sighting { address: [0xfd; 16].into(), hardware: None, ..sighting(1, 1, "pc").seen };
    let first = written(&[], &[ValidLease { seen, expires_s: 0 }], 0);
    let names = assigned(&[written(&first, &[sighting(1, 1, "pc")], 9), first].concat());
    assert_eq!((names[0].refusal, &names[0].addresses), (None, &[[10, 0, 0, 1].into()].into()));
}
