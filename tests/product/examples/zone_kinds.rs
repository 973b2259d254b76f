//! Runs each cell of the table in `docs/internals/zone-kinds.md` against a node with one zone of each kind.

use std::fs;

use super::fixture::*;
use crate::world::{Message, Node, PRIMARY};

/// A client in the view, without other rights, and a secondary in the same view.
const OUTSIDER: &str = "10.1.0.9";
const SECONDARY: &str = "10.1.0.53";
const METAZONE: &str = "catalog.grapevine.invalid.";

/// Each kind with its zone.
const ZONES: [(&str, &str); 11] = [
    ("primary", "example.test."),
    ("secondary", "mirrored.test."),
    ("pre-signed", "p0.example."),
    ("overlay", "only.test.@inside."),
    ("rules", "rpz."),
    ("group", "kids.group."),
    ("list", "small.list."),
    ("packed list", "large.list."),
    ("policy", "own.policy."),
    ("policy feed", "feed.policy."),
    ("metazone", METAZONE),
];

/// Creates the zones. Each has an alias if it can.
fn create_zones(node: &Node) {
    let transferred = |origin: &str| {
        let records =
            ["SOA ns.test. host.test. 1 3600 600 86400 60", "NS ns.test."].map(|it| format!("{origin} 60 {it}"));
        (origin.to_owned(), [&records[..], &[format!("alias.{origin} 60 ALIAS www.example.test.")]].concat())
    };
    node.world.outside().zones.extend(["mirrored.test.", "feed.policy."].map(transferred));
    let rules = |count| {
        String::from_iter((0..count).map(|it| format!("n{it}.example CNAME .\n"))) + "alias.x ALIAS www.example.test.\n"
    };
    node.world
        .outside()
        .lists
        .extend([("small", 5), ("large", 10_000)].map(|(name, count)| (format!("http://l.test/{name}"), rules(count))));
    let signed = fs::read_to_string("tests/product/inputs/p0.example.zone").expect("an input file");
    node.save_zone("p0.example", &(signed + "alias.p0.example. 60 IN ALIAS www.example.test.\n"));
    node.run_all(&format!(
        "zone mirror mirrored.test {PRIMARY}\nzone mirror feed.policy {PRIMARY}\nzone add own.policy --ns ns.test.
         settings add resolver.policies own.policy feed.policy\nview add inside 10.1.0.0/24
         zone add only.test --ns ns.test. --view inside\naccess add {SECONDARY} transfer all --view inside
         group add kids 10.2.0.1\nblock a.example\nblock a.example --group kids
         blocklist add small http://l.test/small\nblocklist add large http://l.test/large"
    ));
    for zone in ["example.test", "only.test.@inside", "rpz", "kids.group", "own.policy"] {
        node.run_all(&format!("record add {zone} alias ALIAS www.example.test."));
    }
    until("all zones", || ZONES.iter().all(|(_, origin)| *origin == METAZONE || node.zone(origin).is_some()));
}

/// Whether the node does an operation with a zone.
fn does(node: &Node, operation: &str, origin: &str) -> bool {
    let (name, quoted) = (origin.trim_end_matches("@inside."), format!("\"{origin}\""));
    match operation {
        "answer" => {
            !node.exchange(OUTSIDER, &[Message::query(name, "SOA").without_recursion()])[0].records().is_empty()
        }
        "list" => {
            ["/v1/zones", "/v1/changes"].iter().any(|path| node.http_as("", "GET", path, "").body.contains(&quoted))
        }
        "read" => node.http_as("", "GET", &format!("/v1/zones/{origin}/records"), "").status == 200,
        "export" => {
            let metazone = node.exchange(SECONDARY, &[Message::query(METAZONE, "AXFR").without_recursion()]);
            metazone[0].answer().data("PTR").contains(&name)
        }
        "observe" => {
            let client = if name == origin { CLIENT } else { OUTSIDER };
            let queries =
                ["alias", "alias.x"].map(|it| Message::query(&format!("{it}.{name}"), "A").without_recursion());
            node.exchange(client, &queries).iter().any(|response| !response.records().is_empty())
        }
        "PowerDNS" => node.control("GET", "/api/v1/servers/localhost/zones", "").body.contains(&quoted),
        "unpack" => {
            let said =
                node.command(&["apply", origin, "-", "--dry-run"], "@ 60 SOA a. b. 1 1 1 1 1\n@ 60 NS a.\n").said();
            !said.contains("would have to unpack") && !said.contains("the internal zone")
        }
        _ => panic!("no test for the operation {operation}"),
    }
}

#[test]
fn each_operation_treats_each_kind_as_the_table_says() {
    let cluster = Cluster::start_each(1, |_| forwarding());
    let node = &cluster.nodes[0];
    create_zones(node);
    let page = include_str!("../../../docs/internals/zone-kinds.md");
    let cells = |line: &'static str| Vec::from_iter(line.trim_matches('|').split('|').map(str::trim));
    let table = Vec::from_iter(
        page.lines().skip_while(|it| !it.starts_with("| kind")).take_while(|it| !it.is_empty()).map(cells),
    );
    assert_eq!(Vec::from_iter(table[2..].iter().map(|row| row[0])), ZONES.map(|(kind, _)| kind));
    wait_for("the documented results", || {
        let mut wrong = Vec::new();
        for (row, (kind, origin)) in table[2..].iter().zip(ZONES) {
            let differing =
                table[0].iter().zip(row).skip(1).filter(|(it, cell)| does(node, it, origin) != (**cell == "yes"));
            wrong.extend(differing.map(|(operation, cell)| format!("{kind}, {operation}: not {cell}")));
        }
        if wrong.is_empty() { Ok(()) } else { Err(wrong) }
    });
}

#[test]
fn the_status_names_the_serial_that_a_recreated_pre_signed_zone_needs() {
    let cluster = Cluster::start(2);
    let (one, other) = (&cluster.nodes[0], &cluster.nodes[1]);
    let deploy = |node: &Node, serial: u32| {
        let path = cluster.scene.path("p0.example.zone");
        let signed = include_str!("../inputs/p0.example.zone");
        fs::write(&path, signed.replacen(" 1 3600 ", &format!(" {serial} 3600 "), 1)).expect("it is written");
        node.told(&["apply", "p0.example", text(&path), "--force"]);
    };
    deploy(one, 100);
    cluster.await_equal();
    other.isolate();
    deploy(other, 110);
    one.run("zone remove p0.example --yes");
    deploy(one, 103);
    cluster.scene.world.heal();
    let reports = |node: &Node| {
        let status = node.ctl(&["status"]).said();
        Vec::from_iter(status.split_whitespace()).join(" ").contains("give the zone serial 111 or more")
    };
    until("the advice", || cluster.running().all(reports));
    assert_eq!(other.serial("p0.example"), Some(110));
    deploy(one, 111);
    until("the new version", || cluster.running().all(|node| node.serial("p0.example") == Some(111) && !reports(node)));
}
