//! Tools that manage records over the API of PowerDNS. NetBox' plugin runs itself. For Terraform's providers and
//! external-dns, the requests that their sources send are repeated here.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::operation::http::{curl, with_http};
use crate::support::client::dig;
use crate::support::cluster::Cluster;
use crate::support::harness::*;

const ZONE_ID: &str = "t.example.";

/// A client of some nodes, which sends each request to the next one.
struct Tool {
    urls: Vec<String>,
    key: String,
    next: std::cell::Cell<usize>,
}

impl Tool {
    fn new(nodes: &[&Node]) -> Tool {
        let token = nodes[0].told(&["token", "add", "tool", "--scope", "edit"]);
        until("the token on all nodes", || nodes.iter().all(|node| node.told(&["token", "list"]).contains("tool")));
        let url = |node: &&Node| {
            let at = node.flags.iter().skip_while(|flag| *flag != "--http").nth(1).expect("an address");
            format!("http://{at}")
        };
        let (urls, key) = (nodes.iter().map(url).collect(), format!("X-API-Key: {}", token.trim()));
        Tool { urls, key, next: std::cell::Cell::new(0) }
    }

    /// Sends a request about zones. Returns the status and the JSON in the answer.
    fn send(&self, method: &str, path: &str, body: &Value) -> (String, Value) {
        let url = &self.urls[self.next.replace(self.next.get() + 1) % self.urls.len()];
        let path = format!("/api/v1/servers/localhost/zones{path}");
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let (status, said) = curl(url, &path, &["-X", method, "-H", &self.key, "--data", &body]);
        let said = if said.is_empty() { Value::Null } else { serde_json::from_str(&said).expect("the answer is JSON") };
        (status, said)
    }

    #[track_caller]
    fn succeed(&self, status: &str, method: &str, path: &str, body: &Value) -> Value {
        let (found, said) = self.send(method, path, body);
        assert_eq!(found, status, "{method} {path} {body}: {said}");
        said
    }

    fn read(&self) -> Value {
        self.succeed("200", "GET", &format!("/{ZONE_ID}"), &Value::Null)
    }

    /// Changes RRsets of the zone.
    #[track_caller]
    fn patch(&self, rrsets: Value) {
        self.succeed("204", "PATCH", &format!("/{ZONE_ID}"), &json!({ "rrsets": rrsets }));
    }

    /// The data of an RRset.
    fn contents(&self, name: &str, rtype: &str) -> Vec<String> {
        rrset(&self.read(), name, rtype).map_or_else(Vec::new, |rrset| {
            rrset["records"].as_array().expect("a list").iter().map(|record| word(&record["content"])).collect()
        })
    }

    /// The texts of an RRset's comments.
    fn comments(&self, name: &str) -> Vec<String> {
        rrset(&self.read(), name, "A").map_or_else(Vec::new, |rrset| {
            rrset["comments"].as_array().expect("a list").iter().map(|comment| word(&comment["content"])).collect()
        })
    }
}

fn rrset(zone: &Value, name: &str, rtype: &str) -> Option<Value> {
    let mut rrsets = zone["rrsets"].as_array().expect("a list").iter();
    rrsets.find(|rrset| rrset["name"] == name && rrset["type"] == rtype).cloned()
}

/// An RRset in a request as Terraform's providers write it.
fn resource(name: &str, rtype: &str, contents: &[&str]) -> Value {
    let record = |content: &&str| json!({"name": name, "type": rtype, "content": content, "ttl": 300, "disabled": false, "set-ptr": false});
    let records: Vec<Value> = contents.iter().map(record).collect();
    json!({"name": name, "type": rtype, "changetype": "REPLACE", "ttl": 300, "records": records})
}

/// An RRset that Terraform deletes, as it does before it makes a changed one.
fn removal(name: &str, rtype: &str) -> Value {
    json!({"name": name, "type": rtype, "changetype": "DELETE", "ttl": 0})
}

fn http_cluster(count: usize) -> Cluster {
    Cluster::start_each(count, |_| vec!["--http".to_owned(), free_address().to_string()])
}

