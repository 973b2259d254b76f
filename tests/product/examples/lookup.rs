//! Names at which zones, views, local names, devices and blocking meet.

use std::collections::BTreeSet;
use std::time::Duration;

use super::fixture::*;
use crate::world::{Message, Node, PRIMARY, UPSTREAM};

/// A client in the view, and one outside.
const INSIDE: &str = "10.1.0.9";
const OUTSIDE: &str = "10.2.0.9";
/// The EDNS options with which a forwarder names its client.
const SUBNET: u16 = 8;
const MAC: u16 = 65001;

fn resolver(count: usize) -> Cluster {
    let cluster = Cluster::start_each(count, |_| forwarding());
    cluster.nodes[0].run_all("settings add resolver.allow 10.0.0.0/8\nview add inside 10.1.0.0/24");
    cluster
}

#[track_caller]
fn await_records(node: &Node, client: &str, (name, rtype): (&str, &str), expected: &[&str]) {
    wait_for(&format!("{expected:?} at {name} for {client}"), || {
        let answer = node.ask(client, name, rtype);
        if answer.data(rtype) == expected { Ok(()) } else { Err(answer) }
    });
}

#[test]
fn a_local_name_in_a_zone_is_refused() {
    let cluster = resolver(1);
    let node = &cluster.nodes[0];
    for flags in [&[][..], &["--view", "inside"]] {
        let refused = node.ctl(&[&["local", "add", "nas.example.test", "A", "10.0.0.1"], flags].concat());
        assert!(!refused.is_ok() && refused.stderr.contains("grapevine record add example.test."), "{refused:?}");
    }
    assert!(!node.run_all("local list").contains("nas.example"));
    node.run_all("record add example.test lab NS ns.other.\nlocal add nas.lab.example.test A 10.0.0.1");
    await_records(node, OUTSIDE, ("nas.lab.example.test", "A"), &["10.0.0.1"]);
}

/// The domains and networks of the routes about which a command warns.
fn hidden_routes(node: &Node, line: &str) -> BTreeSet<String> {
    let output = node.ctl(&Vec::from_iter(line.split(' ').chain((!line.ends_with("--yes")).then_some("--yes"))));
    assert!(output.is_ok() || line == "status", "{output:?}");
    let text = output.stdout + &output.stderr;
    text.split("the route for ").skip(1).filter_map(|rest| Some(rest.split_whitespace().next()?.to_owned())).collect()
}

#[test]
fn each_route_that_a_zone_hides_is_reported() {
    let cluster = resolver(1);
    let node = &cluster.nodes[0];
    node.run_all(&format!(
        "record add example.test lab NS ns.other.\nrecord add example.test dc.ad A 10.0.0.5
         record add example.test old DNAME example.net.\nzone add 0.3.10.in-addr.arpa --ns ns.other.
         settings add resolver.routes 10.3.0.0/23={UPSTREAM}"
    ));
    let domains = ["ad.example.test.", "new.example.test.", "a.old.example.test."].map(str::to_owned);
    let routes = domains.clone().map(|domain| format!("{domain}={UPSTREAM}")).join(" ");
    assert_eq!(hidden_routes(node, &format!("settings add resolver.routes {routes} --yes")), domains.clone().into());
    assert_eq!(node.ask(OUTSIDE, "pc.ad.example.test", "A").rcode, "NXDOMAIN");
    assert_eq!(hidden_routes(node, &format!("settings add resolver.routes other.example={UPSTREAM}")), [].into());
    let network = BTreeSet::from(["10.3.0.0/23".to_owned()]);
    assert_eq!(hidden_routes(node, "zone add 1.3.10.in-addr.arpa --ns ns.other."), network);
    assert_eq!(hidden_routes(node, "status"), &network | &domains.into());
    node.run_all(&String::from_iter(
        (0..7).map(|it| format!("settings add resolver.routes {it}.example.test={UPSTREAM} --yes\n")),
    ));
    assert!(node.ctl(&["status", "--all"]).stdout.contains("more routes have no effect"));
}

