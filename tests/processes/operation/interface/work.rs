//! Real work with one node and every command, to see what they print as JSON and how they end.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Write;
use std::net::{SocketAddr, UdpSocket};
use std::process::{Command, Stdio};
use std::thread;

use serde_json::Value;
use ureq::Agent;

use super::help::Commands;
use super::inventory::kind_of;
use crate::support::client::dig;
use crate::support::harness::*;

const ZONE: &str = "\
$ORIGIN corp.example.
$TTL 300
@ SOA ns1 hostmaster 1 7200 900 1209600 300
@ NS ns1
ns1 A 192.0.2.1
www A 192.0.2.2
txt TXT \"a text\"
";

/// A node in a directory of its own, and what its commands printed.
pub(super) struct Worked {
    /// Exit codes, and the kinds of the values in JSON.
    pub(super) items: BTreeSet<String>,
    scene: Scene,
    node: RefCell<Option<Ending>>,
    http: SocketAddr,
    dns: SocketAddr,
    token: String,
}

impl Worked {
    /// Starts a node and uses every command.
    pub(super) fn with(commands: &Commands) -> Worked {
        let (scene, dns, http) = (Scene::new(), free_address(), free_address());
        let (upstream, socket, _) = free_sockets();
        for zone in ["corp", "lost", "held", "spare"] {
            write(&scene, &format!("zones/{zone}.example.zone"), &ZONE.replace("corp", zone));
        }
        let signature =
            format!("@ RRSIG SOA 13 2 300 20400101000000 20260101000000 1 signed.example. {}==\n", "A".repeat(86));
        write(&scene, "zones/signed.example.zone", &(ZONE.replace("corp", "signed") + &signature));
        let settings = format!(
            "name = 'Node-1'\ncluster = 'releases'\nzones = 'zones'\ndata = 'data'\n[dns]\nlisten = ['{dns}']\nnotify = 'no'\n\
             [gossip]\nlisten = '{}'\nkey-file = 'key'\n[http]\nlisten = ['{http}']\nanonymous = true\n\
             [metrics]\nanswers = true\n\
             [resolver]\nupstreams = ['{upstream}']\n[log]\nformat = 'json'\n",
            free_address()
        );
        write(&scene, "grapevine.toml", &settings);
        answer_as_upstream(socket);
        let log = File::create(scene.path("log")).expect("the directory is ours");
        let mut serve = program(&scene, &["serve"]);
        let node = serve.stdout(log.try_clone().expect("a file")).stderr(log).spawn().expect("the program starts");
        let node = RefCell::new(Some(Ending(node)));
        let mut worked = Worked { items: BTreeSet::new(), scene, node, http, dns, token: String::new() };
        until("the node to have its zones", || worked.run(&["zone", "list", "held.example"], "").0 == 0);
        let mut work = Work { worked: &worked, commands, kinds: BTreeMap::new(), items: BTreeSet::new() };
        work.with_files_and_keys();
        work.with_records();
        work.with_held_files();
        work.with_settings(upstream);
        work.with_the_cluster();
        let items = work.items();
        worked.items = items;
        worked.token = worked.told(&["token", "add", "inventory", "--scope", "admin"]).trim().to_owned();
        worked
    }

    /// The output of a command that succeeds.
    pub(super) fn told(&self, arguments: &[&str]) -> String {
        let (code, output) = self.run(arguments, "");
        assert_eq!(code, 0, "{arguments:?}: {output}");
        output
    }

    /// The exit code and the output of a command.
    fn run(&self, arguments: &[&str], input: &str) -> (i32, String) {
        let mut command = program(&self.scene, arguments);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = command.spawn().expect("the program starts");
        // A command that does not read its input may have ended.
        let _ = child.stdin.take().expect("a pipe").write_all(input.as_bytes());
        let output = child.wait_with_output().expect("it ends");
        (output.status.code().unwrap_or(-1), String::from_utf8(output.stdout).expect("UTF-8"))
    }

    pub(super) fn log(&self) -> String {
        fs::read_to_string(self.scene.path("log")).expect("the log")
    }