#[test]
fn a_search_returns_at_most_max_results_of_any_kind() {
    let cluster = http_cluster(1);
    let tool = Tool::new(&[&cluster.nodes[0]]);
    cluster.nodes[0].told(&["zone", "add", ZONE_ID, "--ns", "ns.example."]);
    for kind in ["zone", "record", "all"] {
        let path = format!("/api/v1/servers/localhost/search-data?q=*&object_type={kind}&max=1");
        let (_, body) = curl(&tool.urls[0], &path, &["-H", &tool.key]);
        let found: Vec<Value> = serde_json::from_str(&body).expect("a list");
        assert_eq!(found.len(), 1, "{kind}: {body}");
    }
}

#[test]
fn tools_see_that_a_zone_is_signed_and_its_public_keys() {
    let cluster = http_cluster(2);
    let nodes: Vec<&Node> = cluster.nodes.iter().collect();
    let (tool, zone) = (Tool::new(&nodes), format!("/{ORIGIN}."));
    let get = |path: &str| tool.succeed("200", "GET", &format!("{zone}{path}"), &Value::Null);
    assert_eq!((&get("")["dnssec"], get("/cryptokeys")), (&json!(false), json!([])));
    let told = nodes[0].told(&["dnssec", "sign", ORIGIN]);
    let (keys, seen) = (get("/cryptokeys"), get(""));
    assert_eq!((&keys[0]["keytype"], &keys[0]["bits"], &seen["dnssec"]), (&json!("csk"), &json!(256), &json!(true)));
    assert!(told.contains(keys[0]["ds"][0].as_str().expect("a DS record")), "{keys}");
    let served = dig(nodes[1].dns, &["+short", ORIGIN, "DNSKEY"]).replace(' ', "");
    assert_eq!(served.trim(), keys[0]["dnskey"].as_str().expect("a key").replace(' ', ""));
    tool.succeed("204", "PUT", &zone, &json!({"name": seen["name"], "kind": seen["kind"], "dnssec": true}));
    tool.succeed("422", "PUT", &zone, &json!({"dnssec": false}));
}

#[test]
fn terraform_finds_no_difference_in_what_it_made() {
    let cluster = http_cluster(2);
    let nodes: Vec<&Node> = cluster.nodes.iter().collect();
    let tool = Tool::new(&nodes);
    let servers = |at: &Node| {
        let answer = dig(at.dns, &["+short", "t.example", "NS"]);
        let mut servers: Vec<&str> = answer.lines().collect();
        servers.sort_unstable();
        servers.join(" ")
    };
    // Both providers leave out name servers that the configuration does not have.
    let of_pan_net = json!({"id": "", "name": ZONE_ID, "url": "", "kind": "Master", "dnsssec": false, "serial": 0,
        "account": "admin", "soa_edit_api": ""});
    let of_mmianl = json!({"id": "", "name": ZONE_ID, "url": "", "kind": "native", "dnssec": false, "serial": 0,
        "account": "", "soa_edit_api": "INCREASE"});
    for (made, kind) in [(of_pan_net, "Master"), (of_mmianl, "Native")] {
        assert_eq!(tool.succeed("201", "POST", "", &made)["id"], ZONE_ID);
        let zone = tool.read();
        assert_eq!(zone["kind"], kind);
        assert!(["name", "account", "soa_edit_api"].iter().all(|key| zone[key] == made[key]), "{zone}");
        assert_eq!(tool.contents(ZONE_ID, "NS"), [""; 0], "a difference would replace the zone");
        assert!(nodes.iter().all(|node| servers(node).ends_with(".invalid.")), "{}", servers(nodes[0]));

        let changed = json!({"name": ZONE_ID, "kind": kind, "account": "ops"});
        tool.succeed("204", "PUT", "/t.example.", &changed);
        let zone = tool.read();
        assert_eq!((&zone["account"], &zone["soa_edit_api"]), (&json!("ops"), &made["soa_edit_api"]));

        for (name, rtype, contents) in [
            (ZONE_ID, "NS", &["ns1.t.example.", "ns2.t.example."][..]),
            ("www.t.example.", "A", &["192.0.2.80"]),
            ("www.t.example.", "HTTPS", &["1 . alpn=h3,h2"]),
            (
                "_443._tcp.t.example.",
                "TLSA",
                &["3 1 1 00aabbccddeeff112233445566778899aabbccddeeff00112233445566778899"],
            ),
            ("t.example.", "TXT", &["\"v=spf1 -all\""]),
        ] {
            tool.patch(json!([resource(name, rtype, contents)]));
            assert_eq!(tool.contents(name, rtype), contents);
        }
        assert_eq!(servers(nodes[1]), "ns1.t.example. ns2.t.example.");

        // Changed records are deleted and made again, in two requests. Other tools use one.
        tool.patch(json!([removal(ZONE_ID, "NS")]));
        assert_eq!(tool.contents(ZONE_ID, "NS"), [""; 0]);
        tool.patch(json!([resource(ZONE_ID, "NS", &["ns3.t.example."])]));
        assert_eq!(servers(nodes[0]), "ns3.t.example.");
        tool.patch(json!([removal(ZONE_ID, "NS"), resource(ZONE_ID, "NS", &["ns4.t.example."])]));
        assert_eq!((servers(nodes[1]).as_str(), tool.contents(ZONE_ID, "NS").len()), ("ns4.t.example.", 1));

        tool.succeed("204", "DELETE", "/t.example.", &Value::Null);
        until("the end of the zone", || nodes.iter().all(|node| node.zone(ZONE_ID).is_none()));
    }
}

