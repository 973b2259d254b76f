//! Nodes as people run them: processes of the `grapevine` binary on loopback, each with its own ports, zone files and
//! data in a temporary directory. A node ends when its value is dropped. If the test has failed, its log is printed.

use std::fmt::Debug;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::time::{Duration, Instant};

use grapevine_dns::master::Marker;
pub(crate) use grapevine_dns::random_tests::rounds;
use hickory_server::proto::rr::RecordType;
use serde_json::Value;
use tempfile::TempDir;

use crate::support::client::lookup;
pub(crate) use crate::support::ports::{free_address, free_sockets};

/// The program under test.
pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_grapevine");
/// A configuration file that lets HTTP clients without a token read.
pub(crate) const ANONYMOUS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/processes/support/anonymous.toml");
/// How long to wait for any fact. Facts take milliseconds, or more on a machine that is busy with other tests.
pub(crate) const DEADLINE: Duration = Duration::from_secs(45);
/// The pause between the first two checks of a fact. Later ones grow with the time that has passed, because most checks start a
/// process, and other tests run beside this one.
const PAUSE: Duration = Duration::from_millis(5);
const LONGEST_PAUSE: Duration = Duration::from_millis(500);
/// The number of log lines that are printed for a failed test.
const LOG_SHOWN: usize = 60;

/// The zone of most tests. Some of its lines have an unusual layout, as if written by a person.
pub(crate) const ORIGIN: &str = "example.test";
pub(crate) const ZONE: &str = "\
; The zone of the example, tended by hand.
$ORIGIN example.test.
$TTL 1h
@       IN SOA  ns1 hostmaster (
                2026010100      ; serial
                2h 15m 2w       ; refresh, retry, expire
                5m )            ; negative answers
        IN NS   ns1
        IN NS   ns2
ns1     IN A    192.0.2.1
ns2     IN A    192.0.2.2

;; machines in use
www     300 IN  A       192.0.2.80      ; the web server
mail    IN      A       192.0.2.25
@       IN      MX      10 mail
note    IN      TXT     \"first\"
";

/// The same zone as `corp.example`, for nodes that others ask as upstreams. Resolvers answer about `test` themselves.
pub(crate) fn outside_zone() -> String {
    ZONE.replace(ORIGIN, "corp.example")
}

/// Checks repeatedly until the fact is true, and returns it.
pub(crate) fn wait_for<T, E: Debug>(what: &str, look: impl FnMut() -> Result<T, E>) -> T {
    wait_within(DEADLINE, what, look)
}

/// Like [`wait_for`], with another deadline.
pub(crate) fn wait_within<T, E: Debug>(limit: Duration, what: &str, mut look: impl FnMut() -> Result<T, E>) -> T {
    let begin = Instant::now();
    loop {
        match look() {
            Ok(fact) => return fact,
            Err(state) if begin.elapsed() >= limit => {
                panic!("waited {limit:?} for {what}; the last look saw {state:#?}")
            }
            Err(_) => std::thread::sleep((begin.elapsed() / 8).clamp(PAUSE, LONGEST_PAUSE)),
        }
    }
}

/// Checks repeatedly until the condition is true.
pub(crate) fn until(what: &str, mut look: impl FnMut() -> bool) {
    wait_for(what, || if look() { Ok(()) } else { Err("not so") });
}

/// A directory that exists while the test runs, with a key for its nodes.
pub(crate) struct Scene {
    directory: TempDir,
}

