//! Zone transfers (RFC 5936, RFC 1995).

use std::collections::BTreeSet;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_dns::zone::Zone;

use super::fixture::*;
use crate::answer::Outcome;

/// The messages of a transfer.
pub(super) fn transfer(ask: &Ask, zones: &ClusterSnapshot) -> Vec<Reply> {
    transfer_since(ask, zones, None)
}

/// The messages of a transfer to a client whose version may be known.
pub(super) fn transfer_since(ask: &Ask, zones: &ClusterSnapshot, old: Option<&Zone>) -> Vec<Reply> {
    let mut response = Vec::new();
    let Outcome::Transfer(mut transfer) = ask.outcome(zones, &mut response) else { panic!("no transfer") };
    if old.is_some() {
        transfer.prepare(old);
    }
    let mut messages = Vec::new();
    while transfer.next_message(&mut response) {
        messages.push(Reply::read(response.clone()));
    }
    assert!(!transfer.next_message(&mut response) && response.is_empty(), "it stays ended");
    messages
}

pub(super) fn axfr(origin: &str) -> Ask {
    Ask::new(origin, "AXFR").tcp().allowed()
}

#[test]
fn axfr_is_the_whole_zone_between_two_soas_in_canonical_order() {
    let messages = transfer(&axfr("example."), &zones([example()]));
    let lines: Vec<String> = messages.iter().flat_map(Reply::answers).collect();
    assert_eq!(lines.len(), example().record_count() + 1);
    assert!(lines[0].starts_with("example. SOA") && lines.first() == lines.last());
    let distinct: BTreeSet<&String> = lines.iter().collect();
    assert_eq!(distinct.len(), example().record_count(), "occluded records are there too");
    let owners: Vec<grapevine_dns::zone::Name> = lines[..lines.len() - 1]
        .iter()
        .map(|line| line.split(' ').next().expect("an owner").parse().expect("a name"))
        .collect();
    assert!(owners.is_sorted());
    assert!(messages.iter().all(|message| message.status() == "NOERROR aa"));
}

#[test]
fn owners_do_not_take_the_case_of_the_question_or_of_rdata() {
    for question in ["example.", "eXample."] {
        let messages = transfer(&axfr(question), &zones([example()]));
        for record in messages.iter().flat_map(|reply| &reply.message.answers) {
            let owner = record.name.to_ascii();
            assert_eq!(owner, owner.to_ascii_lowercase(), "{question}");
        }
    }
}

#[test]
fn a_large_zone_takes_many_messages() {
    let lines: String = (0..5000).map(|i| format!("host-{i}.many. A 192.0.2.{}\n", i % 250)).collect();
    let zone = content("many.", &(lines + "many. NS ns.other."));
    let messages = transfer(&axfr("many.").edns(1232), &zones([zone.clone()]));
    assert!(messages.len() > 5);
    assert_eq!(messages.iter().map(|message| message.answers().len()).sum::<usize>(), zone.record_count() + 1);
    assert!(messages.iter().all(|message| message.bytes.len() < 17_000 && message.message.edns.is_some()));
    assert_eq!(messages[0].message.queries.len(), 1);
    assert!(messages[1..].iter().all(|message| message.message.queries.is_empty()));
    let whole: usize = messages.iter().map(|message| message.bytes.len()).sum();
    assert!(whole < 5000 * 35, "names are compressed: {whole} bytes");
}

#[test]
fn a_large_rrset_is_spread_over_messages() {
    let lines: String = (0..3000).map(|i| format!("a.many. AAAA 2001:db8::{i:x}\n")).collect();
    let zone = content("many.", &(lines + "many. NS ns.other."));
    let messages = transfer(&axfr("many."), &zones([zone.clone()]));
    assert!(messages.len() > 2);
    assert_eq!(messages.iter().map(|message| message.answers().len()).sum::<usize>(), zone.record_count() + 1);
}

#[test]
fn a_zone_with_a_record_that_no_message_holds_is_not_passed_off_as_whole() {
    let mut zone = content("many.", "many. NS ns.other.");
    let rdata = grapevine_dns::zone::Rdata::new(vec![0; 65535]);
    let owner = "huge.many.".parse().expect("a name");
    zone.add(grapevine_dns::zone::Record { owner, rtype: grapevine_dns::zone::RecordType(65280), ttl: 1, rdata });
    let messages = transfer(&axfr("many."), &zones([zone]));
    let lines: Vec<String> = messages.iter().flat_map(Reply::answers).collect();
    assert_eq!(lines.iter().filter(|line| line.contains(" SOA ")).count(), 1);
}

#[test]
fn transfers_are_for_those_who_may_and_for_zones_that_are_here() {
    let zones = zones([example()]);
    assert_eq!(Ask::new("example.", "AXFR").tcp().of(&zones).status(), "REFUSED");
    assert_eq!(Ask::new("example.", "IXFR").tcp().knowing(1).of(&zones).status(), "REFUSED");
    assert_eq!(axfr("other.").of(&zones).status(), "NOTAUTH");
    assert_eq!(axfr("mail.example.").of(&zones).status(), "NOTAUTH");
    assert_eq!(Ask::new("example.", "AXFR").allowed().of(&zones).status(), "NOTIMP", "not over UDP");
}

#[test]
fn a_hidden_zone_is_transferred() {
    assert_eq!(transfer(&axfr("example."), &hidden(&example())).len(), 1);
}