#[test]
fn external_dns_finds_the_records_that_it_made() {
    let scene = Scene::new();
    let (mut node, _) = with_http(&scene, "one");
    node.save("t.example", &ZONE.replace(ORIGIN, "t.example"));
    node.start();
    let tool = Tool::new(&[&node]);
    let list = tool.succeed("200", "GET", "", &Value::Null);
    let zone = list.as_array().expect("a list").iter().find(|zone| zone["name"] == ZONE_ID).expect("it is served");
    let owner = "\"heritage=external-dns,external-dns/owner=default,external-dns/resource=service/default/app\"";
    let send = |change: &str, address: &str| {
        let rrset = |name: &str, rtype: &str, content: &str| {
            let records = json!([{"content": content, "disabled": false}]);
            let mut rrset = json!({"name": name, "type": rtype, "changetype": change, "records": records});
            if change == "REPLACE" {
                rrset["ttl"] = json!(300);
            }
            rrset
        };
        // It sends the whole description of the zone back.
        let mut body = zone.clone();
        body["rrsets"] = json!([rrset("app.t.example.", "A", address), rrset("a-app.t.example.", "TXT", owner)]);
        tool.succeed("204", "PATCH", &format!("/{}", word(&zone["id"])), &body);
    };
    for address in ["192.0.2.30", "192.0.2.31"] {
        send("REPLACE", address);
        assert_eq!(tool.contents("app.t.example.", "A"), [address]);
        assert_eq!(tool.contents("a-app.t.example.", "TXT"), [owner]);
    }
    send("DELETE", "192.0.2.31");
    assert!(tool.contents("app.t.example.", "A").is_empty() && !tool.contents("www.t.example.", "A").is_empty());
}

#[test]
#[ignore = "only with --all: runs the NetBox plugin"]
fn the_plugin_of_netbox_manages_the_records_with_its_comment() {
    let packages = installed_packages("netbox");
    let scene = Scene::new();
    let (mut node, url) = with_http(&scene, "one");
    node.save("t.example", &ZONE.replace(ORIGIN, "t.example"));
    node.start();
    let token = node.told(&["token", "add", "netbox", "--scope", "edit:t.example"]);
    let synchronise = |known: &[&str]| {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/processes/edits/netbox_sync.py");
        let mut command = Command::new("python3");
        command.arg(script).arg(format!("{url}/api/v1")).args([token.trim(), ZONE_ID]).args(known);
        let output = command.env("PYTHONPATH", &packages).output().expect("Python runs: scripts/setup all");
        assert!(output.status.success(), "{}", said(&output));
        let log = said(&output);
        let counts = log.lines().find_map(|line| line.strip_prefix("Record change count: "));
        counts.unwrap_or_else(|| panic!("{log}")).to_owned()
    };
    let known = ["a.t.example=192.0.2.5", "b.t.example=2001:db8::1"];
    assert_eq!(synchronise(&known), "to_delete:0 to_create:2");
    assert_eq!(synchronise(&known), "to_delete:0 to_create:0");
    node.told(&["record", "set", "t.example", "a", "A", "192.0.2.99"]);
    assert_eq!(synchronise(&known), "to_delete:1 to_create:1", "the record is still its own");
    assert_eq!(synchronise(&known[1..]), "to_delete:1 to_create:0");
    let address = |name: &str| dig(node.dns, &["+short", name]);
    assert_eq!((address("a.t.example").as_str(), address("www.t.example").as_str()), ("", "192.0.2.80\n"));
}

