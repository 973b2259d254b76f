//! What is blocked for whom, changed through the API and by commands.

use std::fs::{self, File};
use std::process::Command;

use serde_json::{Value, json};

use crate::operation::http::{curl, with_anonymous_http, with_http};
use crate::support::client::dig;
use crate::support::harness::*;

/// A client of the API with a token, and without one.
struct Api {
    at: String,
    token: Vec<String>,
}

impl Api {
    fn new(node: &Node, at: &str, name: &str, scope: &str) -> Api {
        let token = node.told(&["token", "add", name, "--scope", scope]);
        Api { at: at.to_owned(), token: vec!["-H".to_owned(), format!("Authorization: Bearer {}", token.trim())] }
    }

    fn ask(&self, path: &str, body: Option<&Value>) -> (String, Value) {
        let body = body.map(Value::to_string);
        let mut options: Vec<&str> = self.token.iter().map(String::as_str).collect();
        options.extend(body.as_deref().into_iter().flat_map(|body| ["-d", body]));
        let (status, text) = curl(&self.at, path, &options);
        (status, serde_json::from_str(&text).unwrap_or_else(|_| panic!("{path}: {text}")))
    }

    /// The message of a change, or the reason of its refusal.
    fn change(&self, path: &str, body: &Value) -> (String, String) {
        let (status, answer) = self.ask(path, Some(body));
        let text = answer["message"].as_str().or(answer["error"].as_str());
        (status, text.unwrap_or_default().trim().to_owned())
    }
}

fn ok(message: &str) -> (String, String) {
    ("200".to_owned(), message.to_owned())
}

#[test]
fn programs_block_names_and_keep_lists_groups_and_pauses() {
    let scene = Scene::new();
    let (node, first) = with_anonymous_http(&scene, "one");
    // Nobody answers there, and blocked names need nobody.
    let mut one = node.flag("--upstream", free_address());
    one.start();
    let (node, second) = with_http(&scene, "two");
    let mut two = node.joining(&one).flag("--upstream", free_address());
    two.start();
    until("the cluster", || one.sees_alive(2) && two.sees_alive(2));
    let api = Api::new(&one, &second, "blocking", "edit:rpz,kids.group");
    until("the token on the other node", || api.ask("/v1/blocking", None).0 == "200");
    let is_blocked = |node: &Node, name: &str| dig(node.dns, &["+rec", name]).contains("(Blocked)");

    let names = |names: &[&str]| json!({ "names": names });
    let block = "/v1/zones/rpz/block?wait=all&note=because";
    let blocked = api.change(block, &names(&["ads.example.net", "/^track[0-9]+\\./"]));
    assert_eq!(blocked, ok("2 names and their subdomains blocked on all nodes"));
    assert!(is_blocked(&one, "x.ads.example.net") && is_blocked(&two, "track7.example.org"));
    // The other node may have received the new zone together with this edit.
    until("the note in the history", || two.told(&["zone", "log", "rpz"]).contains("because"));
    let listed = api.ask("/v1/zones/rpz/names", None).1;
    assert_eq!(listed[0]["name"], "ads.example.net");
    assert!(one.told(&["block"]).contains("ads.example.net"));

    // Groups have one name in any letters.
    let group = api.change("/v1/groups?wait=all", &json!({ "name": "Kids", "clients": ["127.0.0.2"] }));
    assert_eq!(group, ok("group kids has 1 client on all nodes"));
    let added = api.change("/v1/groups?wait=all", &json!({ "name": "kids", "add": ["127.0.0.3"] }));
    assert_eq!(added, ok("group kids has 2 clients on all nodes"));
    let games = api.change("/v1/zones/kids.group/block?wait=all", &names(&["games.example"]));
    assert_eq!(games, ok("1 name and its subdomains blocked for the group kids on all nodes"));
    assert!(one.told(&["block", "--group", "KIDS"]).contains("games.example"));

    let pause = json!({ "time": "10m", "group": "kids" });
    assert!(api.change("/v1/pause?wait=all", &pause).1.starts_with("nothing is blocked for the group kids until 2"));
    assert!(two.told(&["pause"]).contains("for the group kids"));
    let ended = api.change("/v1/pause?wait=all", &json!({ "group": "kids" }));
    assert_eq!(ended, ok("names are blocked again for the group kids"));

    let rules = scene.path("rules");
    std::fs::write(&rules, "||listed.example^\n").expect("it is ours");
    let list = json!({ "name": "own", "source": format!("file://one{}", text(&rules)) });
    assert!(Api::new(&two, &second, "files", "admin").change("/v1/blocklists", &list).1.starts_with("list own added"));
    until("the list", || is_blocked(&two, "listed.example"));
    let advice = api.change("/v1/zones/rpz/unblock", &names(&["listed.example"]));
    assert!(advice.0 == "409" && advice.1.contains("the blocklist own blocks it"), "{advice:?}");
    let report = api.ask("/v1/blocking", None).1;
    assert_eq!((&report["lists"][0]["name"], &report["groups"][0]["names"]), (&json!("own"), &json!(1)));
    assert_eq!(api.change("/v1/blocklists/remove", &json!("own")), ok("list own removed"));
    assert_eq!(api.change("/v1/groups/remove", &json!("kids")), ok("group kids removed"));
    until("the zone of the group to go", || !one.told(&["zone", "list"]).contains("kids.group"));

    // What is wrong changes nothing, and says why.
    for (path, body, status, part) in [
        ("/v1/zones/rpz/block", names(&["192.0.2.1"]), "400", "names are blocked, and not addresses"),
        ("/v1/zones/rpz/block", names(&[]), "400", "no name is given"),
        ("/v1/zones/rpz/block", json!({ "name": "a.example" }), "400", "unknown field"),
        ("/v1/zones/rpz/block?wait=some", names(&["a.example"]), "400", "local, quorum or all"),
        ("/v1/zones/kids.group/block", names(&["a.example"]), "409", "there is no group kids"),
        ("/v1/groups", json!({ "name": "../x", "clients": ["192.0.2.1"] }), "400", "letters, digits and hyphens"),
        ("/v1/groups", json!({ "name": "x", "clients": ["tablet"] }), "409", "there is no device tablet"),
        ("/v1/groups/remove", json!("kids"), "409", "there is no group kids"),
        ("/v1/pause", json!({ "time": "soon" }), "400", "10m"),
        ("/v1/blocklists", json!({ "name": "x", "source": "ftp://a.example/" }), "400", "not over ftp"),
    ] {
        let (refused, why) = api.change(path, &body);
        assert!(refused == status && why.contains(part), "{path} {body}: {refused} {why}");
    }

    // Others cannot read or change it.
    let editor = Api::new(&one, &first, "editor", "edit:corp.example");
    assert_eq!(editor.change(block, &names(&["a.example"])).0, "403");
    assert_eq!(editor.change("/v1/groups", &json!({ "name": "x", "clients": ["192.0.2.1"] })).0, "403");
    for path in ["/v1/blocking", "/v1/zones/rpz/names", "/v1/zones/kids.group/names"] {
        assert_eq!(curl(&first, path, &[]).0, "401", "{path}");
    }
    one.terminate();
    two.terminate();
}

