//! Zones whose primary is outside the cluster: BIND, Knot, NSD and PowerDNS.

use std::collections::BTreeSet;
use std::fs;
use std::net::SocketAddr;

use crate::support::client::dig;
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::support::stock::{NameServer, Role, StockProgram};

const KEY: &str = "hmac-sha256:xfr:c2VjcmV0IHNlY3JldCBzZWNyZXQ=";

/// A BIND server with one or more zones.
struct Bind {
    at: SocketAddr,
    _program: StockProgram,
    scene: Scene,
}

impl Bind {
    /// `notify` is a node that hears of changes.
    fn start(zones: &[&str], notify: SocketAddr) -> Bind {
        let (scene, at) = (Scene::new(), free_address());
        let home = text(&scene.path("")).to_owned();
        let mut config = format!(
            "key xfr {{ algorithm hmac-sha256; secret \"c2VjcmV0IHNlY3JldCBzZWNyZXQ=\"; }};
             options {{ directory \"{home}\"; pid-file none; session-keyfile none; lock-file none; recursion no;
             listen-on port {} {{ 127.0.0.1; }}; listen-on-v6 {{ none; }}; dnssec-validation no; notify explicit;
             also-notify {{ 127.0.0.1 port {}; }}; allow-transfer {{ key xfr; }}; }};\ncontrols {{ }};\n",
            at.port(),
            notify.port()
        );
        for zone in zones {
            fs::write(scene.path(zone), ZONE.replace(ORIGIN, zone)).expect("it is ours");
            config += &format!("zone \"{zone}\" {{ type primary; file \"{zone}\"; allow-update {{ key xfr; }}; }};\n");
        }
        fs::write(scene.path("named.conf"), config).expect("it is ours");
        let program = StockProgram::start("named", &scene.path(""), &["-g", "-4", "-n", "1", "-c", "named.conf"], &[]);
        let bind = Bind { at, _program: program, scene };
        until("BIND", || !dig(at, &["+short", zones[0], "SOA"]).is_empty());
        bind
    }

    fn update(&self, zone: &str, line: &str) {
        let script = self.scene.path("script");
        fs::write(&script, format!("server 127.0.0.1 {}\nzone {zone}\n{line}\nsend\n", self.at.port())).expect("ours");
        let sent = run("nsupdate", &["-y", KEY, text(&script)]);
        assert!(sent.status.success(), "{}", said(&sent));
    }
}

fn serial(at: SocketAddr, zone: &str) -> String {
    dig(at, &["+short", zone, "SOA"]).split(' ').nth(2).unwrap_or_default().to_owned()
}

#[test]
fn every_node_serves_a_mirrored_zone_as_its_primary_until_it_is_adopted() {
    let zone = "old.example";
    let mut cluster = Cluster::start(3);
    let bind = Bind::start(&[zone], cluster.nodes[0].dns);
    let secret = KEY.rsplit(':').next().expect("a secret");
    cluster.nodes[1].told(&["tsig", "add", "xfr", "--secret", secret]);
    cluster.nodes[1].told(&["zone", "mirror", zone, &bind.at.to_string(), "--key", "xfr"]);
    let all_follow = |cluster: &Cluster, bind: &Bind| {
        let wanted = serial(bind.at, zone);
        until("the primary's version", || cluster.nodes.iter().all(|node| serial(node.dns, zone) == wanted));
    };
    all_follow(&cluster, &bind);
    for number in 0..10 {
        bind.update(zone, &format!("update add h{number}.{zone} 60 A 192.0.2.{number}\nupdate delete mail.{zone}"));
    }
    all_follow(&cluster, &bind);
    for node in &cluster.nodes {
        assert_eq!(dig(node.dns, &["+short", &format!("h7.{zone}")]).trim(), "192.0.2.7");
        assert!(dig(node.dns, &["+short", &format!("mail.{zone}")]).is_empty());
        let edit = node.ctl(&["record", "add", zone, "x A 192.0.2.1"]);
        assert!(said(&edit).contains("made elsewhere"), "{}", said(&edit));
    }

    // The primary dies, and a node restarts: the zone is served all the same.
    drop(bind);
    cluster.nodes[2].kill();
    cluster.nodes[2].start();
    until("the zone after a restart", || !serial(cluster.nodes[2].dns, zone).is_empty());
    let last = serial(cluster.nodes[0].dns, zone);
    let adopted = cluster.nodes[2].told(&["zone", "adopt", zone, "--yes"]);
    assert!(adopted.contains(&format!("from serial {last} on")), "{adopted}");
    cluster.nodes[2].told(&["record", "add", zone, "x A 192.0.2.9", "--wait", "all"]);
    for node in &cluster.nodes {
        assert_eq!(dig(node.dns, &["+short", &format!("x.{zone}")]).trim(), "192.0.2.9");
    }
}