#[test]
fn a_comment_stays_until_its_rrset_or_zone_is_deleted() {
    let mut cluster = http_cluster(2);
    cluster.nodes[0].save("t.example", &ZONE.replace(ORIGIN, "t.example"));
    until("the zone", || cluster.nodes.iter().all(|node| node.zone("t.example").is_some()));
    let tool = Tool::new(&cluster.nodes.iter().collect::<Vec<_>>());
    let comment = |text: &str| {
        json!([{"name": "www.t.example.", "type": "A", "changetype": "REPLACE",
            "comments": [{"content": text, "account": "tool"}]}])
    };
    for text in ["first", "second"] {
        tool.patch(comment(text));
        // On both nodes.
        assert!((0..2).all(|_| tool.comments("www.t.example.") == [text]));
    }
    let refused = |body: Value| tool.send("PATCH", "/t.example.", &json!({ "rrsets": body })).0 == "422";
    assert!(refused(comment(&"x".repeat(1001))), "it is too long");
    assert!(refused(json!([{"name": "new.t.example.", "type": "A", "changetype": "REPLACE",
        "comments": [{"content": "about nothing"}]}])));
    cluster.nodes[0].told(&["record", "set", "t.example", "www", "A", "192.0.2.81", "--wait", "all"]);
    cluster.nodes[1].kill();
    cluster.nodes[1].start();
    cluster.await_equal();
    assert!((0..2).all(|_| tool.comments("www.t.example.") == ["second"]));
    assert!(!dig(cluster.nodes[0].dns, &["t.example", "ANY"]).contains("second"));

    tool.patch(json!([removal("www.t.example.", "A")]));
    tool.patch(json!([resource("www.t.example.", "A", &["192.0.2.80"])]));
    assert_eq!(tool.comments("www.t.example."), [""; 0]);

    let change = |kind: &str, address: &str| json!({"name": "www.t.example.", "type": "A", "ttl": 60, "changetype": kind, "records": [{"content": address}]});
    tool.patch(comment("pruned"));
    tool.patch(json!([change("PRUNE", "192.0.2.80"), change("EXTEND", "192.0.2.82")]));
    assert_eq!(tool.comments("www.t.example."), ["pruned"]);
    tool.patch(json!([change("PRUNE", "192.0.2.82")]));
    tool.patch(json!([change("EXTEND", "192.0.2.80")]));
    assert_eq!(tool.comments("www.t.example."), [""; 0]);

    let mail = |kind: &str, data: &str| json!({"name": "mx.t.example.", "type": "MX", "ttl": 60, "changetype": kind, "records": [{"content": data}]});
    let mut commented = mail("REPLACE", "10 Mail.example.net.");
    commented["comments"] = json!([{"content": "in another case", "account": "tool"}]);
    tool.patch(json!([commented]));
    let of_mail = || rrset(&tool.read(), "mx.t.example.", "MX").expect("an RRset")["comments"].clone();
    assert_eq!(of_mail()[0]["content"], "in another case");
    tool.patch(json!([mail("PRUNE", "10 mail.EXAMPLE.net.")]));
    tool.patch(json!([mail("EXTEND", "10 other.example.net.")]));
    assert_eq!(of_mail(), json!([]));

    tool.patch(comment("third"));
    cluster.nodes[0].told(&["zone", "remove", "t.example", "--yes"]);
    until("the end of the zone", || cluster.nodes.iter().all(|node| node.zone("t.example").is_none()));
    let zone = json!({"name": ZONE_ID, "kind": "Native", "rrsets": [resource("www.t.example.", "A", &["192.0.2.80"])]});
    tool.succeed("201", "POST", "", &zone);
    assert_eq!(tool.comments("www.t.example."), [""; 0]);
}

