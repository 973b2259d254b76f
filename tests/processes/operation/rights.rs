//! Rights: what tokens for records can do, which files and zones an editor can reach, who used which key, and who was refused.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::operation::http::{curl, with_anonymous_http, with_http};
use crate::support::client::dig;
use crate::support::harness::*;

/// A client of the HTTP interface with a token.
struct Tool {
    at: String,
    bearer: String,
}

impl Tool {
    fn new(node: &Node, at: &str, name: &str, scope: &str) -> Tool {
        let token = node.told(&["token", "add", name, "--scope", scope]);
        Tool { at: at.to_owned(), bearer: format!("Authorization: Bearer {}", token.trim()) }
    }

    fn send(&self, method: &str, path: &str, body: &Value) -> (String, String) {
        curl(&self.at, path, &["-X", method, "-H", &self.bearer, "-d", &body.to_string()])
    }

    /// Edits records, and returns the status.
    fn edit(&self, lines: &str) -> String {
        let path = format!("/v1/zones/{ORIGIN}/records");
        let dry = self.send("POST", &path, &json!({"lines": lines, "dry_run": true})).0;
        let (status, said) = self.send("POST", &path, &json!({"lines": lines}));
        assert_eq!(dry, status, "{lines}: {said}");
        status
    }

    fn deploy(&self, origin: &str, content: &str, more: Value) -> (String, String) {
        let mut body = json!({"content": content, "may_shrink": true});
        body.as_object_mut().expect("an object").extend(more.as_object().expect("an object").clone());
        self.send("POST", &format!("/v1/zones/{origin}/declare"), &body)
    }
}