    /// The methods of a route. No request here has an effect.
    pub(super) fn methods(&self, route: &str) -> Vec<String> {
        let request = self.agent().options(format!("http://{}{route}", self.http));
        let answer = request.header("Authorization", format!("Bearer {}", self.token)).call().expect("an answer");
        let allowed = answer.headers().get("allow").filter(|_| answer.status() == 405);
        let allowed = allowed.map_or("", |methods| methods.to_str().expect("a text"));
        let methods = allowed.split(',').map(str::trim).filter(|method| !["", "HEAD"].contains(method));
        methods.map(ToOwned::to_owned).collect()
    }

    /// The JSON at a path.
    pub(super) fn get(&self, path: &str) -> Value {
        let text = self.agent().get(format!("http://{}{path}", self.http)).call().expect("an answer");
        serde_json::from_str(&text.into_body().read_to_string().expect("a text")).expect("JSON")
    }

    fn agent(&self) -> Agent {
        Agent::new_with_config(Agent::config_builder().http_status_as_error(false).build())
    }

    /// Ends the node with SIGTERM and returns its exit code.
    pub(super) fn stop(&self) -> i32 {
        let mut node = self.node.borrow_mut().take().expect("it runs");
        run("kill", &["-s", "TERM", &node.0.id().to_string()]);
        node.0.wait().expect("a child can be waited for").code().unwrap_or(-1)
    }
}

fn write(scene: &Scene, name: &str, text: &str) {
    let path = scene.path(name);
    fs::create_dir_all(path.parent().expect("a directory")).expect("the directory is ours");
    fs::write(path, text).expect("the directory is ours");
}

/// The program in the directory of the node, without settings of the person who runs the test.
fn program(scene: &Scene, arguments: &[&str]) -> Command {
    let mut command = Command::new(PROGRAM);
    let own = std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("GRAPEVINE_"));
    for (name, _) in own {
        command.env_remove(name);
    }
    command.args(arguments).current_dir(scene.path("")).env("HOME", scene.path("")).stdin(Stdio::null());
    command
}

/// A resolver that has one address for every name. It ends with the test process.
fn answer_as_upstream(socket: UdpSocket) {
    thread::spawn(move || {
        let mut query = [0; 4096];
        while let Ok((_, client)) = socket.recv_from(&mut query) {
            let mut end = 12;
            while query[end] > 0 {
                end += 1 + usize::from(query[end]);
            }
            let question = &query[12..end + 5];
            let is_address = question.ends_with(&[0, 1, 0, 1]);
            let head = [&query[..2], &[0x81, 0x80, 0, 1, 0, is_address.into(), 0, 0, 0, 0]].concat();
            let address: &[u8] = if is_address { b"\xc0\x0c\0\x01\0\x01\0\0\x0e\x10\0\x04\x7f\0\0\x63" } else { b"" };
            let _ = socket.send_to(&[&head, question, address].concat(), client);
        }
    });
}

/// The commands, one after another.
struct Work<'w> {
    worked: &'w Worked,
    commands: &'w Commands,
    kinds: BTreeMap<String, BTreeSet<&'static str>>,
    items: BTreeSet<String>,
}