#[test]
fn a_route_to_a_delegation_of_any_zone_or_view_is_not_reported() {
    let cluster = resolver(1);
    let node = &cluster.nodes[0];
    node.run_all(
        "record add example.test lab.site NS ns.other.\nrecord add example.test ad NS ns.other. --view inside
         record add example.test lab.branch NS ns.other. --view inside
         zone add child.of.example.test --ns ns.other.\nrecord add child.of.example.test lab NS ns.other.",
    );
    let routes = ["site", "ad", "dc.ad", "branch", "of", "child.of"].map(|it| format!("{it}.example.test={UPSTREAM}"));
    for line in
        [&format!("settings add resolver.routes {}", routes.join(" ")), "zone add test --ns ns.other.", "status"]
    {
        assert_eq!(hidden_routes(node, line), [].into(), "{line}");
    }
}

#[test]
fn a_bedtime_blocks_all_but_allowed_local_and_own_names() {
    let cluster = resolver(1);
    let node = &cluster.nodes[0];
    let hour = |offset| format!("{:02}:00", (node.world.unix_time().as_secs() / 3600 + offset) % 24);
    node.run_all(&format!(
        "group add kids {INSIDE}\ngroup add later {OUTSIDE}\nlocal add nas.lan A 10.0.0.1\nallow --group kids school.example
         allow homework.example\nblock --group kids * --from {} --to {}\nblock --group later * --from {} --to {}",
        hour(23), hour(2), hour(3), hour(4)
    ));
    let names = ["games.example", "www.school.example", "homework.example", "nas.lan", "www.example.test", "localhost"];
    assert_eq!(names.map(|name| node.blocks(INSIDE, name, &[])), [true, false, false, false, false, false]);
    assert!(!node.blocks(OUTSIDE, "games.example", &[]));
}

#[test]
fn the_query_log_and_the_device_list_show_the_names_of_the_router() {
    let cluster = resolver(2);
    cluster.scene.world.outside().records.push("9.0.2.10.in-addr.arpa. 60 PTR laptop.box.".to_owned());
    cluster.nodes[0]
        .run_all(&format!("settings set queries.keep 1d\nsettings add resolver.routes 10.2.0.0/24={UPSTREAM}"));
    cluster.nodes[0].ask(OUTSIDE, "www.example.net", "A");
    for line in ["query list", "device list", "query list --client laptop", "query list --client laptop.box"] {
        wait_for(line, || Some(cluster.nodes[0].run_all(line)).filter(|it| !it.contains("laptop")).map_or(Ok(()), Err));
    }
    until("the name on the other node", || cluster.nodes[1].run_all("query list").contains("laptop"));
}

#[test]
fn mx_records_follow_the_health_of_their_targets_in_each_view() {
    let cluster = resolver(2);
    let node = &cluster.nodes[0];
    node.run_all(
        "zone add shop.test --ns ns.other.\nrecord add shop.test @ MX 1 www.example.test.
         record add shop.test @ MX 2 mail.example.test.\nrecord set example.test mail A 192.0.2.26 --view inside
         record set example.test www A 192.0.2.81 --view inside\ncheck add www.example.test tcp:25 --interval 1s
         check add mail.example.test tcp:25 --interval 1s --view inside",
    );
    let (www, mail, mx) = ("1 www.example.test.", "2 mail.example.test.", ("shop.test", "MX"));
    let serial =
        || node.ask(INSIDE, "shop.test", "SOA").data("SOA")[0].split(' ').nth(2).and_then(|it| it.parse::<u32>().ok());
    let cases: [(&str, &[&str], &[&str]); 3] = [
        ("192.0.2.26", &[www], &[www, mail]),
        ("192.0.2.80", &[www, mail], &[mail]),
        ("192.0.2.1", &[www, mail], &[www, mail]),
    ];
    for (dead, inside, outside) in cases {
        let before = serial();
        node.world.outside().dead = [dead.parse().expect("an address")].into();
        for node in &cluster.nodes {
            await_records(node, OUTSIDE, mx, outside);
            await_records(node, INSIDE, mx, inside);
        }
        assert!(serial() > before);
    }
}

