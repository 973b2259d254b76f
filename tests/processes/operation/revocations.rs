//! A revoked token, user, key or session stops working at once, on every node that can be reached.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;

use grapevine_io::gossip::accept_invitation;
use serde_json::{Value, json};

use crate::operation::http::{curl, with_http};
use crate::operation::refusals::SmallDisk;
use crate::support::client::dig;
use crate::support::harness::*;

/// Two nodes with the URLs of their HTTP interfaces. `prepare` gets the second one before it starts.
fn pair<T>(scene: &Scene, prepare: impl FnOnce(&Node) -> T) -> (T, [(Node, String); 2]) {
    let ((mut one, first), (two, second)) = (with_http(scene, "one"), with_http(scene, "two"));
    one.save(ORIGIN, ZONE);
    one.start();
    let mut two = two.joining(&one);
    let prepared = prepare(&two);
    two.start();
    until("the cluster", || one.sees_alive(2) && curl(&second, "/readyz", &[]).0 == "200");
    (prepared, [(one, first), (two, second)])
}

/// Creates a token, and returns its header once the node at this URL accepts it.
fn token(node: &Node, name: &str, at: &str) -> String {
    let bearer = format!("Authorization: Bearer {}", node.told(&["token", "add", name, "--scope", "admin"]).trim());
    until("the token to be accepted", || is_accepted(at, &bearer));
    bearer
}

fn is_accepted(at: &str, header: &str) -> bool {
    curl(at, "/v1/settings/log", &["-H", header]).0 == "200"
}

/// Logs in as `ann`, and returns the header with the cookie.
fn log_in(at: &str) -> String {
    let body = json!({"name": "ann", "password": "correct horse"}).to_string();
    let answer = wait_for("the login", || {
        Some(curl(at, "/v1/session", &["-i", "-d", &body])).filter(|it| it.0 == "200").ok_or(())
    });
    let cookie = answer.1.lines().find_map(|line| line.strip_prefix("set-cookie: ")).expect("a cookie");
    format!("Cookie: {}", cookie.split(';').next().unwrap_or_default())
}

fn add_user(at: &str, admin: &str) {
    let user = json!({"name": "ann", "password": "correct horse"}).to_string();
    assert_eq!(curl(at, "/v1/people", &["-H", admin, "-d", &user]).0, "200");
}

/// Begins a request, without its body.
fn begin(at: &str, request: &str, headers: &str) -> TcpStream {
    let mut stream = TcpStream::connect(at.trim_start_matches("http://")).expect("the node listens");
    stream.set_read_timeout(Some(DEADLINE)).expect("a timeout");
    write!(stream, "{request} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n{headers}\r\n\r\n")
        .expect("it is open");
    stream.read_exact(&mut [0; 12]).expect("the beginning of an answer");
    stream
}

/// Reads until the node closes the connection.
fn rest(mut stream: TcpStream) -> String {
    let mut rest = Vec::new();
    stream.read_to_end(&mut rest).expect("the node closes the connection");
    String::from_utf8_lossy(&rest).into_owned()
}

#[test]
fn a_logout_ends_that_session_on_every_node_and_no_other_session() {
    let scene = Scene::new();
    let ((), [(one, first), (mut two, second)]) = pair(&scene, |_| ());
    add_user(&first, &token(&one, "admin", &first));
    let (laptop, phone) = (log_in(&second), log_in(&second));
    let events = begin(&second, "GET /v1/events", &laptop);
    assert_eq!(curl(&first, "/v1/session/end", &["-X", "POST", "-H", &laptop]).0, "200");
    for at in [&first, &second] {
        assert!(!is_accepted(at, &laptop) && is_accepted(at, &phone), "{at}");
    }
    rest(events);
    two.terminate();
    two.start();
    assert!(!is_accepted(&second, &laptop) && is_accepted(&second, &phone) && is_accepted(&second, &log_in(&second)));
    assert!(!one.told(&["change", "list"]).contains("logged out"), "`undo` must not pick a logout");
}