impl Scene {
    pub(crate) fn new() -> Scene {
        let directory = tempfile::Builder::new().prefix("grapevine-test-").tempdir().expect("a temporary directory");
        fs::set_permissions(directory.path(), fs::Permissions::from_mode(0o755)).expect("it is ours");
        let scene = Scene { directory };
        scene.keygen("key");
        scene
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Makes a key file.
    pub(crate) fn keygen(&self, name: &str) -> PathBuf {
        let path = self.path(name);
        let output = run(PROGRAM, &["key", "generate", text(&path)]);
        assert!(output.status.success(), "{output:?}");
        path
    }

    /// A node with its own directories and ports, not started yet.
    pub(crate) fn node(&self, name: &str) -> Node {
        let home = self.path(name);
        for part in ["zones", "data"] {
            fs::create_dir_all(home.join(part)).expect("the directory is ours");
        }
        Node {
            name: name.to_owned(),
            key: Some(self.path("key")),
            zones: home.join("zones"),
            data: home.join("data"),
            home,
            dns: free_address(),
            gossip: free_address(),
            finds_address: false,
            is_placed_by_file: false,
            flags: Vec::new(),
            wrapper: vec![PROGRAM.to_owned()],
            process: None,
        }
    }

    /// A running node that serves [`ZONE`].
    pub(crate) fn serving_node(&self, name: &str) -> Node {
        let mut node = self.node(name);
        node.save(ORIGIN, ZONE);
        node.start();
        until("the zone to be served", || !lookup(node.dns, "www.example.test.", RecordType::A).is_empty());
        node
    }
}

/// One node.
pub(crate) struct Node {
    pub(crate) name: String,
    pub(crate) home: PathBuf,
    pub(crate) zones: PathBuf,
    pub(crate) data: PathBuf,
    pub(crate) dns: SocketAddr,
    pub(crate) gossip: SocketAddr,
    /// Whether the node starts without `--gossip`.
    pub(crate) finds_address: bool,
    /// Whether the node starts without `--dns` and `--data`.
    pub(crate) is_placed_by_file: bool,
    pub(crate) key: Option<PathBuf>,
    /// Additional flags of `serve`.
    pub(crate) flags: Vec<String>,
    /// The program and the words before it on the command line.
    pub(crate) wrapper: Vec<String>,
    process: Option<Child>,
}

impl Node {
    pub(crate) fn flag(mut self, flag: &str, value: impl ToString) -> Node {
        self.flags.extend([flag.to_owned(), value.to_string()]);
        self
    }

    pub(crate) fn joining(self, other: &Node) -> Node {
        let at = other.gossip;
        self.flag("--join", at)
    }

    /// Starts it and returns at once.
    pub(crate) fn launch(&mut self) {
        assert!(self.process.is_none(), "{} runs already", self.name);
        let log = OpenOptions::new().create(true).append(true).open(self.log_path()).expect("the log can be written");
        let mut command = self.command(&["serve", "--name", &self.name]);
        if !self.is_placed_by_file {
            command.args(["--dns", &self.dns.to_string(), "--data", text(&self.data)]);
        }
        command
            .args((!self.finds_address).then(|| ["--gossip".to_owned(), self.gossip.to_string()]).into_iter().flatten())
            .args(["--zones", text(&self.zones)])
            .args(self.key.iter().flat_map(|path| ["--key-file", text(path)]))
            .args(&self.flags)
            .stdin(Stdio::null())
            .stdout(log.try_clone().expect("a file can be shared"))
            .stderr(log);
        self.process = Some(command.spawn().expect("the program starts"));
    }

    /// Starts it and waits until it reports that it is up.
    pub(crate) fn start(&mut self) {
        self.launch();
        self.await_up();
    }

    pub(crate) fn await_up(&mut self) {
        wait_for("the node to be up", || {
            assert!(self.ended().is_none(), "{} ended instead of serving:\n{}", self.name, self.log());
            self.try_get("/v1/status")
        });
    }

    /// Starts it and waits until it has ended. Returns its exit code and its output.
    pub(crate) fn refuse(&mut self) -> (i32, String) {
        self.launch();
        self.await_end()
    }

    /// Waits until it has ended by itself. Returns its exit code and its output.
    pub(crate) fn await_end(&mut self) -> (i32, String) {
        let status = wait_for("the process to end", || self.ended().ok_or_else(|| self.log()));
        self.process = None;
        (status.code().expect("it was not killed"), self.log())
    }

    fn ended(&mut self) -> Option<ExitStatus> {
        self.process.as_mut().expect("it was started").try_wait().expect("a child can be waited for")
    }

    pub(crate) fn is_running(&self) -> bool {
        self.process.is_some()
    }

    /// kill -9.
    pub(crate) fn kill(&mut self) {
        let mut process = self.process.take().expect("it runs");
        process.kill().expect("a child can be killed");
        process.wait().expect("a child can be waited for");
    }