#[test]
fn a_bind_that_forwards_to_a_node_passes_its_blocks_on() {
    let scene = Scene::new();
    let mut node = scene.node("one").flag("--upstream", free_address()).flag("--log-queries", 1);
    node.start();
    node.told(&["block", "ads.example"]);
    node.told(&["record", "add", "rpz", "empty.example", "CNAME", "*."]);
    let (at, directory) = (free_address(), scene.path("named"));
    let options = format!(
        "directory \"{}\"; listen-on port {} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }}; pid-file none; \
         session-keyfile none; dnssec-validation no; forward only; forwarders {{ {} port {}; }};",
        directory.display(),
        at.port(),
        node.dns.ip(),
        node.dns.port()
    );
    fs::create_dir(&directory).expect("the directory is ours");
    let config = directory.join("named.conf");
    fs::write(&config, format!("options {{ {options} }};\ncontrols {{}};\n")).expect("the file is ours");
    let log = File::create(directory.join("log")).expect("the file is ours");
    let named = Command::new(installed("named")).args(["-g", "-n", "1", "-c", text(&config)]).stderr(log).spawn();
    let _named = Ending(named.expect("named starts"));
    until("named to resolve", || dig(at, &["+rec", "localhost"]).contains("status: NOERROR"));
    for (name, rtype, status) in [
        ("empty.example", "A", "NOERROR"),
        ("empty.example", "DS", "NOERROR"),
        ("empty.example", "SOA", "NOERROR"),
        ("www.ads.example", "A", "NXDOMAIN"),
    ] {
        let response = dig(at, &["+rec", name, rtype]);
        assert!(response.contains(&format!("status: {status}")), "{response}");
    }
    dig(node.dns, &["+rec", "+noedns", "old.ads.example"]);
    let is_logged = |line: &str| line.contains("name=old.ads.example.") && line.contains("blocked_by=\"rpz.\"");
    until("the zone in the log", || node.log().lines().any(is_logged));
}
