//! How the rules of several lists combine.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use grapevine_answering::answer::{Policies, PolicyEffect, PolicyRule};
use grapevine_configuration::blocking::{ListPurpose, answers_owner, disabled_owner};
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::migration::PolicyRecord;
use grapevine_configuration::policy::{POLICY_ZONE, list_of};
use grapevine_dns::master::{ZoneFile, render};
use grapevine_dns::zone::rdata::txt;
use grapevine_dns::zone::{Name, RecordType, RrsetBuf, Zone, ZoneSet};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::convert::convert;

const BLOCKED: Option<PolicyEffect> = Some(PolicyEffect::Blocked);
const ALLOWED: Option<PolicyEffect> = Some(PolicyEffect::Allowed);
const REPLACED: Option<PolicyEffect> = Some(PolicyEffect::Replaced);

/// A cluster that subscribes to the lists with these zones.
fn snapshot(lists: Vec<Zone>) -> ClusterSnapshot {
    let mut policy =
        Zone::new(POLICY_ZONE.parse().expect("a name"), grapevine_configuration::blocking::policy_soa(), 1);
    for list in &lists {
        let name = list_of(list.origin()).expect("a list");
        let owner = PolicyRecord::Source(&name).owner(policy.origin()).expect("a name");
        policy.set(&owner, vec![RrsetBuf::new(RecordType::TXT, 300, [&txt(&["https://lists.example"])])]);
    }
    ZoneSet::new(lists.into_iter().chain([policy]).map(Arc::new)).into()
}

fn rule(zones: &ClusterSnapshot, name: &Name) -> Option<PolicyRule> {
    Policies::default().rule(zones, (name, false), IpAddr::V4(Ipv4Addr::LOCALHOST), None, 0)
}

/// Checks the effect of these lists on each name.
fn check(lists: &[&str], expected: &[(&str, Option<PolicyEffect>)]) {
    let read = |disabled: &[String]| {
        let zone = |(number, text): (usize, &&str)| {
            let origin = format!("l{number}.list.").parse().expect("a name");
            convert(&origin, (*text).to_owned(), ListPurpose::Block, disabled, true).expect("a list").zone
        };
        snapshot(lists.iter().enumerate().map(zone).collect())
    };
    let zones = read(&read(&[]).state().disabling());
    for (name, expected) in expected {
        let rule = rule(&zones, &name.parse().expect("a name"));
        assert_eq!(rule.as_ref().map(|rule| rule.effect), *expected, "{name} with {lists:?}: {rule:?}");
    }
}

#[test]
fn a_rule_with_dnstype_not_cname_applies_to_queried_names_and_is_absent_for_cname_targets() {
    const NAMES: [&str; 6] =
        ["a.example", "b.a.example", "c.b.a.example", "d.c.b.a.example", "e.a.example", "f.example"];
    const FORMS: [&str; 9] =
        ["||N^$", "||N^$", "|N^$", "||*.N^$", "@@||N^$", "@@|N^$", "||N^$important,", "@@||N^$important,", "||*N^$"];
    let (mut random, filler) =
        (StdRng::seed_from_u64(1), String::from_iter((0..10_000).map(|it| format!("||n{it}.test^\n"))));
    for round in 0..200 {
        let mut random_rule = |_| {
            let rule =
                FORMS[random.random_range(0..FORMS.len())].replace('N', NAMES[random.random_range(0..NAMES.len())]);
            (random.random_range(0..2), rule, random.random_bool(0.5))
        };
        let rules = Vec::from_iter((0..6).map(&mut random_rule));
        // Two lists, whose limited rules get this modifier, or are omitted.
        let lists = |modifier: Option<&str>| {
            let zone = |number: usize| {
                let own = rules.iter().filter(|(list, ..)| *list == number);
                let lines = own.filter_map(|(_, rule, is_limited)| {
                    Some(format!("{rule}{}\n", if *is_limited { modifier? } else { "" }))
                });
                let text = format!("||z.test^\n{}{}", String::from_iter(lines), if round < 2 { &filler } else { "" });
                let origin = format!("l{number}.list.").parse().expect("a name");
                convert(&origin, text, ListPurpose::Block, &[], true).expect("a list").zone
            };
            snapshot(vec![zone(0), zone(1)])
        };
        let [limited, unlimited, omitted] = [Some("dnstype=~CNAME"), Some(""), None].map(lists);
        for name in NAMES.iter().flat_map(|name| [format!("{name}."), format!("x.{name}.")]) {
            let name = name.parse().expect("a name");
            let effect = |zones, is_target| {
                Policies::default()
                    .rule(zones, (&name, is_target), Ipv4Addr::LOCALHOST.into(), None, 0)
                    .map(|it| it.effect)
            };
            assert_eq!(effect(&limited, false), effect(&unlimited, false), "{name} with {rules:?}");
            assert_eq!(effect(&limited, true), effect(&omitted, false), "the target {name} with {rules:?}");
        }
    }
}

/// A random list in one of four formats, whose rules overlap in many ways.
fn large_list(format: usize) -> String {
    let (mut random, mut text) = (StdRng::seed_from_u64(format as u64), String::new());
    text += ["! title\n", "", "", "$TTL 60\n@ SOA a. b. 5 1h 1h 1h 1h\n NS a.\n"][format];
    for number in 0..15_000 {
        let name = format!("{}n{}.example", "a.".repeat(number % 3), number / 3);
        let forms: &[&str] = match format {
            0 => &[
                "||N^",
                "||N^",
                "|N^",
                "@@||N^",
                "@@|N^",
                "||N^$important",
                "||N^\n@@|N^",
                "||N^$dnsrewrite=192.0.2.1",
            ],
            1 => &["0.0.0.0 N", "N", "*.N", "192.0.2.1 N", "*.N\n192.0.2.1 N"],
            2 => &["address=/N/", "address=/N/#", "server=/N/#", "address=/N/192.0.2.1", "address=/*.N/"],
            _ => &[
                "N CNAME .",
                "*.N CNAME .",
                "N CNAME .\n*.N CNAME .",
                "*.N CNAME rpz-passthru.",
                "N CNAME *.\n*.N CNAME .",
            ],
        };
        text += &(forms[random.random_range(0..forms.len())].replace("CNAME", "cname").replace('N', &name) + "\n");
    }
    text
}

#[test]
fn a_packed_list_has_the_records_and_the_rules_of_a_plain_one() {
    for format in 0..4 {
        let [plain, packed] = [false, true].map(|may_pack| {
            let origin = "l0.list.".parse().expect("a name");
            convert(&origin, large_list(format), ListPurpose::Block, &[], may_pack).expect("a list").zone
        });
        assert!(packed.has_name_set() && !plain.has_name_set() && packed.unpacked() == plain, "{format}");
        assert_eq!(packed.written_count(), plain.record_count());
        let shown = ZoneFile::parse("shown", &render(&packed, None), plain.origin(), &mut |_| Err(String::new()));
        assert!(*shown.expect("a zone").zone() == plain, "{format}");
        let snapshots = [plain, packed].map(|zone| snapshot(vec![zone]));
        for (number, depth) in (0..1000).flat_map(|number| (0..4).map(move |depth| (number, depth))) {
            let name: Name = format!("{}n{number}.example", "a.".repeat(depth)).parse().expect("a name");
            let [expected, found] = snapshots.each_ref().map(|zones| rule(zones, &name));
            assert_eq!(found, expected, "{name} in format {format}");
        }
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
    let mut golden = grapevine_dns::codec::golden::Golden::lasting("list_records");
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
