//! Zones that the cluster signs.

use std::collections::BTreeSet;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::dnssec::{Algorithm, Denial, KeyUse, PlannedKey, Signer, SigningPlan, ZoneKey};
use grapevine_dns::zone::{Zone, ZoneContent};

use super::fixture::*;
use super::transfers::{axfr, transfer, transfer_since};

const DAY_S: u32 = 86_400;

/// A plan that was made at this time, in seconds since 1970.
fn plan(now_s: u32) -> SigningPlan {
    let key = ZoneKey::new(Algorithm::Ecdsa, &[1; 32], true).expect("a key");
    let keys = vec![PlannedKey { is_for: KeyUse::Current, key }];
    SigningPlan { from_serial: 7, ..SigningPlan::new("example.".parse().expect("a name"), now_s, keys, Denial::Nsec) }
}

fn signed(signing: &Signer, content: &ZoneContent) -> ClusterSnapshot {
    let zones = zones([content.clone()]);
    zones.with_zones(signing.signed_zones(zones.zones()))
}

#[test]
fn clients_that_validate_get_no_expired_signatures() {
    let ask = |plan: SigningPlan, ask: &Ask| {
        let signing = Signer::default();
        signing.set_plans(vec![plan]);
        ask.of(&signed(&signing, &example()))
    };
    let (plain, validating) = (Ask::new("mail.example.", "A"), Ask::new("mail.example.", "A").dnssec());
    let reply = ask(plan(0), &validating);
    assert_eq!((reply.status(), reply.answers().len()), ("NOERROR aa".to_owned(), 2));
    // The tests ask in 1970. These signatures expired some days before.
    let expired = plan(0_u32.wrapping_sub(20 * DAY_S));
    let reply = ask(expired.clone(), &validating);
    assert_eq!(reply.status(), "SERVFAIL");
    assert!(reply.bytes.windows(6).any(|option| option == [0, 15, 0, 2, 0, 7]), "the extended error Signature Expired");
    assert_eq!(ask(expired, &plain).status(), "NOERROR aa");
}

#[test]
fn a_difference_has_the_renewed_signatures_of_names_that_are_the_same() {
    let names: String = (0..60).map(|number| format!("n{number}.example. A 192.0.2.{number}\n")).collect();
    let old = content("example.", &format!("example. NS ns1.example.\n{names}"));
    let mut new = content("example.", &format!("example. NS ns1.example.\nnew.example. A 192.0.2.99\n{names}"));
    new.soa.serial = 8;
    let first = plan(0);
    let second = SigningPlan { from_serial: 8, ..first.renewed(DAY_S) };
    assert_eq!(first.periods.iter().zip(&second.periods).filter(|(old, new)| old != new).count(), 1);
    let signing = Signer::default();
    signing.set_plans(vec![first, second]);
    let before = transfer(&axfr("example."), &signed(&signing, &old));
    let served = signed(&signing, &new);
    let signed_zone = served.get(&"example.".parse().expect("a name")).expect("it is served");
    let earlier = signing.earlier(signed_zone, Zone::from_content(&old)).expect("the same keys signed it");

    let changes = follow(&earlier, before, &served);
    let renewed = changes.iter().filter(|line| line.contains(" RRSIG ")).count();
    assert!((8..120).contains(&renewed), "{renewed} signatures of some 250 have changed");
}

#[test]
fn a_difference_has_the_signatures_of_names_that_come_out_from_below_a_delegation() {
    let names: String = (0..30).map(|number| format!("n{number}.example. A 192.0.2.{number}\n")).collect();
    let with = |records: &str, serial| {
        let text =
            format!("example. NS ns1.example.\nns.sub.example. A 192.0.2.53\na.b.sub.example. TXT x\n{records}{names}");
        let mut zone = content("example.", &text);
        zone.soa.serial = serial;
        zone
    };
    let cuts = ["sub.example. NS ns.sub.example.\n", "b.sub.example. DNAME other.example.\n", ""];
    for (denial, from, to) in [Denial::Nsec, Denial::Nsec3]
        .into_iter()
        .flat_map(|denial| cuts.into_iter().flat_map(move |from| cuts.into_iter().map(move |to| (denial, from, to))))
    {
        let (old, new, signing) = (with(from, 7), with(to, 8), Signer::default());
        signing.set_plans(vec![SigningPlan { denial, ..plan(0) }]);
        let before = transfer(&axfr("example."), &signed(&signing, &old));
        let served = signed(&signing, &new);
        let signed_zone = served.get(&"example.".parse().expect("a name")).expect("it is served");
        let earlier = signing.earlier(signed_zone, Zone::from_content(&old)).expect("the same keys signed it");
        follow(&earlier, before, &served);
    }
}

/// Transfers the difference to the zone that is served now, to a secondary that has the earlier version. Checks that it has
/// the whole zone then, and returns the difference.
fn follow(earlier: &Zone, before: Vec<Reply>, served: &ClusterSnapshot) -> Vec<String> {
    let ask = Ask::new("example.", "IXFR").tcp().allowed().knowing(7);
    let changes: Vec<String> = transfer_since(&ask, served, Some(earlier)).iter().flat_map(Reply::answers).collect();
    let soas: Vec<usize> = (0..changes.len()).filter(|at| changes[*at].starts_with("example. SOA ")).collect();
    let [0, 1, added, last] = soas[..] else { panic!("{changes:#?}") };
    let lines = |messages: Vec<Reply>| messages.iter().flat_map(Reply::answers).collect::<BTreeSet<String>>();
    let mut copy = lines(before);
    for removed in &changes[1..added] {
        assert!(copy.remove(removed), "{removed}");
    }
    for added in &changes[added..last] {
        assert!(copy.insert(added.clone()), "{added}");
    }
    assert_eq!(copy, lines(transfer(&axfr("example."), served)));
    changes
}
