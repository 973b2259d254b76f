//! People who log in: on all nodes, only where nobody reads along, and slower after wrong passwords.

use serde_json::Value;

use crate::operation::http::curl;
use crate::support::harness::*;
use crate::support::network::{Net, ip};

use super::{PASSWORD, add_person, cluster_with_pages, page_of};

fn log_in(at: &str, name: &str, password: &str, options: &[&str]) -> (String, String) {
    let body = format!("{{\"name\": {name:?}, \"password\": {password:?}}}");
    curl(at, "/v1/session", &[&["-d", &body], options].concat())
}

#[test]
fn one_session_is_valid_on_all_nodes_until_the_password_changes() {
    let cluster = cluster_with_pages(2);
    let [one, two] = &cluster.nodes[..] else { panic!("two nodes were asked for") };
    add_person(one, "Ops", "admin");
    add_person(one, "home", "edit+queries");
    until("both on the other node", || two.told(&["user", "list"]).contains("home"));
    let [first, second] = [one, two].map(|node| page_of(node).trim_end_matches('/').to_owned());
    let jar = cluster.scene.path("cookies");
    let (status, head) = log_in(&first, "ops", PASSWORD, &["-c", text(&jar), "-i"]);
    assert_eq!(status, "200", "{head}");
    for part in ["Secure", "HttpOnly", "SameSite=Strict"] {
        assert!(head.contains(part), "{head}");
    }
    let with_session = |path: &str, options: &[&str]| curl(&second, path, &[&["-b", text(&jar)], options].concat());
    let who = || serde_json::from_str::<Value>(&with_session("/v1/session", &[]).1).expect("JSON")["who"].clone();
    assert_eq!(who(), "Ops", "the other node knows the session");
    let record = ["-d", r#"{"verb": "add", "lines": "b A 192.0.2.9"}"#];
    assert_eq!(with_session("/v1/zones/example.test/records", &record).0, "200");
    assert!(one.told(&["zone", "log", ORIGIN]).contains("by Ops"), "the history has the name");
    // A page of another site could send the cookie in an old browser.
    let foreign = [&record[..], &["-H", "Origin: https://evil.example"]].concat();
    assert_eq!(with_session("/v1/zones/example.test/records", &foreign).0, "403");

    // Rights are those of the person.
    let other = cluster.scene.path("other");
    assert_eq!(log_in(&first, "home", PASSWORD, &["-c", text(&other)]).0, "200");
    for (path, status) in [("/v1/queries", "200"), ("/v1/blocking", "200"), ("/v1/people", "403")] {
        assert_eq!(curl(&second, path, &["-b", text(&other)]).0, status, "{path}");
    }

    let (status, text_of) = log_in(&first, "ops", "wrong horse", &[]);
    assert!(status == "401" && text_of.contains("name or the password is wrong"), "{text_of}");
    assert_eq!(log_in(&first, "nobody", PASSWORD, &[]).0, "401");
    let new = r#"{"name": "ops", "password": "battery staple"}"#;
    assert_eq!(with_session("/v1/people/change", &["-d", new]).0, "200");
    until("the session to end", || who().is_null());
    assert_eq!(log_in(&second, "ops", "battery staple", &[]).0, "200");
    one.told(&["user", "remove", "ops"]);
    until("the person to be gone", || log_in(&second, "ops", "battery staple", &[]).0 == "401");
    assert!(one.told(&["access", "refused"]).contains("the password is wrong"));
}

#[test]
fn wrong_passwords_slow_a_client_down_on_all_nodes_together() {
    let cluster = cluster_with_pages(2);
    add_person(&cluster.nodes[0], "ops", "admin");
    until("the person on both", || cluster.nodes[1].told(&["user", "list"]).contains("ops"));
    let pages: Vec<String> = cluster.nodes.iter().map(|node| page_of(node).trim_end_matches('/').to_owned()).collect();
    let statuses: Vec<String> = (0..12).map(|turn| log_in(&pages[turn % 2], "ops", "wrong horse", &[]).0).collect();
    assert_eq!(&statuses[..4], ["401"; 4], "everybody may err");
    assert!(statuses.iter().any(|status| status == "429"), "{statuses:?}");
    // On a busy machine the pause can end between two requests. Wrong passwords then begin another one.
    let told = wait_for("the right password to be refused during a pause", || {
        let (status, told) = match log_in(&pages[0], "ops", "wrong horse", &[]) {
            (status, _) if status == "429" => log_in(&pages[0], "ops", PASSWORD, &["-i"]),
            not_paused => not_paused,
        };
        if status == "429" { Ok(told) } else { Err(told) }
    });
    assert!(told.to_lowercase().contains("retry-after") && told.contains("try again in"), "{told}");
    until("the right password to be accepted", || log_in(&pages[1], "ops", PASSWORD, &[]).0 == "200");
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_session_at_a_service_address_survives_the_death_of_its_node() {
    let (scene, net) = (Scene::new(), Net::new(3));
    let mut nodes: Vec<Node> = Vec::new();
    for index in 0..2 {
        let mut node = scene.node(&format!("ns{}", index + 1));
        net.place(&mut node, index, 53);
        let mut node = node.flag("--http", format!("10.98.0.{}:8053", index + 1));
        if let Some(first) = nodes.first() {
            node = node.joining(first);
        } else {
            node.save(ORIGIN, ZONE);
        }
        node.start();
        nodes.push(node);
    }
    until("the cluster", || nodes.iter().all(|node| node.sees_alive(2)));
    add_person(&nodes[0], "ops", "admin");
    nodes[0].told(&["service", "add", "10.98.0.53"]);
    let authority = scene.path("authority.pem");
    std::fs::write(&authority, nodes[0].told(&["ca", "show"])).expect("ours");
    let jar = scene.path("cookies");
    let client = |options: &[&str]| {
        let inside = ["netns", "exec", &net.spaces[2], "curl", "-s", "--max-time", "5", "-w", "\n%{http_code}"];
        said(&run("ip", &[&inside[..], options].concat()))
    };
    let at = "https://10.98.0.53:8053/v1/session";
    let body = format!("{{\"name\": \"ops\", \"password\": {PASSWORD:?}}}");
    // Passwords are not taken where others could read along, and a token still is.
    let plain = client(&["-d", &body, "http://10.98.0.1:8053/v1/session"]);
    assert!(plain.contains("403") && plain.contains("https://"), "{plain}");
    assert!(client(&["http://10.98.0.1:8053/v1/summary"]).contains("\"is_well\""));
    let trusting = ["--cacert", text(&authority), "-b", text(&jar), "-c", text(&jar)];
    until("the login", || client(&[&trusting[..], &["-d", &body, at]].concat()).contains("\"who\":\"ops\""));
    let holder = wait_for("the holder", || net.holder("10.98.0.53").ok_or("none"));
    nodes[holder].kill();
    // The address moves, and session and certificate are those of before.
    ip(&["-n", &net.spaces[2], "neigh", "flush", "all"]);
    until("the same session", || client(&[&trusting[..], &[at]].concat()).contains("\"who\":\"ops\""));
}
