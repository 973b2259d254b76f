//! The compared servers: each in the foreground, in its own directory, on one core, without limits, and logging only
//! errors. All give minimal responses like Knot, so that all send the same.

use std::fmt::{self, Write};
use std::fs::{self, File};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use crate::process::Group;
use crate::zones::Model;

/// The core of the servers; the generator has the next one.
const SERVER_CORE: &str = "0";
/// How long a server may take to end before it is killed.
const END_PATIENCE: Duration = Duration::from_secs(20);
/// The devices and groups of a resolver's clients.
const DEVICES: u32 = 10_000;
const GROUPS: u32 = 50;
/// How often a server is queried until it answers.
const ASK_EVERY: Duration = Duration::from_millis(2);

/// Which server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Kind {
    /// The server that only returns queries.
    Echo,
    /// This project.
    Grapevine,
    /// The same while it keeps all queries, on disk too.
    Keeping,
    /// hickory-server's own authority.
    Hickory,
    /// NSD 4.
    Nsd,
    /// Knot DNS 3.
    Knot,
    /// BIND 9.
    Bind,
    /// Unbound, a resolver like the following ones.
    Unbound,
    /// dnsmasq.
    Dnsmasq,
    /// Knot Resolver.
    Kresd,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Kind::Echo => "echo",
            Kind::Grapevine => "Grapevine",
            Kind::Keeping => "with the query log",
            Kind::Hickory => "hickory-server",
            Kind::Nsd => "NSD",
            Kind::Knot => "Knot",
            Kind::Bind => "BIND",
            Kind::Unbound => "Unbound",
            Kind::Dnsmasq => "dnsmasq",
            Kind::Kresd => "Knot Resolver",
        })
    }
}