#[test]
fn requests_that_are_under_way_end_with_their_token() {
    let scene = Scene::new();
    let ((), [(one, _), (two, second)]) = pair(&scene, |_| ());
    let stolen = token(&one, "stolen", &second);
    let events = begin(&second, "GET /v1/events", &stolen);
    let body = json!({"name": "backdoor", "scope": "admin"}).to_string();
    let headers = format!("{stolen}\r\nExpect: 100-continue\r\nContent-Length: {}", body.len());
    let mut held_back = begin(&second, "POST /v1/tokens", &headers);
    assert_eq!(one.told(&["token", "remove", "stolen"]), "token stolen removed on all nodes\n");
    assert!(!is_accepted(&second, &stolen));
    one.told(&["block", "afterwards.example"]);
    assert!(!rest(events).contains("afterwards"));
    held_back.write_all(body.as_bytes()).expect("it is open");
    assert!(rest(held_back).contains("401 Unauthorized"));
    assert!(!two.told(&["token", "list"]).contains("backdoor"));
}

#[test]
fn an_invitation_ends_with_its_token_and_a_stream_with_the_key_of_its_session() {
    let scene = Scene::new();
    let ((), [(one, first), (two, second)]) = pair(&scene, |_| ());
    let [kept, stolen] = ["kept", "stolen"].map(|name| token(&one, name, &second));
    let invite = |bearer: &str| curl(&second, "/v1/invite", &["-H", bearer, "-d", "600"]).1.trim().replace('"', "");
    let invitations = [invite(&kept), invite(&stolen)];
    one.told(&["token", "remove", "stolen"]);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let gets_key = |token: String| runtime.block_on(accept_invitation(&two.gossip.to_string(), &token)).is_ok();
    assert_eq!(invitations.map(gets_key), [true, false]);

    add_user(&first, &kept);
    let events = begin(&second, "GET /v1/events", &log_in(&second));
    one.told(&["key", "rotate"]);
    rest(events);
}

#[test]
fn the_output_lists_the_nodes_that_have_not_confirmed_a_revocation() {
    let scene = Scene::new();
    let ((), [(one, _), (mut two, second)]) = pair(&scene, |_| ());
    let (first_token, second_token) = (token(&one, "first", &second), token(&one, "second", &second));
    two.signal("STOP");
    let removed = one.ctl(&["token", "remove", "first"]);
    two.signal("CONT");
    let shown = said(&removed);
    assert!(shown.contains("removed on 1 of 2 nodes\nnot confirmed by two ("), "{shown}");
    assert!(removed.status.success(), "{shown}");
    until("the revocation to arrive", || !is_accepted(&second, &first_token) && one.sees_alive(2));
    two.terminate();
    until("the stop to be noticed", || one.sees_alive(1));
    assert!(one.told(&["token", "remove", "second"]).contains("not confirmed by two (down)"));
    two.start();
    until("the revocation to arrive", || !is_accepted(&second, &second_token));
}

/// Fills a node's disk, so that it stores no edit of the metazone.
fn fill(node: &Node) {
    let _ = fs::write(node.data.join("ballast"), vec![0; 8 << 20]);
    let mut zones = 0..;
    until("the disk to be full", || {
        let zone = format!("filler{}.test", zones.next().unwrap_or_default());
        said(&node.ctl(&["zone", "add", &zone, "--ns", "ns.example."])).contains("No space left")
    });
}

