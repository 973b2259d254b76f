//! Two real nodes, and the credentials that their commands have produced.

use std::fs;
use std::io::Write;
use std::os::unix::process::ExitStatusExt;
use std::process::{ExitStatus, Output, Stdio};

use serde_json::{Value, json};

use super::facts::{Facts, observe};
use crate::support::harness::{Node, Scene, free_address, said, text, wait_for};

/// The commands before each sequence, so that there is something to change and to remove.
const FIXTURE: &[&str] = &[
    "apply {dir}/0/z0.test.zone",
    "record add z0.test h0 A 192.0.2.9",
    "view add v0 10.7.0.0",
    "record add z0.test www A 10.0.0.1 --view v0",
    "local add n0.lan A 10.0.0.1 --view v0",
    "zone mirror m0.test 127.0.0.1:9",
    "zone publish e0 z0.test --notify 127.0.0.1:9",
    "settings add dns.rrl.exempt 10.0.0.0/24 10.1.0.0/24",
    "settings set dns.rrl.slip 5",
    "pause 1h",
    "tsig add k0",
    "access add k0 transfer z0.test",
    "token add t0 --scope edit",
    "person add u0",
    "group add g0 10.9.0.0",
    "block b0.example --group g0",
    "block b0.example",
    "device name 00:00:5e:00:53:00 d0",
    "blocklist add l0 http://user:secret@127.0.0.1:9/0",
];

/// A token or a session cookie, as an HTTP header.
pub(super) struct Credential {
    pub(super) subject: String,
    header: (&'static str, String),
}

/// A node with its HTTP interface.
pub(super) struct Member {
    pub(super) node: Node,
    http: String,
    agent: ureq::Agent,
    /// The observer's own token, which is in no generated command.
    authorization: String,
}

pub(super) struct World {
    pub(super) members: [Member; 2],
    credentials: Vec<Credential>,
    scene: Scene,
}

impl Member {
    fn new(scene: &Scene, name: &str) -> Member {
        let http = free_address().to_string();
        let mut node = scene.node(name).flag("--http", &http);
        // A key rotation replaces the file, so each node needs its own.
        let key = node.home.join("key");
        fs::copy(node.key.replace(key.clone()).expect("a key"), key).expect("the directory is ours");
        let agent = ureq::Agent::config_builder().http_status_as_error(false).max_idle_connections(0).build().into();
        Member { node, http, agent, authorization: String::new() }
    }

    pub(super) fn get(&self, path: &str) -> Value {
        self.get_with(path, ("authorization", &self.authorization))
    }

    fn get_with(&self, path: &str, (name, value): (&str, &str)) -> Value {
        let response = self.agent.get(format!("http://{}{path}", self.http)).header(name, value).call();
        serde_json::from_reader(response.expect("the node responds").into_body().into_reader()).expect("JSON")
    }

    pub(super) fn accepts(&self, Credential { header: (name, value), .. }: &Credential) -> bool {
        self.get_with("/v1/session", (name, value))["who"].is_string()
    }

    /// Runs a command that can read a password.
    fn command(&self, words: &[&str], password: &str) -> Output {
        let mut command = self.node.command(&[words, &["--control", text(&self.node.data)]].concat());
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it runs");
        // Most commands exit without reading it.
        let _ = writeln!(child.stdin.take().expect("a pipe"), "{password}");
        child.wait_with_output().expect("it ends")
    }

    /// Sends a request, and reports its success like a command.
    fn post(&self, path: &str, body: &Value) -> Output {
        let request =
            self.agent.post(format!("http://{}{path}", self.http)).header("authorization", &self.authorization);
        output_of(request.send(body.to_string()).expect("a response").status() == 200)
    }