#[test]
fn an_update_in_a_view_has_the_result_of_one_in_its_whole_zone() {
    let cluster = resolver(1);
    let node = &cluster.nodes[0];
    node.run_all(&format!(
        "access add {INSIDE} update example.test --view inside\nrecord add example.test www AAAA 2001:db8::1
         record add example.test mail A 10.0.0.25 --view inside"
    ));
    let mut id = 0;
    let mut update = |is_addition, name: &str, data, expected: &[&str]| {
        id += 1;
        let message = Message::update(ORIGIN, is_addition, name, "A", data).with_id(id);
        assert_eq!(node.exchange(INSIDE, &[message])[0].answer().rcode, "NOERROR");
        assert_eq!(node.ask(INSIDE, name, "A").data("A"), expected);
    };
    update(true, "www.example.test", "10.0.0.80", &["10.0.0.80", "192.0.2.80"]);
    update(false, "www.example.test", "192.0.2.80", &["10.0.0.80"]);
    update(false, "www.example.test", "10.0.0.80", &[]);
    update(false, "mail.example.test", "10.0.0.25", &[]);
    await_records(node, INSIDE, ("www.example.test", "AAAA"), &["2001:db8::1"]);
    await_records(node, OUTSIDE, ("www.example.test", "A"), &["192.0.2.80"]);
    // The name inherits again once it has the records of the base.
    node.run_all("record set example.test ns1 60 A 192.0.2.1 192.0.2.3");
    update(false, "ns1.example.test", "192.0.2.3", &["192.0.2.1"]);
    update(true, "ns1.example.test", "192.0.2.3", &["192.0.2.1", "192.0.2.3"]);
    assert!(!node.run_all("zone show example.test --view inside").contains("ns1"));
}

#[test]
fn an_update_in_a_view_keeps_what_checks_and_aliases_have_found() {
    let cluster = resolver(1);
    let node = &cluster.nodes[0];
    node.world.outside().records.push("cdn.example. 300 A 198.51.100.1".to_owned());
    node.world.outside().dead = ["192.0.2.81".parse().expect("an address")].into();
    node.run_all(&format!(
        "access add {INSIDE} update example.test --view inside\nrecord add example.test www A 192.0.2.81
         check add www.example.test tcp:80 --interval 1s\nrecord add example.test a ALIAS cdn.example.
         record add example.test b ALIAS cdn.example."
    ));
    await_records(node, INSIDE, ("www.example.test", "A"), &["192.0.2.80"]);
    await_records(node, INSIDE, ("a.example.test", "A"), &["198.51.100.1"]);
    for (id, (name, expected)) in (1..).zip([("www.example.test", "192.0.2.80"), ("a.example.test", "198.51.100.1")]) {
        node.exchange(INSIDE, &[Message::update(ORIGIN, true, name, "AAAA", "2001:db8::1").with_id(id)]);
        assert_eq!(
            [node.ask(INSIDE, name, "A").data("A"), node.ask(INSIDE, name, "AAAA").data("AAAA")],
            [[expected], ["2001:db8::1"]]
        );
    }
    assert!(node.run_all("zone show example.test --view inside").contains("CHECK"));
    node.run_all("check add mail.example.test tcp:25 --interval 1s");
    for (id, (is_addition, data)) in (3..).zip([(false, ""), (true, "192.0.2.80"), (true, "192.0.2.81")]) {
        node.exchange(INSIDE, &[Message::update(ORIGIN, is_addition, "mail.example.test", "A", data).with_id(id)]);
    }
    await_records(node, INSIDE, ("mail.example.test", "A"), &["192.0.2.80"]);
    node.exchange(INSIDE, &[Message::update(ORIGIN, false, "b.example.test", "ANY", "").with_id(9)]);
    assert_eq!(node.ask(INSIDE, "b.example.test", "A").rcode, "NXDOMAIN");
}