#[test]
#[ignore = "needs root: mounts a small disk"]
fn a_node_with_a_full_disk_refuses_revoked_credentials_at_once() {
    let scene = Scene::new();
    let data = scene.path("two").join("data");
    let (_disk, [(one, first), (mut two, second)]) =
        pair(&scene, |_| SmallDisk::mount(text(&data)).expect("a small disk"));
    one.told(&["tsig", "add", "copy", "--secret", "c2VjcmV0LXRzaWctMTIzNDU="]);
    one.told(&["access", "add", "copy", "transfer", ORIGIN]);
    add_user(&first, &token(&one, "admin", &first));
    let [told, own, missed, kept] = ["told", "own", "missed", "kept"].map(|name| token(&one, name, &second));
    let (session, other_session) = (log_in(&second), log_in(&second));
    let transfers = |node: &Node| {
        dig(node.dns, &["-y", "hmac-sha256:copy:c2VjcmV0LXRzaWctMTIzNDU=", ORIGIN, "AXFR"]).contains("www")
    };
    assert!(transfers(&two));
    fill(&two);
    // The metazone grows beyond the free pages of the store.
    let mut names = 0..;
    until("the catalog not to fit", || {
        one.told(&["token", "add", &format!("filler-{:056}", names.next().unwrap_or_default())]);
        two.status()["problems"].to_string().contains("does not serve later edits")
    });

    // The node would accept the token again after a restart, so it does not count.
    assert!(
        one.told(&["token", "remove", "told"]).starts_with("token told removed on 1 of 2 nodes\nnot confirmed by two")
    );
    one.told(&["tsig", "remove", "copy"]);
    curl(&second, "/v1/session/end", &["-X", "POST", "-H", &session]);
    assert!(!is_accepted(&second, &told) && !transfers(&two) && !is_accepted(&second, &session));
    assert!(!is_accepted(&first, &session) && is_accepted(&second, &other_session) && is_accepted(&second, &kept));

    let removed = two.told(&["token", "remove", "own"]);
    assert!(removed.starts_with("token own removed on 1 of 2 nodes\nnot confirmed by two"), "{removed}");
    let tokens: Value = serde_json::from_str(&one.told(&["token", "list", "--json"])).expect("JSON");
    assert!(!is_accepted(&first, &own) && !is_accepted(&second, &own) && !tokens.to_string().contains("\"own\""));

    let late = token(&one, "late", &first);
    until("the node to know that it is behind", || two.ctl(&["token", "remove", "late"]).status.success());
    assert!(!is_accepted(&first, &late), "the node had never stored this token");
    two.told(&["user", "set", "scope", "ann", "records"]);
    assert!(!is_accepted(&first, &other_session) && !is_accepted(&second, &other_session));
    two.told(&["user", "set", "scope", "ann", "read"]);
    assert!(is_accepted(&first, &other_session), "the node has not stored the entry that it changes");

    // An undo is no revoked credential, once it can be stored.
    two.signal("STOP");
    until("the node to be declared down", || one.members().contains(&("two".to_owned(), "down".to_owned())));
    one.told(&["token", "remove", "missed"]);
    two.signal("CONT");
    until("the missed revocation to apply", || !is_accepted(&second, &missed));
    one.told(&["undo"]);
    fs::remove_file(two.data.join("ballast")).expect("it is ours");
    until("the restored token to be accepted", || is_accepted(&second, &missed));
    assert!(!is_accepted(&second, &told));
    two.terminate();
}

#[test]
#[ignore = "needs root: mounts a small disk"]
fn a_logout_that_no_node_can_store_is_reported_and_stored_later() {
    let scene = Scene::new();
    let (mut node, at) = with_http(&scene, "one");
    let data = node.data.clone();
    let _disk = SmallDisk::mount(text(&data)).expect("a small disk");
    node.start();
    add_user(&at, &token(&node, "admin", &at));
    let sessions: Vec<String> = (0..8).map(|_| log_in(&at)).collect();
    fill(&node);
    let mut names = 0..;
    until("the catalog not to fit", || {
        !node.ctl(&["token", "add", &format!("filler-{:056}", names.next().unwrap_or_default())]).status.success()
    });
    let log_out = |session: &&String| curl(&at, "/v1/session/end", &["-X", "POST", "-H", session]).0 == "507";
    let session = sessions.iter().find(log_out).expect("a logout that does not fit");
    assert!(!is_accepted(&at, session));
    let serial = |node: &Node| dig(node.dns, &["+short", "catalog.grapevine.invalid", "SOA"]);
    let before = serial(&node);
    fs::remove_file(node.data.join("ballast")).expect("it is ours");
    until("the logout to be stored", || serial(&node) != before);
    node.terminate();
    node.start();
    assert!(!is_accepted(&at, session));
    node.terminate();
}