#[test]
fn all_rrsets_of_a_zone_are_replaced_at_once() {
    let scene = Scene::new();
    let (mut node, _) = with_http(&scene, "one");
    node.save("t.example", &ZONE.replace(ORIGIN, "t.example"));
    node.start();
    let tool = Tool::new(&[&node]);
    let soa = resource(ZONE_ID, "SOA", &["ns1.t.example. hostmaster.t.example. 7 7200 900 1209600 300"]);
    let kept = resource("www.t.example.", "A", &["192.0.2.81"]);
    let (status, said) = tool.send("PUT", "/t.example.", &json!({ "rrsets": [kept] }));
    assert!(status == "422" && word(&said["error"]).contains("Must give SOA"), "{said}");
    assert!(!tool.contents("mail.t.example.", "A").is_empty(), "nothing was changed");
    tool.succeed("204", "PUT", "/t.example.", &json!({"account": "ops", "rrsets": [soa, kept]}));
    let zone = tool.read();
    assert_eq!((zone["rrsets"].as_array().expect("a list").len(), &zone["account"]), (2, &json!("ops")));
    assert_eq!(dig(node.dns, &["+short", "www.t.example"]), "192.0.2.81\n");
}

#[test]
#[ignore = "runs alone: measures the time of a response"]
fn a_request_is_answered_in_time_while_a_member_is_silent() {
    let cluster = http_cluster(3);
    let [first, _, silent] = &cluster.nodes[..] else { panic!("three nodes") };
    let tool = Tool::new(&[first]);
    tool.succeed("201", "POST", "", &json!({"name": ZONE_ID, "kind": "Native"}));
    silent.signal("STOP");
    let records = json!([resource("www.t.example.", "A", &["192.0.2.80"])]);
    let began = Instant::now();
    tool.patch(records);
    let took = began.elapsed();
    silent.signal("CONT");
    assert!(took < Duration::from_secs(5), "octoDNS had given up: {took:?}");
    assert_eq!(dig(first.dns, &["+short", "www.t.example"]), "192.0.2.80\n");
    until("the record on the other node", || dig(silent.dns, &["+short", "www.t.example"]) == "192.0.2.80\n");
}

#[test]
fn deleting_a_mirrored_zone_ends_the_mirroring() {
    let other = Scene::new();
    let mut primary = other.node("primary").flag("--cluster", "primary");
    primary.save("t.example", &ZONE.replace(ORIGIN, "t.example"));
    primary.start();
    let scene = Scene::new();
    let (mut node, url) = with_http(&scene, "one");
    node.start();
    let tool = Tool::new(&[&node]);
    node.told(&["zone", "mirror", "t.example", &primary.dns.to_string()]);
    until("the zone", || node.zone("t.example").is_some());
    let zone = tool.read();
    assert_eq!((&zone["kind"], &zone["masters"]), (&json!("Slave"), &json!([primary.dns.to_string()])));
    tool.succeed("204", "DELETE", "/t.example.", &Value::Null);
    assert_eq!(curl(&url, "/v1/mirrors", &["-H", &tool.key]), ("200".to_owned(), "[]".to_owned()));
    assert!(node.zone("t.example").is_none());
    // The primary has no such zone, so no version arrives.
    node.told(&["zone", "mirror", "late.example", &primary.dns.to_string()]);
    tool.succeed("204", "DELETE", "/late.example.", &Value::Null);
    assert_eq!(curl(&url, "/v1/mirrors", &["-H", &tool.key]), ("200".to_owned(), "[]".to_owned()));
    tool.succeed("201", "POST", "", &json!({"name": ZONE_ID, "kind": "Native"}));
}
