//! The everyday tasks of people who run DNS, each by keyboard alone and with a finger on a phone, in as few clicks as promised.

use std::cell::Cell;

use crate::support::browser::{Browser, ENTER, ESCAPE};
use crate::support::client::dig;
use crate::support::harness::*;

use super::{add_person, cluster_with_pages, page_of, type_password};

/// How somebody uses the page: by the keyboard, or by clicks that are counted.
struct Person<'b> {
    browser: &'b Browser,
    has_keyboard: bool,
    clicks: Cell<usize>,
}

impl Person<'_> {
    /// Chooses something: one click, or as many keys as it takes.
    fn choose(&self, what: &str) {
        if self.has_keyboard {
            self.browser.tab_to(what);
            self.browser.keys(ENTER);
        } else {
            self.browser.click(what);
            self.clicks.set(self.clicks.get() + 1);
        }
    }

    /// Goes where one can type.
    fn enter(&self, what: &str) {
        if self.has_keyboard {
            self.browser.tab_to(what);
        } else {
            self.choose(what);
        }
    }

    /// Opens a view.
    fn view(&self, number: usize, name: &str) {
        if self.has_keyboard {
            self.browser.keys(ESCAPE);
            self.browser.script("document.activeElement.blur()");
            self.browser.keys(&number.to_string());
        } else {
            self.choose(&format!(".views a >> {name}"));
        }
        until(name, || self.browser.shows(".views [aria-current=page]", name));
    }

    /// A task that may take so many clicks, beginning with the first view.
    fn task(&self, name: &str, most: usize, job: impl FnOnce()) {
        self.view(1, "Now");
        self.clicks.set(0);
        job();
        assert!(self.clicks.get() <= most, "{name}: {} clicks, and not {most}", self.clicks.get());
    }
}

