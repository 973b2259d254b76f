//! Blocklists from a web server and from a file.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Command, Stdio};

use crate::operation::http::{curl, with_anonymous_http};
use crate::support::harness::*;

/// Serves the files of a scene.
pub(crate) fn web_server(scene: &Scene, at: SocketAddr) -> Ending {
    let mut server = Command::new("python3");
    server.args(["-m", "http.server", &at.port().to_string(), "--bind", "127.0.0.1", "--directory"]);
    let server = server.arg(scene.path("")).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    let server = Ending(server.expect("python3 runs"));
    until("the web server", || TcpStream::connect(at).is_ok());
    server
}

#[test]
fn one_node_fetches_a_blocklist_for_all_and_any_node_blocks_its_names() {
    let scene = Scene::new();
    let upstream = {
        let mut node = scene.node("upstream").flag("--cluster", "upstream");
        node.save("corp.example", &format!("{}alias CNAME www\n", outside_zone()));
        node.start();
        node
    };
    let mut first = scene.node("n1").flag("--upstream", upstream.dns);
    first.start();
    let mut second = scene.node("n2").joining(&first).flag("--upstream", upstream.dns);
    second.start();
    until("the cluster", || first.sees_alive(2) && second.sees_alive(2));

    let (web, list) = (free_address(), scene.path("hosts"));
    std::fs::write(&list, "0.0.0.0 www.corp.example\n0.0.0.0 mail.corp.example\n").expect("it is ours");
    let _server = web_server(&scene, web);
    first.told(&["blocklist", "add", "ads", &format!("http://{web}/hosts")]);

    let port = second.dns.port().to_string();
    let ask = |name: &str| said(&run("dig", &["@127.0.0.1", "-p", &port, name]));
    until("the name to be blocked", || ask("www.corp.example").contains("(Blocked)"));
    assert!(ask("alias.corp.example").contains("NXDOMAIN"), "its alias leads to a blocked name");
    assert!(ask("note.corp.example").contains("NOERROR"));
    assert!(second.told(&["blocklist", "list"]).contains("ads       2  http://"));
    let plain = |text: String| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let why = plain(second.told(&["explain", "alias.corp.example"]));
    let reason = "www.corp.example.: an alias leads here, and the blocklist ads blocks it: www.corp.example; \
                  `grapevine allow www.corp.example` overrides that";
    assert!(why.contains(reason), "{why}");

    let rules = scene.path("rules");
    std::fs::write(&rules, "||note.corp.example^\n").expect("it is ours");
    second.told(&["blocklist", "add", "own", text(&rules)]);
    until("the file's name to be blocked", || ask("note.corp.example").contains("(Blocked)"));
    std::fs::write(&rules, "||ns1.corp.example^\n").expect("it is ours");
    until("the changed file", || ask("ns1.corp.example").contains("(Blocked)"));
    assert!(ask("note.corp.example").contains("NOERROR"));

    // A machine that is exempt from all policies.
    first.told(&["record", "add", "rpz", "32.1.0.0.127.rpz-client-ip CNAME rpz-passthru."]);
    until("the exemption", || ask("www.corp.example").contains("192.0.2.80"));
    let other = said(&run("dig", &["@127.0.0.1", "-b", "127.0.0.2", "-p", &port, "www.corp.example"]));
    assert!(other.contains("(Blocked)"), "{other}");

    // Groups of clients, here of the second address.
    let of_group = |name: &str| said(&run("dig", &["@127.0.0.1", "-b", "127.0.0.2", "-p", &port, name]));
    first.told(&["group", "set", "kids", "127.0.0.9"]);
    assert!(first.told(&["group", "add", "kids", "127.0.0.2"]).contains("2 clients on all nodes"));
    assert!(second.told(&["group", "remove", "kids", "127.0.0.9"]).contains("it no longer has 127.0.0.9"));
    first.told(&["block", "--group", "kids", "note.corp.example"]);
    until("the group's own name", || of_group("note.corp.example").contains("kids.group."));
    assert!(!ask("note.corp.example").contains("(Blocked)"), "for others it is not blocked");
    assert!(of_group("www.corp.example").contains("(Blocked)"), "the common lists count for the group too");
    assert!(second.told(&["block", "--group", "kids"]).contains("note.corp.example"));
    let why = plain(second.told(&["explain", "note.corp.example", "--group", "kids"]));
    assert!(why.contains("`grapevine unblock note.corp.example --group kids` ends that"), "{why}");
    let same = first.told(&["ask", "note.corp.example", "--client", "127.0.0.2"]);
    assert!(same.contains("blocked by kids.group.") && same.contains("all 2 nodes give the same answer"), "{same}");
    assert!(!first.told(&["ask", "note.corp.example"]).contains("blocked by"));

    // A list of names that are allowed, for the group alone.
    let good = scene.path("good");
    std::fs::write(&good, "mail.corp.example\n0.0.0.0 com\n").expect("it is ours");
    assert!(of_group("mail.corp.example").contains("(Blocked)"));
    second.told(&["blocklist", "add", "good", text(&good), "--allow", "--group", "kids"]);
    until("the allowed name", || of_group("mail.corp.example").contains("NOERROR"));
    assert!(
        second
            .told(&["blocklist", "check", "good"])
            .contains("\n  0.0.0.0 com: a whole top-level domain needs an explicit rule")
    );
    let names: String = (0..100).map(|number| format!("n{number}.corp.example\n")).collect();
    std::fs::write(&good, names).expect("it is ours");
    until("the longer list", || {
        of_group("n7.corp.example").contains("NXDOMAIN") && second.told(&["blocklist", "list"]).contains("good    100")
    });
    let told = second.told(&["blocklist", "add", "good", text(&good), "--group", "kids"]);
    assert!(told.contains("its names are blocked now"), "{told}");
    until("the names to be blocked", || of_group("n7.corp.example").contains("(Blocked)"));
    second.told(&["pause", "10m", "--group", "kids"]);
    until("the pause", || of_group("note.corp.example").contains("NOERROR"));
    assert!(plain(first.told(&["status"])).contains("nothing is blocked for the group kids until"));
    let why = plain(first.told(&["explain", "note.corp.example", "--group", "kids"]));
    assert!(why.contains("`grapevine pause` says until when"), "{why}");
    second.told(&["pause", "--end", "--group", "kids"]);
    until("the end of the pause", || of_group("note.corp.example").contains("(Blocked)"));
    first.told(&["settings", "set", "resolver.blocked", "0.0.0.0"]);
    until("the other answer", || of_group("note.corp.example").contains("0.0.0.0"));
    first.told(&["group", "set", "kids", "127.0.0.2", "--exempt"]);
    until("the exemption of the group", || of_group("www.corp.example").contains("192.0.2.80"));
    assert!(second.told(&["metrics"]).contains("grapevine_blocked_total{zone=\"kids.group.\"}"));

    assert!(!first.ctl(&["unblock", "www.corp.example"]).status.success(), "a list blocks it");
    first.told(&["allow", "www.corp.example"]);
    first.told(&["unblock", "www.corp.example"]);
    first.told(&["blocklist", "remove", "ads"]);
    assert!(!first.told(&["blocklist", "list"]).contains("ads"));
}

