//! Programs that manage records by dynamic updates: octoDNS, and the DHCP server Kea.

use std::fs;
use std::net::{SocketAddr, UdpSocket};
use std::process::Command;

use hickory_server::proto::rr::RecordType;

use crate::edits::updates::Updatable;
use crate::support::client::dig;
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::support::stock::StockProgram;

/// The records that octoDNS puts into the zone.
const RECORDS: &str = "\
'':
  - {type: NS, ttl: 3600, values: [ns1.example.test., ns2.example.test.]}
  - {type: MX, ttl: 3600, value: {exchange: mail.example.test., preference: 10}}
ns1: {type: A, ttl: 3600, value: 192.0.2.1}
ns2: {type: A, ttl: 3600, value: 192.0.2.2}
mail: {type: A, value: 192.0.2.26}
www:
  - {type: A, values: [192.0.2.80, 192.0.2.81]}
  - {type: AAAA, value: '2001:db8::80'}
'*.apps': {type: CNAME, value: www.example.test.}
_sip._tcp: {type: SRV, value: {priority: 1, weight: 2, port: 5060, target: mail.example.test.}}
";

/// Synchronises the zone with [`RECORDS`] at one node and then at another. `provider` describes a node to octoDNS.
fn synchronise(nodes: &[Node], text_record: &str, provider: impl Fn(&Node) -> String) {
    let (scene, program) = (Scene::new(), installed_packages("octodns"));
    fs::create_dir(scene.path("records")).expect("it is ours");
    fs::write(
        scene.path("records/example.test.yaml"),
        format!("{RECORDS}quoted: {{type: TXT, value: '{text_record}'}}\n"),
    )
    .expect("it is ours");
    let run_at = |node: &Node| {
        let config = format!(
            "providers:
  yaml: {{class: octodns.provider.yaml.YamlProvider, directory: records, default_ttl: 300, enforce_order: false}}
  node: {{{}}}
zones:\n  example.test.: {{sources: [yaml], targets: [node]}}\n",
            provider(node)
        );
        fs::write(scene.path("config.yaml"), config).expect("it is ours");
        let output = Command::new("python3")
            .args(["-m", "octodns.cmds.sync", "--config-file", "config.yaml", "--doit"])
            .env("PYTHONPATH", &program)
            .current_dir(scene.path(""))
            .output()
            .expect("Python runs: scripts/setup all");
        assert!(output.status.success(), "{}", said(&output));
        said(&output)
    };
    let first = run_at(&nodes[0]);
    assert!(first.contains("Creates=4, Updates=2, Deletes=1"), "{first}");
    let second = run_at(&nodes[1]);
    assert!(second.contains("No changes were planned"), "{second}");
    for node in nodes {
        let answer = |name: &str, rtype: &str| dig(node.dns, &["+short", &format!("{name}.{ORIGIN}"), rtype]);
        assert_eq!(answer("mail", "A").trim(), "192.0.2.26");
        assert_eq!(answer("quoted", "TXT").trim(), format!("\"{}\"", text_record.replace('"', "\\\"")));
        assert_eq!(answer("x.apps", "CNAME").trim(), "www.example.test.");
        assert!(answer("note", "TXT").is_empty());
    }
}

#[test]
#[ignore = "only with --all: runs octoDNS"]
fn octodns_synchronises_a_zone_and_then_finds_nothing_to_change() {
    let zone = Updatable::start(3);
    synchronise(&zone.cluster.nodes, "a \"quoted\" word", |node| {
        format!(
            "class: octodns_bind.Rfc2136Provider, host: 127.0.0.1, port: {}, key_name: deploy, key_secret: \"{}\", \
             key_algorithm: hmac-sha256",
            node.dns.port(),
            zone.secret()
        )
    });
}

#[test]
#[ignore = "only with --all: runs octoDNS"]
fn octodns_does_the_same_over_the_api_of_powerdns() {
    let cluster = Cluster::start_each(3, |_| vec!["--http".to_owned(), free_address().to_string()]);
    let token = cluster.nodes[2].told(&["token", "add", "octodns", "--scope", "edit"]);
    until("the token on all nodes", || {
        cluster.nodes.iter().all(|node| node.told(&["token", "list"]).contains("octodns"))
    });
    // This provider does not escape quotes.
    synchronise(&cluster.nodes, "two words", |node| {
        let at = node.flags.iter().skip_while(|flag| *flag != "--http").nth(1).expect("an address");
        let port = at.rsplit(':').next().expect("a port");
        let token = token.trim();
        format!("class: octodns_powerdns.PowerDnsProvider, host: 127.0.0.1, port: {port}, api_key: \"{token}\"")
    });
}

