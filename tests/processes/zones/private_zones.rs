//! Private zones on real nodes: with `dig` and `nsupdate`, and after the loss of a store.

use std::fs;
use std::net::UdpSocket;
use std::os::unix::fs::symlink;
use std::time::Duration;

use hickory_server::proto::op::Message;

use super::views::clients::{INSIDE, OUTSIDE, command, expect};
use crate::support::client::dig;
use crate::support::harness::*;

const PROTECT: &str = "access add 127.1.0.0/16 query example.test\nzone set example.test private";

#[track_caller]
fn assert_refused(node: &Node, client: &str) {
    for transport in ["+notcp", "+tcp"] {
        let response = dig(node.dns, &["-b", client, transport, "www.example.test"]);
        assert!(response.contains("status: REFUSED") && !response.contains("192.0.2.80"), "{response}");
    }
}

#[test]
fn a_zone_stays_private_without_its_store_and_after_the_restore_of_an_older_backup() {
    let scene = Scene::new();
    let mut node = scene.node("one");
    // A file that two zones share is never written, so it has no marker.
    node.save("other.test", &ZONE.replace("$ORIGIN example.test.\n", ""));
    symlink("other.test.zone", node.file(ORIGIN)).expect("the directory is ours");
    node.start();
    expect(node.dns, OUTSIDE, "www.example.test", "192.0.2.80");
    let backup = scene.path("backup");
    // The backup has a row that says "public".
    command(&node, "zone set example.test private\nzone set example.test public");
    command(&node, &format!("backup {}\n{PROTECT}", text(&backup)));
    expect(node.dns, INSIDE, "www.example.test", "192.0.2.80");
    until("the record", || fs::read_to_string(node.data.join("peers")).is_ok_and(|it| it.contains("private")));
    for is_restored in [false, true] {
        node.kill();
        fs::remove_dir_all(&node.data).expect("the directory is ours");
        if is_restored {
            let restored = run(PROGRAM, &["restore", text(&backup), "--data", text(&node.data)]);
            assert!(restored.status.success(), "{}", said(&restored));
        }
        node.start();
        expect(node.dns, OUTSIDE, "www.other.test", "192.0.2.80");
        [INSIDE, OUTSIDE].into_iter().for_each(|client| assert_refused(&node, client));
        command(&node, "access add 127.1.0.0/16 query example.test");
        expect(node.dns, INSIDE, "www.example.test", "192.0.2.80");
    }
    command(&node, "zone set example.test public");
    node.kill();
    node.start();
    expect(node.dns, OUTSIDE, "www.example.test", "192.0.2.80");
}

#[test]
fn a_key_allows_queries_and_nsupdate_finds_the_zone_with_its_key() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let keys = command(&node, &format!("tsig add dhcp\ntsig add audit\n{PROTECT}"));
    let key = |name| keys.split_whitespace().find(|it| it.starts_with(&format!("hmac-sha256:{name}"))).expect("a key");
    command(&node, "access add dhcp update example.test\naccess add audit query example.test");
    let (script, server) = (scene.path("update"), format!("server {} {}", node.dns.ip(), node.dns.port()));
    fs::write(&script, format!("{server}\nlocal {OUTSIDE}\nupdate add pc.example.test 60 A 10.0.0.7\nsend\n"))
        .expect("the directory is ours");
    let updated = run("nsupdate", &["-y", key("dhcp"), text(&script)]);
    assert!(updated.status.success(), "{}", said(&updated));
    expect(node.dns, OUTSIDE, &format!("-y {} pc.example.test", key("audit")), "10.0.0.7");
    expect(node.dns, OUTSIDE, &format!("-y {} pc.example.test", key("dhcp")), "");
    assert_refused(&node, OUTSIDE);

    // Prerequisites tell nothing about the names that the key may not update.
    command(&node, "access remove dhcp update example.test\naccess add dhcp update example.test pc.example.test");
    let outcomes = ["yxdomain pc.", "yxdomain www.", "yxdomain absent.", "yxrrset ", "nxrrset "].map(|test| {
        let rtype = match test {
            "yxrrset " => "NS",
            "nxrrset " => "SOA",
            _ => "",
        };
        let update = format!("prereq {test}example.test {rtype}\nupdate add pc.example.test 60 A 10.0.0.7");
        fs::write(&script, format!("{server}\nlocal {OUTSIDE}\n{update}\nsend\n")).expect("the directory is ours");
        said(&run("nsupdate", &["-y", key("dhcp"), text(&script)])).contains("REFUSED")
    });
    assert_eq!(outcomes, [false, true, true, true, false]);
}

