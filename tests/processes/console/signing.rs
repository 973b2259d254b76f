//! The DNSSEC section of a zone, where the node cannot query the parent zone.

use crate::faults::clocks::library;
use crate::support::harness::*;

use super::wording::assert_worded;
use super::{answer, cluster_with_pages, logged_in, visit};

#[test]
fn a_rollover_is_finished_and_the_signatures_are_removed() {
    let mut cluster = cluster_with_pages(2);
    // A resolver knows without any upstream that `test` has no DS records.
    cluster.nodes[0].save("corp.example", &outside_zone());
    let browser = logged_in(&cluster.nodes[0], "admin", "zones/corp.example.");
    browser.press("Sign zone");
    browser.await_text("DNSSEC", "Give the DS records to the parent zone");
    cluster.nodes[1].kill();
    browser.press("Remove… node2");
    browser.press("Remove node");
    browser.await_no_text("DNSSEC", "node2");

    let node = &mut cluster.nodes[0];
    let keys = |node: &Node| answer(node, "corp.example DNSKEY").lines().count();
    // A node also measures the waiting times by its monotonic clock, so both clocks advance.
    let clock = node.home.join("clock");
    std::fs::write(&clock, "+0\n").expect("a file");
    node.terminate();
    let (library, file) = (format!("LD_PRELOAD={}", library()), format!("FAKETIME_TIMESTAMP_FILE={}", text(&clock)));
    node.wrapper = ["env", &library, &file, "FAKETIME_NO_CACHE=1", PROGRAM].map(str::to_owned).to_vec();
    node.start();
    let mut hours = 0;
    let mut await_step = |node: &Node, step: &str| {
        wait_for(step, || {
            hours += 1;
            std::fs::write(&clock, format!("+{hours}h\n")).expect("a file");
            let report = node.told(&["dnssec", "list", "--json"]);
            if report.contains(step) { Ok(()) } else { Err(report) }
        });
    };
    await_step(node, "check_ds");
    browser.press("Roll over key…");
    browser.press("Roll over key");
    browser.await_text("toast", "Started a key rollover");
    await_step(node, "finish_rollover");
    assert_eq!(keys(node), 2);

    visit(&browser, "zones", "corp.example");
    browser.click("link", "corp.example");
    browser.press("Finish rollover…");
    assert_worded(&browser);
    browser.press("Finish rollover");
    until("one key", || keys(node) == 1);
    browser.press("Turn off…");
    browser.press("Turn off");
    browser.press("Continue anyway");
    browser.press("Keep signing");
    until("the next step", || !node.told(&["dnssec", "list", "--json"]).contains("confirm_end"));
    browser.press("Turn off…");
    browser.press("Turn off");
    browser.press("Continue anyway");
    browser.press("Remove signatures…");
    assert_worded(&browser);
    browser.press("Remove signatures");
    until("no key", || keys(node) == 0);
}

#[test]
fn each_step_has_a_sentence_of_its_own() {
    let cluster = cluster_with_pages(1);
    let browser = logged_in(&cluster.nodes[0], "admin", "dashboard");
    let texts = browser.script(
        r#"return Promise.all([fetch("/v1/openapi.json").then(it => it.json()), import("/console/signing.js")]).then(([api, { stepText }]) =>
            api.components.schemas.SigningStep.oneOf.map(({ properties: { kind } }) => {
                const text = stepText({ step: { kind: kind.const ?? kind.enum[0], wait_s: 7200 }, next_s: 2e9, parent: [], keys: [] });
                document.body.append(text);
                return text;
            }))"#,
    );
    let mut texts: Vec<String> = serde_json::from_value(texts).expect("texts");
    assert_worded(&browser);
    let count = texts.len();
    texts.sort();
    texts.dedup();
    assert!(count > 10 && texts.len() == count, "{texts:?}");
}
