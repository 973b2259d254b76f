//! The console when the node no longer accepts its token or its session.

use crate::support::browser::{Browser, ENTER};
use crate::support::harness::*;

use super::{add_person, type_password};

#[test]
fn a_console_whose_token_or_session_was_revoked_asks_for_a_login() {
    for is_anonymous in [false, true] {
        let scene = Scene::new();
        let (config, address) = (scene.path("node.toml"), free_address());
        let settings = format!("[http]\nlisten = [\"{address}\"]\nanonymous = {is_anonymous}\n");
        std::fs::write(&config, settings).expect("the directory is ours");
        let mut node = scene.node("one").flag("--config", text(&config));
        node.save(ORIGIN, ZONE);
        node.start();
        add_person(&node, "ann", "read");
        let token = node.told(&["token", "add", "wall", "--scope", "read"]);
        let browser = Browser::start(false);
        browser.open(&format!("http://{address}/#zones"));
        if is_anonymous {
            browser.press("Log in");
        }
        browser.fill("Password", &format!("{}{ENTER}", token.trim()));
        browser.await_text("banner", "wall");

        for revoke in [["token", "remove", "wall"], ["user", "remove", "ann"]] {
            browser.await_text("main", ORIGIN);
            node.told(&revoke);
            // This closes the event stream, whether or not the revocation has done so.
            node.terminate();
            node.start();
            browser.await_text("dialog", "Log in again");
            until("only what visitors may see", || browser.shows("main", ORIGIN) == is_anonymous);
            assert!(!browser.shows("main", "No connection"));
            if revoke[0] == "token" {
                browser.click("field", "User name");
                type_password(&browser, "ann");
            }
        }
    }
}
