//! A real browser: headless Chromium, controlled over WebDriver (W3C) by its own driver. It clicks and types like a person, so what
//! lies under something else cannot be reached.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};

use data_encoding::BASE64;
use serde_json::{Value, json};

use crate::support::harness::*;
use crate::support::stock::StockProgram;

/// Keys without a letter, as WebDriver names them.
pub(crate) const ENTER: &str = "\u{e007}";
pub(crate) const ESCAPE: &str = "\u{e00c}";
const BACKSPACE: &str = "\u{e003}";
const TAB: &str = "\u{e004}";
/// How often Tab is pressed until the wanted place must have come.
const MAX_TABS: usize = 150;

/// A browser with one window. It ends when this is dropped.
pub(crate) struct Browser {
    session: String,
    _driver: StockProgram,
    _scene: Scene,
}

impl Browser {
    pub(crate) fn start(dark: bool) -> Browser {
        let (scene, at) = (Scene::new(), free_address());
        // The browser is killed, and cannot delete its temporary files.
        let (home, port) = (scene.path(""), format!("--port={}", at.port()));
        let driver = StockProgram::start("chromedriver", &home, &[&port], &[("TMPDIR", text(&home))]);
        let base = format!("http://{at}");
        until("the driver", || ureq::get(format!("{base}/status")).call().is_ok());
        let profile = format!("--user-data-dir={}", text(&scene.path("profile")));
        // Without these flags it looks for updates on the Internet.
        let mut flags = vec!["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync"];
        // Without a GPU, the animation of a loading page takes the CPU from the node that it waits for.
        flags.push("--force-prefers-reduced-motion");
        flags.extend(["--disable-background-networking", "--disable-component-update", "--hide-scrollbars", &profile]);
        if is_root() {
            // Chromium does not start as root with its sandbox.
            flags.push("--no-sandbox");
        }
        if dark {
            flags.push("--blink-settings=preferredColorScheme=0");
        }
        // The headless shell starts in a fifth of the CPU time of the whole browser, but not every distribution has it.
        let (name, options) = match find_program("chromium-headless-shell") {
            Some(shell) => ("chrome-headless-shell", json!({ "args": flags, "binary": shell })),
            None => ("chrome", json!({ "args": flags })),
        };
        let wanted = json!({
            "browserName": name,
            "goog:chromeOptions": options,
            "acceptInsecureCerts": true,
            "goog:loggingPrefs": { "browser": "WARNING" },
        });
        let session = call(&format!("{base}/session"), &json!({ "capabilities": { "alwaysMatch": wanted } }));
        let id = session["sessionId"].as_str().expect("a session").to_owned();
        let browser = Browser { session: format!("{base}/session/{id}"), _driver: driver, _scene: scene };
        if operated_calls_file().is_some() {
            let params = json!({ "source": include_str!("record_controls.js") });
            browser
                .call("goog/cdp/execute", &json!({ "cmd": "Page.addScriptToEvaluateOnNewDocument", "params": params }));
        }
        browser
    }

    fn call(&self, what: &str, body: &Value) -> Value {
        call(&format!("{}/{what}", self.session), body)
    }

    pub(crate) fn open(&self, url: &str) {
        self.call("url", &json!({ "url": url }));
    }

    pub(crate) fn resize(&self, width: u32, height: u32) {
        self.call("window/rect", &json!({ "width": width, "height": height }));
    }

    /// Makes the processor slower by this factor.
    pub(crate) fn slow_down(&self, factor: u32) {
        let body = json!({ "cmd": "Emulation.setCPUThrottlingRate", "params": { "rate": factor } });
        self.call("goog/cdp/execute", &body);
    }

    /// Puts the browser into a time zone, such as `Asia/Tokyo`.
    pub(crate) fn set_time_zone(&self, zone: &str) {
        let body = json!({ "cmd": "Emulation.setTimezoneOverride", "params": { "timezoneId": zone } });
        self.call("goog/cdp/execute", &body);
    }

    /// Saves downloads in this directory.
    pub(crate) fn download_to(&self, directory: &Path) {
        let params = json!({ "behavior": "allow", "downloadPath": text(directory) });
        self.call("goog/cdp/execute", &json!({ "cmd": "Browser.setDownloadBehavior", "params": params }));
    }

    /// Runs the body of a function in the page, and returns its result. It may be a promise.
    pub(crate) fn script(&self, body: &str) -> Value {
        self.call("execute/sync", &json!({ "script": body, "args": [] }))
    }

    /// Whether a part of the page has this text.
    pub(crate) fn shows(&self, selector: &str, words: &str) -> bool {
        let found = self.script(&format!("return document.querySelector({selector:?})?.innerText ?? ''"));
        found.as_str().is_some_and(|found| found.contains(words))
    }

    /// Waits until a part of the page has this text.
    pub(crate) fn await_text(&self, selector: &str, words: &str) {
        wait_for(&format!("{words:?} in {selector}"), || match self.shows(selector, words) {
            true => Ok(()),
            false => Err(self.script("return document.body.innerText")),
        });
    }

    /// Waits until a part of the page lacks this text.
    pub(crate) fn await_no_text(&self, selector: &str, words: &str) {
        until(&format!("no {words:?} in {selector}"), || !self.shows(selector, words));
    }