/// The source of a server's zone.
#[derive(Clone, Copy)]
pub(crate) enum Source<'a> {
    /// Master files: the origin and the path of each.
    Files(&'a [(String, PathBuf)]),
    /// Another server, which is the primary of one zone.
    Primary(SocketAddr, &'a str),
    /// Another server, to which a resolver forwards all questions, and a policy zone: its origin and its path.
    Upstream(SocketAddr, Option<(&'a str, &'a Path)>),
    /// Another server, to which a resolver forwards all questions, and a blocklist as options of dnsmasq.
    Blocking(SocketAddr, &'a Path),
    /// The servers of a root zone: a directory with their names and addresses, and with the keys.
    Root(&'a Path),
}

/// The configuration of a server.
pub(crate) struct Setup<'a> {
    /// Which server.
    pub(crate) kind: Kind,
    /// Its directory.
    pub(crate) directory: PathBuf,
    /// Its DNS port. The gossip port of a node is a thousand higher.
    pub(crate) port: u16,
    /// Its zones.
    pub(crate) source: Source<'a>,
    /// Secondaries that are notified of changes.
    pub(crate) notify: &'a [SocketAddr],
    /// The gossip address of a member to join.
    pub(crate) join: Option<SocketAddr>,
    /// Whether it runs on the servers' core.
    pub(crate) is_pinned: bool,
    /// Whether the server signs the zones.
    pub(crate) is_signed: bool,
}

/// A running server. It ends when this is dropped.
pub(crate) struct Server {
    /// Which one.
    pub(crate) kind: Kind,
    /// Its address.
    pub(crate) address: SocketAddr,
    /// Its processes.
    pub(crate) group: Group,
    /// When it was started.
    pub(crate) started: Instant,
    directory: PathBuf,
    process: Child,
}

impl<'a> Setup<'a> {
    /// A server with these files on the servers' core.
    pub(crate) fn of_files(kind: Kind, directory: PathBuf, port: u16, files: &'a [(String, PathBuf)]) -> Setup<'a> {
        Setup {
            kind,
            directory,
            port,
            source: Source::Files(files),
            notify: &[],
            join: None,
            is_pinned: true,
            is_signed: false,
        }
    }

    /// Starts the server with a new configuration and its earlier data.
    pub(crate) fn start(&self) -> io::Result<Server> {
        // A server from an interrupted run would share the port and answer instead of this one.
        UdpSocket::bind(self.address())
            .map_err(|error| io::Error::other(format!("port {} is taken ({error}): choose --port", self.port)))?;
        fs::create_dir_all(&self.directory)?;
        let mut command = Command::new("taskset");
        if self.is_pinned && cores() > 1 {
            command.args(["-c", SERVER_CORE]);
        } else {
            command.args(["-c", &format!("0-{}", cores() - 1)]);
        }
        command.args(self.arguments()?).current_dir(&self.directory).env_remove("GRAPEVINE_CONTROL");
        let log = File::options().create(true).append(true).open(self.directory.join("log"))?;
        command.stdout(log.try_clone()?).stderr(log).stdin(std::process::Stdio::null());
        let started = Instant::now();
        // NSD is a family of processes; as a group they end together.
        let process = command.process_group(0).spawn()?;
        let address = self.address();
        let group = Group(process.id());
        Ok(Server { kind: self.kind, address, group, started, directory: self.directory.clone(), process })
    }

    fn address(&self) -> SocketAddr {
        (Ipv4Addr::LOCALHOST, self.port).into()
    }

    /// The program and its arguments.
    fn arguments(&self) -> io::Result<Vec<String>> {
        let config = self.directory.join("server.conf");
        let with_config = |program: &str, before: &[&str]| {
            let mut arguments = vec![find(program)];
            arguments.extend(before.iter().map(|&text| text.to_owned()));
            arguments.push(config.display().to_string());
            arguments
        };
        let arguments = match self.kind {
            Kind::Echo => vec![own_path()?, "echo".to_owned(), self.port.to_string()],
            Kind::Grapevine | Kind::Keeping => self.grapevine()?,
            Kind::Hickory => {
                vec![own_path()?, "hickory".to_owned(), self.port.to_string(), config.display().to_string()]
            }
            Kind::Nsd => with_config("nsd", &["-d", "-c"]),
            Kind::Knot => with_config("knotd", &["-c"]),
            Kind::Bind => with_config("named", &["-f", "-4", "-n", "1", "-c"]),
            Kind::Unbound => with_config("unbound", &["-d", "-c"]),
            Kind::Dnsmasq => with_config("dnsmasq", &["--keep-in-foreground", "-C"]),
            Kind::Kresd => with_config("kresd", &["-n", "-c"]),
        };
        match self.kind {
            Kind::Echo | Kind::Grapevine | Kind::Keeping => {}
            Kind::Hickory => fs::write(&config, self.hickory())?,
            Kind::Nsd => fs::write(&config, self.nsd())?,
            Kind::Knot => fs::write(&config, self.knot())?,
            Kind::Bind => fs::write(&config, self.bind())?,
            Kind::Unbound => fs::write(&config, self.unbound())?,
            Kind::Dnsmasq => fs::write(&config, self.dnsmasq())?,
            Kind::Kresd => fs::write(&config, self.kresd())?,
        }
        Ok(arguments)
    }

    fn grapevine(&self) -> io::Result<Vec<String>> {
        let zones = self.directory.join("zones");
        fs::create_dir_all(&zones)?;
        if let Source::Files(files) = self.source {
            for (origin, path) in files {
                let own = zones.join(format!("{origin}.zone"));
                // A node writes to its files, so it gets a copy. The files of an earlier start stay.
                if !own.exists() {
                    fs::copy(path, own)?;
                }
            }
        }
        let mut settings = "[dns]\nminimal-responses = true\nrrl.rate = 0\n".to_owned();
        if let Source::Upstream(upstream, _) | Source::Blocking(upstream, _) = self.source {
            let _ = writeln!(settings, "[resolver]\nupstreams = [\"{upstream}\"]");
        }
        if let Source::Upstream(_, policy) = self.source {
            let decided = zones.join("rpz.zone");
            if !decided.exists() {
                fs::write(decided, devices())?;
            }
            if let Some((origin, path)) = policy {
                let _ = writeln!(settings, "policies = [\"{origin}\"]");
                let own = zones.join(format!("{origin}.zone"));
                if !own.exists() {
                    fs::copy(path, own)?;
                }
            }
        }
        if let Source::Root(root) = self.source {
            let [keys, hints] = ["root.key", "root.hints"].map(|name| root.join(name));
            let _ = writeln!(settings, "[resolver]\nupstreams = [\"root\"]\nvalidate = true");
            let _ = writeln!(settings, "trust-anchor = {keys:?}\nroot-hints = {hints:?}");
        }
        if self.kind == Kind::Keeping {
            settings.push_str("[queries]\nkeep = \"7d\"\ndisk = true\n");
        }
        let config = self.directory.join("grapevine.toml");
        fs::write(&config, settings)?;
        let mut arguments = vec![grapevine_path(), "serve".to_owned()];
        let gossip = gossip_address(self.port);
        let path = |name: &str| self.directory.join(name).display().to_string();
        for (flag, value) in [
            ("--config", config.display().to_string()),
            ("--name", format!("node{}", self.port)),
            ("--zones", path("zones")),
            ("--data", path("data")),
            ("--control", path("control")),
            ("--dns", self.address().to_string()),
            ("--gossip", gossip.to_string()),
            ("--workers", "1".to_owned()),
            ("--log-level", "warn".to_owned()),
        ] {
            arguments.extend([flag.to_owned(), value]);
        }
        if let Some(member) = self.join {
            arguments.extend(["--join".to_owned(), member.to_string()]);
        }
        Ok(arguments)
    }

    fn hickory(&self) -> String {
        let Source::Files(files) = self.source else { return String::new() };
        files.iter().map(|(origin, path)| format!("{origin} {}\n", path.display())).collect()
    }

    fn nsd(&self) -> String {
        let directory = self.directory.display();
        let mut text = format!(
            "server:\n ip-address: 127.0.0.1@{port}\n server-count: 1\n username: \"\"\n zonesdir: \"{directory}\"
 database: \"\"\n pidfile: \"{directory}/pid\"\n zonelistfile: \"{directory}/zone.list\"
 xfrdfile: \"{directory}/xfrd.state\"\n xfrdir: \"{directory}\"\n rrl-ratelimit: 0\n minimal-responses: yes\n nsid: \"ascii_bench\"
 xfrd-reload-timeout: 0\n verbosity: 0
remote-control:\n control-enable: yes\n control-interface: \"{directory}/control\"\n",
            port = self.port
        );
        match self.source {
            Source::Files(files) => {
                for (origin, path) in files {
                    let path = path.display();
                    let _ = write!(text, "zone:\n name: \"{origin}\"\n zonefile: \"{path}\"\n");
                    if !self.notify.is_empty() {
                        text.push_str(" store-ixfr: yes\n create-ixfr: yes\n");
                    }
                    for to in self.notify {
                        let to = format!("{}@{}", to.ip(), to.port());
                        let _ = write!(text, " notify: {to} NOKEY\n provide-xfr: 127.0.0.1 NOKEY\n");
                    }
                }
            }
            Source::Upstream(..) | Source::Blocking(..) | Source::Root(_) => {}
            Source::Primary(from, origin) => {
                let (ip, port) = (from.ip(), from.port());
                let _ = write!(
                    text,
                    "zone:\n name: \"{origin}\"\n zonefile: \"{origin}.zone\"\n request-xfr: {ip}@{port} NOKEY
 allow-notify: {ip} NOKEY\n"
                );
            }
        }
        text
    }

    fn knot(&self) -> String {
        let directory = self.directory.display();
        let mut text = format!(
            "server:\n  listen: 127.0.0.1@{}\n  rundir: {directory}\n  udp-workers: 1\n  tcp-workers: 1\n  background-workers: 1
  nsid: bench\n  tcp-idle-timeout: 120\nlog:\n  - target: stderr\n    any: error\ndatabase:\n  storage: {directory}\n",
            self.port
        );
        text.push_str("policy:\n  - id: one\n    single-type-signing: on\n");
        text.push_str("acl:\n  - id: anybody\n    address: 127.0.0.1\n    action: [transfer, notify, update]\n");
        text.push_str("remote:\n");
        if let Source::Primary(from, _) = self.source {
            let _ = write!(text, "  - id: primary\n    address: {}@{}\n", from.ip(), from.port());
        }
        for (number, to) in self.notify.iter().enumerate() {
            let _ = write!(text, "  - id: secondary{number}\n    address: {}@{}\n", to.ip(), to.port());
        }
        let _ = write!(
            text,
            "template:\n  - id: default\n    storage: {directory}\n    semantic-checks: off\n    acl: anybody\n    zonefile-sync: -1\n"
        );
        if self.is_signed {
            text.push_str("    dnssec-signing: on\n    dnssec-policy: one\n");
        }
        text.push_str("zone:\n");
        match self.source {
            Source::Files(files) => {
                for (origin, path) in files {
                    let _ = write!(text, "  - domain: {origin}\n    file: {}\n", path.display());
                    if !self.notify.is_empty() {
                        let ids: Vec<String> =
                            (0..self.notify.len()).map(|number| format!("secondary{number}")).collect();
                        let _ = writeln!(text, "    notify: [{}]", ids.join(", "));
                    }
                }
            }
            Source::Upstream(..) | Source::Blocking(..) | Source::Root(_) => {}
            Source::Primary(_, origin) => {
                let _ = write!(text, "  - domain: {origin}\n    master: primary\n    zonefile-load: none\n");
            }
        }
        text
    }

    fn bind(&self) -> String {
        let (directory, port) = (self.directory.display(), self.port);
        let mut text = format!(
            "options {{ directory \"{directory}\"; pid-file none; session-keyfile none; lock-file none; listen-on port {port} {{ 127.0.0.1; }};
 listen-on-v6 {{ none; }}; recursion no; notify no; empty-zones-enable no; dnssec-validation no; server-id \"bench\";
 minimal-responses yes; }};\ncontrols {{ }};\nlogging {{ category default {{ null; }}; }};\n"
        );
        if let Source::Files(files) = self.source {
            for (origin, path) in files {
                let _ = writeln!(text, "zone \"{origin}\" {{ type primary; file \"{}\"; }};", path.display());
            }
        }
        text
    }

    /// The address of the upstream as a resolver's configuration has it.
    fn upstream(&self, separator: char) -> String {
        match self.source {
            Source::Upstream(upstream, _) | Source::Blocking(upstream, _) => {
                format!("{}{separator}{}", upstream.ip(), upstream.port())
            }
            _ => String::new(),
        }
    }

    /// It only validates from the root on, like the other resolvers. Unbound does not forward to servers that are not resolvers, but asks
    /// them about their own zones.
    fn unbound(&self) -> String {
        let origin = Model { zones: 1, names: 0 }.origin(0);
        let (directory, port, upstream) = (self.directory.display(), self.port, self.upstream('@'));
        let (modules, policy) = match self.source {
            Source::Upstream(_, Some((origin, path))) => {
                ("respip iterator", format!("rpz:\n name: \"{origin}\"\n zonefile: {path:?}\n"))
            }
            _ => ("iterator", String::new()),
        };
        let (modules, zone) = match self.source {
            Source::Root(root) => (
                "validator iterator",
                format!(
                    " root-hints: {:?}\n trust-anchor-file: {:?}\n",
                    root.join("root.hints"),
                    root.join("root.key")
                ),
            ),
            _ => (modules, format!("stub-zone:\n name: \"{origin}\"\n stub-addr: {upstream}\n")),
        };
        format!(
            "server:\n interface: 127.0.0.1@{port}\n num-threads: 1\n do-ip6: no\n do-not-query-localhost: no\n username: \"\"
 chroot: \"\"\n directory: \"{directory}\"\n pidfile: \"\"\n use-syslog: no\n verbosity: 0\n module-config: \"{modules}\"
{zone}{policy}remote-control:\n control-enable: no\n"
        )
    }

    fn dnsmasq(&self) -> String {
        let (port, upstream) = (self.port, self.upstream('#'));
        let list = match self.source {
            Source::Blocking(_, path) => format!("conf-file={}\n", path.display()),
            _ => String::new(),
        };
        format!(
            "port={port}\nlisten-address=127.0.0.1\nbind-interfaces\nno-resolv\nno-hosts\nuser=root\npid-file\nserver={upstream}
cache-size=10000\ndns-forward-max=10000\n{list}"
        )
    }

    fn kresd(&self) -> String {
        let (port, upstream) = (self.port, self.upstream('@'));
        format!(
            "net.listen('127.0.0.1', {port}, {{ kind = 'dns' }})\nnet.ipv6 = false\ntrust_anchors.remove('.')
log_level('crit')\ncache.size = 100 * MB\npolicy.add(policy.all(policy.STUB('{upstream}')))\n"
        )
    }
}

impl Server {
    /// This server as the one that resolvers ask.
    pub(crate) fn source(&self) -> Source<'static> {
        Source::Upstream(self.address, None)
    }

    /// Signs a zone, if the server does not do that by itself.
    pub(crate) fn sign(&self, origin: &str) -> io::Result<()> {
        if self.kind == Kind::Grapevine { self.command(&["dnssec", "sign", origin]) } else { Ok(()) }
    }

    /// Runs a command of Grapevine against this node.
    pub(crate) fn command(&self, arguments: &[&str]) -> io::Result<()> {
        let control = self.directory.join("control");
        let output = Command::new(grapevine_path()).args(arguments).arg("--control").arg(control).output()?;
        let problem = || io::Error::other(String::from_utf8_lossy(&output.stderr).into_owned());
        if output.status.success() { Ok(()) } else { Err(problem()) }
    }

    /// Waits until the server answers a query with NOERROR. Returns the time since its start, or `None` if it does not
    /// answer in time or ends.
    pub(crate) fn await_answer(&mut self, query: &[u8], patience: Duration) -> io::Result<Option<Duration>> {
        self.await_that(query, patience, |response| response.get(3).is_some_and(|flags| flags & 0x0f == 0))
    }

    /// Waits until the response to a query meets the condition.
    pub(crate) fn await_that(
        &mut self,
        query: &[u8],
        patience: Duration,
        is_wanted: impl Fn(&[u8]) -> bool,
    ) -> io::Result<Option<Duration>> {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
        socket.connect(self.address)?;
        socket.set_read_timeout(Some(ASK_EVERY))?;
        let mut buffer = [0; 4096];
        while self.started.elapsed() < patience {
            // A port without a listener refuses it.
            let _ = socket.send(query);
            match socket.recv(&mut buffer) {
                Ok(length) if is_wanted(&buffer[..length]) => return Ok(Some(self.started.elapsed())),
                // It answers, but without the zone. A pause lets it work.
                Ok(_) => std::thread::sleep(ASK_EVERY),
                Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => std::thread::sleep(ASK_EVERY),
                Err(_) => {}
            }
            if self.process.try_wait()?.is_some() {
                break;
            }
        }
        Ok(None)
    }

    /// Pauses the server, so that another one can use the core.
    pub(crate) fn pause(&self) {
        self.signal("-STOP");
    }

    /// Resumes it.
    pub(crate) fn resume(&self) {
        self.signal("-CONT");
    }

    /// The end of its log.
    pub(crate) fn log(&self) -> String {
        let text = fs::read(self.directory.join("log")).unwrap_or_default();
        String::from_utf8_lossy(&text[text.len().saturating_sub(2000)..]).into_owned()
    }

    /// Its directory.
    pub(crate) fn directory(&self) -> &Path {
        &self.directory
    }

    fn signal(&self, signal: &str) {
        let group = format!("-{}", self.process.id());
        let _already_ended = Command::new("kill").args([signal, "--", &group]).output();
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.resume();
        self.signal("-TERM");
        let deadline = Instant::now() + END_PATIENCE;
        while self.process.try_wait().is_ok_and(|status| status.is_none()) && Instant::now() < deadline {
            std::thread::sleep(ASK_EVERY);
        }
        self.signal("-KILL");
        let _already_waited_for = self.process.wait();
    }
}

