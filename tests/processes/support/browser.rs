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
pub(crate) const TAB: &str = "\u{e004}";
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
        browser.resize(1280, 900);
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

    pub(crate) fn disable_cache(&self) {
        self.call("goog/cdp/execute", &json!({ "cmd": "Network.enable", "params": {} }));
        self.call(
            "goog/cdp/execute",
            &json!({ "cmd": "Network.setCacheDisabled", "params": { "cacheDisabled": true } }),
        );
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

    /// Evaluates an expression with the functions of `locate.js` and `aim.js`.
    pub(crate) fn locate(&self, expression: &str) -> Value {
        let functions = concat!(include_str!("locate.js"), include_str!("aim.js"));
        self.script(&format!("{functions}\nreturn ({expression}) ?? null"))
    }

    /// Whether a region has this text: `main`, `banner`, `dialog`, `toast`, `page`, or a section by its name.
    pub(crate) fn shows(&self, region: &str, words: &str) -> bool {
        self.locate(&format!("region({region:?})?.innerText")).as_str().is_some_and(|found| found.contains(words))
    }

    fn page_text(&self) -> Value {
        self.locate("['dialog', 'toast', 'main'].map(it => region(it)?.innerText).join(' | ')")
    }

    #[track_caller]
    pub(crate) fn await_text(&self, region: &str, words: &str) {
        wait_for(&format!("{words:?} in {region}"), || self.shows(region, words).ok_or_else(|| self.page_text()));
    }

    #[track_caller]
    pub(crate) fn await_no_text(&self, region: &str, words: &str) {
        until(&format!("no {words:?} in {region}"), || !self.shows(region, words));
    }

    /// Sends a command to an element, as soon as it exists and nothing covers it. Repeats a click that has missed it.
    #[track_caller]
    fn operate(&self, element: &str, command: &str, body: &Value) {
        wait_for(element, || {
            let found = self.locate(&format!("aim({element})"));
            let id = found.as_object().and_then(|found| found.values().next()).and_then(Value::as_str);
            let id = id.ok_or_else(|| self.page_text().to_string())?;
            let sent = try_call(&format!("{}/element/{id}/{command}", self.session), body);
            if self.locate("hasMissed()") == true { Err("the element has moved".to_owned()) } else { sent }
        });
    }

    /// Clicks the control with this role and name. `locate.js` describes both.
    #[track_caller]
    pub(crate) fn click(&self, role: &str, name: &str) {
        let click = || self.operate(&format!("control({role:?}, {name:?})"), "click", &json!({}));
        if role == "link" { self.navigate(click) } else { click() }
    }

    /// Runs an action. If it changes the URL, waits until the former page is gone: that stays until the next one's script has loaded.
    #[track_caller]
    pub(crate) fn navigate(&self, action: impl FnOnce()) {
        // The event notes the former page, because that may appear only while the action waits for its control.
        self.script(
            "window.former = null;
            navigation.onnavigate = () => window.former ??= { url: location.href, heading: document.querySelector('h1') }",
        );
        action();
        let is_gone = "return !window.former?.heading?.isConnected || former.url === location.href";
        until("the next page", || self.script(is_gone) == true);
    }

    /// Clicks a button.
    #[track_caller]
    pub(crate) fn press(&self, name: &str) {
        self.click("button", name);
    }

    /// Replaces the text of a field by typing these keys.
    #[track_caller]
    pub(crate) fn fill(&self, label: &str, keys: &str) {
        self.click("field", label);
        self.script("document.activeElement.select()");
        self.keys(&format!("{BACKSPACE}{keys}"));
    }

    /// Fills in fields, and presses a button.
    #[track_caller]
    pub(crate) fn submit(&self, fields: &[(&str, &str)], button: &str) {
        for (label, keys) in fields {
            self.fill(label, keys);
        }
        self.press(button);
    }

    /// Chooses the option with this text.
    #[track_caller]
    pub(crate) fn select(&self, label: &str, option: &str) {
        let option = format!("[...control('field', {label:?})?.options ?? []].find(it => it.text === {option:?})");
        self.operate(&option, "click", &json!({}));
    }

    /// The content of a field.
    pub(crate) fn value(&self, label: &str) -> Value {
        self.locate(&format!("control('field', {label:?})?.value"))
    }

    #[track_caller]
    pub(crate) fn choose_file(&self, label: &str, path: &str) {
        self.operate(&format!("control('field', {label:?})"), "value", &json!({ "text": path }));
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
    #[track_caller]
    pub(crate) fn tab_to(&self, role: &str, name: &str) {
        let control = format!("control({role:?}, {name:?})");
        until(name, || !self.locate(&control).is_null());
        let found = (0..MAX_TABS).any(|_| {
            self.keys(TAB);
            self.locate(&format!("{control} === document.activeElement")) == true
        });
        assert!(found, "the keyboard does not reach {name}");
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
        let log = log.expect("the browser's log");
        let messages = log.as_array().expect("a list").iter().map(|entry| word(&entry["message"]));
        assert_eq!(messages.clone().find(|it| it.contains("Uncaught") || it.contains("Content Security Policy")), None);
        let Some(path) = operated_calls_file() else { return };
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
