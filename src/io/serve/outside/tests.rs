//! Chains of aliases through several sources, without any of them.

use std::net::Ipv4Addr;

use domain::base::iana::{Class, Rcode, Rtype};
use domain::base::opt::ExtendedError;
use domain::base::{Message, MessageBuilder, Name, Serial, Ttl};
use domain::rdata::{A, AllRecordData, Cname, Soa};
use grapevine_answering::answer::Policies;
use grapevine_dns::zone::{Rdata, Record, RecordType, Soa as ZoneSoa, Zone, ZoneContent, ZoneSet, is_wire_at_or_below};

use super::*;

type AnyName = Name<Vec<u8>>;

const LIMIT: usize = 1232;

fn name(text: &str) -> AnyName {
    text.parse().expect("a name")
}

/// An upstream's answer from lines `owner ttl type rdata`. The names below `routed.` have other upstreams.
fn answer(question: &str, rcode: Rcode, lines: &[&str]) -> Arc<Answer> {
    let mut message = MessageBuilder::new_vec();
    message.header_mut().set_rcode(rcode);
    let mut message = message.question();
    message.push((name(question), Rtype::A)).expect("it fits");
    let mut message = message.answer();
    let fields = lines.iter().map(|line| line.split(' ').collect::<Vec<_>>());
    let mut authority = Vec::new();
    for fields in fields {
        let [owner, ttl, rtype, rdata] = fields[..] else { panic!("{fields:?}") };
        let ttl = Ttl::from_secs(ttl.parse().expect("a number"));
        let data: AllRecordData<Vec<u8>, AnyName> = match rtype {
            "A" => A::new(rdata.parse().expect("an address")).into(),
            "CNAME" => Cname::new(name(rdata)).into(),
            _ => {
                let second = Ttl::from_secs(1);
                authority.push((
                    name(owner),
                    ttl,
                    Soa::new(name(rdata), name("."), Serial(1), second, second, second, ttl),
                ));
                continue;
            }
        };
        message.push((name(owner), Class::IN, ttl, data)).expect("it fits");
    }
    let mut message = message.authority();
    for (owner, ttl, soa) in authority {
        message.push((owner, Class::IN, ttl, soa)).expect("it fits");
    }
    let is_elsewhere = |target: &[u8]| is_wire_at_or_below(target, b"\x06routed\0");
    Answer::received(message.into_message().for_slice(), name(question).as_slice(), is_elsewhere)
}

/// A zone with a negative TTL of 60 seconds, from lines `owner type rdata`.
fn zone(origin: &str, lines: &[&str]) -> Arc<Zone> {
    let wire = |text: &str| Rdata::new(name(text).as_slice());
    let (mname, rname) = (wire("ns.own."), wire("host.own."));
    let soa = ZoneSoa { ttl: 3600, mname, rname, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 60 };
    let mut content = ZoneContent::new(origin.parse().expect("a name"), soa);
    for line in lines {
        let fields: Vec<&str> = line.split(' ').collect();
        let rdata = match fields[1] {
            "A" => Rdata::new(fields[2].parse::<Ipv4Addr>().expect("an address").octets().as_slice()),
            _ => wire(fields[2]),
        };
        let (owner, rtype) = (fields[0].parse().expect("a name"), fields[1].parse().expect("a type"));
        content.add(Record { owner, rtype, ttl: 3600, rdata });
    }
    Arc::new(Zone::from_content(&content))
}

