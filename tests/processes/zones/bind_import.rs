//! Configurations that run in BIND are imported from their files. The node then does what BIND does, or the import has asked.

use std::fs;
use std::net::SocketAddr;

use crate::support::client::dig;
use crate::support::harness::*;
use crate::support::stock::StockProgram;

const ZONE: &str =
    "$TTL 60\n@ SOA ns host 7 3600 600 86400 60\n@ NS ns\nns A 192.0.2.1\nwww A 192.0.2.80 ; the shop\nold TXT Gone\n";
const KEY: &str = "hmac-sha256:dhcp:c2VjcmV0IHNlY3JldCBzZWNyZXQ=";
const CLIENTS: [&str; 2] = ["127.1.0.1", "127.2.0.1"];

/// BIND with the zone `a.test` in the files `a.db` and `b.db`, and a node.
struct Migration {
    _bind: StockProgram,
    at: SocketAddr,
    node: Node,
    scene: Scene,
}

impl Migration {
    /// `prepare` has shell commands that run beside the files first.
    fn start(statements: &str, prepare: &str) -> Migration {
        let (scene, at) = (Scene::new(), free_address());
        let home = scene.path("bind");
        fs::create_dir_all(home.join("keys")).expect("the directory is ours");
        let config = format!(
            "options {{ directory {home:?}; pid-file none; session-keyfile none; listen-on port {} {{ {}; }}; listen-on-v6 {{ none; }};
               recursion no; dnssec-validation no; allow-transfer {{ 127.1/16; }}; }};
             controls {{ }};
             key dhcp {{ algorithm hmac-sha256; secret {:?}; }};\n{statements}",
            at.port(),
            at.ip(),
            &KEY[17..],
        );
        for (file, content) in
            [("named.conf", config), ("a.db", ZONE.to_owned()), ("b.db", ZONE.replace("2.80", "2.81"))]
        {
            fs::write(home.join(file), content).expect("the directory is ours");
        }
        let prepared = run("sh", &["-ec", &format!("cd {home:?}; {prepare}")]);
        assert!(prepared.status.success(), "{}", said(&prepared));
        let bind = StockProgram::start("named", &home, &["-g", "-n", "1", "-c", text(&home.join("named.conf"))], &[]);
        until("BIND", || query(at, CLIENTS[0], "a.test SOA").contains("host"));
        let node = scene.node("one");
        let mut migration = Migration { _bind: bind, at, node, scene };
        migration.node.start();
        migration.node.told(&["settings", "set", "dns.allow-transfer", "[]", "--yes"]);
        migration
    }

    fn import(&self, flags: &[&str]) -> std::process::Output {
        self.node.ctl(&[&["zone", "import", text(&self.scene.path("bind/named.conf"))], flags].concat())
    }

    /// Whether a server accepts a signed update.
    fn update(&self, server: SocketAddr, client: &str, lines: &str) -> bool {
        let script = self.scene.path("update");
        let content = format!("server {} {}\nlocal {client}\nzone a.test\n{lines}\nsend\n", server.ip(), server.port());
        fs::write(&script, content).expect("the directory is ours");
        run("nsupdate", &["-y", KEY, text(&script)]).status.success()
    }

    /// Imports the configuration without a question, and compares queries, transfers and updates.
    fn assert_same(&self) {
        let serial = |server| {
            query(server, CLIENTS[0], "+short a.test SOA").split(' ').nth(2).map(|it| it.parse::<u32>().expect(it))
        };
        let (before, output) = (serial(self.at), self.import(&[]));
        assert!(output.status.success(), "{}", said(&output));
        assert!(serial(self.node.dns) >= before, "secondaries would stay behind");
        for client in CLIENTS {
            for question in
                ["www.a.test A", "old.a.test TXT", "pc.a.test A", "pc.a.test MX", "a.test DNSKEY", "a.test AXFR"]
            {
                let [expected, found] =
                    [self.at, self.node.dns].map(|server| records(&query(server, client, question), question));
                assert_eq!(found, expected, "{question} from {client}");
            }
            let accepted = [self.at, self.node.dns]
                .map(|server| self.update(server, client, "update add new.a.test 60 A 10.0.0.9"));
            assert_eq!(accepted[0], accepted[1], "the update from {client}");
        }
    }

    /// Checks that the node's answers are valid with the DS records of BIND's keys.
    fn assert_valid(&self, has_nsec3: bool) {
        let keys = query(self.at, CLIENTS[0], "+short +nosplit a.test DNSKEY");
        let anchor = |key: &str| key.rsplit_once(' ').map(|(head, key)| format!("a.test. static-key {head} {key:?};"));
        let anchors: String = keys.lines().filter(|key| key.starts_with("257")).filter_map(anchor).collect();
        let (file, server) = (self.scene.path("anchors"), self.node.dns);
        fs::write(&file, format!("trust-anchors {{ {anchors} }};")).expect("the directory is ours");
        let line = format!("@{} -p {} -a {} +root=a.test www.a.test", server.ip(), server.port(), file.display());
        let verdict = said(&run("delv", &Vec::from_iter(line.split(' '))));
        assert!(verdict.contains("fully validated"), "{verdict}");
        assert_eq!(query(server, CLIENTS[0], "+dnssec +authority no.a.test").contains("NSEC3"), has_nsec3);
    }
}