    /// Sends SIGTERM and waits for a successful end.
    pub(crate) fn terminate(&mut self) {
        self.signal("TERM");
        let (code, log) = self.await_end();
        assert_eq!(code, 0, "{} ended badly:\n{log}", self.name);
    }

    /// Sends a signal with a name for kill(1).
    pub(crate) fn signal(&self, name: &str) {
        assert!(run("kill", &["-s", name, &self.id()]).status.success());
    }

    /// The number of its process.
    pub(crate) fn id(&self) -> String {
        self.process.as_ref().expect("it runs").id().to_string()
    }

    /// Saves a zone file like `sed -i` and most editors: written beside it and renamed.
    pub(crate) fn save(&self, origin: &str, content: &str) {
        let path = self.file(origin);
        let beside = self.zones.join(format!(".{origin}.saving"));
        fs::write(&beside, content).expect("the zone directory is ours");
        fs::rename(&beside, path).expect("the zone directory is ours");
    }

    /// Edits a zone file with `sed -i`.
    pub(crate) fn sed(&self, origin: &str, script: &str) {
        let output = run("sed", &["-i", "-e", script, text(&self.file(origin))]);
        assert!(output.status.success(), "{output:?}");
    }

    pub(crate) fn file(&self, origin: &str) -> PathBuf {
        self.zones.join(format!("{origin}.zone"))
    }

    pub(crate) fn read_file(&self, origin: &str) -> String {
        fs::read_to_string(self.file(origin)).unwrap_or_default()
    }

    /// The program, prepared to run in the node's directory without the tester's own settings.
    pub(crate) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.wrapper[0]);
        command.args(&self.wrapper[1..]).args(arguments).current_dir(&self.home).env_remove("GRAPEVINE_CONTROL");
        command
    }

    /// Runs a command for the running node.
    pub(crate) fn ctl(&self, arguments: &[&str]) -> Output {
        run(PROGRAM, &[arguments, &["--control", text(&self.data)]].concat())
    }

    /// Like [`Node::ctl`]. The command must succeed. Returns its output.
    pub(crate) fn told(&self, arguments: &[&str]) -> String {
        let output = self.ctl(arguments);
        assert!(output.status.success(), "{arguments:?} on {}: {}", self.name, said(&output));
        String::from_utf8(output.stdout).expect("the command line speaks UTF-8")
    }

    /// The body of the response to a GET request on its control socket. Polling with it starts no process.
    pub(crate) fn get(&self, path: &str) -> String {
        self.try_get(path).unwrap_or_else(|error| panic!("{path} on {}: {error}", self.name))
    }

    fn try_get(&self, path: &str) -> io::Result<String> {
        let mut socket = UnixStream::connect(self.data.join("grapevine.sock"))?;
        socket.set_read_timeout(Some(DEADLINE))?;
        socket.write_all(format!("GET {path} HTTP/1.0\r\nHost: localhost\r\n\r\n").as_bytes())?;
        let mut response = String::new();
        socket.read_to_string(&mut response)?;
        match response.split_once("\r\n\r\n") {
            Some((head, body)) if head.starts_with("HTTP/1.0 200") => Ok(body.to_owned()),
            _ => Err(io::Error::other(response)),
        }
    }

    /// The output of `grapevine status --json`.
    pub(crate) fn status(&self) -> Value {
        serde_json::from_str(&self.get("/v1/status")).expect("the status is JSON")
    }

    /// Waits until the node knows that this many members, itself included, have the same edits.
    pub(crate) fn await_in_sync(&self, members: usize) {
        until("the members to be in sync", || {
            let status = self.status();
            status["members"].as_array().expect("a list").iter().filter(|it| it["in_sync"] == true).count() == members
        });
    }

    /// The zone in the output of `grapevine status`.
    pub(crate) fn zone(&self, origin: &str) -> Option<Value> {
        let fqdn = format!("{}.", origin.trim_end_matches('.'));
        let status = self.status();
        status["zones"].as_array().expect("a list").iter().find(|zone| zone["origin"] == fqdn.as_str()).cloned()
    }

    /// The state of each member by name, this node included.
    pub(crate) fn members(&self) -> Vec<(String, String)> {
        let status = self.status();
        let members = status["members"].as_array().expect("a list").iter();
        members.map(|member| (word(&member["name"]), word(&member["state"]))).collect()
    }

    pub(crate) fn sees_alive(&self, count: usize) -> bool {
        self.members().iter().filter(|(_, state)| state == "alive").count() == count
    }

    /// A counter of `grapevine metrics`.
    pub(crate) fn metric(&self, name: &str) -> u64 {
        let page = self.get("/metrics");
        // Some counters are one metric with a label.
        let sample = match name.split_once('_') {
            Some(("queries", transport)) if name != "queries_dropped" => {
                format!("queries_total{{transport=\"{transport}\"}}")
            }
            Some(("resolved", by)) => {
                format!("resolved_total{{by=\"{}\"}}", by.trim_start_matches("from_").trim_start_matches("by_"))
            }
            _ => format!("{name}_total"),
        };
        let value = page.lines().find_map(|line| line.strip_prefix(&format!("grapevine_{sample} ")));
        value.unwrap_or_else(|| panic!("there is no metric {name}:\n{page}")).parse().expect("a number")
    }

    fn log_path(&self) -> PathBuf {
        self.home.join("log")
    }

    pub(crate) fn log(&self) -> String {
        fs::read_to_string(self.log_path()).unwrap_or_default()
    }

    /// Discards its log so far.
    pub(crate) fn clear_log(&self) {
        File::create(self.log_path()).expect("the log can be written");
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if let Some(mut process) = self.process.take() {
            // It may have ended just now.
            let _ = process.kill();
            let _ = process.wait();
        }
        if std::thread::panicking() {
            let log = self.log();
            let lines: Vec<&str> = log.lines().collect();
            let end = lines[lines.len().saturating_sub(LOG_SHOWN)..].join("\n");
            eprintln!("-- log of {}, dns {}, gossip {}:\n{end}\n", self.name, self.dns, self.gossip);
        }
    }
}

