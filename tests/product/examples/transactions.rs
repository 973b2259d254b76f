//! Every interface has the same refusals and warnings, and the outcome of a change says what has happened.

use grapevine_control::cli::Exit;
use serde_json::{Value, json};

use super::fixture::*;
use crate::world::{Message, Node};

const POWERDNS: &str = "/api/v1/servers/localhost/zones";

/// The interfaces that can add one record to the zone [`ORIGIN`].
const EDITORS: [&str; 5] = ["records", "set", "text", "deployment", "PowerDNS"];

/// The interfaces that can create a zone.
const CREATORS: [&str; 4] = ["creation", "deployment", "set", "PowerDNS"];

/// A request: its method, its path and its body.
type Request = (&'static str, String, Value);

/// The request that adds a record, whose owner is a full name.
fn addition(node: &Node, interface: &str, [owner, rtype, data]: [&str; 3]) -> Request {
    let (line, base) = (format!("{owner} 300 {rtype} {data}\n"), node.run(&format!("zone show {ORIGIN}")));
    let (route, body) = match interface {
        "records" => ("records", json!({ "verb": "add", "lines": line })),
        "text" => ("text", json!({ "content": format!("{base}{line}"), "base": base })),
        "deployment" => ("declare", json!({ "content": format!("{base}{line}") })),
        "set" => {
            let change = json!({ "records": { "zone": ORIGIN, "verb": "add", "lines": line } });
            return ("POST", "/v1/changes".to_owned(), json!({ "changes": [change] }));
        }
        _ => {
            let rrset = json!({ "name": owner, "type": rtype, "ttl": 300, "changetype": "EXTEND", "records": [{ "content": data }] });
            return ("PATCH", format!("{POWERDNS}/{ORIGIN}."), json!({ "rrsets": [rrset] }));
        }
    };
    ("POST", format!("/v1/zones/{ORIGIN}/{route}"), body)
}

fn creation(interface: &str, zone: &str) -> Request {
    let content = format!(
        "{zone} 300 SOA ns.example.net. h.example.net. 1 7200 900 1209600 300\n{zone} 300 NS ns.example.net.\n"
    );
    match interface {
        "PowerDNS" => ("POST", POWERDNS.to_owned(), json!({ "name": zone, "kind": "Native", "zone": content })),
        "set" => (
            "POST",
            "/v1/changes".to_owned(),
            json!({ "changes": [{ "declare": { "zone": zone, "content": content } }] }),
        ),
        _ => (
            "POST",
            format!("/v1/zones/{zone}/declare"),
            json!({ "content": content, "only_create": interface == "creation" }),
        ),
    }
}

/// The status, and the error or the warnings.
fn send(node: &Node, (method, path, body): &Request) -> (u16, Vec<String>) {
    let response = node.request(None, (method, path), &[("x-grapevine-confirm", "true")], &body.to_string());
    let answer: Value = serde_json::from_str(&response.body).unwrap_or_default();
    let of_zones = answer["zones"].as_array().into_iter().flatten();
    let warnings =
        of_zones.chain([&answer]).flat_map(|it| it["diagnostics"].as_array()).flatten().map(|it| word(&it["text"]));
    let error = answer.get("error").map(word);
    (response.status, error.into_iter().chain(warnings).chain(response.warnings).collect())
}

/// The warnings of a request. Its dry run must have the same.
fn warnings(node: &Node, request: Request) -> Vec<String> {
    let (method, path, mut body) = request.clone();
    body["dry_run"] = true.into();
    let predicted = (!path.starts_with(POWERDNS)).then(|| send(node, &(method, path, body)).1);
    let (status, warnings) = send(node, &request);
    assert!(status < 300, "{request:?}: {warnings:?}");
    assert!(predicted.as_ref().is_none_or(|it| *it == warnings), "{request:?}: {predicted:?}, then {warnings:?}");
    warnings
}

#[test]
fn each_interface_and_an_undo_warn_alike_about_a_record() {
    let Cluster { nodes, .. } = Cluster::start(1);
    let node = &nodes[0];
    node.run(&format!("zone add lab.{ORIGIN} --ns ns.example.net."));
    for (record, expected) in [
        (["mail2.example.test.", "MX", "10 nowhere.example.test."], "nowhere.example.test."),
        (["pc.lab.example.test.", "A", "192.0.2.7"], "which hides this record"),
    ] {
        let mut all = Vec::new();
        for interface in EDITORS {
            all.push(warnings(node, addition(node, interface, record)));
            node.run(&format!("record remove {ORIGIN} {}", record[0]));
        }
        all.push(warnings(node, ("POST", "/v1/undo".to_owned(), json!({}))));
        assert!(all[0].len() == 1 && all[0][0].contains(expected) && all.iter().all(|it| *it == all[0]), "{all:#?}");
    }
}

#[test]
fn each_interface_refuses_a_record_outside_the_scope_of_a_token_alike() {
    let Cluster { nodes, .. } = Cluster::start(1);
    let node = &nodes[0];
    let token = node.told(&["token", "add", "acme", "--scope", &format!("records:{ORIGIN}:www.{ORIGIN}:A")]);
    let refusals = EDITORS.map(|interface| {
        let (method, path, body) = addition(node, interface, ["new.example.test.", "A", "192.0.2.7"]);
        let response = node.http_as(token.trim(), method, &path, &body.to_string());
        (response.status, word(&serde_json::from_str::<Value>(&response.body).expect("JSON")["error"]))
    });
    assert!(
        refusals[0].1.contains("new.example.test. A") && refusals.iter().all(|it| *it == refusals[0]),
        "{refusals:#?}"
    );
    assert_eq!(node.lookup("new.example.test.", "A"), [""; 0]);
}

#[test]
fn each_way_to_create_a_zone_warns_that_it_hides_a_local_name_and_respects_a_secondary_zone() {
    let Cluster { nodes, .. } = Cluster::start(1);
    let node = &nodes[0];
    node.run("local add nas.home.example A 192.0.2.9");
    node.run("zone mirror waiting.example 198.51.100.99");
    for interface in CREATORS {
        let found = warnings(node, creation(interface, "home.example."));
        assert!(
            found.len() == 1 && found[0].contains("such as nas.home.example., are not answered"),
            "{interface}: {found:?}"
        );
        node.run("zone remove home.example --yes");
        let (status, error) = send(node, &creation(interface, "waiting.example."));
        assert!(
            status == 409 && error[0].contains("is a secondary zone that was not transferred"),
            "{interface}: {error:?}"
        );
    }
}

#[test]
fn errors_and_warnings_have_a_code_and_a_subject() {
    let Cluster { nodes, .. } = Cluster::start(1);
    let edit = |zone: &str, body: Value| -> Value {
        serde_json::from_str(&nodes[0].control("POST", &format!("/v1/zones/{zone}/records"), &body.to_string()).body)
            .expect("JSON")
    };
    let missing = edit("none.example", json!({ "lines": "add www A 192.0.2.1" }));
    assert_eq!((&missing["code"], &missing["subject"]), (&"no_such_zone".into(), &"none.example.".into()));
    assert_eq!(edit(ORIGIN, json!({ "lines": "nonsense" }))["code"], "invalid_request");
    let warning = &edit(ORIGIN, json!({ "lines": "add mail2 MX 10 nowhere" }))["diagnostics"][0];
    assert_eq!((&warning["code"], &warning["subject"]), (&"suspicious_record".into(), &"example.test.".into()));
}

#[test]
fn no_command_claims_all_nodes_while_one_is_down() {
    let Cluster { nodes, .. } = Cluster::start_each(3, |_| forwarding());
    nodes[2].kill();
    until("node3 to be down", || nodes[0].sees_alive(2) && nodes[0].run("member list").contains("down"));
    for line in [
        "access add 192.0.2.0/24 transfer all",
        "block ads.example",
        "group add kids 127.0.0.2",
        "device set 02:00:00:00:00:01 tablet",
        "settings set dns.rotate true",
    ] {
        let output = nodes[0].ctl(&Vec::from_iter(line.split(' ')));
        assert!(
            output.is_ok() && output.stdout.contains("2 of 3 nodes") && output.said().contains("node3"),
            "{line}: {}",
            output.said()
        );
    }
}

#[test]
fn a_member_that_fails_during_the_wait_is_not_counted() {
    let Cluster { nodes, .. } = Cluster::start_each(2, |_| forwarding());
    nodes[1].isolate();
    let output = nodes[0].ctl(&["group", "add", "kids", "127.0.0.2"]);
    assert!(output.stdout.contains("on 1 of 2 nodes") && output.stderr.contains("node2"), "{}", output.said());
}

#[test]
fn the_retry_of_a_superseded_edit_is_no_conflict() {
    let Cluster { nodes, .. } = Cluster::start(2);
    let first = format!("record set {ORIGIN} www A 192.0.2.1 --request-id one --wait all");
    nodes[0].run(&first);
    nodes[0].run(&format!("record set {ORIGIN} www A 192.0.2.2"));
    assert!(nodes[0].run(&first).contains("already done"));
    assert_eq!(nodes[0].lookup("www.example.test.", "A"), ["192.0.2.2"]);
}

#[test]
fn a_block_names_the_held_file_of_rpz() {
    let Cluster { nodes, .. } = Cluster::start_each(1, |_| forwarding());
    let node = &nodes[0];
    node.run("block ads.example");
    until("the file of rpz", || node.file("rpz").exists());
    node.save_zone("rpz", &(node.read_file("rpz") + "not a record\n"));
    let output = node.ctl(&["block", "more.example"]);
    assert!(
        output.exit == Exit::Pending && output.stderr.contains("a save of rpz. is held on node1"),
        "{}",
        output.said()
    );
}

#[test]
fn each_interface_a_saved_file_and_a_dynamic_update_refuse_a_cname_beside_other_data() {
    let Cluster { nodes, .. } = Cluster::start(1);
    let (node, record) = (&nodes[0], ["both.example.test.", "CNAME", "elsewhere.example."]);
    node.run_all(&format!("record add {ORIGIN} both A 192.0.2.7\naccess add 127.0.0.1 update {ORIGIN}"));
    until("the file to have the address", || node.read_file(ORIGIN).contains("192.0.2.7"));
    let serial = node.serial(ORIGIN);
    for interface in EDITORS {
        let (status, error) = send(node, &addition(node, interface, record));
        assert!(status == 422 && error[0].contains("CNAME") && error[0].contains("both"), "{interface}: {error:?}");
    }
    // RFC 2136 §3.4.2.2 has the server ignore such a record.
    node.exchange("127.0.0.1", &[Message::update(ORIGIN, true, record[0], record[1], record[2])]);
    node.save_zone(ORIGIN, &format!("{}{} 300 CNAME {}\n", node.read_file(ORIGIN), record[0], record[2]));
    until("the file to be held", || node.run("status").contains("CNAME"));
    assert_eq!((node.serial(ORIGIN), node.lookup(record[0], "A")), (serial, vec!["192.0.2.7".to_owned()]));
}

#[test]
fn the_dry_run_of_a_setting_in_a_set_changes_nothing() {
    let node = &Cluster::start(1).nodes[0];
    let setting = json!({ "setting": { "key": "dns.allow-transfer", "add": ["192.0.2.0/24"], "dry_run": true } });
    let statuses = [false, true].map(|dry_run| {
        node.control("POST", "/v1/changes", &json!({ "changes": [setting], "dry_run": dry_run }).to_string()).status
    });
    assert_eq!(statuses, [400, 200]);
    assert_eq!(node.ask("192.0.2.1", ORIGIN, "AXFR").rcode, "REFUSED");
}

#[test]
fn the_retry_of_a_set_that_removed_an_element_of_a_setting_is_repeated() {
    let Cluster { nodes, .. } = Cluster::start(2);
    nodes[0].run("settings add dns.allow-transfer 10.9.0.0/16");
    let removal = json!({ "setting": { "key": "dns.allow-transfer", "remove": ["10.9.0.0/16"], "accept_loss": true } });
    let results = ["one", "one", "two"].map(|id| {
        let set = json!({ "changes": [removal], "request": id, "wait": "all" });
        let response = nodes[0].control("POST", "/v1/changes", &set.to_string());
        let outcome: Value = serde_json::from_str(&response.body).expect("JSON");
        (response.status, outcome["repeated"].as_bool(), outcome["zones"][0]["spread"]["seen"].as_u64())
    });
    assert_eq!(results, [(200, Some(false), Some(2)), (200, Some(true), Some(2)), (404, None, None)]);
}

#[test]
fn the_history_names_the_token_after_an_author_of_any_length() {
    let node = &Cluster::start(1).nodes[0];
    let token = node.told(&["token", "add", "ci", "--scope", "edit"]);
    let edit = json!({ "lines": "add new A 192.0.2.5", "who": format!("alice{}", "\u{fc}".repeat(130)) });
    assert_eq!(node.http_as(&token, "POST", &format!("/v1/zones/{ORIGIN}/records"), &edit.to_string()).status, 200);
    let log = node.run(&format!("zone log {ORIGIN} -n 1"));
    assert!(log.contains("by alice") && log.contains(" (as token ci) on node1"), "{log}");
}

#[test]
fn an_edit_as_text_raises_the_serial_if_the_scope_covers_the_soa_record() {
    let node = &Cluster::start(1).nodes[0];
    let edit = json!({ "base": ZONE, "content": ZONE.replace("2026010100", "2027010100") }).to_string();
    for (name, scope, serial) in
        [("weak", format!("records:{ORIGIN}:www.{ORIGIN}:A"), 2026010100), ("editor", "edit".to_owned(), 2027010100)]
    {
        let token = node.told(&["token", "add", name, "--scope", &scope]);
        let response = node.http_as(&token, "POST", &format!("/v1/zones/{ORIGIN}/text"), &edit);
        assert_eq!((response.status, node.serial(ORIGIN)), (200, Some(serial)), "{response:?}");
        assert_eq!(response.body.contains("is not used"), name == "weak", "{response:?}");
    }
}
