//! How the rules of several lists combine.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use super::convert::convert;
use crate::answer::{Policies, PolicyEffect};
use crate::blocking::{ListPurpose, POLICY_ZONE, answers_owner, disabled_owner};
use crate::cluster_state::ClusterSnapshot;
use crate::tables::PolicyRecord;
use crate::zone::rdata::txt;
use crate::zone::{Name, RecordType, RrsetBuf, Zone, ZoneSet};

const BLOCKED: Option<PolicyEffect> = Some(PolicyEffect::Blocked);
const ALLOWED: Option<PolicyEffect> = Some(PolicyEffect::Allowed);
const REPLACED: Option<PolicyEffect> = Some(PolicyEffect::Replaced);

/// Checks the effect of these lists on each name.
fn check(lists: &[&str], expected: &[(&str, Option<PolicyEffect>)]) {
    let read = |disabled: &[String]| -> ClusterSnapshot {
        let mut policy = Zone::new(POLICY_ZONE.parse().expect("a name"), super::convert::soa(), 1);
        let mut zones = ZoneSet::default();
        for (number, text) in lists.iter().enumerate() {
            let (name, origin) = (format!("l{number}"), format!("l{number}.list.").parse().expect("a name"));
            let list = convert(&origin, text.as_bytes(), ListPurpose::Block, disabled).expect("a list");
            let owner = PolicyRecord::Source(&name).owner(policy.origin()).expect("a name");
            policy.set(&owner, vec![RrsetBuf::new(RecordType::TXT, 300, [&txt(&["https://lists.example"])])]);
            zones.insert(Arc::new(list.zone));
        }
        zones.insert(Arc::new(policy));
        zones.into()
    };
    let zones = read(&read(&[]).state().disabling());
    for (name, expected) in expected {
        let name: Name = name.parse().expect("a name");
        let rule = Policies::default().rule(&zones, &name, IpAddr::V4(Ipv4Addr::LOCALHOST), None, 0);
        assert_eq!(rule.as_ref().map(|rule| rule.effect), *expected, "{name} with {lists:?}: {rule:?}");
    }
}

#[test]
fn names_that_a_rule_excludes_are_not_allowed_by_it() {
    let metrics = "! a\n/^metrics\\./$denyallow=apple.com\n";
    check(
        &[metrics, "0.0.0.0 ads.apple.com\n"],
        &[("ads.apple.com", BLOCKED), ("metrics.a.example", BLOCKED), ("metrics.apple.com", None)],
    );
    for modifiers in ["denyallow=ok.f.example", "denyallow=ok.f.example,important"] {
        let list = format!("||f.example^${modifiers}\n");
        check(
            &[&list],
            &[("f.example", BLOCKED), ("a.f.example", BLOCKED), ("ok.f.example", None), ("a.ok.f.example", None)],
        );
        check(&[&list, "ok.f.example\n"], &[("ok.f.example", BLOCKED)]);
    }
}

#[test]
fn for_name_servers_the_longest_name_counts() {
    for (list, below, above) in [
        ("address=/a.example/192.0.2.1\naddress=/ads.a.example/0.0.0.0\n", BLOCKED, REPLACED),
        ("address=/ads.a.example/192.0.2.1\naddress=/a.example/0.0.0.0\n", REPLACED, BLOCKED),
        ("server=/a.example/#\naddress=/ads.a.example/0.0.0.0\n", BLOCKED, ALLOWED),
        (
            "local-zone: \"a.example\" redirect\nlocal-data: \"a.example A 192.0.2.1\"\n\
             local-zone: \"ads.a.example\" always_nxdomain\n",
            BLOCKED,
            REPLACED,
        ),
    ] {
        let names =
            [("a.example", above), ("www.a.example", above), ("ads.a.example", below), ("x.ads.a.example", below)];
        check(&[list], &names);
    }
    // For ad blockers, the strongest rule counts.
    check(&["@@||a.example^\n||ads.a.example^\n"], &[("ads.a.example", ALLOWED)]);
}