    /// The session cookie of a user.
    fn log_in(&self, name: &str, password: &str) -> String {
        let body = json!({"name": name, "password": password}).to_string();
        let response = self.agent.post(format!("http://{}/v1/session", self.http)).send(body).expect("a response");
        let cookie = response.headers().get("set-cookie").and_then(|cookie| cookie.to_str().ok()?.split(';').next());
        cookie.unwrap_or_else(|| panic!("{name} cannot log in with the new password")).to_owned()
    }
}

impl World {
    pub(super) fn start() -> World {
        let scene = Scene::new();
        for variant in 0..3 {
            fs::create_dir(scene.path(&variant.to_string())).expect("the directory is ours");
            fs::write(scene.path(&format!("list{variant}.txt")), format!("ads{variant}.example\n"))
                .expect("it is ours");
            let zone =
                format!("$TTL 60\n@ SOA ns host 1 1h 1h 1d 60\n@ NS ns.example.net.\nwww A 198.51.100.{variant}\n");
            for name in 0..3 {
                fs::write(scene.path(&format!("{variant}/z{name}.test.zone")), &zone).expect("the directory is ours");
            }
        }
        let mut members = ["node0", "node1"].map(|name| Member::new(&scene, name));
        let seed = members[0].node.gossip.to_string();
        members[1].node.flags.extend(["--join".to_owned(), seed]);
        members.iter_mut().for_each(|member| member.node.start());
        let token = members[0].node.told(&["token", "add", "observer", "--scope", "admin"]);
        members.iter_mut().for_each(|member| member.authorization = format!("Bearer {}", token.trim()));
        let mut world = World { members, credentials: Vec::new(), scene };
        world.converged();
        for line in FIXTURE {
            let output = world.run(0, line);
            assert!(output.status.success(), "{line}: {}", said(&output));
        }
        world
    }

    /// Runs a command on a node, and keeps the credential that it produces.
    pub(super) fn run(&mut self, on: usize, line: &str) -> Output {
        let line = line.replace("{dir}", text(&self.scene.path("")));
        let (member, words) = (&self.members[on], Vec::from_iter(line.split(' ')));
        let password = format!("password-{}", self.credentials.len());
        let output = match words[..] {
            ["session", "password", name] => self.change_own_password(member, name, &password),
            ["assign", list, group] => member.post("/v1/blocklists/groups", &json!({"name": list, "groups": [group]})),
            _ => member.command(&words, &password),
        };
        println!("node{on}$ grapevine {line}\n{}", said(&output).trim_end());
        let credential = match words[..] {
            _ if !output.status.success() => None,
            ["token", "add", name, ..] => {
                let header = ("authorization", format!("Bearer {}", String::from_utf8_lossy(&output.stdout).trim()));
                Some(Credential { subject: format!("token {name}"), header })
            }
            ["person" | "session", "add" | "password", name] => {
                let header = ("cookie", member.log_in(name, &password));
                Some(Credential { subject: format!("user {name}/password"), header })
            }
            _ => None,
        };
        self.credentials.extend(credential);
        output
    }

    /// Changes a password as the web console does.
    fn change_own_password(&self, member: &Member, name: &str, new: &str) -> Output {
        let subject = format!("user {name}/password");
        let session = self.credentials.iter().enumerate().rfind(|(_, it)| it.subject == subject && member.accepts(it));
        let is_changed = session.is_some_and(|(number, Credential { header: (header, value), .. })| {
            let request =
                member.agent.post(format!("http://{}/v1/session/password", member.http)).header(*header, value);
            let body = json!({"old": format!("password-{number}"), "new": new}).to_string();
            request.send(body).expect("a response").status() == 200
        });
        output_of(is_changed)
    }

    pub(super) fn facts_of(&self, member: usize) -> Facts {
        observe(&self.members[member], &self.credentials)
    }

    /// Waits until both nodes have the same versions and the same facts, and returns the facts.
    pub(super) fn converged(&self) -> Facts {
        wait_for("both nodes to be equal", || {
            let is_in_sync = |member: &Member| {
                let known = member.get("/v1/members");
                let is_ready = |it: &&Value| it["state"] == "alive" && it["in_sync"] == true;
                known.as_array().is_some_and(|known| known.iter().filter(is_ready).count() == 2)
            };
            if !self.members.iter().all(is_in_sync) {
                return Err("the nodes are not in sync".to_owned());
            }
            let [first, second] = [0, 1].map(|member| self.facts_of(member));
            if first == second { Ok(first) } else { Err(format!("{:?}", &first ^ &second)) }
        })
    }

    /// Replaces the second node by one without data, as if it had joined later.
    pub(super) fn rebuild_second(&mut self) {
        let node = &mut self.members[1].node;
        node.terminate();
        for directory in [&node.data, &node.zones] {
            fs::remove_dir_all(directory).and_then(|()| fs::create_dir(directory)).expect("the directory is ours");
        }
        node.start();
    }
}

fn output_of(is_success: bool) -> Output {
    Output { status: ExitStatus::from_raw(i32::from(!is_success) << 8), stdout: Vec::new(), stderr: Vec::new() }
}