#[test]
fn a_token_for_records_changes_what_it_covers_and_nothing_else() {
    let scene = Scene::new();
    let (mut node, at) = with_http(&scene, "one");
    node.save(ORIGIN, ZONE);
    node.start();
    let web = Tool::new(&node, &at, "web", &format!("records:{ORIGIN}:www.{ORIGIN}:A,TXT"));
    let records = Tool::new(&node, &at, "records", &format!("records:{ORIGIN}"));
    assert_eq!(web.edit("add www TXT hello"), "200");
    for lines in ["add www AAAA 2001:db8::1", "add mail A 192.0.2.1", "delete mail", "add www A 192.0.2.9\ndelete note"]
    {
        assert_eq!(web.edit(lines), "403", "{lines}");
    }
    assert!(dig(node.dns, &["+short", "www.example.test"]).contains("192.0.2.80"), "all or nothing");
    assert_eq!(web.edit("delete www"), "200", "it has no other types");
    assert_eq!(records.edit("add mail TXT hello"), "200");
    for lines in ["add @ NS ns3", "replace @ 60 SOA ns1 hostmaster 2030010101 1h 15m 2w 5m", "add @ CDS 0 0 0 00"] {
        assert_eq!(records.edit(lines), "403", "{lines}");
    }

    let as_text = |line: &str| json!({"base": ZONE, "content": format!("{ZONE}{line}\n"), "dry_run": true});
    for (line, status) in [("www TXT text", "200"), ("other TXT text", "403")] {
        assert_eq!(web.send("POST", &format!("/v1/zones/{ORIGIN}/text"), &as_text(line)).0, status, "{line}");
    }

    // Every other request that changes something.
    let document: Value = serde_json::from_str(&curl(&at, "/v1/openapi.json", &[]).1).expect("JSON");
    let paths = document["paths"].as_object().expect("paths");
    let changing = paths.iter().filter(|(_, methods)| methods["post"].is_object()).map(|(path, _)| path);
    let own = ["records", "text", "declare", "undo", "rollback"];
    let is_own = |path: &str| own.iter().any(|own| path.ends_with(own) && path.contains("zones"));
    // These check each of their changes.
    let is_set = |path: &str| ["/v1/changes", "/v1/undo"].contains(&path);
    // Logging in and out concerns only the client itself.
    let is_session = |path: &str| path.starts_with("/v1/session");
    let others: Vec<&String> = changing.filter(|path| !is_own(path) && !is_set(path) && !is_session(path)).collect();
    assert!(others.len() > 20 && others.iter().any(|path| path.ends_with("delete")), "{others:?}");
    for path in others {
        let path = path.replace("{origin}", ORIGIN).replace("{name}", "one");
        assert_eq!(records.send("POST", &path, &Value::Null).0, "403", "{path}");
    }

    node.told(&["token", "add", "newest", "--scope", "read"]);
    assert_eq!(records.send("POST", "/v1/undo", &json!({})).0, "403", "the newest change is not one of records");
    assert_eq!(records.edit("add undone TXT hello"), "200");
    assert_eq!(web.send("POST", "/v1/undo", &json!({})).0, "403", "its scope does not cover that name");
    assert_eq!(records.send("POST", "/v1/undo", &json!({})).0, "200");
    assert_eq!(dig(node.dns, &["+short", "undone.example.test", "TXT"]), "");

    let together = |changes: &[Value]| records.send("POST", "/v1/changes", &json!({"changes": changes}));
    let record = json!({"records": {"zone": ORIGIN, "lines": "add together A 192.0.2.1"}});
    for other in [
        json!({"delete": ORIGIN}),
        json!({"declare": {"zone": ORIGIN, "content": ZONE}}),
        json!({"records": {"zone": "corp.test.", "lines": "add www A 192.0.2.1"}}),
        json!({"block": {"names": ["ads.test"]}}),
        json!({"setting": {"key": "dns.rotate", "value": ["true"]}}),
        json!({"rule": "192.0.2.0/24 transfer all"}),
    ] {
        let (status, said) = together(&[record.clone(), other.clone()]);
        assert!(status == "403" && said.contains("grapevine token add NAME --scope"), "{other}: {said}");
    }
    assert!(!dig(node.dns, &["+short", "together.example.test"]).contains("192.0.2.1"), "all or nothing");
    let made: Value = serde_json::from_str(&together(&[record]).1).expect("JSON");
    let undo = json!({ "set": made["set"] });
    assert_eq!(
        (web.send("POST", "/v1/undo", &undo).0, records.send("POST", "/v1/undo", &undo).0),
        ("403".into(), "200".into())
    );

    let power = format!("/api/v1/servers/localhost/zones/{ORIGIN}.");
    let patch = |tool: &Tool, name: &str, more: Value| {
        let mut rrset = json!({"name": format!("{name}.{ORIGIN}."), "type": "A", "ttl": 60, "changetype": "REPLACE"});
        rrset.as_object_mut().expect("an object").extend(more.as_object().expect("an object").clone());
        tool.send("PATCH", &power, &json!({"rrsets": [rrset]})).0
    };
    let (address, comment) =
        (json!({"records": [{"content": "192.0.2.81"}]}), json!({"comments": [{"content": "mine"}]}));
    assert_eq!(
        (patch(&web, "www", address.clone()), patch(&web, "www", comment.clone())),
        ("204".into(), "204".into())
    );
    assert_eq!((patch(&web, "mail", address), patch(&web, "mail", comment)), ("403".into(), "403".into()));
    assert_eq!(web.send("PUT", &format!("{power}/notify"), &Value::Null).0, "200", "lego asks for that");
    for (method, path) in [("DELETE", &power), ("PUT", &power), ("POST", &"/api/v1/servers/localhost/zones".to_owned())]
    {
        assert_eq!(records.send(method, path, &json!({"name": "new.test."})).0, "403", "{method}");
    }

    // An undo and a rollback are changes like others.
    let serial = |node: &Node| node.zone(ORIGIN).expect("it is there")["serial"].as_u64().expect("a number");
    let before = serial(&node);
    node.told(&["record", "set", ORIGIN, "mail", "A", "192.0.2.26"]);
    let undo = format!("/v1/zones/{ORIGIN}/undo?serial={}", serial(&node));
    let rollback = format!("/v1/zones/{ORIGIN}/rollback?serial={before}");
    for path in [&undo, &format!("{undo}&dry_run"), &rollback, &format!("{rollback}&dry_run")] {
        let (status, said) = web.send("POST", path, &Value::Null);
        assert!(status == "403" && said.contains("mail.example.test. A"), "{path}: {said}");
    }
    assert_eq!(records.send("POST", &undo, &Value::Null).0, "200");

    // So is a deployment. It must also not let another one remove what this one may not.
    node.told(&["record", "add", ORIGIN, "byhand", "A", "192.0.2.70"]);
    let text = node.told(&["zone", "show", ORIGIN]);
    let without = |name: &str| {
        text.lines().filter(|line| !line.starts_with(name)).fold(String::new(), |all, line| all + line + "\n")
    };
    let last = serial(&node);
    let (status, said) = web.deploy(ORIGIN, &(text.clone() + "www.example.test. 60 IN TXT new\n"), json!({}));
    assert_eq!(status, "200", "{said}");
    assert_eq!(serial(&node), last + 1);
    for (content, more) in [
        (without("mail"), json!({})),
        (text.clone(), json!({"prune": true})),
        (text.clone(), json!({"only_create": true})),
    ] {
        let (status, said) = web.deploy(ORIGIN, &content, more);
        assert_eq!(status, "403", "{said}");
    }
    let everywhere = Tool::new(&node, &at, "everywhere", "records");
    let (status, said) = everywhere.deploy("new.test", "@ 60 SOA a b 1 1 1 1 1\n@ NS a\na A 192.0.2.1\n", json!({}));
    assert!(status == "403" && said.contains("edit:new.test"), "{said}");
    let owner = Tool::new(&node, &at, "owner", &format!("edit:{ORIGIN}"));
    let (status, said) = owner.deploy(ORIGIN, &without("byhand"), json!({}));
    assert!(status == "200" && !said.contains("byhand"), "it was never deployed: {said}");
    assert!(dig(node.dns, &["+short", "byhand.example.test"]).contains("192.0.2.70"));
    assert!(node.metric("http_refused") > 30);
}

