//! The controls for lists, groups, schedules and pauses do what they say, as DNS queries show.

use crate::operation::http::curl;
use crate::resolver::filters::hour_in;
use crate::support::browser::ENTER;
use crate::support::harness::*;

use super::{cluster_with_pages, is_blocked, logged_in, page_of, undo, visit};

/// Clients in the groups `kids` and `teens`, and in none.
const KID: &str = "127.0.0.17";
const TEEN: &str = "127.0.0.18";
const OTHER: &str = "127.0.0.19";

/// Writes a list with one name, and returns its path.
fn list_file(scene: &Scene, directory: &str, name: &str) -> String {
    std::fs::create_dir_all(scene.path(directory)).expect("the directory is ours");
    let path = scene.path(directory).join("hosts.txt");
    std::fs::write(&path, format!("0.0.0.0 {name}\n")).expect("the directory is ours");
    text(&path).to_owned()
}

#[test]
fn a_list_keeps_its_purpose_and_its_schedule_when_it_gets_another_group() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    node.told(&["group", "add", "kids", KID]);
    node.told(&["group", "add", "teens", TEEN]);
    let [school, game] = ["school.example", "game.example"].map(|name| list_file(&cluster.scene, name, name));
    node.told(&["blocklist", "add", "ads", &school]);
    node.told(&["blocklist", "add", "good", &school, "--allow", "--group", "kids"]);
    let (later, end) = (hour_in(6), hour_in(8));
    node.told(&["blocklist", "add", "games", &game, "--group", "kids", "--from", &later, "--to", &end]);
    until("the lists", || is_blocked(node, TEEN, "school.example") && !is_blocked(node, KID, "school.example"));
    until("the list with the schedule", || node.zone("games.list").is_some());

    // An editor may not name a local file, but may say whom an existing list is for.
    let browser = logged_in(node, "edit", "blocking");
    browser.await_text("Blocklists", "Allowlist");
    let flip = |list: &str, group: &str, row: &str| {
        browser.press(&format!("Edit {list}"));
        browser.click("switch", group);
        browser.press("Save");
        browser.await_text("Blocklists", row);
    };
    flip("games", "teens", "kids, teens");
    flip("good", "teens", "kids, teens");
    until("the allow list to count for teens", || !is_blocked(node, TEEN, "school.example"));
    assert!(!is_blocked(node, KID, "school.example") && is_blocked(node, OTHER, "school.example"));
    assert!(!is_blocked(node, TEEN, "game.example") && !is_blocked(node, KID, "game.example"), "it is not time yet");
    // Six hours east of UTC, the schedule has begun.
    node.told(&["settings", "set", "resolver.time-zone", "Etc/GMT-6"]);
    until("the schedule to count", || is_blocked(node, TEEN, "game.example") && is_blocked(node, KID, "game.example"));

    flip("games", "kids", "\tteens");
    until("the list to leave the group", || !is_blocked(node, KID, "game.example"));
    flip("games", "teens", &format!("All clients\n{later}"));
    until("the list to count for everybody", || is_blocked(node, OTHER, "game.example"));
    flip("games", "kids", "\tkids\n");
    until("the list to leave the others", || !is_blocked(node, OTHER, "game.example"));
    assert!(is_blocked(node, KID, "game.example"));
}

#[test]
fn a_new_list_or_group_does_not_replace_one_with_the_same_name() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    node.told(&["group", "add", "kids", KID]);
    node.told(&["block", "game.example", "--group", "kids"]);
    let browser = logged_in(node, "admin", "blocking");
    browser.await_text("main", "game.example");
    for name in ["one.example", "two.example"] {
        until("an empty field", || browser.value("URL") == "");
        browser.fill("URL", &format!("file://{}{}{ENTER}", node.name, list_file(&cluster.scene, name, name)));
        until("the list", || is_blocked(node, OTHER, name));
    }
    assert!(is_blocked(node, OTHER, "one.example"), "the first list stays");

    browser.press("Edit hosts");
    let third = format!("file://{}{}", node.name, list_file(&cluster.scene, "three", "three.example"));
    browser.await_text("dialog", "List hosts");
    browser.submit(&[("URL", &third)], "Save");
    until("the other URL", || is_blocked(node, OTHER, "three.example") && !is_blocked(node, OTHER, "one.example"));

    browser.click("link", "main > Clients");
    browser.press("Add group");
    browser.submit(&[("Name", "Kids"), ("Clients", TEEN)], "Save");
    browser.await_text("dialog", "already exists");
    assert!(is_blocked(node, KID, "game.example") && !is_blocked(node, TEEN, "game.example"));
}

#[test]
fn allowing_a_name_for_a_device_does_not_put_it_into_a_group_of_the_same_name() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    node.told(&["settings", "set", "queries.keep", "1d"]);
    node.told(&["group", "add", "kids", KID]);
    node.told(&["device", "set", OTHER, "kids"]);
    node.told(&["block", "ads.example"]);
    assert!(is_blocked(node, OTHER, "ads.example"));
    let browser = logged_in(node, "admin", &format!("queries?client={OTHER}"));
    browser.press("Allow for device");
    until("the name to be allowed", || !is_blocked(node, OTHER, "ads.example"));
    assert!(is_blocked(node, KID, "ads.example"));
}

