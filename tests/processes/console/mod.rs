//! The console in a real browser: the tasks that people have, who may do them, and the page itself.

mod access;
mod blocking;
mod certificates;
mod checks;
mod cluster;
mod conflicts;
mod controls;
mod coverage;
mod dashboard;
mod frame;
mod groups;
mod journeys;
mod local;
mod outcomes;
mod page;
mod pictures;
mod privacy;
mod queries;
mod revocation;
mod roles;
mod sessions;
mod settings;
mod signing;
mod tasks;
mod views;
mod wording;
mod zones;

use std::io::Write;
use std::process::Stdio;

use crate::support::browser::{Browser, ENTER, TAB};
use crate::support::client::dig;
use crate::support::cluster::Cluster;
use crate::support::harness::*;

/// The password of everybody in these tests.
const PASSWORD: &str = "correct horse";

/// Lets somebody log in.
fn add_person(node: &Node, name: &str, rights: &str) {
    let mut adding = node.command(&["user", "add", name, "--rights", rights]);
    let mut adding = adding.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it starts");
    writeln!(adding.stdin.take().expect("it is piped"), "{PASSWORD}").expect("it reads");
    assert!(adding.wait().expect("it ends").success());
}

/// The address of a node's page.
fn page_of(node: &Node) -> String {
    let flag = node.flags.iter().position(|flag| flag == "--http").expect("it has a page");
    format!("http://{}/", node.flags[flag + 1])
}

/// Nodes with pages, which know no other server: names outside their zones are only blocked.
fn cluster_with_pages(count: usize) -> Cluster {
    Cluster::start_each(count, |_| {
        let flags = ["--http", &free_address().to_string(), "--upstream", &free_address().to_string()];
        flags.map(str::to_owned).to_vec()
    })
}

/// Nodes with pages and without an upstream, whose failure would be the worst problem.
fn healthy_cluster(count: usize) -> Cluster {
    Cluster::start_each(count, |_| vec!["--http".to_owned(), free_address().to_string()])
}

/// Nodes with these flags, and with pages that visitors may read without a login.
fn public_cluster(count: usize, flags: &[&str]) -> Cluster {
    Cluster::start_each(count, |_| {
        ["--http", &free_address().to_string(), "--config", ANONYMOUS]
            .iter()
            .chain(flags)
            .map(ToString::to_string)
            .collect()
    })
}

/// A browser in which a new user with these rights has opened a page.
fn logged_in(node: &Node, rights: &str, page: &str) -> Browser {
    add_person(node, "ops", rights);
    let browser = Browser::start(false);
    browser.open(&format!("{}#{page}", page_of(node)));
    type_password(&browser, "ops");
    until("the first state", || {
        browser.script("return import('/console/api.js').then(({ live }) => !!live.state)") == true
    });
    browser
}

/// Whether a DNS query from this address is blocked. No upstream answers, so other queries fail with SERVFAIL.
fn is_blocked(node: &Node, client: &str, name: &str) -> bool {
    let answer = dig(node.dns, &["+rec", "-b", client, "-q", name]);
    assert!(answer.contains("status: "), "{answer}");
    answer.contains("NXDOMAIN")
}

/// Logs in with the keyboard, once somebody is asked.
fn type_password(browser: &Browser, name: &str) {
    browser.await_text("dialog", "User name");
    browser.keys(&format!("{name}{TAB}{PASSWORD}{ENTER}"));
    until("the end of the login", || browser.script("return document.querySelector('[type=password]')").is_null());
}

/// Undoes the last change. `is_changed` must hold before that, and not afterwards.
#[track_caller]
fn undo(browser: &Browser, what: &str, is_changed: impl Fn() -> bool) {
    until(what, &is_changed);
    browser.press("Undo");
    until("the undo, or a question", || browser.shows("toast", "Undone") || browser.shows("dialog", "Confirmation"));
    if !browser.shows("toast", "Undone") {
        browser.press("Continue anyway");
        browser.await_text("toast", "Undone");
    }
    until(&format!("the undo of {what}"), || !is_changed());
}

/// Keeps the last change, and closes its message, so that the next Undo belongs to the next change.
#[track_caller]
fn keep(browser: &Browser, what: &str, is_changed: impl Fn() -> bool) {
    until(what, is_changed);
    browser.await_text("toast", "Undo");
    browser.press("Dismiss");
}

/// Opens a page by its address, and waits for a text in it.
fn visit(browser: &Browser, page: &str, ready: &str) {
    browser.navigate(|| drop(browser.script(&format!("location.hash = {page:?}"))));
    browser.await_text("main", ready);
}

/// The short answer of `dig`.
fn answer(node: &Node, question: &str) -> String {
    dig(node.dns, &Vec::from_iter(["+rec", "+short"].into_iter().chain(question.split(' ')))).trim().to_owned()
}

/// Waits until the page has one text, and lacks another.
#[track_caller]
fn shows_only(browser: &Browser, shown: &str, hidden: &str) {
    until(&format!("{shown} without {hidden}"), || browser.shows("main", shown) && !browser.shows("main", hidden));
}
