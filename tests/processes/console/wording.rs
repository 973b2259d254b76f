//! The console words changes and problems itself.

use crate::resolver::filters::Registry;
use crate::support::browser::Browser;
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::{add_person, cluster_with_pages, logged_in};

/// Asserts that the page shows no raw timestamp, internal name or command. Folded advice is not shown.
#[track_caller]
pub(super) fn assert_worded(browser: &Browser) {
    let raw = r"/.*(\d{4}-\d\d-\d\dT\d\d|\brpz\b|\.(list|group)\b|\.invalid\b|\.@|=>|grapevine [a-z]+|a decision|undefined|\bnull\b|\[object).*/";
    let found = browser.script(&format!("return document.body.innerText.match({raw})?.[0] ?? ''"));
    assert_eq!(found, "");
}

#[test]
fn each_kind_of_change_has_a_sentence() {
    let cluster = cluster_with_pages(1);
    let node = &cluster.nodes[0];
    let (registry, browser) = (Registry::start(node), logged_in(node, "admin", "changes"));
    add_person(node, "ann", "read");
    for (line, sentence) in [
        ("user set scope ann edit", "gave ann the role Editor"),
        ("user remove ann", "removed the user ann"),
        ("token add ci --scope read", "added the API token ci"),
        ("tsig add xfr", "added the TSIG key xfr"),
        ("access add xfr transfer example.test", "added the access rule xfr transfer example.test"),
        ("settings set resolver.time-zone Europe/Berlin", "set the time zone to Europe/Berlin"),
        ("settings add resolver.private-domains a.example", "added a.example. to the setting resolver.private-domains"),
        ("settings reset resolver.time-zone", "reset the time zone to the default"),
        ("device set 127.0.0.8 tv", "named the device 127.0.0.8 tv"),
        ("group add kids tv", "added the group kids with tv"),
        ("group add kids 127.0.0.9", "added 127.0.0.9 to the group kids"),
        ("block a.example", "blocked a.example for everybody"),
        (
            "block b.example --group kids --from 20:00 --to 07:00 --days weekdays",
            "for kids from 20:00 to 07:00 on weekdays",
        ),
        ("allow a.example --device tv", "allowed a.example for tv"),
        ("unblock a.example", "removed the rule about a.example for everybody"),
        ("pause 10m --group kids", "paused blocking for kids until"),
        ("pause --end --group kids", "ended the pause for kids"),
        (&format!("blocklist add ads {}/ads.txt", registry.url), "added the list ads for everybody"),
        ("blocklist refresh ads", "refreshed the list ads"),
        ("blocklist disable ads", "disabled the list ads"),
        ("blocklist remove ads", "removed the list ads"),
        ("filter add tiktok --group kids", "turned on the filter TikTok for kids"),
        ("filter remove tiktok --group kids", "turned off the filter TikTok for kids"),
        ("group remove kids", "removed the group kids"),
        ("local add nas.lan A 10.0.0.9", "added the local name nas.lan A 10.0.0.9"),
        ("local domain add lan", "added the local domain rule for lan"),
        ("view add inside 10.0.0.0/8", "added the view inside"),
        ("zone catalog cat.test", "added the catalog zone cat.test"),
        ("zone mirror far.test 127.0.0.1:9", "added the secondary zone far.test"),
        ("zone add new.test", "created new.test"),
        ("zone remove new.test --yes", "deleted new.test"),
    ] {
        command(node, line);
        browser.await_text(".diary", sentence);
        assert_worded(&browser);
    }
    browser.click(".views a >> Zones");
    browser.await_text("main", "example.test");
    assert_worded(&browser);
}

#[test]
fn problems_have_sentences_and_their_buttons_solve_them() {
    let mut cluster = cluster_with_pages(2);
    let browser = logged_in(&cluster.nodes[0], "admin", "now");
    command(
        &cluster.nodes[0],
        &format!(
            "dnssec sign example.test\nzone add lab.example.test\nblocklist add ads http://{}/ads.txt\npause 1h\n\
             settings add dns.also-notify 127.0.0.1:9#xfr",
            free_address()
        ),
    );
    cluster.nodes[1].kill();
    browser.await_text("main", "The list ads cannot be downloaded");
    browser.await_text(".diary", "node2 failed");
    for (problem, remedy) in [
        ("does not delegate lab.example.test", "Add the delegation"),
        ("the TSIG key xfr does not exist", "Create the key"),
        ("node2 has been down since", "Forget node2"),
    ] {
        browser.await_text("main", problem);
        assert_worded(&browser);
        browser.click(&format!("main .note button >> {remedy}"));
        if remedy.starts_with("Forget") {
            browser.click("dialog button.main >> Forget");
        }
        until(remedy, || !browser.shows("main", problem));
    }
    let status = cluster.nodes[0].told(&["status"]);
    assert!(!status.contains("delegate") && !status.contains("xfr") && !status.contains("node2"), "{status}");
}

/// Most problems need faults that take minutes, so this renders one of each kind in the API's schema.
#[test]
fn each_kind_of_problem_has_a_sentence() {
    let cluster = cluster_with_pages(1);
    let browser = logged_in(&cluster.nodes[0], "admin", "now");
    let notes = browser.script(
        r#"return Promise.all([fetch("/v1/openapi.json").then(it => it.json()), import("/console/problems.js")]).then(([api, { problemNote }]) => {
            const example = ([name, it]) => [name, it.const ?? it.enum?.[0] ?? (name.endsWith("_ms") ? Date.now()
                : it.type === "integer" ? 2 : it.type === "array" ? ["ns2"] : it.$ref ? "corp.example." : "sample")];
            const problems = api.components.schemas.Problem.oneOf.map(it => Object.fromEntries(Object.entries(it.properties).map(example)));
            const text = "it failed at 2026-01-01T00:00:00Z; `grapevine status --all` has the details";
            const notes = problems.map((problem, index) => problemNote({ problem, text }, index));
            document.body.append(...notes);
            return notes.map((note, index) => [problems[index].kind, note.innerText]);
        })"#,
    );
    let links = browser
        .script("return [...document.querySelectorAll('body > .note a')].map(it => it.closest('.note').dataset.key)");
    for key in links.as_array().expect("a list").iter().map(word) {
        browser.script("location.hash = 'queries'");
        browser.await_text("h1", "asked");
        browser.click(&format!("body > [data-key='{key}'] a"));
        until(&key, || !browser.shows("h1", "asked") && !browser.shows("#news", "There is no page"));
    }
    let notes: Vec<(String, String)> = serde_json::from_value(notes).expect("pairs");
    assert_worded(&browser);
    // These name a page, and show the node's text without its command.
    let general = notes.iter().filter(|(_, text)| text.contains("it failed")).map(|(kind, _)| kind.as_str());
    assert_eq!(Vec::from_iter(general), ["checks", "views", "local_names", "zones", "devices", "cluster"]);
    assert!(notes.len() > 20 && notes.iter().all(|(_, text)| text.len() > 10), "{notes:?}");
}