/// The response to a query about `www.out.`, with the queries that the resolver gets. It must know all answers.
fn resolve(answers: &[Arc<Answer>]) -> (Message<Vec<u8>>, Vec<String>) {
    let own = [
        "app.own. A 192.0.2.1",
        "away.own. CNAME cdn.out.",
        "back.own. CNAME www.out.",
        "sub.own. NS ns.out.",
        "bad.own. CNAME ads.out.",
        "find.own. CNAME search.out.",
    ];
    let policy = [
        "*.ads.out.rpz. CNAME .",
        "ads.out.rpz. CNAME .",
        "search.out.rpz. CNAME safe.out.",
        "house.out.rpz. A 192.0.2.250",
        "home.out.rpz. CNAME app.own.",
    ];
    let policy = zone("rpz.", &policy);
    let zones = ClusterSnapshot::from(ZoneSet::new([zone("own.", &own), policy]));
    let server = Server { policies: Policies::new(vec!["rpz.".parse().expect("a name")]), ..Server::default() };
    let mut response = MessageBuilder::new_vec().question();
    response.push((name("www.out."), Rtype::A)).expect("it fits");
    let mut response = response.additional();
    response.opt(|_| Ok(())).expect("it fits");
    let mut response = response.finish();
    let question = Deferred::local(name("www.out.").as_slice(), RecordType::A, LIMIT);
    let (mut path, mut asked) = (OutsidePath::new(&question, None), Vec::new());
    for answer in answers {
        let sources = OwnSources { zones: &zones, server: &server };
        let Some(next) = path.add(&sources, Arc::clone(answer)) else { break };
        asked.push(Name::from_octets(next.name.to_vec()).expect("a name").to_string());
    }
    path.complete(&mut response, None);
    (Message::from_octets(response).expect("a message"), asked)
}

fn lines(message: &Message<Vec<u8>>) -> Vec<String> {
    let records = message.answer().expect("a section").limit_to::<AllRecordData<_, _>>();
    let line = |record: domain::base::Record<_, AllRecordData<_, domain::base::ParsedName<_>>>| {
        format!("{} {} {} {}", record.owner(), record.ttl().as_secs(), record.rtype(), record.data())
    };
    records.map(|record| line(record.expect("a record"))).collect()
}

/// The owner of the SOA record and its TTL.
fn denial(message: &Message<Vec<u8>>) -> Option<(String, u32)> {
    let record = message.authority().expect("a section").limit_to::<Soa<_>>().next()?.expect("a record");
    Some((record.owner().to_string(), record.ttl().as_secs()))
}

fn reason(message: &Message<Vec<u8>>) -> Option<String> {
    let options = message.opt()?;
    options.opt().iter::<ExtendedError<_>>().flatten().next().map(|error| error.to_string())
}

#[test]
fn an_alias_into_an_own_zone_has_the_data_of_that_zone() {
    let public = answer(
        "www.out.",
        Rcode::NXDOMAIN,
        &["www.out. 300 CNAME a.out.", "a.out. 200 CNAME app.own.", "own. 900 SOA ns.out."],
    );
    let (response, asked) = resolve(&[public]);
    let chain = ["www.out 300 CNAME a.out.", "a.out 200 CNAME app.own.", "app.own 3600 A 192.0.2.1"];
    assert_eq!((lines(&response), asked), (chain.map(str::to_owned).to_vec(), vec![]));
    assert_eq!((response.header().rcode(), denial(&response)), (Rcode::NOERROR, None));

    let public = answer("www.out.", Rcode::NOERROR, &["www.out. 300 CNAME no.own.", "no.own. 300 A 192.0.2.66"]);
    let (response, _) = resolve(&[public]);
    assert_eq!(lines(&response), ["www.out 300 CNAME no.own."]);
    assert_eq!((response.header().rcode(), denial(&response)), (Rcode::NXDOMAIN, Some(("own".to_owned(), 60))));
}

#[test]
fn a_chain_leads_from_outside_through_an_own_zone_to_a_route() {
    let (response, asked) = resolve(&[
        answer("www.out.", Rcode::NOERROR, &["www.out. 300 CNAME away.own."]),
        answer("cdn.out.", Rcode::NOERROR, &["cdn.out. 100 CNAME x.routed.", "x.routed. 100 A 192.0.2.66"]),
        answer("x.routed.", Rcode::NOERROR, &["x.routed. 50 A 192.0.2.7"]),
    ]);
    assert_eq!(asked, ["cdn.out", "x.routed"]);
    assert_eq!(
        lines(&response),
        [
            "www.out 300 CNAME away.own.",
            "away.own 3600 CNAME cdn.out.",
            "cdn.out 100 CNAME x.routed.",
            "x.routed 50 A 192.0.2.7"
        ]
    );
}