fn query(server: SocketAddr, client: &str, question: &str) -> String {
    dig(server, &Vec::from_iter(["-b", client, "+noall", "+answer"].into_iter().chain(question.split(' '))))
}

/// The sorted records in the output of `dig`. Serials and the signer's own records differ.
fn records(output: &str, question: &str) -> Vec<String> {
    let is_compared =
        |rtype: &str| ["A", "NS", "TXT", "MX"].contains(&rtype) || rtype == "DNSKEY" && question.ends_with(rtype);
    let lines = output.lines().map(|line| Vec::from_iter(line.split_whitespace()));
    let data = lines.filter(|words| words.len() > 4 && is_compared(words[3]));
    let mut records = Vec::from_iter(data.map(|it| if it[3] == "DNSKEY" { it[4..].concat() } else { it.join(" ") }));
    records.sort();
    records
}

const UPDATES: [&str; 3] = [
    "update add pc.a.test 300 A 10.0.0.7\nupdate add pc.a.test 300 MX 1 Mail.Example.",
    "update delete old.a.test TXT",
    "update add pc.a.test 30 A 10.0.0.8",
];

#[test]
fn the_updates_in_a_journal_are_imported_with_the_comments_of_the_file() {
    let it = Migration::start(
        r#"zone a.test { type primary; file "a.db"; journal "a.log"; allow-update { key dhcp; }; };"#,
        "",
    );
    assert!(UPDATES.iter().all(|lines| it.update(it.at, CLIENTS[0], lines)));
    it.assert_same();
    until("the comment", || fs::read_to_string(it.node.file("a.test")).is_ok_and(|file| file.contains("; the shop")));
}

#[test]
fn a_private_zone_in_the_raw_format_is_imported_with_its_journal() {
    let zone = r#"zone a.test { type primary; file "a.raw"; masterfile-format raw; allow-query { 127.1/16; };
        update-policy { grant dhcp subdomain a.test A MX TXT; }; };"#;
    let it = Migration::start(zone, "named-compilezone -F raw -o a.raw a.test a.db");
    assert!(UPDATES.iter().all(|lines| it.update(it.at, CLIENTS[0], lines)));
    it.assert_same();
    it.node.told(&["access", "add", "127.2.0.0/16 query a.test"]);
    let again = said(&it.import(&[]));
    assert!(again.contains("access remove 127.2.0.0/16 query a.test.") && again.contains("--yes"), "{again}");
}