#[test]
fn only_an_administrator_names_a_local_file_and_never_a_secret_one() {
    let scene = Scene::new();
    let (mut node, at) = with_http(&scene, "one");
    node.start();
    let (editor, admin) = (Tool::new(&node, &at, "editor", "edit:rpz"), Tool::new(&node, &at, "admin", "admin"));
    std::fs::write(scene.path("ads"), "ads.example\n").expect("the directory is ours");
    let list =
        |name: &str, file: &str| json!({"name": name, "source": format!("file://one{}", text(&scene.path(file)))});
    let (status, said) = editor.send("POST", "/v1/blocklists", &list("ads", "ads"));
    assert!(status == "403" && said.contains("--scope admin"), "{said}");
    let (status, said) = admin.send("POST", "/v1/blocklists", &list("ads", "key"));
    assert!(status == "403" && said.contains("never used as a source"), "{said}");
    assert_eq!(admin.send("POST", "/v1/blocklists", &list("ads", "ads")).0, "200");
    let has_rule = || said_of(&node, &["zone", "show", "ads.list"]).contains("ads.example");
    until("the list to be read", has_rule);

    // An editor changes the list otherwise, and removes it. Then its file is no longer approved.
    let mut allowing = list("ads", "ads");
    allowing["allow"] = true.into();
    assert_eq!(editor.send("POST", "/v1/blocklists", &allowing).0, "200");
    until("the list to be read again", || said_of(&node, &["zone", "show", "ads.list"]).contains("rpz-passthru"));
    assert_eq!(editor.send("POST", "/v1/blocklists", &list("second", "ads")).0, "403");
    assert_eq!(editor.send("POST", "/v1/blocklists/remove", &json!("ads")).0, "200");
    assert_eq!(editor.send("POST", "/v1/undo", &json!({})).0, "403");
    assert_eq!(admin.send("POST", "/v1/undo", &json!({})).0, "200");
    until("the restored list to be read", has_rule);
}

