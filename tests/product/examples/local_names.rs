//! Local names and the names of devices, as clients get them.

use std::collections::BTreeSet;

use serde_json::Value;

use super::fixture::*;
use crate::world::Node;

/// The sorted data of an answer, or its response code.
fn answer(node: &Node, question: &str) -> String {
    let (name, rtype) = question.split_once(' ').unwrap_or((question, "A"));
    let answer = node.ask(CLIENT, name, rtype);
    let data = BTreeSet::from_iter(answer.records.iter().filter_map(|record| Some(record.split_once(' ')?.1)));
    if answer.rcode == "NOERROR" { Vec::from_iter(data).join(" ") } else { answer.rcode.clone() }
}

fn expect(node: &Node, answers: &[(&str, &str)]) {
    for (question, expected) in answers {
        wait_for(&format!("{expected:?} for {question}"), || match answer(node, question) {
            found if found == *expected => Ok(()),
            found => Err(found),
        });
    }
}

#[test]
fn devices_get_their_names_on_all_nodes_until_their_leases_end() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let dhcp = scene.node("two");
    let lease = |hosts: &[(u8, &str)]| {
        let lines = hosts.iter().map(|(last, host)| format!("0 00:00:5e:00:53:0{last} 10.0.0.{last} {host} *\n"));
        dhcp.save("leases", &lines.collect::<String>());
    };
    lease(&[(2, "Laptop"), (3, "wpad"), (4, "nas"), (5, "*"), (6, "www")]);
    dhcp.start();
    until("the cluster", || node.sees_alive(2));
    node.run_all(
        "local domain add lan\nlocal add nas.lan A 10.0.0.9\n\
         device set 00:00:5e:00:53:05 tv\nsettings set devices.domain lan",
    );
    let names = [
        ("laptop.lan", "10.0.0.2"),
        ("wpad.lan", "NXDOMAIN"),
        ("nas.lan", "10.0.0.9"),
        ("5.0.0.10.in-addr.arpa PTR", "tv.lan."),
    ];
    expect(&node, &names);
    lease(&[(1, "laptop"), (2, "laptop"), (5, "*"), (6, "www")]);
    until("the second claim", || node.run_all("local list").contains("in use by another device"));
    dhcp.kill();
    node.kill();
    node.start();
    expect(&node, &names);
    lease(&[(1, "laptop"), (6, "www")]);
    dhcp.start();
    expect(&node, &[("laptop.lan", "10.0.0.1")]);
    assert!(!node.run_all("change list").contains("lease"));
    node.run_all("settings set devices.domain example.test");
    expect(
        &dhcp,
        &[("laptop.example.test", "10.0.0.1"), ("www.example.test", "192.0.2.80"), ("laptop.lan", "NXDOMAIN")],
    );
    expect(&node, &[("laptop.example.test", "10.0.0.1")]);
    dhcp.terminate();
    until("the removal of the member", || node.ctl(&["member", "remove", "two"]).is_ok());
    expect(&node, &[("laptop.example.test", "NXDOMAIN")]);
}

#[test]
fn a_lease_does_not_take_a_name_from_the_wildcard_of_a_view() {
    let scene = Scene::new();
    let node = scene.node("one");
    node.save("leases", "0 00:00:5e:00:53:01 10.0.0.1 git *\n0 00:00:5e:00:53:02 10.0.0.2 * *\n");
    node.start();
    until("the start", || node.sees_alive(1));
    node.run_all(&format!(
        "device set 00:00:5e:00:53:02 tv\nsettings set devices.domain lan\nview add inside {CLIENT}/32"
    ));
    expect(&node, &[("git.lan", "10.0.0.1"), ("tv.lan", "10.0.0.2")]);
    node.run_all("local add *.lan A 10.0.0.8 --view inside");
    expect(&node, &[("other.lan", "10.0.0.8"), ("git.lan", "10.0.0.8"), ("tv.lan", "10.0.0.2")]);
    assert_eq!(node.ask("127.0.0.2", "git.lan", "A").records, ["A 10.0.0.1"]);
    node.run_all("local domain add 10.in-addr.arpa");
    expect(&node, &[("1.0.0.10.in-addr.arpa PTR", "NXDOMAIN"), ("2.0.0.10.in-addr.arpa PTR", "tv.lan.")]);
    assert_eq!(node.ask("127.0.0.2", "1.0.0.10.in-addr.arpa", "PTR").records, ["PTR git.lan."]);
    node.run_all("local add tv.lan A 10.0.0.7 --view inside");
    expect(&node, &[("tv.lan", "10.0.0.7"), ("2.0.0.10.in-addr.arpa PTR", "NXDOMAIN")]);
}

#[test]
fn signing_warns_about_the_names_that_devices_lose() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run_all(&format!(
        "view add inside {CLIENT}/32\nzone add office.test --view inside --ns ns.example.test.\n\
         zone add 0.0.10.in-addr.arpa --ns ns.example.test.\nsettings set devices.domain office.test"
    ));
    for (zone, warning) in [
        (&["0.0.10.in-addr.arpa"][..], "no PTR records"),
        (&["office.test", "--view", "inside"], "devices get no names"),
    ] {
        for (confirmation, is_signed) in [(&[][..], false), (&["--yes"], true)] {
            let output = node.ctl(&[&["dnssec", "sign"], zone, confirmation].concat());
            assert!(output.said().contains(warning) && output.is_ok() == is_signed, "{output:?}");
        }
    }
    until("the warning", || node.ctl(&["status"]).said().contains("devices get no names"));
}

#[test]
fn an_undo_restores_no_record_beside_its_later_replacement() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    for (name, undone, later, reason) in [
        ("a.lan", "set a.lan A 10.0.0.2", "A 10.0.0.3", "has changed since"),
        ("b.lan", "remove b.lan", "CNAME a.lan", "cannot have a CNAME"),
    ] {
        node.run_all(&format!("local add {name} A 10.0.0.1"));
        let changed: Value = serde_json::from_str(&node.run_all(&format!("local {undone} --json"))).expect("JSON");
        node.run_all(&format!("local set {name} {later}"));
        let refused = node.ctl(&["undo", "--set", &word(&changed["set"]), "--yes"]).said();
        assert!(refused.contains(reason), "{refused}");
        assert!(!answer(&node, name).contains("10.0.0.1"));
    }
}