#[test]
fn a_save_that_was_held_is_applied_when_the_zone_is_adopted() {
    let zone = "old.example";
    let scene = Scene::new();
    let mut primary = scene.node("primary").flag("--cluster", "primary");
    primary.save(zone, "@ 60 SOA ns1 host 7 2h 2h 2w 60\n@ NS ns1\nns1 A 192.0.2.1\n");
    primary.start();
    let mut node = scene.node("one");
    node.start();
    node.told(&["zone", "mirror", zone, &primary.dns.to_string()]);
    until("its file", || node.zones.join(format!("{zone}.zone")).exists());
    let notes = node.told(&["zone", "list"]);
    assert!(notes.contains("mirrored") && !notes.contains("signed"), "{notes}");

    node.save(zone, &format!("{}new A 192.0.2.9\n", node.read_file(zone)));
    until("the save to be held", || node.status()["held"][0].is_object());
    node.told(&["zone", "adopt", zone, "--yes"]);
    until("the save to be applied", || dig(node.dns, &["+short", &format!("new.{zone}")]).trim() == "192.0.2.9");
    until("nothing to be held", || node.ctl(&["status", "--check"]).status.success());
}

#[test]
fn a_mirrored_zone_can_be_deleted_before_its_first_transfer_too() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let nobody = free_address();
    node.told(&["zone", "mirror", "old.example", &nobody.to_string()]);
    let adopted = said(&node.ctl(&["zone", "adopt", "old.example"]));
    assert!(adopted.contains("not transferred yet"), "{adopted}");
    assert!(node.told(&["zone", "mirror"]).contains("old.example"), "it is still mirrored");
    let deleted = node.told(&["zone", "remove", "old.example", "--yes"]);
    assert!(deleted.contains(&format!("`grapevine zone mirror old.example. {nobody}`")), "{deleted}");
    assert!(node.told(&["zone", "mirror"]).contains("no secondary zones"));

    // Any other zone returns with its content.
    let deleted = node.told(&["zone", "remove", ORIGIN, "--yes"]);
    let (_, restore) = deleted.split_once("`grapevine ").expect("a command");
    let restore = restore.trim().trim_end_matches('`').replace("grapevine ", &format!("{PROGRAM} "));
    let control = ["GRAPEVINE_CONTROL=", text(&node.data)].concat();
    let restored = run("env", &[&control, "bash", "-c", &format!("{PROGRAM} {restore}")]);
    assert!(restored.status.success(), "{}", said(&restored));
    assert_eq!(dig(node.dns, &["+short", "www.example.test"]).trim(), "192.0.2.80");
}