impl Work<'_> {
    /// Runs a command, and lists the kinds of the values that it prints as JSON.
    fn run(&mut self, command: &str, arguments: &[&str], input: &str) -> (i32, String) {
        let mut words: Vec<&str> = command.split(' ').chain(arguments.iter().copied()).collect();
        let has_json = self.commands.has(command, "--json");
        words.extend(has_json.then_some("--json"));
        let (code, output) = self.worked.run(&words, input);
        if has_json {
            let whole = serde_json::from_str(&output).ok().into_iter().collect();
            // Some commands print one value a line.
            let each =
                || output.lines().map(serde_json::from_str).collect::<Result<Vec<Value>, _>>().unwrap_or_default();
            let values: Vec<Value> = Some(whole).filter(|whole: &Vec<Value>| !whole.is_empty()).unwrap_or_else(each);
            values.iter().for_each(|value| self.note(&format!("json {command}"), "", value));
        }
        (code, output)
    }

    fn note(&mut self, command: &str, path: &str, value: &Value) {
        let shown = if path.is_empty() { "." } else { path };
        self.kinds.entry(format!("{command} {shown}")).or_default().insert(kind_of(value));
        for (key, inner) in value.as_object().into_iter().flatten() {
            // A key that is data, such as a zone or a type, has other characters.
            let is_name = key.starts_with(|c: char| c.is_ascii_lowercase())
                && key.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"_-".contains(&byte));
            self.note(command, &format!("{path}.{}", if is_name { key } else { "*" }), inner);
        }
        for inner in value.as_array().into_iter().flatten() {
            self.note(command, &format!("{path}[]"), inner);
        }
    }

    /// Runs a command whose exit code scripts rely on.
    fn ends(&mut self, what: &str, command: &str, arguments: &[&str]) {
        let (code, _) = self.run(command, arguments, "");
        self.items.insert(format!("exit {what} {code}"));
    }

    fn uses(&mut self, command: &str, arguments: &[&str]) {
        self.run(command, arguments, "");
    }

    fn items(self) -> BTreeSet<String> {
        let Work { mut items, kinds, commands, .. } = self;
        for command in commands.with_json() {
            if !kinds.contains_key(&format!("json {command} .")) {
                items.insert(format!("uncovered {command}"));
            }
        }
        let kinds = kinds
            .into_iter()
            .map(|(path, kinds)| format!("{path} {}", kinds.into_iter().collect::<Vec<_>>().join("|")));
        items.extend(kinds);
        items
    }

    fn with_files_and_keys(&mut self) {
        self.uses("version", &[]);
        self.uses("local-config show", &[]);
        self.ends("key generate", "key generate", &["other.key"]);
        self.ends("key generate, the file exists", "key generate", &["other.key"]);
        write(&self.worked.scene, "wrong.example.zone", "@ SOA ns1 hostmaster 1 2 3 4\nwww A 192.0.2.300\n");
        self.ends("zone check, right", "zone check", &["zones/corp.example.zone"]);
        self.ends("zone check, wrong", "zone check", &["wrong.example.zone"]);
        write(&self.worked.scene, "wrong.toml", "nonsense = 1\n");
        for (what, arguments) in [
            ("unknown command", &["nonsense"][..]),
            ("status, no node", &["status", "--control", "nowhere.sock"]),
            ("serve, wrong configuration", &["serve", "--config", "wrong.toml"]),
        ] {
            let (code, _) = self.worked.run(arguments, "");
            self.items.insert(format!("exit {what} {code}"));
        }
    }

    fn with_records(&mut self) {
        let zone = "corp.example";
        self.ends("zone wait, converged", "zone wait", &[zone, "--converged"]);
        self.ends("zone wait, timeout", "zone wait", &[zone, "--live", "9", "--timeout", "100ms"]);
        let add = [zone, "new 60 A 192.0.2.7", "--request-id", "r1"];
        self.ends("record add", "record add", &[&add[..], &["--wait", "all", "--note", "why"]].concat());
        self.ends("record add, repeated", "record add", &add);
        self.ends("record add, wrong data", "record add", &[zone, "new A 192.0.2.300"]);
        self.ends("record add, no such zone", "record add", &["none.example", "new A 192.0.2.3"]);
        self.uses("record set", &[zone, "new", "A", "192.0.2.8", "192.0.2.9"]);
        self.uses("record remove", &[zone, "new", "A", "192.0.2.8", "--dry-run"]);
        self.run("record batch", &[zone, "-"], "add b A 192.0.2.4\ndelete new A\n");
        self.uses("record list", &[zone]);
        self.uses("zone list", &[]);
        self.uses("zone list", &[zone]);
        self.ends("zone list, no such zone", "zone list", &["none.example"]);
        self.uses("zone list", &[]);
        self.uses("zone add", &["made.example"]);
        self.uses("zone show", &[zone]);
        self.uses("zone blame", &[zone]);
        self.uses("zone log", &[zone]);
        let log: Value = serde_json::from_str(&self.worked.told(&["zone", "log", zone, "--json"])).expect("JSON");
        let entries = log["entries"].as_array().expect("a list");
        let serials: Vec<String> = entries.iter().map(|entry| entry["serial"].to_string()).collect();
        let [newest, next, .., oldest] = &serials[..] else { panic!("{serials:?}") };
        self.uses("zone show", &[zone, "--at", next]);
        self.uses("zone diff", &[zone, oldest]);
        self.uses("zone undo", &[zone, newest]);
        self.ends("zone rollback", "zone rollback", &[zone, oldest, "--yes"]);
        self.uses("ask", &["www.corp.example"]);
        self.uses("explain", &["www.corp.example"]);
        write(&self.worked.scene, "deploy/deployed.example.zone", &ZONE.replace("corp", "deployed"));
        self.ends("apply", "apply", &["deploy/deployed.example.zone"]);
        self.uses("apply", &["deploy/deployed.example.zone", "--dry-run"]);
    }

    fn with_held_files(&mut self) {
        let scene = &self.worked.scene;
        write(scene, "zones/held.example.zone", &(ZONE.replace("corp", "held") + "broken A 192.0.2.300\n"));
        write(scene, "zones/extra.example.zone", "nothing of a zone\n");
        fs::remove_file(scene.path("zones/lost.example.zone")).expect("the file");
        let status = || serde_json::from_str::<Value>(&self.worked.told(&["status", "--json"])).expect("JSON");
        until("the files to be held", || {
            let status = status();
            let held =
                |zone: &str| status["held"].as_array().is_some_and(|all| all.iter().any(|one| one["origin"] == zone));
            held("held.example.") && held("lost.example.")
        });
        self.ends("status, held files", "status", &[]);
        self.ends("zone wait, held file", "zone wait", &["held.example", "--converged", "--timeout", "5s"]);
        self.ends("zone reject", "zone reject", &["held.example"]);
        self.ends("zone approve", "zone approve", &["lost.example", "--yes"]);
        self.ends("zone remove", "zone remove", &["spare.example", "--yes"]);
        self.ends("zone remove, no such zone", "zone remove", &["none.example", "--yes"]);
    }

    fn with_settings(&mut self, upstream: SocketAddr) {
        self.uses("tsig add", &["key"]);
        self.uses("tsig show", &["key"]);
        self.uses("tsig list", &[]);
        self.uses("access add", &["key", "update", "corp.example"]);
        self.uses("access list", &[]);
        self.uses("access refused", &[]);
        self.uses("token add", &["ci", "--scope", "read"]);
        self.uses("token list", &[]);
        self.uses("block", &["ads.example.net"]);
        self.uses("allow", &["good.example.net"]);
        write(&self.worked.scene, "list", "0.0.0.0 bad.example.org\n");
        self.uses("blocklist add", &["mine", text(&self.worked.scene.path("list"))]);
        self.uses("blocklist list", &[]);
        for name in ["outside.example.org", "www.corp.example"] {
            dig(self.worked.dns, &["+rec", name, "A"]);
        }
        self.uses("upstream list", &[]);
        self.uses("upstream accept-unsigned", &[]);
        self.uses("nta add", &["broken.example.org"]);
        self.uses("nta list", &[]);
        self.uses("nta remove", &["broken.example.org"]);
        self.uses("cache show", &["outside.example.org"]);
        self.uses("cache flush", &["outside.example.org"]);
        self.uses("zone mirror", &["mirrored.example", &upstream.to_string()]);
        // It is no primary. The status says so after a moment.
        until("the zone without a primary to be noticed", || {
            let status: Value = serde_json::from_str(&self.worked.told(&["status", "--json"])).expect("JSON");
            status["not_refreshed"][0].is_object()
        });
        self.uses("zone mirror", &[]);
        self.uses("zone catalog", &["catalog.example"]);
        self.uses("zone adopt", &["signed.example", "--yes"]);
        self.ends("zone incarnation remove, no such incarnation", "zone incarnation remove", &["corp.example", "00"]);
    }

    fn with_the_cluster(&mut self) {
        self.uses("conflict list", &[]);
        self.uses("member list", &[]);
        self.ends("member remove, no such member", "member remove", &["nobody"]);
        self.ends("backup", "backup", &["backup"]);
        self.uses("restore", &["backup", "--list"]);
        self.ends("restore", "restore", &["backup", "--data", "restored"]);
        self.ends("restore, not empty", "restore", &["backup", "--data", "restored"]);
        self.ends("key rotate", "key rotate", &[]);
        self.uses("metrics", &[]);
        self.uses("status", &[]);
    }
}