#[test]
fn a_zone_with_inline_signing_keeps_its_keys_and_its_serial() {
    let zone = r#"dnssec-policy split { keys { ksk lifetime unlimited algorithm 13; zsk lifetime unlimited algorithm 13; }; nsec3param; };
        zone a.test { type primary; file "a.db"; dnssec-policy split; inline-signing yes; key-directory "keys";
            allow-update { key dhcp; }; };"#;
    let it = Migration::start(zone, "");
    assert!(UPDATES.iter().all(|lines| it.update(it.at, CLIENTS[0], lines)));
    until("the signatures", || query(it.at, CLIENTS[0], "+dnssec +authority no.a.test").contains("NSEC3"));
    until("the last update", || query(it.at, CLIENTS[0], "pc.a.test").contains("10.0.0.8"));
    it.assert_same();
    it.assert_valid(true);
}

#[test]
fn a_dynamic_zone_with_signatures_in_its_file_keeps_its_keys_and_accepts_updates() {
    let zone =
        r#"zone a.test { type primary; file "a.db.signed"; auto-dnssec maintain; allow-update { key dhcp; }; };"#;
    let it = Migration::start(
        zone,
        "dnssec-keygen -a 13 -f KSK a.test; dnssec-keygen -a 13 a.test; dnssec-signzone -S -o a.test a.db
         dnssec-keygen -a 13 -f KSK -G a.test",
    );
    assert!(UPDATES.iter().all(|lines| it.update(it.at, CLIENTS[0], lines)));
    it.assert_same();
    it.assert_valid(false);
    it.node.told(&["zone", "remove", "a.test", "--yes"]);
    let again = it.import(&[]);
    assert!(again.status.success(), "{}", said(&again));
    until("the signatures", || query(it.node.dns, CLIENTS[0], "+dnssec www.a.test").contains("RRSIG"));
    it.assert_valid(false);
}

#[test]
fn the_journal_of_a_view_is_imported_and_one_view_for_all_clients_needs_a_confirmation() {
    let views = r#"view inside { match-clients { 127.1/16; }; zone a.test { type primary; file "b.db"; allow-update { key dhcp; }; }; };
        view outside { match-clients { any; }; zone a.test { type primary; file "a.db"; allow-transfer { none; }; }; };"#;
    let it = Migration::start(views, "");
    assert!(UPDATES.iter().all(|lines| it.update(it.at, CLIENTS[0], lines)));
    let alone = it.import(&["--view", "inside"]);
    assert!(!alone.status.success() && said(&alone).contains("served to everybody"), "{}", said(&alone));
    it.assert_same();
}

#[test]
fn an_import_that_loses_something_stores_nothing_without_a_confirmation() {
    for (options, after, loss) in [
        ("dnssec-policy default; inline-signing yes;", "rm K*.private", "the signatures of a.test."),
        ("allow-update { key dhcp; };", "echo damaged > a.db.jnl", "the dynamic updates of a.test."),
        ("update-policy { grant dhcp zonesub; };", "", "its rule allows more"),
        ("allow-update { localnets; };", "", "allow-update with localnets"),
    ] {
        let it = Migration::start(&format!("zone a.test {{ type primary; file \"a.db\"; {options} }};"), "");
        until(after, || run("sh", &["-ec", &format!("cd {:?}; {after}", it.scene.path("bind"))]).status.success());
        let asked = it.import(&[]);
        let first = String::from_utf8_lossy(&asked.stdout).lines().nth(1).unwrap_or_default().to_owned();
        assert!(asked.status.code() == Some(2) && first.contains(loss), "{}", said(&asked));
        assert!(
            !it.node.told(&["zone", "list"]).contains("a.test") && !it.node.told(&["tsig", "list"]).contains("dhcp")
        );
        assert!(it.import(&["--yes"]).status.success());
        assert!(query(it.node.dns, CLIENTS[0], "www.a.test").contains("192.0.2.80"));
    }
}

