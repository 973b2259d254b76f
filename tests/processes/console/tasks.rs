//! The everyday tasks of people who run DNS, each by keyboard alone and with a finger on a phone, in as few clicks as promised.

use std::cell::Cell;

use crate::support::browser::{Browser, ENTER, ESCAPE};
use crate::support::client::dig;
use crate::support::harness::*;

use super::{add_person, page_of, public_cluster, type_password};

/// How somebody uses the page: by the keyboard, or by clicks that are counted.
struct Person<'b> {
    browser: &'b Browser,
    has_keyboard: bool,
    clicks: Cell<usize>,
}

impl Person<'_> {
    /// Chooses something: one click, or as many keys as it takes.
    fn choose(&self, role: &str, name: &str) {
        if self.has_keyboard {
            self.browser.tab_to(role, name);
            if role != "field" {
                self.browser.keys(ENTER);
            }
        } else {
            self.browser.click(role, name);
            self.clicks.set(self.clicks.get() + 1);
        }
    }

    /// Opens a page. The tap that shows the sidebar on a phone does not count.
    fn view(&self, key: Option<char>, name: &str) {
        if let Some(key) = key.filter(|_| self.has_keyboard) {
            self.browser.keys(&format!("{ESCAPE}{key}"));
        } else {
            if !self.has_keyboard {
                self.browser.press("Menu");
            }
            self.choose("link", &format!("Main > {name}"));
        }
        until(name, || self.browser.script("return document.querySelector('h1').innerText") == name);
    }

    /// A task that may take so many clicks, beginning with the first view.
    fn task(&self, name: &str, most: usize, job: impl FnOnce()) {
        self.view(Some('1'), "Dashboard");
        self.clicks.set(0);
        job();
        assert!(self.clicks.get() <= most, "{name}: {} clicks, and not {most}", self.clicks.get());
    }
}

#[test]
fn each_task_works_by_keyboard_and_by_finger_in_few_clicks() {
    let cluster = public_cluster(2, &["--upstream", &free_address().to_string()]);
    let [one, two] = &cluster.nodes[..] else { panic!("two nodes were asked for") };
    add_person(one, "ops", "admin");
    one.told(&["settings", "set", "queries.keep", "7d"]);
    one.told(&["device", "set", "127.0.0.17", "tablet"]);
    one.told(&["group", "add", "kids", "tablet"]);
    until("the person on both", || two.told(&["user", "list"]).contains("ops"));
    let answer = |name: &str| dig(two.dns, &["+short", name]).trim().to_owned();
    let blocked = |client: &str, name: &str| dig(two.dns, &["+rec", "-b", client, name]).contains("NXDOMAIN");
    let zone_file = cluster.scene.path("shop.example.zone");
    std::fs::write(&zone_file, "$TTL 300\n@ SOA ns1 hostmaster 1 2 3 4 5\n@ NS ns1\nns1 A 192.0.2.1\n").expect("ours");

    for (width, has_keyboard) in [(1280, true), (390, false)] {
        let browser = Browser::start(false);
        browser.resize(width, 900);
        browser.open(&page_of(one));
        let person = Person { browser: &browser, has_keyboard, clicks: Cell::new(0) };
        until("the page", || browser.shows("Nodes", "2 of 2 nodes"));
        // Whoever wants to change something is asked who it is, and then it goes on.
        person.choose("button", "Pause");
        person.choose("button", "For 10 minutes");
        type_password(&browser, "ops");
        person.choose("button", "Pause blocking");
        until("the pause", || browser.shows("toast", "Paused"));
        until("the way back", || browser.shows("toast", "Undo"));
        person.choose("button", "Undo");
        until("the end of the pause", || browser.shows("toast", "Undone"));
        let own = |name: &str| format!("{name}{width}");

        person.task("add a record", 3, || {
            person.view(Some('3'), "Zones");
            person.choose("link", "example.test");
            person.choose("field", "Name");
            browser.keys(&format!("{} A 192.0.2.61{ENTER}", own("build")));
            until("the record", || answer(&format!("{}.example.test", own("build"))) == "192.0.2.61");
        });
        until("the way back", || browser.shows("toast", "Undo"));
        let before = person.clicks.get();
        if has_keyboard {
            browser.keys(ESCAPE);
            browser.keys("u");
        } else {
            person.choose("button", "Undo");
        }
        until("the record to be gone", || answer(&format!("{}.example.test", own("build"))).is_empty());
        assert!(person.clicks.get() <= before + 1, "undo takes one click");

        let address = format!("192.0.2.{}", width % 100 + 10);
        person.task("change an address, and see who did", 3, || {
            person.view(Some('3'), "Zones");
            person.choose("link", "example.test");
            person.choose("button", "Edit www A");
            browser.keys(&format!("{address}{ENTER}"));
            until("the address", || answer("www.example.test") == address);
            until("its author", || {
                browser.shows("Records", &address) && (!has_keyboard || browser.shows("Records", "ops"))
            });
        });

        let ads = own("ads") + ".example";
        one.told(&["block", &ads]);
        until("the blocked name", || blocked("127.0.0.17", &ads));
        person.task("find out why it is blocked on that device, and allow it", 3, || {
            person.choose("link", "tablet");
            until("the reason", || browser.shows("main", "a rule for all clients"));
            person.choose("button", "Allow for group");
            until("the name to be allowed", || !blocked("127.0.0.17", &ads));
            assert!(blocked("127.0.0.18", &ads), "others do not get it");
        });

        let game = own("game") + ".example";
        person.task("block a site for a group", 4, || {
            person.view(Some('7'), "Blocking");
            until("the groups", || browser.shows("main", "kids"));
            person.choose("field", "Domain");
            browser.keys(&game);
            browser.tab_to("field", "Applies to");
            browser.keys("Group");
            browser.tab_to("button", "Add rule");
            browser.keys(ENTER);
            until("the block", || blocked("127.0.0.17", &game) && !blocked("127.0.0.18", &game));
        });

        person.task("see the busiest clients and the blocked names, and whether all nodes are well", 0, || {
            until("the clients", || {
                browser.shows("main", "Top clients") && browser.shows("main", "Top blocked domains")
            });
            until("both to be well", || browser.shows("Nodes", "2 of 2 nodes"));
        });

        person.task("create a zone from a file", 4, || {
            person.view(Some('3'), "Zones");
            person.choose("button", "Import");
            browser.choose_file("Zone files", text(&zone_file));
            until("what it would be", || browser.shows("dialog", "The zone is new"));
            person.choose("button", "Import zone");
            until("the zone", || answer("ns1.shop.example") == "192.0.2.1");
            browser.await_text("Records", "SOA");
        });
        one.told(&["zone", "remove", "shop.example", "--yes"]);

        let upstream = free_address().to_string();
        person.task("add an upstream", 2, || {
            person.view(None, "Settings");
            person.choose("button", "Add upstream");
            browser.keys(&format!("{upstream}{ENTER}"));
            browser.await_text("toast", "Saved Upstream servers");
            until("the upstream", || one.told(&["settings"]).contains(&upstream));
        });

        let list = cluster.scene.path(&own("ads"));
        std::fs::write(&list, "0.0.0.0 listed.example\n").expect("ours");
        person.task("add a blocklist", 2, || {
            person.view(Some('7'), "Blocking");
            until("the groups", || browser.shows("main", "kids"));
            person.choose("field", "URL");
            browser.keys(&format!("file://{}{}{ENTER}", one.name, text(&list)));
            until("the list", || one.told(&["blocklist", "list"]).contains(&own("ads")));
        });
    }
}