    /// Replaces the text of a field by typing these keys.
    pub(crate) fn fill(&self, selector: &str, keys: &str) {
        self.click(selector);
        self.script("document.activeElement.select()");
        self.keys(&format!("{BACKSPACE}{keys}"));
    }

    /// Clicks what this selects, as soon as nothing covers it. `SELECTOR >> TEXT` selects the first one with this text.
    pub(crate) fn click(&self, what: &str) {
        let (selector, words) = what.split_once(" >> ").unwrap_or((what, ""));
        let find = format!(
            "const found = [...document.querySelectorAll({selector:?})]
                .find(it => (it.text ?? it.innerText ?? it.textContent).includes({words:?}) && (it.closest('select') ?? it).checkVisibility());
            found?.scrollIntoView({{ block: 'center', behavior: 'instant' }});
            return found ?? null"
        );
        wait_for(what, || {
            let found = self.script(&find);
            let id = found.as_object().and_then(|found| found.values().next()).and_then(Value::as_str);
            let id = id.ok_or_else(|| "it is not there".to_owned())?;
            try_call(&format!("{}/element/{id}/click", self.session), &json!({}))
        });
    }

    /// Chooses the option with this text in a list.
    pub(crate) fn select(&self, selector: &str, option: &str) {
        self.click(&format!("{selector} option >> {option}"));
    }

    /// Puts the path of a file into an input for files.
    pub(crate) fn choose_file(&self, selector: &str, path: &str) {
        let find = json!({ "using": "css selector", "value": selector });
        let found = wait_for(selector, || try_call(&format!("{}/element", self.session), &find));
        let id = found.as_object().and_then(|found| found.values().next()).and_then(Value::as_str).expect("an element");
        self.call(&format!("element/{id}/value"), &json!({ "text": path }));
    }

    /// Types these keys where the focus is.
    pub(crate) fn keys(&self, keys: &str) {
        let strokes = keys
            .chars()
            .flat_map(|key| ["keyDown", "keyUp"].map(|kind| json!({ "type": kind, "value": key.to_string() })));
        let actions = json!([{ "type": "key", "id": "keyboard", "actions": strokes.collect::<Vec<_>>() }]);
        self.call("actions", &json!({ "actions": actions }));
    }

    /// Presses Tab until this has the focus.
    pub(crate) fn tab_to(&self, what: &str) {
        let (selector, words) = what.split_once(" >> ").unwrap_or((what, ""));
        let is_there = format!(
            "const at = document.activeElement; return at.matches({selector:?}) && at.innerText.includes({words:?})"
        );
        until(what, || self.script(&format!("return !!document.querySelector({selector:?})")) == true);
        let found = (0..MAX_TABS).any(|_| {
            self.keys(TAB);
            self.script(&is_there) == true
        });
        assert!(found, "the keyboard does not reach {what}");
    }

    /// Writes a picture of the window.
    pub(crate) fn picture(&self, path: &PathBuf) {
        let answer = ureq::get(format!("{}/screenshot", self.session)).call().expect("the driver answers");
        let answer: Value = serde_json::from_str(&answer.into_body().read_to_string().expect("text")).expect("JSON");
        let png = BASE64.decode(answer["value"].as_str().expect("a picture").as_bytes()).expect("base64");
        std::fs::write(path, png).expect("the picture can be written");
    }
}

impl Drop for Browser {
    /// Prints the browser's errors if the test has failed. Otherwise, appends the calls that created the operated controls to the
    /// record, if one is wanted.
    fn drop(&mut self) {
        let log = try_call(&format!("{}/se/log", self.session), &json!({ "type": "browser" }));
        if std::thread::panicking() {
            let entries = log.iter().filter_map(Value::as_array).flatten();
            let errors = entries.filter(|entry| entry["level"] == "SEVERE").map(|entry| word(&entry["message"]));
            return eprintln!("-- errors in the browser:\n{}", Vec::from_iter(errors).join("\n"));
        }
        let Some(path) = operated_calls_file() else { return };
        let log = log.expect("the browser's log");
        let messages = log.as_array().expect("a list").iter().map(|entry| word(&entry["message"]));
        let calls =
            String::from_iter(messages.filter_map(|it| Some(it.split_once("operated ")?.1.replace(' ', "\n") + "\n")));
        let mut file = File::options().append(true).open(path).expect("the script has created it");
        file.write_all(calls.as_bytes()).expect("it is writable");
    }
}

/// The file that collects the calls which created the operated controls, for `console::coverage`.
pub(crate) fn operated_calls_file() -> Option<PathBuf> {
    std::env::var_os("GRAPEVINE_OPERATED").map(PathBuf::from)
}

fn call(url: &str, body: &Value) -> Value {
    try_call(url, body).unwrap_or_else(|problem| panic!("{url}: {problem}"))
}

fn try_call(url: &str, body: &Value) -> Result<Value, String> {
    let answer = ureq::post(url).config().http_status_as_error(false).build().content_type("application/json");
    let answer = answer.send(body.to_string()).map_err(|problem| problem.to_string())?.into_body();
    let answer: Value =
        serde_json::from_str(&answer.into_with_config().limit(64 << 20).read_to_string().expect("text")).expect("JSON");
    match answer["value"].get("error") {
        Some(_) => Err(answer["value"]["message"].to_string()),
        None => Ok(answer["value"].clone()),
    }
}