/// Whether a zone file has the marker of the zone as `grapevine status --json` describes it. Nodes of earlier releases
/// write it in another form.
pub(crate) fn is_marked(file: &str, zone: &Value) -> bool {
    let former = format!("; grapevine: {} {}", zone["serial"], word(&zone["version"]));
    let version = Marker::parse(former.as_bytes()).expect("the form of earlier releases");
    file.lines().any(|line| line.starts_with(&version.to_string()) || line == former)
}

/// Another program, which ends with the test.
pub(crate) struct Ending(pub(crate) Child);

impl Drop for Ending {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Runs a program to its end.
pub(crate) fn run(program: &str, arguments: &[&str]) -> Output {
    let mut command = Command::new(program);
    command.args(arguments).env_remove("GRAPEVINE_CONTROL").stdin(Stdio::null());
    command.output().unwrap_or_else(|error| panic!("{program}: {error}; is it installed? scripts/setup all"))
}

/// The path of a program that `scripts/setup` installs.
pub(crate) fn installed(name: &str) -> PathBuf {
    find_program(name).unwrap_or_else(|| panic!("{name} is missing: scripts/setup all"))
}

/// The path of a program. Servers are in sbin, which is not in every user's PATH.
pub(crate) fn find_program(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut places = std::env::split_paths(&path).chain(["/usr/local/sbin", "/usr/sbin", "/sbin"].map(PathBuf::from));
    places.find_map(|place| Some(place.join(name)).filter(|path| path.is_file()))
}

/// The directory with these packages from PyPI or npm, which `scripts/setup` installs.
pub(crate) fn installed_packages(name: &str) -> PathBuf {
    let place = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/packages").join(name);
    assert!(place.exists(), "{} is missing: scripts/setup all", place.display());
    place
}

/// The whole output of a command.
pub(crate) fn said(output: &Output) -> String {
    String::from_utf8_lossy(&[output.stdout.as_slice(), &output.stderr].concat()).into_owned()
}

/// A path as an argument.
pub(crate) fn text(path: &Path) -> &str {
    path.to_str().expect("test paths are UTF-8")
}

/// A JSON string.
pub(crate) fn word(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("{value} is no string")).to_owned()
}

/// Whether the tests run as root.
pub(crate) fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}