#[test]
fn a_list_is_downloaded_through_the_socks_proxy_of_the_environment() {
    let scene = Scene::new();
    let (web, proxy) = (free_address(), TcpListener::bind("127.0.0.1:0").expect("a free port"));
    std::fs::write(scene.path("hosts"), "0.0.0.0 www.corp.example\n").expect("it is ours");
    let _server = web_server(&scene, web);
    let mut node = scene.node("n1").flag("--upstream", free_address());
    let variable = format!("ALL_PROXY=socks5://{}", proxy.local_addr().expect("it is bound"));
    node.wrapper = ["env", "-u", "NO_PROXY", "-u", "no_proxy", &variable, PROGRAM].map(str::to_owned).to_vec();
    node.start();
    // It grants each request (RFC 1928), and relays to the web server instead of the address in the URL.
    std::thread::spawn(move || -> io::Result<()> {
        loop {
            let (mut client, _) = proxy.accept()?;
            for reply in [&[5, 0][..], &[5, 0, 0, 1, 0, 0, 0, 0, 0, 0]] {
                assert_ne!(client.read(&mut [0; 512])?, 0);
                client.write_all(reply)?;
            }
            let mut server = TcpStream::connect(web)?;
            let (mut from, mut to) = (client.try_clone()?, server.try_clone()?);
            std::thread::spawn(move || io::copy(&mut from, &mut to));
            io::copy(&mut server, &mut client)?;
        }
    });
    node.told(&["blocklist", "add", "ads", &format!("http://{}/hosts", free_address())]);
    let port = node.dns.port().to_string();
    let ask = || said(&run("dig", &["@127.0.0.1", "-p", &port, "www.corp.example"]));
    until("the name to be blocked", || ask().contains("(Blocked)"));
    node.terminate();
}

/// A secret that must not appear anywhere.
const PASSWORD: &str = "pass-4711";