#[test]
fn a_restored_backup_approves_no_file_and_the_zone_of_a_former_list_stays_private() {
    let scene = Scene::new();
    let (node, at) = with_anonymous_http(&scene, "one");
    let mut node = node.flag("--allow-transfer", "192.0.2.53");
    node.start();
    std::fs::write(scene.path("ads"), "ads.example\n").expect("the directory is ours");
    // The file of a new zone names a list without approving it.
    let apex = "$TTL 60\n@ SOA localhost. nobody.invalid. 1 3600 600 86400 300\n@ NS localhost.\n";
    let other = format!("other.rpz-list.rpz. 60 TXT file://one{}\n", text(&scene.path("other")));
    node.save("rpz", &format!("{apex}{other}"));
    until("the conversion", || node.zone("rpz").is_some() && !node.told(&["zone", "show", "rpz"]).contains("rpz-list"));
    node.told(&["blocklist", "add", "ads", text(&scene.path("ads"))]);
    until("the list to be read", || said_of(&node, &["zone", "show", "ads.list"]).contains("ads.example"));
    node.told(&["blocklist", "remove", "ads"]);
    assert!(dig(node.dns, &["ads.example.ads.list", "CNAME"]).contains("REFUSED"));
    assert_eq!(curl(&at, "/v1/zones/ads.list/show", &[]).0, "401");

    // A dynamic update cannot name one, and an administrator who deploys the zone with that record does not approve it.
    node.told(&["access", "add", "127.0.0.0/8", "update", "rpz"]);
    assert!(!add_by_update(&scene, &node, other.replacen("other", "third", 1).trim()));
    assert!(!said_of(&node, &["blocklist", "list"]).contains("third"));
    let deployed = scene.path("rpz.zone");
    std::fs::write(&deployed, format!("{apex}{other}more.example CNAME .\n")).expect("the directory is ours");
    node.told(&["apply", text(&deployed)]);
    node.told(&["backup", text(&scene.path("backup"))]);
    node.terminate();
    std::fs::remove_dir_all(&node.data).expect("the directory is ours");
    assert!(run(PROGRAM, &["restore", text(&scene.path("backup")), "--data", text(&node.data)]).status.success());
    node.start();
    until("the file to be refused", || said_of(&node, &["blocklist", "list"]).contains("no administrator has named"));
}

/// Adds a record to the policy zone by a dynamic update. Returns whether that was accepted.
fn add_by_update(scene: &Scene, node: &Node, record: &str) -> bool {
    let update = format!("server {} {}\nzone rpz\nupdate add {record}\nsend\n", node.dns.ip(), node.dns.port());
    std::fs::write(scene.path("update"), update).expect("the directory is ours");
    run("nsupdate", &["-v", text(&scene.path("update"))]).status.success()
}

fn said_of(node: &Node, command: &[&str]) -> String {
    said(&node.ctl(command))
}

#[test]
fn an_editor_of_blocking_neither_hides_nor_deletes_a_zone_with_the_name_of_a_group_or_a_list() {
    let scene = Scene::new();
    let (mut node, at) = with_http(&scene, "one");
    let zones = ["shop.group", "mail.list"];
    zones.iter().for_each(|zone| node.save(zone, &ZONE.replace(ORIGIN, zone)));
    node.start();
    node.told(&["block", "ads.example"]);
    let editor = Tool::new(&node, &at, "editor", "edit:rpz");
    for (path, body) in [
        ("/v1/groups", json!({"name": "shop", "clients": ["192.0.2.9"]})),
        ("/v1/blocklists", json!({"name": "mail", "source": format!("http://{}/hosts", free_address())})),
        ("/v1/blocklists/remove", json!("mail")),
        ("/v1/zones/rpz/records", json!({"lines": "add shop.rpz-pause TXT never"})),
        ("/v1/changes", json!({"changes": [{"group": {"name": "Shop", "add": ["192.0.2.9"]}}]})),
    ] {
        let (status, said) = editor.send("POST", path, &body);
        assert!(status == "403" && said.contains("--scope edit:"), "{path}: {said}");
    }
    node.told(&["access", "add", "127.0.0.0/8", "update", "rpz"]);
    assert!(!add_by_update(&scene, &node, "mail.rpz-list.rpz 60 TXT https://lists.example/hosts"));
    assert_eq!(editor.send("POST", "/v1/groups", &json!({"name": "later", "clients": ["192.0.2.9"]})).0, "200");
    node.told(&["zone", "add", "later.group", "--ns", "ns.example."]);
    assert_eq!(editor.send("POST", "/v1/groups/remove", &json!("later")).0, "403");
    for zone in zones {
        assert_eq!(dig(node.dns, &["+short", &format!("www.{zone}")]).trim(), "192.0.2.80");
    }
}

