//! The configuration that earlier releases stored, in all its forms, opened with the present program. See `tests/releases/README.md`.

use std::fs;

use serde_json::Value;

use super::archives::{Release, differences, json, list};
use crate::support::client::dig;
use crate::support::harness::*;

/// Each of them has upgraded the data of the one before it, and added to it.
const RELEASES: [&str; 4] = ["15a9dde", "135870b", "e8373fd", "e1460754"];

/// The zones that have old forms of the configuration as records.
const CONVERTED: [&str; 2] = ["rpz.", "imported."];

/// The response code and the addresses that a client gets for a name.
fn answer(node: &Node, client: &str, name: &str) -> String {
    let output = dig(node.dns, &["+rec", "-b", client, name, "A", "+noall", "+comments", "+answer"]);
    let code = output.split_once("status: ").and_then(|(_, rest)| rest.split(',').next());
    let addresses = output.lines().filter_map(|line| line.split_once("\tA\t").map(|(_, address)| address));
    Vec::from_iter([client, name].into_iter().chain(code).chain(addresses)).join(" ")
}

/// The status code of a request with a token.
fn status_with(http: &str, token: &str) -> String {
    let (header, url) = (format!("Authorization: Bearer {token}"), format!("http://{http}/v1/zones"));
    said(&run("curl", &["-s", "-o", "/dev/null", "-w", "%{http_code}", "-H", &header, &url])).trim().to_owned()
}

/// The newest entries of `now` are left out, because they are those of the conversion and of the restore.
fn history_differences(place: &str, now: &Value, before: &Value) -> Vec<String> {
    differences(place, &list(now)[list(now).len().saturating_sub(list(before).len())..].into(), before)
}

/// Compares the answers, the listings, the history and the validity of tokens with those of the old program.
fn assert_whole(release: &Release, node: &Node, http: &str) {
    let mut found = Vec::new();
    for before in release.said("answers").lines() {
        let [client, name, ..] = Vec::from_iter(before.split(' '))[..] else { panic!("{before}") };
        let now = answer(node, client, name);
        found.extend((now != before).then(|| format!("{before} is {now} now")));
    }
    for line in release.said("tokens").lines() {
        let [status, token, name] = Vec::from_iter(line.split(' '))[..] else { panic!("{line}") };
        let now = status_with(http, token);
        found.extend((now != status).then(|| format!("the token {name} gets {now} instead of {status}")));
    }
    for file in fs::read_dir(release.home.join("said")).expect("it is in the archive") {
        let file = file.expect("an entry").file_name().into_string().expect("a name");
        let Some(subject) = file.strip_prefix("list.").filter(|subject| *subject != "change") else { continue };
        let before = release.said_json(&file);
        let listed = |all: &Value| match subject {
            // Releases add settings, the conversion adds local names, and a restore raises the serials in views.
            "settings" => list(&all["settings"]).iter().filter(|it| it["change"].is_object()).cloned().collect(),
            "local" => {
                list(&all["records"]).iter().filter(|it| list(&before["records"]).contains(it)).cloned().collect()
            }
            "view" => {
                list(&all["views"]).iter().flat_map(|it| ["name", "networks"].map(|field| it[field].clone())).collect()
            }
            _ => all.clone(),
        };
        found.extend(differences(subject, &listed(&json(node, &[subject, "list"])), &listed(&before)));
    }
    if release.home.join("said/list.change").exists() {
        let now = json(node, &["change", "list", "-n", "1000"]);
        found.extend(history_differences("changes", &now, &release.said_json("list.change")));
    }
    for origin in release.origins() {
        let (now, before) =
            (json(node, &["zone", "log", &origin, "-n", "1000"]), release.said_json(&format!("1.log.{origin}")));
        found.extend(history_differences(&origin, &now["entries"], &before["entries"]));
        let records =
            |text: String| Vec::from_iter(text.lines().filter(|it| !it.contains("; serial")).map(str::to_owned));
        let (now, before) = (node.told(&["zone", "show", &origin]), release.said(&format!("1.show.{origin}")));
        assert!(CONVERTED.contains(&origin.as_str()) || records(now.clone()) == records(before), "{now}");
    }
    assert!(found.is_empty(), "{found:#?}");
}

fn has_old_forms(node: &Node) -> bool {
    node.told(&["zone", "show", "rpz"]).contains("rpz-pause")
}

/// The other member of the cluster is missing, so nothing is converted.
#[test]
fn the_configuration_of_every_release_is_read_whole() {
    for commit in RELEASES {
        let (release, http) = (Release::unpack(commit), free_address().to_string());
        let mut node = release.node("node1").flag("--http", &http);
        node.start();
        until("the node to be ready", || answer(&node, "127.0.0.1", "www.corp1.example").contains("NOERROR"));
        assert_whole(&release, &node, &http);
        assert!(has_old_forms(&node), "{commit}");
    }
}

#[test]
fn the_configuration_in_a_backup_of_every_release_is_converted_whole() {
    for commit in RELEASES {
        let (release, http) = (Release::unpack(commit), free_address().to_string());
        let mut node = release.restored("node1").flag("--http", &http);
        node.start();
        until("the conversion", || !has_old_forms(&node));
        assert_whole(&release, &node, &http);
        // The rows do not depend on the zone any more.
        node.kill();
        node.start();
        let groups = json(&node, &["group", "list"]);
        node.told(&["zone", "remove", "rpz", "--yes"]);
        assert_eq!(json(&node, &["group", "list"]), groups, "{commit}");
        assert!(!node.log().contains("ERROR"), "{}", node.log());
    }
}