#[test]
fn an_undo_does_not_skip_the_adoption_of_a_catalog_member() {
    let cluster = resolver(1);
    let node = &cluster.nodes[0];
    let zone = |origin: &str, more: &[&str]| {
        let head = ["SOA ns.test. host.test. 1 3600 600 86400 60", "NS ns.test."].map(|it| format!("{origin} 60 {it}"));
        (origin.to_owned(), head.into_iter().chain(more.iter().map(|it| (*it).to_owned())).collect())
    };
    let catalog = zone("cat.test.", &["version.cat.test. 60 TXT 2", "a.zones.cat.test. 60 PTR m.test."]);
    node.world.outside().zones.extend([catalog, zone("m.test.", &[])]);
    node.run_all(&format!("zone mirror cat.test {PRIMARY} --catalog"));
    until("the member", || node.serial("m.test").is_some());
    node.run_all("block ads.example\nzone adopt m.test --yes");
    assert!(!node.ctl(&["undo"]).is_ok() && node.blocks(OUTSIDE, "ads.example", &[]));
}

#[test]
fn an_adoption_keeps_an_address_that_overrides_an_alias() {
    let cluster = resolver(1);
    let node = &cluster.nodes[0];
    node.world.outside().records.push("cdn.example. 5 A 198.51.100.1".to_owned());
    let records = [
        "m.test. 60 SOA ns.test. host.test. 1 3600 600 86400 60",
        "m.test. 60 NS ns.test.",
        "a.m.test. 60 ALIAS cdn.example.",
        "a.m.test. 60 A 198.51.100.1",
        "b.m.test. 60 ALIAS cdn.example.",
        "b.m.test. 60 A 192.0.2.7",
    ];
    node.world.outside().zones.insert("m.test.".to_owned(), records.map(str::to_owned).into());
    node.run_all(&format!("zone mirror m.test {PRIMARY}"));
    cluster.await_answer("b.m.test", "A", &["192.0.2.7"]);
    node.run_all("zone adopt m.test --yes");
    node.world.outside().records = vec!["cdn.example. 5 A 198.51.100.2".to_owned()];
    wait_within(Duration::from_secs(90), "the new address", || {
        if node.lookup("a.m.test", "A") == ["198.51.100.2"] { Ok(()) } else { Err(()) }
    });
    assert_eq!(node.lookup("b.m.test", "A"), ["192.0.2.7"]);
}

#[test]
fn a_rule_for_the_name_of_a_key_outside_its_zone_gets_a_warning() {
    let cluster = Cluster::start(1);
    let said = |key| cluster.nodes[0].ctl(&["access", "add", key, "update", ORIGIN, "self"]).said();
    assert_eq!(["laptop", "laptop.example.test"].map(|key| said(key).contains("self never matches")), [true, false]);
}

#[test]
fn the_soa_of_a_negative_answer_lasts_no_longer_than_its_minimum() {
    let cluster = resolver(1);
    cluster.scene.world.outside().records.push(". 900 SOA a.invalid. b.invalid. 1 1 1 1 30".to_owned());
    // The second answer is from the cache, and the third from the zone.
    for (name, minimum) in [("none.example.net", 30), ("none.example.net", 30), ("none.example.test", 300)] {
        let response = cluster.nodes[0].exchange(OUTSIDE, &[Message::query(name, "A")]).remove(0);
        let message = domain::base::Message::from_slice(&response.0).expect("a message");
        let soa = message.authority().expect("a section").next().expect("a record").expect("it is valid");
        assert!((minimum - 1..=minimum).contains(&soa.ttl().as_secs()), "{name}: {:?}", soa.ttl());
    }
}