#[test]
fn a_redirected_zone_answers_for_all_names_below_it() {
    for kind in ["redirect", "inform_redirect"] {
        let zone = format!("local-zone: \"a.example\" {kind}\n");
        for (data, expected) in [
            ("", BLOCKED),
            ("local-data: \"a.example A 0.0.0.0\"\n", BLOCKED),
            ("local-data: \"A.example. A 192.0.2.1\"\n", REPLACED),
            ("local-data: \"a.example. cname safe.example.\"\n", REPLACED),
        ] {
            check(&[&format!("{zone}{data}")], &[("a.example", expected), ("www.a.example", expected)]);
        }
    }
}

#[test]
fn another_answer_counts_more_than_blocks_and_exceptions_of_other_lists() {
    let safe = "! safe\n||google.com^$dnsrewrite=forcesafesearch.google.com\n||bing.com^$dnsrewrite=192.0.2.9\n";
    let names = [("www.google.com", REPLACED), ("bing.com", REPLACED)];
    for other in ["@@||google.com^\n||bing.com^\n", "||google.com^$important\n@@||bing.com^\n"] {
        check(&[safe, other], &names);
        check(&[other, safe], &names);
    }
    check(&[safe, "@@||bing.com^$important\n"], &[("bing.com", ALLOWED)]);
    check(&["||a.example^$important\n||a.example^$dnsrewrite=192.0.2.4\n"], &[("a.example", REPLACED)]);
    let refused = "||bing.com^$dnsrewrite=REFUSED\n||bing.com^$dnsrewrite=192.0.2.4\n";
    check(&[refused, "@@||bing.com^\n"], &[("bing.com", BLOCKED)]);
    // An address in a hosts file is no such rule.
    check(&["192.0.2.1 a.example\n", "@@||a.example^\n"], &[("a.example", ALLOWED)]);
}

#[test]
fn a_list_can_disable_rules_of_other_lists() {
    let other = "||a.example^$badfilter\n@@||b.example^$dnsrewrite=192.0.2.5\n";
    let list = "||a.example^\n||b.example^$dnsrewrite=192.0.2.5\n||c.example^\n";
    check(&[list, other], &[("a.example", None), ("b.example", None), ("c.example", BLOCKED)]);
    // Nothing remains of these.
    check(&["||a.example^\n", other], &[("a.example", None)]);
    check(&["||b.example^$dnsrewrite=192.0.2.5\n", other], &[("b.example", None)]);
}

#[test]
fn rules_with_modifiers_for_browsers_allow_nothing() {
    for modifier in ["document", "doc", "all", "elemhide"] {
        check(&[&format!("@@||e.example^${modifier}\n||f.example^\n"), "e.example\n"], &[("e.example", BLOCKED)]);
    }
}

#[test]
fn the_golden_names_of_the_records_for_other_lists() {
    let mut golden = crate::codec::golden::Golden::lasting("list_records");
    let list: Name = "ads.list.".parse().expect("a name");
    golden.text("the owner of lines that disable rules", &disabled_owner(&list).expect("it is short").to_string());
    golden.text(
        "the owner of the record of a list with other answers",
        &answers_owner(&list).expect("it is short").to_string(),
    );
    golden.check();
}

#[test]
fn patterns_of_ad_blockers_can_begin_and_end_anywhere() {
    let list = "! a\n||gvt2.example^\n@@://beacons*.gvt2.example^\n://kma.example^\n://ww37.\n||irs.gov-\n||www-facebook-\n\
                |exam\n*greeceoutlet.\n.pay.pay.\n||adtago.example^$dnstype=~CNAME\n";
    check(
        &[list],
        &[
            ("gvt2.example", BLOCKED),
            ("beacons2.gvt2.example", ALLOWED),
            ("kma.example", BLOCKED),
            ("ww37.any.example", BLOCKED),
            ("irs.gov-refund.com", BLOCKED),
            ("x.irs.gov-refund.com", BLOCKED),
            ("irs.gov", None),
            ("login.www-facebook-help.com", BLOCKED),
            ("example.org", BLOCKED),
            ("test.example.org", None),
            ("xgreeceoutlet.com", BLOCKED),
            // It is a part of the address of a page.
            ("x.pay.pay.com", None),
            ("pay.pay", None),
            ("adtago.example", BLOCKED),
        ],
    );
}