#[test]
fn the_password_of_a_private_list_is_read_by_nobody_but_the_nodes() {
    let scene = Scene::new();
    let (node, at) = with_anonymous_http(&scene, "n1");
    let mut node = node.flag("--allow-transfer", "127.0.0.1/32");
    node.start();
    let (web, list) = (free_address(), scene.path("hosts"));
    std::fs::write(&list, "0.0.0.0 www.corp.example\n").expect("it is ours");
    let _server = web_server(&scene, web);
    let added = node.ctl(&["blocklist", "add", "paid", &format!("http://ann:{PASSWORD}@{web}/hosts")]);
    assert!(added.status.success() && added.stderr.is_empty(), "{added:?}");
    let shown = format!("http://ann:…@{web}/hosts");
    until("the list to be read", || node.told(&["blocklist", "list"]).contains(&format!("paid      1  {shown}")));

    let port = node.dns.port().to_string();
    let ask =
        |from: &str, options: &[&str]| said(&run("dig", &[&["@127.0.0.1", "-p", &port, "-b", from], options].concat()));
    for options in [&["paid.rpz-list.rpz", "TXT"][..], &["+tcp", "rpz", "SOA"], &["paid.list", "SOA"], &["rpz", "AXFR"]]
    {
        let (stranger, secondary) = (ask("127.0.0.2", options), ask("127.0.0.1", options));
        assert!(stranger.contains("REFUSED") || stranger.contains("Transfer failed"), "{stranger}");
        assert!(!secondary.contains("REFUSED") && !secondary.contains("failed"), "{secondary}");
        assert!(!secondary.contains(PASSWORD), "{secondary}");
    }

    let token = format!("Authorization: Bearer {}", node.told(&["token", "add", "reader", "--scope", "read"]).trim());
    for path in [
        "zones/catalog.grapevine.invalid/show",
        "zones/rpz/show",
        "zones/rpz/log",
        "zones/rpz/blame",
        "zones/paid.list/log",
        "explain/paid.rpz-list.rpz?type=TXT",
    ] {
        let path = format!("/v1/{path}");
        assert_eq!(curl(&at, &path, &[]).0, "401", "{path}");
        let (status, body) = curl(&at, &path, &["-H", &token]);
        assert!(status == "200" && !body.contains(PASSWORD), "{path}: {body}");
    }
    let changes = |options: &[&str]| curl(&at, "/v1/changes?limit=100", options).1;
    assert!(
        changes(&["-H", &token]).contains("blocklist paid") && !changes(&[]).contains("blocklist paid"),
        "{}",
        changes(&[])
    );
    let rows = curl(&at, "/v1/tables/blocklist", &["-H", &token]).1;
    assert!(rows.contains(&shown) && curl(&at, "/v1/tables/token", &["-H", &token]).0 == "403", "{rows}");
    until("the zone's file", || node.file("rpz").exists());
    let backup = curl(&at, "/api/v1/servers/localhost/search-data?q=*ann*", &[]).1;
    for text in [node.log(), node.read_file("rpz"), node.told(&["zone", "log", "rpz"]), backup] {
        assert!(!text.contains(PASSWORD), "{text}");
    }
    node.terminate();
}

#[test]
fn without_a_key_a_url_stays_and_the_command_says_so() {
    let scene = Scene::new();
    let mut node = scene.node("n1");
    node.key = None;
    node.start();
    let url = format!("http://ann:{PASSWORD}@{}/hosts", free_address());
    let added = said(&node.ctl(&["blocklist", "add", "paid", &url]));
    assert!(added.contains("this cluster has no key") && !added.contains(PASSWORD), "{added}");
    node.terminate();
}

#[test]
fn a_list_that_is_no_file_any_more_is_named_and_others_are_read() {
    let scene = Scene::new();
    let mut node = scene.node("n1");
    node.start();
    let (ads, pipe) = (scene.path("ads"), scene.path("pipe"));
    std::fs::write(&ads, "||www.corp.example^\n").expect("it is ours");
    assert!(run("mkfifo", &[text(&pipe)]).status.success());
    let refused = node.ctl(&["blocklist", "add", "pipe", text(&pipe)]);
    assert!(refused.status.code() == Some(2) && said(&refused).contains("is not a file"), "{refused:?}");
    let replaced = scene.path("replaced");
    std::fs::write(&replaced, "other.example\n").expect("it is ours");
    node.told(&["blocklist", "add", "ads", text(&ads)]);
    node.told(&["blocklist", "add", "pipe", text(&replaced)]);
    std::fs::rename(&pipe, &replaced).expect("it is ours");
    node.ctl(&["blocklist", "refresh"]);
    until("the problem to be named", || {
        let lists = node.told(&["blocklist", "list"]).split_whitespace().collect::<Vec<_>>().join(" ");
        lists.contains("no program writes into it") && lists.contains("ads 1 file://")
    });
    node.terminate();
}

#[test]
fn a_list_disables_a_rule_of_another_one_while_it_is_subscribed() {
    let scene = Scene::new();
    let upstream = {
        let mut node = scene.node("upstream").flag("--cluster", "upstream");
        node.save("corp.example", &outside_zone());
        node.start();
        node
    };
    let mut node = scene.node("n1").flag("--upstream", upstream.dns);
    node.start();
    let port = node.dns.port().to_string();
    let is_blocked = |name: &str| said(&run("dig", &["@127.0.0.1", "-p", &port, name])).contains("(Blocked)");

    let (rules, corrections) = (scene.path("rules"), scene.path("corrections"));
    std::fs::write(&rules, "||www.corp.example^\n").expect("it is ours");
    std::fs::write(&corrections, "||www.corp.example^$badfilter\n").expect("it is ours");
    node.told(&["blocklist", "add", "ads", text(&rules)]);
    until("the name to be blocked", || is_blocked("www.corp.example"));
    node.told(&["blocklist", "add", "corrections", text(&corrections)]);
    until("the rule to be disabled", || !is_blocked("www.corp.example"));
    node.told(&["blocklist", "remove", "corrections"]);
    until("the rule to count again", || is_blocked("www.corp.example"));
}