#[test]
fn any_node_says_who_made_and_used_a_right_on_which_node_and_who_was_refused() {
    let scene = Scene::new();
    let (mut one, _) = with_http(&scene, "one");
    one.save(ORIGIN, ZONE);
    one.start();
    let (two, second) = with_http(&scene, "two");
    let mut two = two.joining(&one);
    two.start();
    until("the cluster", || one.sees_alive(2) && two.sees_alive(2));
    let ci = Tool::new(&one, &second, "ci", "read");
    let secret = "c2VjcmV0LXRzaWctMTIzNDU=";
    one.told(&["tsig", "add", "acme", "--secret", secret]);
    one.told(&["access", "add", "acme", "update", ORIGIN, "*.dyn.example.test", "A"]);
    until("the token on the other node", || ci.send("GET", "/v1/zones", &Value::Null).0 == "200");
    assert_eq!(ci.send("POST", "/v1/drain", &json!(true)).0, "403");
    assert_eq!(curl(&second, "/v1/status", &["-H", "X-API-Key: grapevine_wrong"]).0, "401");
    let update = |name: &str, secret: &str| {
        let script = scene.path("update");
        let lines = format!(
            "server 127.0.0.1 {}\nzone {ORIGIN}\nupdate add {name}.{ORIGIN} 60 A 192.0.2.7\nsend\n",
            two.dns.port()
        );
        std::fs::write(&script, lines).expect("the directory is ours");
        run("nsupdate", &["-y", &format!("hmac-sha256:acme:{secret}"), text(&script)]).status.success()
    };
    until("the rule on the other node", || update("a.dyn", secret));
    assert!(!update("www", secret) && !update("a.dyn", "b3RoZXItdHNpZy0xMjM0NQ=="));

    let check = |node: &Node| {
        let tokens: Value = serde_json::from_str(&node.told(&["token", "list", "--json"])).expect("JSON");
        let all: Value = serde_json::from_str(&node.get("/v1/credentials")).expect("JSON");
        let used = all["credentials"].as_array().expect("a list").iter().filter(|it| it["kind"] != "token");
        assert_eq!(used.clone().count(), 2, "{all}");
        for entry in used.chain([&tokens[0]]) {
            assert_eq!((word(&entry["made"]["node"]), word(&entry["last_use"]["node"])), ("one".into(), "two".into()));
            assert_eq!(word(&entry["last_use"]["client"]), "127.0.0.1", "{entry}");
        }
    };
    check(&one);
    check(&two);
    let refused: Value = serde_json::from_str(&one.told(&["access", "refused", "--json"])).expect("JSON");
    let reasons: BTreeSet<String> =
        refused["refused"].as_array().expect("a list").iter().map(|entry| word(&entry["reason"])).collect();
    for reason in ["token-scope", "unknown-token", "update", "wrong-signature"] {
        assert!(reasons.contains(reason), "{reason}: {reasons:?}");
    }
    let said = one.told(&["access", "refused"]);
    assert!(said.contains("grapevine access add acme. update example.test. www.example.test. A"), "{said}");
    assert!(!said.contains("grapevine_wrong"), "{said}");

    // The other node forgets nothing by a restart, and is named while it is down.
    two.terminate();
    until("the stop to be noticed", || one.sees_alive(1));
    let listed = one.told(&["token", "list"]);
    assert!(listed.contains("unknown: two (it is down)") && listed.contains(" on one"), "{listed}");
    two.start();
    until("its return", || one.sees_alive(2));
    check(&one);
}

#[test]
fn show_prefers_the_exact_name_and_otherwise_ignores_case() {
    let scene = Scene::new();
    let mut node = scene.node("one");
    node.start();
    for (name, scope) in [("CI", "admin"), ("ci", "read"), ("Other", "queries")] {
        node.told(&["token", "add", name, "--scope", scope]);
    }
    for (name, scope) in [("CI", "admin"), ("ci", "read"), ("other", "queries")] {
        let shown = node.told(&["token", "show", name]);
        assert!(shown.contains(scope), "{name}: {shown}");
    }
}