#[test]
fn each_task_works_by_keyboard_and_by_finger_in_few_clicks() {
    let cluster = cluster_with_pages(2);
    let [one, two] = &cluster.nodes[..] else { panic!("two nodes were asked for") };
    add_person(one, "ops", "admin");
    one.told(&["settings", "set", "queries.keep", "7d"]);
    one.told(&["device", "name", "127.0.0.17", "tablet"]);
    one.told(&["group", "add", "kids", "tablet"]);
    until("the person on both", || two.told(&["person", "list"]).contains("ops"));
    let answer = |name: &str| dig(two.dns, &["+short", name]).trim().to_owned();
    let blocked = |client: &str, name: &str| dig(two.dns, &["+rec", "-b", client, name]).contains("NXDOMAIN");
    let zone_file = cluster.scene.path("shop.example.zone");
    std::fs::write(&zone_file, "$TTL 300\n@ SOA ns1 hostmaster 1 2 3 4 5\n@ NS ns1\nns1 A 192.0.2.1\n").expect("ours");

    for (width, has_keyboard) in [(1280, true), (390, false)] {
        let browser = Browser::start(false);
        browser.resize(width, 900);
        browser.open(&page_of(one));
        let person = Person { browser: &browser, has_keyboard, clicks: Cell::new(0) };
        until("the page", || browser.shows("h1", "2 of 2 nodes serve the same"));
        // Whoever wants to change something is asked who it is, and then it goes on.
        person.choose("main button >> pause it");
        type_password(&browser, "ops");
        until("the pause", || browser.shows("#tray", "is paused"));
        until("the way back", || browser.shows("#tray", "Undo"));
        person.choose("#tray button >> Undo");
        until("the end of the pause", || browser.shows("#tray", "Undone"));
        let own = |name: &str| format!("{name}{width}");

        person.task("add a record", 3, || {
            person.view(2, "Zones");
            person.choose("main a >> example.test");
            person.enter("#new-record");
            browser.keys(&format!("{} A 192.0.2.61{ENTER}", own("build")));
            until("the change to be saved", || browser.shows("#pending", "192.0.2.61"));
            browser.keys(ENTER);
            until("the record", || answer(&format!("{}.example.test", own("build"))) == "192.0.2.61");
        });
        until("the way back", || browser.shows("#tray", "Undo"));
        let before = person.clicks.get();
        if has_keyboard {
            browser.keys(ESCAPE);
            browser.keys("u");
        } else {
            person.choose("#tray button >> Undo");
        }
        until("the record to be gone", || answer(&format!("{}.example.test", own("build"))).is_empty());
        assert!(person.clicks.get() <= before + 1, "undo takes one click");

        let address = format!("192.0.2.{}", width % 100 + 10);
        person.task("change an address, and see who did", 3, || {
            person.view(2, "Zones");
            person.choose("main a >> example.test");
            person.choose("tr[data-key^='www.example.test. A '] .cell");
            browser.keys(&format!("{address}{ENTER}"));
            until("the address", || answer("www.example.test") == address);
            until("its author", || browser.shows("tr[data-key^='www.example.test. A ']", "ops"));
        });

        let ads = own("ads") + ".example";
        one.told(&["block", &ads]);
        until("the blocked name", || blocked("127.0.0.17", &ads));
        person.task("find out why it is blocked on that device, and allow it", 3, || {
            until("the device among the busiest", || {
                person.view(5, "Changes");
                person.view(1, "Now");
                until("the figures", || browser.shows("main", "Busiest clients"));
                let listed =
                    "return [...document.querySelectorAll('main a.name')].some(it => it.innerText === 'tablet')";
                browser.script(listed) == true
            });
            person.clicks.set(0);
            person.choose("main a.name >> tablet");
            until("the reason", || browser.shows(".why", "a rule for everybody"));
            person.choose(".why button >> kids");
            until("the name to be allowed", || !blocked("127.0.0.17", &ads));
            assert!(blocked("127.0.0.18", &ads), "others do not get it");
        });

        let game = own("game") + ".example";
        person.task("block a site for a group", 4, || {
            person.view(4, "Blocking");
            until("the groups", || browser.shows("main", "kids"));
            person.enter("#block-name");
            browser.keys(&game);
            browser.tab_to("select[aria-label=Whom]");
            browser.keys("kids");
            browser.tab_to("form.say button.main");
            browser.keys(ENTER);
            until("the block", || blocked("127.0.0.17", &game) && !blocked("127.0.0.18", &game));
        });

        person.task("see the busiest clients and the blocked names, and whether all nodes are well", 0, || {
            until("the clients", || browser.shows("main", "Busiest clients") && browser.shows("main", "Blocked most"));
            until("both to be well", || browser.shows(".mark", "2 of 2 nodes are well"));
        });

        person.task("create a zone from a file", 4, || {
            person.view(2, "Zones");
            person.choose("#new");
            browser.choose_file("dialog input[type=file]", text(&zone_file));
            until("what it would be", || browser.shows("dialog", "shop.example is new"));
            person.choose("dialog button.main");
            until("the zone", || answer("ns1.shop.example") == "192.0.2.1");
        });
        one.told(&["zone", "delete", "shop.example", "--yes"]);

        let upstream = free_address().to_string();
        person.task("add an upstream", 2, || {
            person.view(6, "Cluster");
            person.choose("#add-resolver-upstreams");
            until("the question", || browser.script("return document.activeElement.id") == "value");
            browser.keys(&format!("{upstream}{ENTER}"));
            let confirm = "dialog button.main >> Do it";
            until("the upstream, or what it costs", || {
                browser.shows("dialog[open]", "Do it") || one.told(&["settings"]).contains(&upstream)
            });
            if browser.shows("dialog[open]", "Do it") {
                browser.click(confirm);
            }
            until("the upstream", || one.told(&["settings"]).contains(&upstream));
        });

        let list = cluster.scene.path(&own("ads"));
        std::fs::write(&list, "0.0.0.0 listed.example\n").expect("ours");
        person.task("add a blocklist", 2, || {
            person.view(4, "Blocking");
            until("the groups", || browser.shows("main", "kids"));
            person.enter("#list-source");
            browser.keys(&format!("file://{}{}{ENTER}", one.name, text(&list)));
            until("the list", || one.told(&["blocklist", "list"]).contains(&own("ads")));
        });
    }
}
