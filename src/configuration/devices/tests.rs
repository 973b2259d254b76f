//! Devices that change their addresses, and addresses that change their devices.

use std::net::IpAddr;

use grapevine_dns::net::HardwareAddress;
use proptest::prelude::*;

use super::sighting::Sighting;
use super::*;

fn hardware(last: u8) -> HardwareAddress {
    HardwareAddress([0, 0, 0x5e, 0, 0x53, last])
}

fn seen(address: &str, device: u8, seen_s: u64) -> Sighting {
    let address = address.parse().expect("an address");
    Sighting { address, hardware: (device > 0).then(|| hardware(device)), host: None, seen_s }
}

fn ip(text: &str) -> IpAddr {
    text.parse().expect("an address")
}

/// The addresses of the device that has this one.
fn siblings(table: &DeviceTable, address: &str) -> Vec<String> {
    let device = table.device_of(ip(address));
    device.into_iter().flat_map(|device| device.addresses).map(|address| address.to_string()).collect()
}

#[test]
fn a_device_is_one_client_with_all_its_addresses_and_keeps_the_earlier_ones() {
    let mut table = DeviceTable::default();
    table.learn(&seen("192.0.2.17", 1, 100), 100);
    table.learn(&seen("2001:db8::17", 1, 100), 100);
    assert_eq!(siblings(&table, "2001:db8::17"), ["192.0.2.17", "2001:db8::17"]);
    let changed = table.learn(&seen("192.0.2.31", 1, 200), 200);
    assert_eq!(changed.len(), 3, "all of its addresses have another one beside them: {changed:?}");
    assert_eq!(siblings(&table, "192.0.2.31"), ["192.0.2.17", "2001:db8::17", "192.0.2.31"]);
    assert!(table.learn(&seen("192.0.2.31", 1, 210), 210).is_empty(), "nothing new");
    // It goes back to its first address once, as after a change of the network, and stays one device.
    assert!(table.must_record(ip("192.0.2.17")));
    table.used(ip("192.0.2.17"), 300);
    assert_eq!(siblings(&table, "192.0.2.17").len(), 3);
}

#[test]
fn an_address_that_another_device_gets_belongs_to_it_at_once() {
    let mut table = DeviceTable::default();
    table.learn(&seen("192.0.2.17", 1, 100), 100);
    table.learn(&seen("2001:db8::17", 1, 100), 100);
    table.learn(&seen("192.0.2.17", 2, 130), 130);
    assert_eq!(
        (siblings(&table, "192.0.2.17"), siblings(&table, "2001:db8::17")),
        (vec!["192.0.2.17".to_owned()], vec!["2001:db8::17".to_owned()])
    );
    // A slow node tells old news.
    table.learn(&seen("192.0.2.17", 1, 110), 140);
    assert_eq!(table.device_of(ip("192.0.2.17")).map(|device| device.hardware), Some(hardware(2)));
    // A node whose clock is ahead does not keep others from knowing better.
    table.learn(&seen("192.0.2.17", 3, 9_999), 150);
    table.learn(&seen("192.0.2.17", 1, 151), 151);
    assert_eq!(table.device_of(ip("192.0.2.17")).map(|device| device.hardware), Some(hardware(1)));
    // A sighting without a device removes nothing.
    table.learn(&seen("192.0.2.17", 0, 160), 160);
    assert_eq!(table.device_of(ip("192.0.2.17")).map(|device| device.hardware), Some(hardware(1)));
}

#[test]
fn several_ipv4_addresses_at_once_belong_to_several_devices_behind_a_router() {
    let mut table = DeviceTable::default();
    let addresses = ["192.0.2.17", "192.0.2.18"];
    addresses.iter().for_each(|address| drop(table.learn(&seen(address, 1, 100), 100)));
    table.learn(&seen("2001:db8::17", 1, 100), 100);
    for second in 0..4 {
        let address = ip(addresses[second as usize % 2]);
        if table.must_record(address) {
            table.used(address, 100 + second);
        }
    }
    assert!(table.is_shared(hardware(1)));
    for address in ["192.0.2.17", "192.0.2.18", "2001:db8::17"] {
        assert_eq!((siblings(&table, address), table.must_record(ip(address))), (Vec::new(), false), "{address}");
    }
    assert_eq!(table.device_of(ip("192.0.2.17")).map(|device| device.hardware), Some(hardware(1)));
    table.forget(ip("192.0.2.18"));
    assert!(!table.is_shared(hardware(1)), "one is left");
    // The same if each is known to another node only.
    for second in 0..4 {
        table.learn(&seen(addresses[second as usize % 2], 1, 300 + second), 310);
    }
    assert!(table.is_shared(hardware(1)));
    let many = (1..=5).map(|last| seen(&format!("198.51.100.{last}"), 2, 200));
    many.for_each(|seen| drop(table.learn(&seen, 200)));
    assert!(table.is_shared(hardware(2)), "no device has as many");
}

#[test]
fn successive_addresses_belong_to_one_device_even_without_their_ends() {
    let mut table = DeviceTable::default();
    for last in 1..=10 {
        table.learn(&seen(&format!("192.0.2.{last}"), 1, 100 + last), 100 + last);
        assert!(!table.is_shared(hardware(1)), "at address {last}");
    }
}

