//! Primaries whose NOTIFY messages differ from what the RFCs say.

use crate::operation::shared_settings::outsider;
use crate::support::client::dig;
use crate::support::harness::*;

const SOA: u16 = 6;
const IN: u16 = 1;

fn wire(name: &str) -> Vec<u8> {
    let labels = name.split('.').filter(|label| !label.is_empty());
    labels.flat_map(|label| [&[label.len() as u8], label.as_bytes()].concat()).chain([0]).collect()
}

fn record(owner: &str, rtype: u16, class: u16, rdata: &[u8]) -> Vec<u8> {
    let head = [rtype.to_be_bytes(), class.to_be_bytes(), [0, 0], [0, 60], (rdata.len() as u16).to_be_bytes()].concat();
    [wire(owner), head, rdata.to_vec()].concat()
}

#[test]
fn a_notify_is_accepted_whatever_records_it_carries() {
    let (scene, zone) = (Scene::new(), "corp.example.");
    let (primary, node) = (outsider(&scene), scene.serving_node("one"));
    node.told(&["zone", "mirror", zone, &primary.dns.to_string()]);
    until("the first version", || dig(node.dns, &["+short", "www.corp.example"]).trim() == "192.0.2.80");
    let socket = std::net::UdpSocket::bind("127.0.0.1:0").expect("a free port");
    socket.set_read_timeout(Some(std::time::Duration::from_secs(10))).expect("it is not zero");
    let question = [wire(zone), [SOA, IN].map(u16::to_be_bytes).concat()].concat();
    let subnet_without_family = vec![0, 0, 41, 4, 0, 0, 0, 0, 0, 0, 8, 0, 8, 0, 4, 0, 0, 0, 0];
    for (head, rest) in [
        ([7, 0x2400, 1, 1, 0, 0], record(zone, SOA, IN, &[])),
        ([7, 0x2400, 1, 0, 0, 1], subnet_without_family),
        ([7, 0x2400, 2, 0, 0, 0], question.clone()),
    ] {
        let (notify, mut response) = ([head.map(u16::to_be_bytes).concat(), question.clone(), rest].concat(), [0; 512]);
        socket.send_to(&notify, node.dns).and_then(|_| socket.recv(&mut response)).expect("a response");
        assert_eq!(response[..4], [0, 7, 0xa4, 0], "{head:?}");
    }
}