#[test]
fn a_malformed_client_subnet_gets_formerr() {
    let cluster = resolver(1);
    let rcode = |option: &[u8]| {
        let query = Message::query("www.example.test", "A").with_options(&[(SUBNET, option)]);
        cluster.nodes[0].exchange(OUTSIDE, &[query])[0].answer().rcode
    };
    assert_eq!([rcode(&[0, 1, 24, 0, 192, 0, 2]), rcode(&[0, 1, 0, 0])], ["NOERROR"; 2]);
    for malformed in [&[0, 1][..], &[0, 3, 8, 0, 1], &[0, 1, 24, 0, 192, 0], &[0, 1, 23, 0, 192, 0, 3]] {
        assert_eq!(rcode(malformed), "FORMERR", "{malformed:?}");
    }
}

#[test]
fn a_node_that_returns_from_a_partition_learns_the_new_address_of_a_device_at_once() {
    let cluster = resolver(2);
    let [first, second] = &cluster.nodes[..] else { unreachable!() };
    first.run_all(
        "settings set devices.forwarders 127.0.0.1\ngroup add kids 00:00:5e:00:53:01\nblock --group kids games.example",
    );
    cluster.await_equal();
    second.isolate();
    until("the partition", || first.sees_alive(1));
    let address = (SUBNET, &[0, 1, 32, 0, 10, 2, 0, 77][..]);
    assert!(first.blocks(CLIENT, "games.example", &[address, (MAC, &[0, 0, 0x5e, 0, 0x53, 1])]));
    cluster.scene.world.heal();
    until("the cluster", || cluster.running().all(|node| node.sees_alive(2)));
    wait_within(Duration::from_secs(5), "the group", || second.blocks(CLIENT, "games.example", &[address]).ok_or(()));
}

#[test]
fn allow_warns_about_a_scheduled_block_and_suggests_a_command_that_works() {
    let device = format!(" --device {INSIDE}");
    for (blocked_for, allowed_for) in
        [("", ""), (" --group kids", ""), (" --group kids", " --group kids"), (&device, &device)]
    {
        let cluster = resolver(1);
        let node = &cluster.nodes[0];
        let [from, to] = [23, 2].map(|offset| (node.world.unix_time().as_secs() / 3600 + offset) % 24);
        node.run_all(&format!(
            "group add kids {INSIDE}\nblock games.example{blocked_for} --from {from:02}:00 --to {to:02}:00"
        ));
        let warning = |line: &str| node.ctl(&Vec::from_iter(line.split_whitespace())).stderr;
        let advice = warning(&format!("allow school.games.example{allowed_for}"));
        assert!(node.blocks(INSIDE, "school.games.example", &[]));
        let command = advice.split('`').nth(1).unwrap_or_else(|| panic!("no command in {advice:?}"));
        assert_eq!(warning(command.trim_start_matches("grapevine")), "");
        assert!(!node.blocks(INSIDE, "school.games.example", &[]), "{advice}");
    }
}

#[test]
fn an_answer_that_another_node_has_just_fetched_is_no_cache_hit() {
    let cluster = resolver(3);
    cluster.nodes[0].run_all("settings set queries.keep 1d");
    cluster.await_equal();
    let names = Vec::from_iter((0..20).map(|number| format!("n{number}.example.net")));
    cluster.scene.world.outside().records.extend(names.iter().map(|name| format!("{name}. 3600 A 192.0.2.7")));
    for (round, node) in cluster.nodes.iter().enumerate() {
        names.iter().for_each(|name| drop(node.ask(OUTSIDE, name, "A")));
        let log = wait_for("the queries", || {
            let log = node.run_all("query list --limit 100");
            if log.matches("example.net").count() == 20 * (round + 1) { Ok(log) } else { Err(log) }
        });
        assert_eq!(log.matches("cache").count(), 20 * round, "{log}");
    }
}