#[test]
fn ixfr_is_an_soa_for_those_who_are_current_and_the_whole_zone_for_others() {
    let zones = zones([example()]);
    let ixfr = |serial| Ask::new("example.", "IXFR").tcp().allowed().knowing(serial);
    for serial in [7, 8] {
        assert_eq!(ixfr(serial).of(&zones).answers().len(), 1);
    }
    let lines: Vec<String> = transfer(&ixfr(6), &zones).iter().flat_map(Reply::answers).collect();
    assert_eq!(lines.len(), example().record_count() + 1);
    assert_eq!(Ask::new("example.", "IXFR").tcp().allowed().of(&zones).status(), "FORMERR", "no serial");
}

#[test]
fn a_client_with_a_known_version_gets_the_difference_in_the_order_of_rfc_1995() {
    let mut old = content("example.", "example. NS ns.other.\na.example. A 192.0.2.1\nb.example. A 192.0.2.2");
    old.soa.serial = 5;
    let new = content("example.", "example. NS ns.other.\nb.example. A 192.0.2.3\nb.example. A 192.0.2.2");
    let ask = Ask::new("example.", "IXFR").tcp().allowed().knowing(5);
    let messages = transfer_since(&ask, &zones([new.clone()]), Some(&Zone::from_content(&old)));
    let lines: Vec<String> = messages.iter().flat_map(Reply::answers).collect();
    let short: Vec<&str> = lines.iter().map(|line| if line.contains(" SOA ") { "SOA" } else { line }).collect();
    assert_eq!(short, ["SOA", "SOA", "a.example. A 192.0.2.1", "SOA", "b.example. A 192.0.2.3", "SOA"]);
    assert!(lines[0] == lines[3] && lines[0] == lines[5] && lines[0] != lines[1], "{lines:?}");
    // A difference that is longer than the zone saves nothing.
    let many: String = (0..200).map(|i| format!("h{i}.example. A 192.0.2.9\n")).collect();
    let longer = Zone::from_content(&content("example.", &many));
    let messages = transfer_since(&ask, &zones([new.clone()]), Some(&longer));
    assert_eq!(messages.iter().flat_map(Reply::answers).count(), new.record_count() + 1);
}

#[test]
fn no_difference_has_the_former_password_of_a_list() {
    let mut old = content("rpz.", "rpz. NS ns.other.\nads.rpz-list.rpz. TXT http://ann:s3cret@lists.example/");
    old.soa.serial = 5;
    let (ask, new) = (Ask::new("rpz.", "IXFR").tcp().allowed().knowing(5), content("rpz.", "rpz. NS ns.other."));
    let messages = transfer_since(&ask, &zones([new]), Some(&Zone::from_content(&old)));
    let lines = Vec::from_iter(messages.iter().flat_map(Reply::answers));
    assert!(lines.len() == 3 && lines[1] == "rpz. NS ns.other.", "{lines:?}");
}

#[test]
fn a_name_below_a_dname_is_in_no_transfer_until_the_dname_is_removed() {
    let (dname, below) = ("d.example. DNAME other.", "a.d.example. A 192.0.2.1");
    let version = |records: &[&str]| content("example.", &format!("example. NS ns.other.\n{}", records.join("\n")));
    let ask = Ask::new("example.", "IXFR").tcp().allowed().knowing(5);
    // The owners and types of the records, between the SOA records.
    let outline = |messages: Vec<Reply>| {
        let lines = messages.iter().flat_map(Reply::answers);
        let short = lines.map(|line| line.split(' ').take(2).collect::<String>().replace("example.", ""));
        short.collect::<Vec<_>>().join(" ")
    };
    assert_eq!(outline(transfer(&axfr("example."), &zones([version(&[dname, below])]))), "SOA NS d.DNAME SOA");
    for (old, new, expected) in [
        (&[dname][..], &[dname, below][..], "SOA SOA SOA SOA"),
        (&[below], &[dname, below], "SOA SOA a.d.A SOA d.DNAME SOA"),
        (&[dname, below], &[dname], "SOA SOA SOA SOA"),
        (&[dname, below], &[below], "SOA SOA d.DNAME SOA a.d.A SOA"),
    ] {
        let mut before = version(old);
        before.soa.serial = 5;
        let messages = transfer_since(&ask, &zones([version(new)]), Some(&Zone::from_content(&before)));
        assert_eq!(outline(messages), expected, "from {old:?} to {new:?}");
    }
}

#[test]
fn over_udp_ixfr_is_the_difference_if_it_fits_and_the_soa_alone_if_not() {
    let lines: String = (0..40).map(|i| format!("h{i}.example. A 192.0.2.9\n")).collect();
    let zones = zones([content("example.", &(lines.clone() + "example. NS ns.other."))]);
    let ask = Ask::new("example.", "IXFR").allowed().knowing(5);
    for (old, expected) in [(&*lines, Some(5)), ("", None)] {
        let mut response = Vec::new();
        let Outcome::Transfer(mut transfer) = ask.outcome(&zones, &mut response) else { panic!("no transfer") };
        let soa = Reply::read(response);
        assert_eq!((soa.answers().len(), soa.status().as_str()), (1, "NOERROR"));
        let difference = transfer.datagram(&Zone::from_content(&content("example.", old))).map(Reply::read);
        assert_eq!(difference.map(|reply| reply.answers().len()), expected);
    }
    assert_eq!(Ask::new("example.", "IXFR").allowed().knowing(7).of(&zones).answers().len(), 1, "it is up to date");
}