fn leased(address: &str, device: u8, host: &str) -> Sighting {
    Sighting { host: Some(host.to_owned()), ..seen(address, device, 100) }
}

#[test]
fn leases_identify_the_devices_behind_a_repeater() {
    let mut table = DeviceTable::default();
    let holder = |table: &DeviceTable, address| table.device_of(ip(address)).map(|device| device.hardware);
    table.learn(&leased("192.0.2.41", 1, "tablet"), 100);
    table.learn(&seen("192.0.2.41", 9, 110), 110);
    assert_eq!(holder(&table, "192.0.2.41"), Some(hardware(9)), "it may have taken the address");
    assert!(table.is_disputed(ip("192.0.2.41")));
    // The lease file can be read after the neighbour table.
    table.learn(&seen("192.0.2.42", 9, 120), 120);
    assert!(table.learn(&leased("192.0.2.42", 2, "laptop"), 120).contains(&ip("192.0.2.41")));
    assert_eq!((holder(&table, "192.0.2.41"), holder(&table, "192.0.2.42")), (Some(hardware(1)), Some(hardware(2))));
    assert!(table.end(&seen("192.0.2.42", 2, 130), AddressEnd::Released, 130).contains(&ip("192.0.2.42")));
    assert_eq!(holder(&table, "192.0.2.42"), Some(hardware(9)));
}

#[test]
fn a_device_that_roams_between_two_addresses_is_no_router() {
    let addresses = ["192.0.2.31", "192.0.2.32"];
    let (mut with_leases, mut with_ends) = (DeviceTable::default(), DeviceTable::default());
    for address in addresses {
        with_leases.learn(&leased(address, 1, "tablet"), 100);
        with_ends.learn(&seen(address, 1, 100), 100);
    }
    for turn in 0..8 {
        let (now_s, new, old) = (110 + turn as u64, addresses[turn % 2], addresses[1 - turn % 2]);
        with_leases.used(ip(new), now_s);
        // The end arrives after the first query from the new address.
        with_ends.used(ip(new), now_s);
        with_ends.end(&seen(old, 1, now_s), AddressEnd::Idle, now_s);
        assert!(!with_leases.is_shared(hardware(1)) && !with_ends.is_shared(hardware(1)), "at turn {turn}");
    }
}

#[test]
fn the_names_of_devices_are_readable_and_the_table_has_a_limit() {
    let mut table = DeviceTable::default();
    let host = format!("<b>\u{1b}[31m\u{202e}=cmd{}", "x".repeat(300));
    table.learn(&Sighting { host: Some(host), ..seen("192.0.2.17", 1, 100) }, 100);
    let host = table.get(ip("192.0.2.17")).and_then(|known| known.host.clone()).expect("a name");
    assert!(host.starts_with("?b???31m??cmdxxx") && host.len() == 63, "{host}");
    for number in 0..300_000_u32 {
        let address = IpAddr::from(std::net::Ipv4Addr::from(0x0a00_0000 + number));
        table.learn(&Sighting { address, hardware: None, host: None, seen_s: 200 }, 200);
    }
    assert!(table.iter().count() <= 1 << 18);
    assert!(table.device_of(ip("192.0.2.17")).is_some(), "made-up addresses do not replace devices");
    for number in 0..100_u32 {
        let address = IpAddr::from(std::net::Ipv6Addr::from(u128::from(number) + (0x2001_0db8 << 96)));
        table.learn(&Sighting { address, hardware: Some(hardware(1)), host: None, seen_s: 300 }, 300);
    }
    let addresses = table.addresses_of(hardware(1));
    assert!(addresses.len() <= 32 && addresses.contains(&ip("192.0.2.17")), "{addresses:?}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    /// For any sightings in any order, each address has the device that was seen last, and the device has the address.
    #[test]
    fn addresses_and_devices_always_fit(events in prop::collection::vec((0_u8..12, 0_u8..4, 0_u64..50, any::<bool>()), 0..200)) {
        let mut table = DeviceTable::default();
        for (number, device, seen_s, is_use) in events {
            let text = if number < 8 { format!("192.0.2.{number}") } else { format!("2001:db8::{number}") };
            let changed = if is_use { table.used(ip(&text), 50) } else { table.learn(&seen(&text, device, seen_s), 50) };
            prop_assert!(changed.len() <= 12);
            for (address, known) in table.iter() {
                let has = known.hardware.is_none_or(|hardware| table.addresses_of(hardware).contains(&address));
                prop_assert!(has, "{address}");
                let device = table.device_of(address);
                prop_assert_eq!(device.as_ref().map(|device| device.hardware), known.hardware);
                prop_assert!(device.is_none_or(|device| device.addresses.is_empty() || device.addresses.contains(&address)));
            }
        }
    }
}

#[test]
fn a_full_table_reports_the_addresses_that_it_evicts() {
    let (mut table, mut reported) = (DeviceTable::default(), 0);
    for number in 0..300_000_u32 {
        let seen = Sighting { address: number.to_be_bytes().into(), hardware: None, host: None, seen_s: 100 };
        reported += table.learn(&seen, 100).into_iter().filter(|address| table.get(*address).is_none()).count();
    }
    assert!(reported > 0);
    assert_eq!(reported + table.iter().count(), 300_000);
}