/// The zone with the names of addresses.
const REVERSE: &str = "2.0.192.in-addr.arpa";

/// A DHCP server as Kea's DDNS server hears it.
struct DhcpServer {
    ddns: SocketAddr,
}

impl DhcpServer {
    /// Tells of a lease that begins or ends. `client` identifies the client.
    fn tell(&self, begins: bool, address: &str, client: char) {
        let request = serde_json::json!({
            "change-type": u8::from(!begins), "forward-change": true, "reverse-change": true,
            "fqdn": "laptop.example.test.", "ip-address": address,
            "dhcid": format!("000001{}", client.to_string().repeat(64)),
            "lease-expires-on": "20991231235959", "lease-length": 1200, "use-conflict-resolution": true,
        });
        let request = request.to_string();
        let length = u16::try_from(request.len()).expect("it is short");
        let socket = UdpSocket::bind("127.0.0.1:0").expect("a free port");
        socket.send_to(&[&length.to_be_bytes(), request.as_bytes()].concat(), self.ddns).expect("loopback");
    }
}

#[test]
#[ignore = "only with --all: runs Kea"]
fn kea_registers_the_addresses_of_dhcp_clients() {
    let zone = Updatable::start(3);
    let nodes = &zone.cluster.nodes;
    let reverse = "\
$TTL 1h
@ IN SOA ns1.example.test. hostmaster.example.test. 1 7200 900 1209600 300
@ IN NS ns1.example.test.
";
    nodes[0].save(REVERSE, reverse);
    nodes[0].told(&["access", "add", "deploy", "update", REVERSE]);
    let knows = |node: &Node| node.zone(REVERSE).is_some() && node.told(&["access", "list"]).contains(REVERSE);
    until("the reverse zone and its rule on all nodes", || nodes.iter().all(knows));

    let scene = Scene::new();
    let home = scene.path("");
    let ddns = free_address();
    let server = |node: &Node| serde_json::json!({"ip-address": "127.0.0.1", "port": node.dns.port()});
    let domain = |name: String, servers: &[serde_json::Value]| serde_json::json!({"ddns-domains": [{"name": name, "key-name": "deploy", "dns-servers": servers}]});
    let config = serde_json::json!({"DhcpDdns": {
        "ip-address": "127.0.0.1", "port": ddns.port(), "dns-server-timeout": 10_000,
        "tsig-keys": [{"name": "deploy", "algorithm": "HMAC-SHA256", "secret": zone.secret()}],
        "forward-ddns": domain(format!("{ORIGIN}."), &[server(&nodes[0]), server(&nodes[1])]),
        "reverse-ddns": domain(format!("{REVERSE}."), &[server(&nodes[2])]),
        "loggers": [{"name": "kea-dhcp-ddns", "output_options": [{"output": "stdout"}], "severity": "INFO"}],
    }});
    fs::write(scene.path("kea.json"), config.to_string()).expect("it is ours");
    let places = [("KEA_PIDFILE_DIR", text(&home)), ("KEA_LOCKFILE_DIR", text(&home))];
    let kea = StockProgram::start("kea-dhcp-ddns", &home, &["-c", "kea.json"], &places);
    until("Kea", || kea.log().contains("DHCP_DDNS_STARTED"));

    let dhcp = DhcpServer { ddns };
    let name = format!("laptop.{ORIGIN}.");
    let is_registered = |address: &str| {
        let last = address.rsplit('.').next().expect("an address");
        zone.cluster.await_answer(&format!("{last}.{REVERSE}."), RecordType::PTR, &[&name]);
        zone.cluster.await_answer(&name, RecordType::A, &[address]);
    };
    dhcp.tell(true, "192.0.2.50", 'a');
    is_registered("192.0.2.50");
    // Another client must not take the name (RFC 4703). The first one may change its address.
    dhcp.tell(true, "192.0.2.60", 'b');
    until("Kea to reject the other client", || kea.log().contains("DHCP_DDNS_ADD_FAILED"));
    is_registered("192.0.2.50");
    dhcp.tell(true, "192.0.2.51", 'a');
    is_registered("192.0.2.51");
    dhcp.tell(false, "192.0.2.51", 'a');
    zone.cluster.await_answer(&name, RecordType::A, &[]);
    zone.cluster.await_answer(&format!("51.{REVERSE}."), RecordType::PTR, &[]);
    for node in nodes {
        until("the name to be free", || dig(node.dns, &[&name, "DHCID"]).contains("NXDOMAIN"));
    }
}