/// The gossip address of the node with this DNS port.
pub(crate) fn gossip_address(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port + 500).into()
}

/// How many cores there are.
pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from).max(count_online())
}

/// This process may be limited to one core, so the system is asked.
fn count_online() -> usize {
    let text = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    text.lines().filter(|line| line.starts_with("processor")).count()
}

/// The grapevine that is measured.
pub(crate) fn grapevine_path() -> String {
    std::env::var("GRAPEVINE_BIN").unwrap_or_else(|_| env!("CARGO_BIN_EXE_grapevine").to_owned())
}

fn own_path() -> io::Result<String> {
    Ok(std::env::current_exe()?.display().to_string())
}

/// The path of a server. It can be set in the environment, as NSD_BIN, and may not be in a user's PATH.
fn find(program: &str) -> String {
    if let Ok(named) = std::env::var(format!("{}_BIN", program.to_uppercase())) {
        return named;
    }
    let path = std::env::var_os("PATH").unwrap_or_default();
    let directories = std::env::split_paths(&path).chain(["/usr/local/sbin".into(), "/usr/sbin".into()]);
    let found = directories.map(|directory| directory.join(program)).find(|path| path.is_file());
    found.map_or_else(|| program.to_owned(), |path| path.display().to_string())
}

/// The version that a server reports.
pub(crate) fn version(kind: Kind) -> String {
    let (program, flag) = match kind {
        Kind::Echo => return "(recvmmsg and sendmmsg)".to_owned(),
        Kind::Hickory => return hickory_server::version().to_owned(),
        Kind::Grapevine | Kind::Keeping => (grapevine_path(), "--version"),
        Kind::Nsd => (find("nsd"), "-v"),
        Kind::Knot => (find("knotd"), "-V"),
        Kind::Bind => (find("named"), "-v"),
        Kind::Unbound => (find("unbound"), "-V"),
        Kind::Dnsmasq => (find("dnsmasq"), "--version"),
        Kind::Kresd => (find("kresd"), "--version"),
    };
    let Ok(output) = Command::new(program).arg(flag).output() else { return "missing".to_owned() };
    let text = [output.stdout, output.stderr].concat();
    let text = String::from_utf8_lossy(&text);
    let number = text.split_whitespace().find(|word| word.starts_with(|first: char| first.is_ascii_digit()));
    number.and_then(|number| number.split('-').next()).unwrap_or("of an unknown version").to_owned()
}

/// The devices and groups of a large house, as Grapevine keeps them. The generator is in the first group.
fn devices() -> String {
    let mut zone = "$TTL 300\n@ SOA localhost. nobody.invalid. 1 3600 600 86400 300\n@ NS localhost.\n".to_owned();
    for device in 0..DEVICES {
        let [.., high, low] = device.to_be_bytes();
        let _ = writeln!(zone, "device{device}.rpz-device TXT 00:00:5e:00:{high:02x}:{low:02x}");
    }
    for group in 0..GROUPS {
        let own = (group..DEVICES).step_by(GROUPS as usize).map(|device| format!(" device{device}"));
        let generator = if group == 0 { " 127.0.0.0/8" } else { "" };
        let _ = writeln!(zone, "group{group}.rpz-group TXT{generator}{}", own.collect::<String>());
    }
    zone
}
