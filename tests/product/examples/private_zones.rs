//! Private zones: who gets answers, what others can learn, and what the property survives.

use std::fs;

use serde_json::Value;

use super::fixture::*;
use crate::world::{Message, Node};

/// A client with a query rule, one that may only use the resolver, and one from the Internet.
const STAFF: &str = "10.1.0.1";
const GUEST: &str = "10.2.0.1";
const STRANGER: &str = "203.0.113.9";

/// The name of the private zone, and an address in it.
const MARKERS: [&str; 2] = ["secret", "10.66.66.66"];
const PLANT: &str = "zone add secret.test --private --ns ns.example.net.
    record add secret.test db A 10.66.66.66
    access add 10.1.0.0/16 query secret.test";

fn rcode(node: &Node, client: &str, name: &str) -> String {
    node.ask(client, name, "A").rcode
}

/// Waits until every node answers the staff, and refuses the stranger.
#[track_caller]
fn await_private(cluster: &Cluster) {
    for node in cluster.running() {
        until("the answer for the staff", || node.ask(STAFF, "db.secret.test", "A").data("A") == [MARKERS[1]]);
        assert_eq!(rcode(node, STRANGER, "db.secret.test"), "REFUSED", "{}", node.name);
    }
}

#[test]
fn only_the_clients_of_a_rule_get_answers_and_views_apply_to_them() {
    let cluster = Cluster::start_each(2, |_| forwarding() + "\nresolver.allow = ['10.0.0.0/8']");
    let [one, other] = &cluster.nodes[..] else { unreachable!() };
    let codes = || [STAFF, GUEST, STRANGER].map(|client| rcode(other, client, "www.example.test"));
    assert!(one.run("zone set example.test private").contains("no client may query"));
    assert_eq!(codes(), ["REFUSED"; 3]);
    one.run("access add 10.1.0.0/16 query example.test");
    assert_eq!(codes(), ["NOERROR", "REFUSED", "REFUSED"]);
    one.run("access add resolver query all");
    assert_eq!(codes(), ["NOERROR", "NOERROR", "REFUSED"]);

    one.run_all(
        "view add lab 10.2.0.0/16 203.0.113.0/24\nrecord set example.test www A 10.0.0.8 --view lab --wait all",
    );
    assert_eq!(other.ask(GUEST, "www.example.test", "A").data("A"), ["10.0.0.8"]);
    assert_eq!(codes(), ["NOERROR", "NOERROR", "REFUSED"]);
    one.run("zone set example.test public");
    assert_eq!(codes(), ["NOERROR"; 3]);
    assert!(one.ctl(&["access", "add", "10.3.0.0/16 query example.test"]).said().contains("is public"));

    let typo = one.ctl(&["zone", "set", "exmaple.test", "private"]);
    assert!(!typo.is_ok() && typo.said().contains("--yes"), "{}", typo.said());
}

#[test]
fn no_alias_and_no_reverse_name_leads_others_into_the_zone() {
    let cluster = Cluster::start_each(1, |_| forwarding() + "\nresolver.allow = ['10.0.0.0/8']");
    let node = &cluster.nodes[0];
    cluster.scene.world.outside().records.push("back.public.net. 60 CNAME db.secret.test.".to_owned());
    node.run_all(
        "zone add secret.test --ns ns.example.net.
         record add secret.test db A 10.66.66.66
         record add example.test flat ALIAS db.secret.test.
         settings set dns.reverse-names true
         record add example.test link CNAME db.secret.test.
         record add example.test tree DNAME secret.test.
         local add nas.lan CNAME db.secret.test.
         access add 10.1.0.0/16 query secret.test",
    );
    cluster.await_answer("flat.example.test", "A", &[MARKERS[1]]);
    node.run("zone set secret.test private --yes");
    cluster.await_answer("flat.example.test", "A", &[]);
    node.run_all("zone add team.test --private\naccess add 10.2.0.0/16 query team.test");
    let warning = node.ctl(&["record", "add", "team.test", "flat ALIAS db.secret.test."]).said();
    assert!(warning.contains("its zone is private"), "{warning}");
    assert_eq!(node.ask(GUEST, "flat.team.test", "A").data("A"), [""; 0], "another private zone has other clients");
    for name in ["link.example.test", "db.tree.example.test", "nas.lan", "back.public.net"] {
        assert_eq!(node.ask(STAFF, name, "A").data("A"), [MARKERS[1]], "{name}");
        for client in [GUEST, STRANGER] {
            assert_eq!(node.ask(client, name, "A").data("A"), [""; 0], "{name} for {client}");
        }
    }
    let reverse = |client| node.ask(client, "66.66.66.10.in-addr.arpa", "PTR").records;
    assert_eq!([STAFF, GUEST, STRANGER].map(reverse), [vec!["PTR db.secret.test."], vec![], vec![]]);

    // The responses are those about a zone that does not exist.
    let requests = |zone: &str| {
        let update = Message::update(zone, true, &format!("x.{zone}"), "A", "192.0.2.1");
        let queries = ["SOA", "A", "AXFR"].map(|rtype| Message::query(zone, rtype));
        queries.into_iter().chain([Message::query(zone, "NS").without_recursion(), update, Message::notify(zone)])
    };
    let seen = |zone| {
        let responses = requests(zone).map(|request| node.exchange(STRANGER, &[request]).remove(0));
        Vec::from_iter(responses.map(|it| (it.answer(), it.extended_error(), it.0.len())))
    };
    assert_eq!(seen("secret.test"), seen("absent.test"));
}

