//! The console words changes and problems itself.

use crate::resolver::filters::Registry;
use crate::support::browser::Browser;
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::{add_person, cluster_with_pages, logged_in, visit};

/// Asserts that the page shows no raw timestamp, internal name or command.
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
    let (registry, browser) = (Registry::start(node), logged_in(node, "admin", "history"));
    add_person(node, "ann", "read");
    for (line, sentence) in [
        ("user set scope ann edit", "Changed user ann\nEditor"),
        ("user remove ann", "Removed user ann"),
        ("token add ci --scope read", "Added API token ci"),
        ("tsig add xfr", "Added TSIG key xfr"),
        ("access add xfr transfer example.test", "Added access rule xfr transfer example.test"),
        ("settings set resolver.time-zone Europe/Berlin", "Changed Time zone\nNow Europe/Berlin"),
        ("settings add resolver.private-domains a.example", "Changed resolver.private-domains\nAdded a.example."),
        ("settings reset resolver.time-zone", "Reset Time zone"),
        ("device set 127.0.0.8 tv", "Added device tv\nAdded 127.0.0.8"),
        ("group add kids tv", "Added group kids\nAdded tv"),
        ("group add kids 127.0.0.9", "Changed group kids\nAdded 127.0.0.9"),
        ("block a.example", "Blocked a.example\nAll clients"),
        (
            "block b.example --group kids --from 20:00 --to 07:00 --days weekdays",
            "Group kids, 20:00 to 07:00 on weekdays",
        ),
        ("allow a.example --device tv", "Allowed a.example\nDevice tv"),
        ("unblock a.example", "Removed the rule for a.example"),
        ("pause 10m --group kids", "Paused blocking for kids\nUntil"),
        ("pause --end --group kids", "Resumed blocking for kids"),
        (&format!("blocklist add ads {}/ads.txt", registry.url), "Added list ads\nAll clients"),
        ("blocklist refresh ads", "Updated list ads"),
        ("blocklist disable ads", "Disabled list ads"),
        ("blocklist remove ads", "Removed list ads"),
        ("filter add tiktok --group kids", "Turned on filter TikTok\nGroup kids"),
        ("filter remove tiktok --group kids", "Turned off filter TikTok\nGroup kids"),
        ("group remove kids", "Removed group kids"),
        ("local add nas.lan A 10.0.0.9", "Added local name nas.lan A 10.0.0.9"),
        ("local domain add lan", "Added local domain lan"),
        ("view add inside 10.0.0.0/8", "Added view inside"),
        ("zone catalog cat.test", "Added catalog zone cat.test"),
        ("zone mirror far.test 127.0.0.1:9", "Added secondary zone far.test"),
        ("zone add new.test", "Created zone new.test"),
        ("zone remove new.test --yes", "Deleted zone new.test"),
    ] {
        command(node, line);
        browser.await_text("main", sentence);
        assert_worded(&browser);
    }
    browser.click("link", "Zones");
    browser.await_text("main", "example.test");
    assert_worded(&browser);
}

#[test]
fn problems_have_sentences_and_their_buttons_solve_them() {
    let mut cluster = cluster_with_pages(2);
    let browser = logged_in(&cluster.nodes[0], "admin", "dashboard");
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
    for (problem, remedy) in [
        ("does not delegate lab.example.test", "Add delegation"),
        ("The TSIG key xfr does not exist", "Create key"),
        ("node2 is down", "Remove… node2"),
    ] {
        browser.await_text("main", problem);
        assert_worded(&browser);
        browser.press(remedy);
        if remedy.starts_with("Remove") {
            browser.press("Remove node");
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
    let browser = logged_in(&cluster.nodes[0], "admin", "dashboard");
    let notes = browser.script(
        r#"const modules = ["problems", "dom"].map(name => import(`/console/${name}.js`));
        return Promise.all([fetch("/v1/openapi.json").then(it => it.json()), ...modules]).then(([api, { wordProblem }, { html }]) => {
            const example = ([name, it]) => [name, it.const ?? it.enum?.[0] ?? (name.endsWith("_ms") ? Date.now()
                : it.type === "integer" ? 2 : it.type === "array" ? ["ns2"] : it.$ref ? "corp.example." : "sample")];
            return api.components.schemas.Problem.oneOf.map(({ properties }) => {
                const problem = Object.fromEntries(Object.entries(properties).map(example));
                const { title, text, action } = wordProblem([{ problem, text: "it failed" }]);
                const note = html("section", { "aria-label": problem.kind, style: "margin-left:15rem" }, title, text, action);
                document.body.append(note);
                return [problem.kind, note.innerText, Boolean(note.querySelector("a"))];
            });
        })"#);
    let notes: Vec<(String, String, bool)> = serde_json::from_value(notes).expect("triples");
    for (kind, ..) in notes.iter().filter(|(.., has_link)| *has_link) {
        visit(&browser, "users", "API tokens");
        browser.click("link", &format!("{kind} > *"));
        browser.await_no_text("main", "API tokens");
        assert!(!browser.shows("main", "Page not found"), "{kind}");
    }
    visit(&browser, "users", "API tokens");
    assert_worded(&browser);
    // These name a page, and show the node's text.
    let general = notes.iter().filter(|(_, text, _)| text.contains("it failed")).map(|(kind, ..)| kind.as_str());
    assert_eq!(Vec::from_iter(general), ["checks", "views", "local_names", "zones", "devices", "cluster"]);
    assert!(notes.len() > 20 && notes.iter().all(|(_, text, _)| text.len() > 10), "{notes:?}");
}