#[test]
fn a_target_without_an_answer_is_a_question_and_a_denied_one_is_not() {
    let alias = "www.out. 300 CNAME x.far.";
    for (rcode, lines, expected) in [
        (Rcode::NOERROR, vec![alias], Some("x.far")),
        (Rcode::NOERROR, vec![alias, "out. 300 SOA ns.out."], Some("x.far")),
        (Rcode::NOERROR, vec![alias, "far. 300 SOA ns.far."], None),
        (Rcode::NXDOMAIN, vec![alias], None),
        (Rcode::NOERROR, vec![alias, "x.far. 300 A 192.0.2.1"], None),
        (Rcode::NOERROR, vec!["www.out. 300 CNAME x.sub.own.", "x.sub.own. 300 A 192.0.2.1"], None),
    ] {
        let (_, asked) = resolve(&[answer("www.out.", rcode, &lines)]);
        assert_eq!(asked, expected.into_iter().collect::<Vec<_>>(), "{lines:?}");
    }
}

#[test]
fn loops_and_long_chains_end_with_a_reason() {
    let through_own = resolve(&[answer("www.out.", Rcode::NOERROR, &["www.out. 300 CNAME back.own."])]).0;
    let outside = ["www.out. 300 CNAME a.out.", "a.out. 300 CNAME www.out."];
    let outside = resolve(&[answer("www.out.", Rcode::NOERROR, &outside)]).0;
    let long: Vec<String> = (0..40).map(|hop| format!("a{hop}.out. 300 CNAME a{}.out.", hop + 1)).collect();
    let long: Vec<&str> = ["www.out. 300 CNAME a0.out."].into_iter().chain(long.iter().map(String::as_str)).collect();
    let (first, second) = (answer("www.out.", Rcode::NOERROR, &long), answer("a15.out.", Rcode::NOERROR, &long));
    for response in [through_own, outside, resolve(&[first, second]).0] {
        assert_eq!((response.header().rcode(), lines(&response).len()), (Rcode::SERVFAIL, 0));
        assert!(reason(&response).expect("a reason").contains("the aliases form a loop, or are too many"));
    }
}

#[test]
fn a_blocked_name_anywhere_on_the_way_blocks_the_answer_which_clients_can_remember() {
    let direct = ["www.out. 300 CNAME x.ads.out.", "x.ads.out. 300 A 192.0.2.1"];
    for lines in [&direct[..], &["www.out. 300 CNAME bad.own."]] {
        let (response, asked) = resolve(&[answer("www.out.", Rcode::NOERROR, lines)]);
        assert_eq!((response.header().rcode(), asked.len()), (Rcode::NXDOMAIN, 0));
        assert_eq!(denial(&response), Some(("www.out".to_owned(), 10)));
        assert!(reason(&response).expect("a reason").contains("rpz."), "{:?}", reason(&response));
    }
}

#[test]
fn an_alias_to_a_name_with_an_answer_of_its_own_in_a_policy_zone_leads_to_that_answer() {
    let safe = || answer("safe.out.", Rcode::NOERROR, &["safe.out. 50 A 192.0.2.9"]);
    for (target, expected, next) in [
        ("search.out.", &["search.out 10 CNAME safe.out.", "safe.out 50 A 192.0.2.9"][..], Some("safe.out")),
        ("house.out.", &["house.out 10 A 192.0.2.250"], None),
        ("home.out.", &["home.out 10 CNAME app.own.", "app.own 3600 A 192.0.2.1"], None),
        (
            "find.own.",
            &["find.own 3600 CNAME search.out.", "search.out 10 CNAME safe.out.", "safe.out 50 A 192.0.2.9"],
            Some("safe.out"),
        ),
    ] {
        let (alias, real) = (format!("www.out. 300 CNAME {target}"), format!("{target} 300 A 192.0.2.66"));
        let first = answer("www.out.", Rcode::NOERROR, &[&alias, &real]);
        let (response, asked) = resolve(&[first, safe()]);
        let first = format!("www.out 300 CNAME {target}");
        let expected: Vec<&str> = std::iter::once(&first[..]).chain(expected.iter().copied()).collect();
        assert_eq!(
            (lines(&response), asked),
            (expected.iter().map(|line| (*line).to_owned()).collect(), next.map(str::to_owned).into_iter().collect()),
            "{target}"
        );
    }
}
