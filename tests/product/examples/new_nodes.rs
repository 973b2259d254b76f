//! A node that joins later, restarts or takes over a job knows what the other nodes know.

use std::time::Duration;

use grapevine_control::cli::Exit;
use serde_json::json;

use super::fixture::*;
use crate::world::Node;

const LIST: &str = "http://lists.example/ads";

impl Cluster {
    fn add_node(&mut self) -> Node {
        let node = self.scene.node("late");
        node.start();
        self.nodes.push(node.clone());
        self.await_equal();
        node
    }

    fn serve_list(&self, rules: usize) {
        let text = String::from_iter((0..rules).map(|number| format!("ads{number}.example\n")));
        self.scene.world.outside().lists.insert(LIST.to_owned(), text);
    }
}

#[test]
fn a_retry_has_no_effect_at_a_new_node_also_after_its_restart() {
    let mut cluster = Cluster::start(1);
    let first = "record set example.test app A 192.0.2.11 --request-id deploy-17";
    cluster.nodes[0].run_all(&format!("{first}\nrecord set example.test app A 192.0.2.12"));
    // This one is too large to be sent with the state.
    let lines = String::from_iter((0..2000).map(|number| format!("add host{number} A 192.0.2.1\n")));
    let bulk = json!({ "lines": lines, "request": "bulk" }).to_string();
    assert_eq!(cluster.nodes[0].control("POST", "/v1/zones/example.test./records", &bulk).status, 200);
    cluster.nodes[0].run("record remove example.test host0");
    let late = cluster.add_node();
    for _ in 0..2 {
        assert_eq!(late.control("POST", "/v1/zones/example.test./records", &bulk).status, 200);
        assert_eq!(late.lookup("host0.example.test.", "A"), [""; 0]);
        late.run(&format!("{first} --wait all"));
        assert!(cluster.running().all(|node| node.lookup("app.example.test.", "A") == ["192.0.2.12"]));
        assert_eq!(late.ctl(&Vec::from_iter(first.replace(".11", ".13").split(' '))).exit, Exit::Refused);
        late.kill();
        late.start();
        cluster.await_equal();
    }
}

#[test]
fn a_new_node_shows_old_changes_with_the_time_at_which_they_were_made() {
    let mut cluster = Cluster::start(1);
    cluster.nodes[0].run("settings set dns.rotate true");
    let time = |node: &Node| {
        let changes = node.run("change list");
        changes
            .lines()
            .find(|line| line.contains("dns.rotate"))
            .and_then(|line| Some(line.split_whitespace().nth(1)?.to_owned()))
    };
    cluster.scene.world.run_for(Duration::from_mins(2));
    let late = cluster.add_node();
    assert!(time(&late).is_some() && time(&late) == time(&cluster.nodes[0]));
}

#[test]
fn a_new_node_refuses_an_expected_serial_only_if_an_edit_has_followed_it() {
    let mut cluster = Cluster::start_each(1, |_| forwarding());
    cluster.scene.world.outside().records = vec!["cdn.example.net. 86400 A 203.0.113.5".to_owned()];
    let before = cluster.nodes[0].serial(ORIGIN).expect("a serial");
    cluster.nodes[0].run("record add example.test app ALIAS cdn.example.net.");
    cluster.await_answer("app.example.test.", "A", &["203.0.113.5"]);
    let late = cluster.add_node();
    let edit =
        |serial: u32| late.ctl(&["record", "add", ORIGIN, "x", "TXT", "y", "--expect", &serial.to_string()]).is_ok();
    assert_eq!([edit(before), edit(before + 1), edit(before + 1)], [false, true, false]);
}

#[test]
fn the_next_owner_of_a_list_knows_its_last_download_and_accepts_no_shrunk_one() {
    for stopped in 0..2 {
        let cluster = Cluster::start(2);
        cluster.serve_list(2001);
        for line in [&format!("blocklist add ads {LIST}"), "blocklist refresh ads"] {
            let now_ms = cluster.scene.world.unix_time().as_millis() as u64;
            cluster.nodes[0].run(line);
            until("the download", || cluster.nodes[0].get("/v1/blocklists")[0]["read_ms"].as_u64() >= Some(now_ms));
        }
        cluster.await_equal();
        cluster.serve_list(1);
        cluster.nodes[stopped].terminate();
        let node = &cluster.nodes[1 - stopped];
        node.kill();
        node.start();
        let state = wait_for("a refused download", || {
            let state = node.get("/v1/blocklists")[0].clone();
            if state["problem"].is_string() { Ok(state) } else { Err(state) }
        });
        assert!(state["read_ms"].is_u64(), "{state}");
        assert!(node.zone("ads.list").is_some_and(|zone| zone["records"].as_u64() > Some(2000)));
        node.run("blocklist refresh ads");
        until("the shrunk list", || node.zone("ads.list").is_some_and(|zone| zone["records"].as_u64() < Some(10)));
    }
}

#[test]
fn a_renewed_lease_ends_at_its_time_although_its_node_is_down() {
    let cluster = Cluster::start_each(2, |_| forwarding());
    let (world, [first, reader]) = (&cluster.scene.world, &cluster.nodes[..]) else { unreachable!() };
    first.run("settings set devices.domain home.arpa");
    let (now_s, is_named) =
        (world.unix_time().as_secs(), || !first.ask(CLIENT, "tv.home.arpa", "A").data("A").is_empty());
    for end_s in [30, 200] {
        reader.save("leases", &format!("{} 00:00:5e:00:53:01 10.0.0.31 tv *\n", now_s + end_s));
        world.run_for(Duration::from_secs(5));
    }
    reader.kill();
    world.run_for(Duration::from_mins(3));
    assert!(is_named());
    wait_within(Duration::from_secs(15), "the end of the name", || if is_named() { Err(()) } else { Ok(()) });
}
