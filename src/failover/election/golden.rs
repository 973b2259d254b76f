//! The bytes of heartbeats.

use grapevine_dns::codec::golden::Golden;
use grapevine_dns::variants;

use super::*;

#[test]
fn the_golden_heartbeats() {
    let mut golden = Golden::sent("service_addresses");
    variants!(golden, Fitness { Fit, Unfit, Drained, Stopping });
    let claim = Claim { heard_others: true, term: 7 };
    golden.value("Claim", &claim);
    variants!(golden, AddressPart { Ready, Holds(claim), HandsOver(claim, "ns2".to_owned()) });
    let heartbeat = Heartbeat {
        node: "ns1".to_owned(),
        fitness: Fitness::Fit,
        fit_for_ms: 60_000,
        next_ms: 100,
        parts: vec![
            ([192, 0, 2, 53].into(), AddressPart::Holds(claim)),
            (std::net::Ipv6Addr::LOCALHOST.into(), AddressPart::Ready),
        ],
    };
    golden.value("Heartbeat", &heartbeat);
    golden.bytes("the heartbeat as it is sealed", &heartbeat.encode());
    let introduction = Introduction { node: "ns1".to_owned(), cluster: "lab".to_owned() };
    golden.text("Introduction, beside an announcement", &introduction.to_string());
    golden.check();
}