#[test]
fn a_device_rule_is_listed_and_can_be_removed() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    [KID, TEEN].into_iter().for_each(|device| drop(node.told(&["block", "--device", device, "game.example"])));
    let browser = logged_in(node, "admin", "blocking");
    browser.press(&format!("Remove game.example for device {KID}"));
    until("the rule to end", || !is_blocked(node, KID, "game.example"));
    assert!(is_blocked(node, TEEN, "game.example"));
}

#[test]
fn a_schedule_shows_its_time_zone_and_needs_a_start_and_an_end() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let browser = logged_in(node, "admin", "dashboard");
    browser.set_time_zone("Asia/Tokyo");
    browser.click("link", "Blocking");
    browser.press("Schedule");
    browser.await_text("main", "Schedules use the time zone UTC.\nThis browser uses Asia/Tokyo.");

    // These hours include the present time in Tokyo, which is at UTC+9.
    let (from, to) = (hour_in(8), hour_in(11));
    browser.fill("Domain", "game.example");
    browser.fill("From", &format!("{from}{ENTER}"));
    browser.await_text("Add rule", "needs a start and an end");
    assert!(!is_blocked(node, OTHER, "game.example"));
    browser.fill("To", &format!("{to}{ENTER}"));
    browser.await_text("main", &format!("{from} to {to}"));
    assert!(!is_blocked(node, OTHER, "game.example"));
    browser.press("Use Asia/Tokyo");
    browser.await_text("main", "the time zone Asia/Tokyo");
    until("the schedule to count", || is_blocked(node, OTHER, "game.example"));

    let token = format!("Authorization: Bearer {}", node.told(&["token", "add", "ci", "--scope", "edit"]).trim());
    for (hours, reason) in [(r#"{"from": "20:00"}"#, "`to`"), (r#"{"from": "", "to": "7:00"}"#, "a start and an end")] {
        let body = format!(r#"{{"names": ["api.example"], "hours": {hours}}}"#);
        let (status, answer) = curl(&page_of(node), "v1/zones/rpz/block", &["-H", &token, "-d", &body]);
        assert!(status == "400" && answer.contains(reason), "{status} {answer}");
    }
}

#[test]
fn removing_a_rule_keeps_the_other_schedules_of_its_name() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let [start, end, later] = [23, 2, 4].map(hour_in);
    node.told(&["block", "game.example"]);
    node.told(&["block", "game.example", "--from", &start, "--to", &end]);
    node.told(&["block", "game.example", "--from", &end, "--to", &later, "--days", "mon,wed"]);
    node.told(&["allow", "school.example"]);
    let browser = logged_in(node, "edit", "blocking");
    browser.await_text("Custom rules", "school.example");
    let remove = |hours: &str| {
        browser.press(&format!("Remove game.example for all clients{hours}"));
        browser.press("Dismiss");
        is_blocked(node, OTHER, "www.game.example")
    };
    assert!(remove(&format!(", {end} to {later} on Mon, Wed")));
    assert!(remove(""));
    assert!(!remove(&format!(", {start} to {end}")));
}

#[test]
fn each_pause_is_shown_and_can_be_ended() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    node.told(&["group", "add", "kids", KID]);
    node.told(&["block", "ads.example"]);
    let browser = logged_in(node, "edit", "dashboard");
    let blocked = || [KID, OTHER].map(|client| is_blocked(node, client, "ads.example"));
    for page in ["dashboard", "blocking"] {
        visit(&browser, page, "Pause");
        node.told(&["pause", "1h", "--group", "kids"]);
        browser.click("switch", "Blocking");
        browser.press("For 10 minutes");
        browser.click("switch", "Also pause the groups: kids");
        browser.press("Pause blocking");
        browser.await_text("main", "Blocking is paused for all clients\nIt resumes in 10 min");
        browser.await_text("main", "Blocking is paused for group kids");
        assert_eq!(blocked(), [false, false]);
        browser.click("switch", "Blocking");
        browser.await_no_text("main", "paused for all clients");
        assert_eq!(blocked(), [false, true]);
        browser.press("Resume for group kids");
        browser.await_no_text("main", "is paused");
        assert_eq!(blocked(), [true, true]);
    }
    browser.press("Pause");
    browser.press("For 1 hour");
    browser.await_text("dialog", "also ends bedtime");
    browser.press("Pause blocking");
    browser.await_text("main", "Blocking is paused for clients without a group");
    assert_eq!(blocked(), [true, false]);
    browser.click("switch", "Blocking");
    until("the end of the pause", || blocked() == [true, true]);
}

#[test]
fn undo_restores_a_removed_list_and_a_removed_group_in_the_view_and_in_the_answers() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    node.told(&["group", "add", "kids", KID]);
    node.told(&["block", "game.example", "--group", "kids"]);
    node.told(&["blocklist", "add", "ads", &list_file(&cluster.scene, "ads", "ads.example")]);
    until("the list", || is_blocked(node, KID, "ads.example"));
    let browser = logged_in(node, "admin", "blocking");
    for (page, section, row, name) in
        [("blocking", "Blocklists", "ads", "ads.example"), ("clients", "Groups", "kids", "game.example")]
    {
        visit(&browser, page, row);
        browser.press(&format!("Remove {row}"));
        browser.await_no_text(section, row);
        undo(&browser, "the removal", || !is_blocked(node, KID, name));
        browser.await_text(section, row);
    }
}