#[test]
fn secondary_zones_of_a_bind_server_follow_their_own_primaries() {
    let scene = Scene::new();
    let node = scene.node("one");
    let config = "key xfr { algorithm hmac-sha256; secret \"c2VjcmV0IHNlY3JldCBzZWNyZXQ=\"; };
        masters hidden port 5300 { 192.0.2.3; 2001:db8::3 port 54; };
        zone own.example { type primary; file \"own\"; };
        zone plain.example { type secondary; primaries { 192.0.2.1; }; };
        zone lists.example { type slave; masters { 192.0.2.1 port 5353; hidden; }; };
        zone keyed.example { type secondary; primaries { 192.0.2.1 key xfr; }; };
        zone same.example { type secondary; primaries { 192.0.2.53; }; };
        zone lost.example { type secondary; primaries { elsewhere; }; };
        zone stub.example { type stub; primaries { 192.0.2.1; }; };
        zone \".\" { type mirror; };";
    fs::write(scene.path("named.conf"), config).expect("writable");
    let plan = |more: &[&str]| {
        let path = scene.path("named.conf");
        let plan =
            node.command(&[&["zone", "import", text(&path), "--dry-run"], more].concat()).output().expect("it runs");
        String::from_utf8(plan.stdout).expect("text")
    };
    let said = plan(&["--from", "192.0.2.53"]);
    let action = |zone: &str| {
        let line =
            said.lines().find(|line| line.starts_with(zone)).unwrap_or_else(|| panic!("{zone} is not in {said}"));
        line.split_whitespace().skip(1).collect::<Vec<_>>().join(" ")
    };
    for (zone, expected) in [
        ("own.example.", "follow 192.0.2.53"),
        ("plain.example.", "follow 192.0.2.1:53, 192.0.2.53"),
        ("lists.example.", "follow 192.0.2.1:5353, 192.0.2.3:5300, [2001:db8::3]:54, 192.0.2.53"),
        ("keyed.example.", "follow 192.0.2.1:53"),
        ("same.example.", "follow 192.0.2.53:53"),
        ("lost.example.", "follow 192.0.2.53"),
    ] {
        assert_eq!(action(zone), expected, "{zone}");
    }
    assert!(said.contains("`grapevine settings add resolver.routes stub.example=192.0.2.1`"), "{said}");
    assert!(action("stub.example.").starts_with("skip") && action(".").starts_with("skip"), "{said}");
    assert!(said.contains("the primary of lost.example., because none of its primaries has an address here"), "{said}");
    let said = plan(&["--from", "192.0.2.53", "--key", "xfr"]);
    assert!(said.contains("follow 192.0.2.1:53, 192.0.2.53"), "the key is the same: {said}");
}

#[test]
fn the_zones_of_a_bind_server_are_imported() {
    let cluster = Cluster::start(2);
    let zones: Vec<String> = (0..20).map(|number| format!("z{number}.example")).collect();
    let names: Vec<&str> = zones.iter().map(String::as_str).collect();
    let bind = Bind::start(&names, cluster.nodes[0].dns);
    let config = bind.scene.path("named.conf");
    let plan = cluster.nodes[0].told(&["zone", "import", text(&config), "--dry-run"]);
    assert!(plan.contains("z7.example.") && plan.contains("1 key in the configuration"), "{plan}");
    assert!(serial(cluster.nodes[0].dns, "z7.example").is_empty(), "nothing was done");

    let address = bind.at.to_string();
    let done = cluster.nodes[0].told(&["zone", "import", text(&config), "--from", &address, "--key", "xfr"]);
    assert!(done.contains("20 zones imported"), "{done}");
    for zone in &names {
        until("the zone on both nodes", || {
            cluster.nodes.iter().all(|node| serial(node.dns, zone) == serial(bind.at, zone))
        });
    }
    cluster.nodes[1].told(&["zone", "adopt", "z3.example", "--yes"]);
    drop(bind);
    cluster.nodes[1].told(&["record", "add", "z3.example", "new A 192.0.2.3", "--wait", "all"]);
    assert_eq!(dig(cluster.nodes[0].dns, &["+short", "new.z3.example"]).trim(), "192.0.2.3");
}

#[test]
fn mirrored_zones_follow_the_changes_of_stock_primaries() {
    let cluster = Cluster::start(3);
    let scene = Scene::new();
    let content = |zone: &str, version: u32| {
        // The SOA says that secondaries refresh the zone in two hours, so only notifications tell of changes.
        let zone_file = ZONE.replace(ORIGIN, zone).replace("2026010100", &(2026010100 + version).to_string());
        let hosts = (version..version + 3).map(|host| format!("h{host} A 192.0.2.{host}\n"));
        zone_file + &hosts.collect::<String>()
    };
    let start = |(number, name): (usize, &'static str)| {
        let zone = format!("z{number}.example");
        let notified = Role::Primary(cluster.nodes[number % 3].dns);
        let server = NameServer::start(name, free_address(), (&zone, &content(&zone, 0)), notified, &scene.path(""));
        until("the primary", || !serial(server.at, &zone).is_empty());
        cluster.nodes[1].told(&["zone", "mirror", &zone, &server.at.to_string()]);
        (zone, server)
    };
    let primaries: Vec<_> = ["named", "knotd", "nsd", "pdns_server"].into_iter().enumerate().map(start).collect();
    for version in 0..5 {
        if version > 0 {
            primaries.iter().for_each(|(zone, server)| server.load(&content(zone, version)));
        }
        for (zone, server) in &primaries {
            let wanted = (2026010100 + version).to_string();
            let transfer = |at| dig(at, &[zone, "AXFR", "+noall", "+answer", "+onesoa"]);
            let records = |at| transfer(at).lines().map(str::to_owned).collect::<BTreeSet<_>>();
            for node in &cluster.nodes {
                wait_for("the version of the primary", || {
                    let found = (serial(server.at, zone), serial(node.dns, zone));
                    if found.0 == wanted && found.1 == wanted { Ok(()) } else { Err((server.name, found)) }
                });
                assert_eq!(records(node.dns), records(server.at), "{} has the zone of {}", node.name, server.name);
            }
        }
    }
}

#[test]
fn an_import_adds_no_rule_for_a_zone_that_it_does_not_import() {
    let scene = Scene::new();
    let (node, config) = (scene.serving_node("one"), scene.path("named.conf"));
    fs::write(scene.path("taken.db"), format!("{ZONE}extra A 192.0.2.9\n")).expect("writable");
    fs::write(scene.path("new.db"), ZONE.replace(ORIGIN, "new.test")).expect("writable");
    let zones = format!(
        "options {{ allow-transfer {{ 192.0.2.7; }}; }};
        zone {ORIGIN} {{ type primary; file taken.db; }};
        zone new.test {{ type primary; file new.db; }};
        zone skipped.test {{ type secondary; }};"
    );
    fs::write(&config, zones).expect("writable");
    let output = said(&node.ctl(&["zone", "import", text(&config), "--yes"]));
    assert!(output.contains("1 zone imported") && output.contains("its zone was not imported"), "{output}");
    let rules = node.told(&["access", "list"]);
    assert!(rules.contains("192.0.2.7/32 transfer new.test.") && rules.matches("192.0.2.7").count() == 1, "{rules}");
}

#[test]
fn an_import_keeps_the_rules_of_a_base_zone_if_only_the_file_of_a_view_fails() {
    let scene = Scene::new();
    let (node, config) = (scene.serving_node("one"), scene.path("named.conf"));
    let zone = ZONE.replace(ORIGIN, "new.test");
    fs::write(scene.path("inside.db"), format!("{zone}extra A bad\n")).expect("writable");
    fs::write(scene.path("outside.db"), zone).expect("writable");
    let views = "view inside { match-clients { 10.0.0.0/8; };
            zone new.test { type primary; file inside.db; allow-update { 10.0.0.1; }; }; };
        view outside { match-clients { any; };
            zone new.test { type primary; file outside.db; allow-transfer { 192.0.2.7; }; }; };";
    fs::write(&config, views).expect("writable");
    let output = said(&node.ctl(&["zone", "import", text(&config), "--yes"]));
    assert!(output.contains("1 zone imported") && output.contains("its file cannot be used"), "{output}");
    let rules = node.told(&["access", "list"]);
    assert!(rules.contains("192.0.2.7/32 transfer new.test.") && !rules.contains("10.0.0.1"), "{rules}");
}

