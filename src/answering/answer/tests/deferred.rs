//! Names outside the node's zones, for clients that may use the resolver.

use std::assert_matches;

use super::fixture::*;
use crate::answer::{Context, Deferred, Outcome, Resolves, Server, Transport, answer};

const RD: u16 = 0x0100;
const RA: u16 = 0x0080;

fn recursive(name: &str, rtype: &str) -> Ask {
    Ask { flags: RD, may_resolve: true, ..Ask::new(name, rtype) }
}

/// The question that is left, and the part of the response that is finished.
fn deferred(ask: &Ask) -> (Deferred, Reply) {
    let mut response = Vec::new();
    match ask.outcome(&zones([example()]), &mut response) {
        Outcome::Deferred(question) => (*question, Reply::read(response)),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_name_of_another_zone_is_left_to_the_resolver() {
    let (question, partial) = deferred(&recursive("WWW.elsewhere.", "AAAA").dnssec());
    assert_eq!((&question.name[..], question.rtype.to_string()), (&wire("WWW.elsewhere.")[..], "AAAA".to_owned()));
    assert!(question.dnssec && !question.checking_disabled && !question.wants_authentic);
    assert_eq!((partial.status().as_str(), partial.answers().len()), ("NOERROR", 0));

    let flags = RD | 0x0030;
    let (question, _) = deferred(&Ask { flags, ..recursive("elsewhere.", "A") });
    assert!(question.checking_disabled && question.wants_authentic && !question.dnssec);
    assert_eq!(question.limit, 512, "without EDNS");
}

#[test]
fn an_alias_that_leaves_the_zones_is_followed_from_its_target() {
    let (question, partial) = deferred(&recursive("out.example.", "A"));
    assert_eq!(question.name[..], wire("www.other."));
    assert_eq!(partial.answers(), ["out.example. CNAME www.other."]);
}

#[test]
fn a_delegated_zone_is_asked_instead_of_a_referral() {
    let (question, partial) = deferred(&recursive("www.sub.example.", "A"));
    assert_eq!(question.name[..], wire("www.sub.example."));
    assert_eq!((partial.authority().len(), partial.additional().len()), (0, 0));
    let referral = Ask { flags: 0, ..recursive("www.sub.example.", "A") }.of(&zones([example()]));
    assert_eq!(referral.authority().len(), 2, "without RD there is a referral");
}

/// The outcome if the server resolves these names.
fn outcome(resolves: Resolves, ask: &Ask) -> (Outcome, Reply) {
    let server = Server { resolves, ..server() };
    let context = Context { may_resolve: ask.may_resolve, ..Context::new(&server, ask.transport, CLIENT) };
    let mut response = Vec::new();
    let outcome = answer(&zones([example(), child()]), &ask.bytes(), &context, &mut response);
    (outcome, Reply::read(response))
}

#[test]
fn the_ds_of_a_zone_without_its_parent_is_left_to_the_resolver() {
    let ask = recursive("example.", "DS");
    let (Outcome::Deferred(question), _) = outcome(Resolves::Everything, &ask) else { panic!("not deferred") };
    assert_eq!(question.name[..], wire("example."));
    let own = "example. SOA ns1.example. host.example. 7 3600 900 86400 300";
    for (resolves, ask) in [
        (Resolves::SomeDomains, &ask),
        (Resolves::Everything, &Ask { flags: 0, ..ask.clone() }),
        (Resolves::Everything, &Ask { may_resolve: false, ..ask.clone() }),
        (Resolves::Everything, &recursive("child.example.", "DS")),
    ] {
        let (outcome, reply) = outcome(resolves, ask);
        assert_matches!(outcome, Outcome::Respond);
        assert_eq!((reply.status().as_str(), &reply.authority()[..]), ("NOERROR aa", &[own.to_owned()][..]));
    }
}

#[test]
fn a_client_that_may_not_resolve_is_told_so() {
    let denied = Ask { may_resolve: false, ..recursive("www.elsewhere.", "A") }.edns(1232);
    for (resolves, ask, reason) in [
        (Resolves::Everything, &denied, 18),
        (Resolves::SomeDomains, &denied, 18),
        (Resolves::Nothing, &denied, 20),
        (Resolves::Everything, &Ask { flags: 0, ..denied.clone() }, 20),
    ] {
        let (_, reply) = outcome(resolves, ask);
        assert_eq!(reply.status(), "REFUSED");
        assert!(reply.bytes.ends_with(&[0, 15, 0, 2, 0, reason]), "{:?}", reply.bytes);
    }
}

#[test]
fn own_zones_are_answered_at_once_and_say_that_recursion_is_available() {
    for transport in [Transport::Udp, Transport::Tcp] {
        let reply = Ask { transport, ..recursive("alias.example.", "A") }.of(&zones([example()]));
        assert_eq!((reply.status().as_str(), reply.answers().len()), ("NOERROR aa", 2));
        assert!(reply.message.metadata.recursion_available);
    }
    let loops = recursive("loop1.example.", "A").of(&zones([example()]));
    assert_eq!(loops.status(), "NOERROR aa", "a loop within the zone is complete");
}

#[test]
fn others_are_refused_and_are_not_offered_recursion() {
    for (ask, offered) in [
        (Ask { may_resolve: false, ..recursive("www.elsewhere.", "A") }, 0),
        (Ask { flags: 0, ..recursive("www.elsewhere.", "A") }, RA),
    ] {
        let reply = ask.of(&zones([example()]));
        assert_eq!(reply.status(), "REFUSED");
        assert_eq!(u16::from_be_bytes([reply.bytes[2], reply.bytes[3]]) & RA, offered);
    }
}

#[test]
fn a_joining_node_resolves_only_the_names_that_lead_to_its_seeds() {
    let seeds = ["ns.internal", "_grapevine._udp.example.net"].map(|name| name.parse().expect("a name"));
    let server = Server { seeds: seeds.into(), ..server() };
    let is_seed = |name, client: [u8; 4]| server.is_seed(&wire(name), client.into());
    assert!(is_seed("NS.internal.", [192, 0, 2, 1]) && is_seed("ns.internal.search.example.", [192, 0, 2, 1]));
    assert!(is_seed("_grapevine._udp.example.net.", [192, 0, 2, 1]) && is_seed("NS1.EXAMPLE.ORG.", [127, 0, 0, 1]));
    assert!(!is_seed("NS1.EXAMPLE.NET.", [192, 0, 2, 1]) && !is_seed("www.example.net.", [127, 0, 0, 1]));
}