#[test]
fn secondaries_and_update_clients_get_the_soa_and_nothing_else() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run_all(PLANT);
    node.run_all("access add 192.0.2.7 transfer secret.test\naccess add 192.0.2.8 update secret.test x.secret.test");
    for client in ["192.0.2.7", "192.0.2.8"] {
        let ask = |name| node.exchange(client, &[Message::query(name, "SOA")]).remove(0);
        assert_eq!(Vec::from_iter(ask("secret.test").records().into_iter().map(|it| it[2].clone())), ["SOA"]);
        let [present, absent] = ["db.secret.test", "no.secret.test"].map(ask);
        assert_eq!((present.answer(), present.denying_zone()), (absent.answer(), Some("secret.test.".to_owned())));
        assert_eq!(rcode(&node, client, "db.secret.test"), "REFUSED");
    }
    assert_eq!(node.ask("192.0.2.7", "secret.test", "AXFR").data("A"), [MARKERS[1]]);
}

#[test]
fn no_undo_and_no_new_content_makes_a_zone_public() {
    let cluster = Cluster::start(2);
    let node = &cluster.nodes[0];
    node.run_all(&PLANT.replace(" --private", ""));
    node.run("zone set secret.test private");
    let refused = node.ctl(&["undo", "--yes"]);
    assert!(!refused.is_ok() && refused.said().contains("zone set secret.test. public"), "{}", refused.said());
    node.run_all("zone remove secret.test --yes\nundo --yes");
    await_private(&cluster);

    let text = "$TTL 60\n@ SOA ns.example.net. h 9 1 1 1 1\n@ NS ns.example.net.\ndb A 10.66.66.66\nnew TXT x\n";
    cluster.await_files("secret.test");
    cluster.nodes[1].save_zone("secret.test", text);
    until("the save", || node.ask(STAFF, "new.secret.test", "TXT").rcode == "NOERROR");
    node.run("zone rollback secret.test 2 --yes");
    await_private(&cluster);

    // Of concurrent changes, the restriction wins.
    cluster.apart(|side, node| {
        node.ctl(&["zone", "set", "secret.test", "public"]);
        if side == 0 {
            node.ctl(&["zone", "set", "secret.test", "private"]);
        }
    });
    await_private(&cluster);
}

#[test]
fn the_property_travels_with_the_file_and_with_an_export() {
    let cluster = Cluster::start(2);
    let (node, is_marked) = (&cluster.nodes[0], |node: &Node| node.read_file("secret.test").contains("[private]"));
    node.run_all(PLANT);
    cluster.await_files("secret.test");
    assert!(cluster.running().all(is_marked));
    let (file, export) = (node.read_file("secret.test"), node.run("zone show secret.test"));
    node.run("zone set secret.test public");
    until("the files of a public zone", || !cluster.running().any(is_marked));
    node.run("zone set secret.test private");
    until("the files of a private zone", || cluster.running().all(is_marked));

    cluster.nodes.iter().for_each(Node::kill);
    for (text, is_saved_first) in [(&file, true), (&export, true), (&export, false)] {
        node.replace(&node.cluster_key(), Default::default());
        if is_saved_first {
            node.save_zone("secret.test", text);
        }
        node.start_joining(None);
        if !is_saved_first {
            let path = cluster.scene.path("export");
            fs::write(&path, text).expect("the directory is ours");
            node.told(&["apply", "secret.test", super::fixture::text(&path)]);
        }
        until("the zone", || node.zone("secret.test").is_some_and(|zone| zone["private"] == true));
        assert_eq!([STAFF, STRANGER].map(|client| rcode(node, client, "db.secret.test")), ["REFUSED"; 2]);
        node.run("access add 10.1.0.0/16 query secret.test");
        await_private(&cluster);
        node.kill();
    }
}

#[test]
fn a_text_that_says_private_is_not_served_from_a_public_zone() {
    let cluster = Cluster::start(1);
    let (node, marked) = (&cluster.nodes[0], format!("; grapevine: [private]\n{ZONE}db A {}\n", MARKERS[1]));
    let token = node.run("token add ci --scope records:example.test:all:all");
    let body = serde_json::json!({ "content": marked }).to_string();
    let refused = node.http_as(&token, "POST", "/v1/zones/example.test/declare", &body);
    assert!(refused.body.contains("zone set example.test. private"), "{}", refused.body);
    cluster.await_files(ORIGIN);
    node.save_zone(ORIGIN, &marked);
    until("the held file", || node.status().to_string().contains("zone set example.test. private"));
    assert_eq!(["www.example.test", "db.example.test"].map(|it| rcode(node, STRANGER, it)), ["NOERROR", "NXDOMAIN"]);
    node.run_all("access add 10.1.0.0/16 query example.test\nzone set example.test private");
    until("the save", || node.ask(STAFF, "db.example.test", "A").data("A") == [MARKERS[1]]);
    assert!(!node.ctl(&["zone", "set", "example.test.@lab.", "public"]).is_ok());
    assert_eq!(rcode(node, STRANGER, "db.example.test"), "REFUSED");
}