#[test]
fn a_local_user_transfers_a_private_zone_only_if_the_setting_or_a_rule_says_so() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let gets_soa = || {
        ["AXFR", "IXFR=1 +notcp", "SOA"].map(|query| {
            let line = format!("@{} -p {} +noall +answer example.test {query}", node.dns.ip(), node.dns.port());
            said(&run("dig", &Vec::from_iter(line.split(' ')))).contains("SOA")
        })
    };
    assert_eq!(gets_soa(), [true; 3]);
    command(&node, "zone set example.test private");
    assert_eq!(gets_soa(), [false; 3]);
    command(&node, "access add 127.0.0.1 transfer example.test");
    assert_eq!(gets_soa(), [true; 3]);
    command(&node, "access remove 127.0.0.1 transfer example.test\nsettings add dns.allow-transfer 192.0.2.7");
    assert_eq!(gets_soa(), [false; 3]);
    command(&node, "settings add dns.allow-transfer 127.0.0.1");
    until("the setting", || gets_soa() == [true; 3]);
}

#[test]
fn secondaries_are_notified_only_of_the_zones_that_they_may_know() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let [edge, provider] = ["127.7.0.1:0", "127.8.0.1:0"].map(|it| UdpSocket::bind(it).expect("a free port"));
    let [at_edge, at_provider] = [&edge, &provider].map(|it| it.local_addr().expect("it is bound"));
    let setup = format!(
        "settings set dns.allow-transfer 127.0.0.1 --yes
         zone add secret.test --private
         zone add other.test
         zone publish edge example.test --notify {at_edge}
         settings add dns.also-notify {at_provider}
         record add secret.test a TXT x
         record add other.test a TXT x
         record add example.test a TXT x"
    );
    command(&node, &setup);
    for (socket, hidden) in [(edge, &["secret.test.", "other.test."][..]), (provider, &["secret.test."])] {
        socket.set_read_timeout(Some(Duration::from_secs(45))).expect("a timeout");
        // An unanswered message is repeated. By then, the first ones about the earlier edits have been sent.
        let (mut count, mut bytes) = (0, [0; 1500]);
        while count < 2 {
            let length = socket.recv(&mut bytes).expect("a NOTIFY");
            let zone = Message::from_vec(&bytes[..length]).expect("a message").queries[0].name().to_string();
            assert!(!hidden.contains(&zone.as_str()), "{zone}");
            count += usize::from(zone == "example.test.");
        }
    }
}

#[test]
fn the_status_lists_a_declared_file_that_loses_the_line_of_its_private_zone() {
    let scene = Scene::new();
    let directory = scene.path("git");
    let file = directory.join(format!("{ORIGIN}.zone"));
    fs::create_dir(&directory).expect("the directory is ours");
    fs::write(&file, format!("; grapevine: [private]\n{ZONE}")).expect("the directory is ours");
    let mut node = scene.node("one").flag("--declared", directory.display());
    node.start();
    until("a healthy node", || node.ctl(&["status", "--check"]).status.success());
    assert_refused(&node, OUTSIDE);
    fs::write(&file, ZONE).expect("the directory is ours");
    until("the drift", || node.status().to_string().contains("begin the file with"));
    assert_refused(&node, OUTSIDE);
}