#[test]
fn an_import_from_files_takes_over_rights_and_names_the_rest() {
    let cluster = Cluster::start(2);
    let scene = Scene::new();
    let key = "key ext { algorithm hmac-sha256; secret \"c2VjcmV0IHNlY3JldCBzZWNyZXQ=\"; };\n";
    let old_key = "key rndc-key { algorithm hmac-md5; secret \"c2VjcmV0IHNlY3JldA==\"; };\n";
    let zone = |name: &str, more: &str| format!("zone {name} {{ type primary; file \"{name}.db\"; {more} }};\n");
    for name in ["a.test", "b.test", "c.test"] {
        fs::write(scene.path(&format!("{name}.db")), ZONE.replace(ORIGIN, name)).expect("writable");
    }
    let rights = "allow-update { key ext; }; allow-query { 10/8; };";
    let write = |name: &str, text: String| fs::write(scene.path(name), text).expect("writable");
    write("named.conf", format!("{old_key}{key}{}include \"named.conf.l*\";\n", zone("a.test", rights)));
    write("named.conf.local", zone("b.test", "allow-transfer { none; };"));
    let node = &cluster.nodes[0];
    let done = node.told(&["zone", "import", text(&scene.path("named.conf")), "--yes"]);
    for part in
        ["2 zones imported", "rule: 10.0.0.0/8#ext. update a.test.", "key rndc-key: ", "10.0.0.0/8 query a.test."]
    {
        assert!(done.contains(part), "{part} is not in {done}");
    }
    until("the zones", || dig(cluster.nodes[1].dns, &["+short", "www.b.test"]).contains("192.0.2.80"));
    assert!(node.told(&["access", "list"]).contains("ext. update a.test."));
    // An import is no deployment: what people change afterwards is no drift.
    node.told(&["record", "set", "a.test", "www A 192.0.2.81"]);
    assert!(!node.told(&["status"]).contains("declared"), "{}", node.told(&["status"]));
    assert!(node.told(&["zone", "import", text(&scene.path("named.conf.local"))]).contains("1 zone imported"), "again");

    let in_both = zone("c.test", "allow-transfer { none; };");
    write("views.conf", format!("view out {{ {in_both} }}; view in {{ {in_both} }};"));
    let refused = node.ctl(&["zone", "import", text(&scene.path("views.conf"))]);
    assert!(said(&refused).contains("--view") && refused.status.code() == Some(2), "{}", said(&refused));
    assert!(dig(node.dns, &["c.test", "SOA"]).contains("REFUSED"));
    assert!(
        node.told(&["zone", "import", text(&scene.path("views.conf")), "--view", "out"]).contains("1 zone imported")
    );
}