#[test]
fn catalogs_omit_the_zone_unless_it_is_published_by_name_after_a_confirmation() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run_all(PLANT);
    node.run_all("zone catalog members.test\nzone publish edge all\nzone publish dmz example.test");
    let lists = |catalog: &str| {
        let text = node.ctl(&["zone", "show", catalog]).said();
        ["example.test.", "secret.test."].map(|zone| text.contains(zone))
    };
    for catalog in ["members.test", "edge.catalog.invalid", "dmz.catalog.invalid"] {
        until(catalog, || lists(catalog) == [true, false]);
    }
    assert!(!format!("{:?}", node.ask(CLIENT, "catalog.grapevine.invalid", "AXFR")).contains("secret"));
    let unconfirmed = node.ctl(&["zone", "publish", "dmz", "secret.test"]);
    assert!(!unconfirmed.is_ok() && unconfirmed.said().contains("is private"), "{}", unconfirmed.said());
    node.run("zone publish dmz secret.test --yes");
    until("the published zone", || lists("dmz.catalog.invalid") == [true, true]);

    let published = node.ctl(&["zone", "set", "example.test", "private"]);
    assert!(!published.is_ok() && published.said().contains("publish dmz example.test. --remove"));
    node.run_all("zone publish dmz example.test --remove\nzone set example.test private");
    until("the catalogs", || ["members.test", "edge.catalog.invalid"].map(lists) == [[false; 2]; 2]);
}

#[test]
fn no_http_route_names_the_zone_to_anonymous_callers_even_if_they_may_read_others() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    node.run_all(PLANT);
    node.run_all(
        "record add secret.test loop ALIAS loop --yes
         record add secret.test db CHECK tcp:1 --yes
         dnssec sign secret.test
         zone set secret-copy.test private --yes
         zone mirror secret-copy.test 192.0.2.99
         zone add secret-gone.test --private
         zone remove secret-gone.test --yes",
    );
    node.save_zone("secret.test", "db A 10.66.66.66.\n");
    node.save_zone("secret-new.test", "; grapevine: [private]\ndb A 10.66.66.66.\n");
    node.run("settings set metrics.answers true");
    until("the problems", || {
        ["secret-copy", "secret-new", "not an IPv4 address"].iter().all(|it| node.status().to_string().contains(it))
    });
    (0..200).for_each(|_| drop(node.ask(STAFF, "db.secret.test", "A")));

    let get = |token: &str, path: &str| node.http_as(token, "GET", path, "").body;
    assert!(get("", "/v1/zones").contains(ORIGIN));
    let document: Value = serde_json::from_str(&get("", "/v1/openapi.json")).expect("JSON");
    let routes = document["paths"].as_object().expect("routes").iter().filter(|(_, route)| route["get"].is_object());
    let others = ["/metrics", "/v1/events", "/api/v1/servers/localhost/zones", "/api/v1/servers/localhost/search-data"];
    let (weak, mut leaks) = (node.run("token add ci --scope records:example.test"), Vec::new());
    for route in routes.map(|(path, _)| path.as_str()).filter(|path| !path.contains("openapi")).chain(others) {
        let parameter = route.split('/').find(|part| part.starts_with('{'));
        let paths = parameter.map_or(vec![route.to_owned(), format!("{route}?text=sec&q=*")], |it| {
            ["secret.test", "db.secret.test", "66.66.66.10.in-addr.arpa"].map(|name| route.replace(it, name)).into()
        });
        for (path, token) in paths.iter().flat_map(|path| [(path, ""), (path, &weak)]) {
            let response = get(token, path);
            let found = MARKERS.iter().filter(|it| !path.contains(*it)).filter_map(|it| response.find(it));
            leaks.extend(found.map(|at| format!("{path}: {:.300}", &response[at.saturating_sub(150)..])));
        }
    }
    assert!(leaks.is_empty(), "{leaks:#?}");
    let for_all = node.run("token add all --scope records");
    assert!(get(&for_all, "/v1/zones/secret.test/show").contains(MARKERS[1]));
}

#[test]
fn no_warning_names_a_private_zone_to_a_token_for_its_parent() {
    let node = Scene::new().serving_node("node1");
    node.run("zone add secret.example.test --private");
    let token = node.told(&["token", "add", "tool", "--scope", "records:example.test"]);
    let edit = r#"{"lines":"add db.secret 60 A 192.0.2.1"}"#;
    let response = format!("{:?}", node.http_as(&token, "POST", "/v1/zones/example.test/records", edit));
    assert!(response.contains("hides this record") && !response.contains("zone secret"), "{response}");
}