#[test]
fn the_preview_is_short_and_its_advice_fits_the_scope_and_the_value_of_an_option() {
    let clients: String = (1..15).map(|host| format!("198.51.100.{host}; ")).collect();
    let zone = |name| {
        format!(
            "zone {name} {{ type primary; file \"a.db\"; notify no; forwarders {{ }}; allow-transfer {{ {clients} }}; }};"
        )
    };
    let names = (0..200).map(|number| format!("z{number}.test")).chain(["a.test".to_owned()]);
    let it = Migration::start(&names.map(zone).collect::<String>(), "");
    let preview = said(&it.import(&["--dry-run"]));
    assert!(
        preview.lines().count() < 45 && preview.contains("14 clients") && preview.contains("201 zones"),
        "{preview}"
    );
    assert!(
        preview.contains("only be set for all zones")
            && !preview.contains("upstreams")
            && !preview.contains("listen-on-v6")
    );
    assert!(said(&it.import(&["--dry-run", "--verbose"])).contains("rule: 198.51.100.14/32 transfer z199.test."));
}

#[test]
fn an_import_asks_until_the_cluster_has_the_options_of_bind() {
    let scene = Scene::new();
    let (node, config) = (scene.serving_node("one"), scene.path("named.conf"));
    fs::write(scene.path("a.db"), ZONE).expect("the directory is ours");
    fs::write(scene.path("b.db"), format!("{ZONE}@ NS second.example.\n")).expect("the directory is ours");
    let losses = |options: &str, file: &str| {
        fs::write(&config, format!("options {{ {options} }}; zone a.test {{ type primary; file {file}; }};"))
            .expect("the directory is ours");
        let preview = node.told(&["zone", "import", text(&config), "--dry-run"]);
        preview.split("ZONE ").next().unwrap_or_default().to_owned()
    };
    assert_eq!(losses("", "a.db"), "");
    assert!(losses("", "b.db").contains("transfers of a.test."), "it has a secondary");
    assert_eq!(losses("allow-transfer { none; };", "b.db"), "");
    assert_eq!(losses("dnssec-policy insecure; rate-limit { responses-per-second 5; log-only yes; };", "a.db"), "");
    for options in [
        "rate-limit { responses-per-second 50; exempt-clients { 127/8; }; };",
        "allow-recursion { 10/8; localnets; }; forwarders port 9 { 127.0.0.1; };",
        "allow-recursion { 10.1/16; };",
    ] {
        let advice = losses(options, "a.db");
        assert!(advice.contains("settings set"), "{options}: {advice}");
        for command in advice.split('`').filter_map(|part| part.strip_prefix("grapevine ")) {
            node.told(&Vec::from_iter(command.split(' ').chain(["--yes"])));
        }
        assert_eq!(losses(options, "a.db"), "", "{options}");
    }
    fs::write(scene.path("a.db"), format!("{ZONE}ns 30 A 192.0.2.2\n")).expect("the directory is ours");
    node.told(&["access", "add", "192.0.2.7 update all"]);
    node.told(&["settings", "add", "dns.allow-transfer", "192.0.2.8"]);
    let rights = losses("", "a.db");
    assert!(rights.contains("192.0.2.7/32 update all") && rights.contains("lets 192.0.2.8/32 transfer"), "{rights}");
    for minor in ["a.db:7: the TTL 30 differs", "programs on the nodes", "transfers of a.test.", "recursion"] {
        assert!(rights.contains(minor), "{minor}: {rights}");
    }
}

#[test]
fn an_import_asks_about_a_signed_file_whose_signatures_nothing_renews() {
    let it = Migration::start(
        r#"zone a.test { type primary; file "a.db.signed"; };"#,
        "dnssec-keygen -a 13 -f KSK a.test; dnssec-signzone -z -S -o a.test a.db; rm K*.private",
    );
    let asked = it.import(&[]);
    assert!(asked.status.code() == Some(2) && said(&asked).contains("signatures will expire"), "{}", said(&asked));
}
