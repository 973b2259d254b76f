//! What users do with a node: they run commands, send HTTP requests and DNS messages, save files, and pull plugs.

use std::ffi::OsString;
use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::rc::Rc;
use std::time::{Duration, UNIX_EPOCH};

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt};
use grapevine_control::cli::Exit;
use grapevine_daemon::program::parse_and_run;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use super::dns::{Answer, Message};
use super::host::{HTTP_CLIENT, Streams, lock};
use super::machine::{Machine, Process};
use super::{SHORT_TURN, World};
use grapevine_sim::disk::Disk;
use grapevine_sim::network::{Filter, Network};

/// How long a client reads the stream of events, which never ends.
const STREAM_TIME: Duration = Duration::from_secs(3);

/// One node of a world.
#[derive(Clone)]
pub(crate) struct Node {
    pub(crate) world: Rc<World>,
    index: usize,
    pub(crate) name: String,
    pub(crate) home: PathBuf,
}

/// The result of a command.
#[derive(Debug)]
pub(crate) struct Output {
    pub(crate) exit: Exit,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

/// An HTTP response. The status is 0 if the node crashed first.
#[derive(Debug, Default)]
pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) cookie: Option<String>,
    /// The warnings in the headers of the PowerDNS API.
    pub(crate) warnings: Vec<String>,
    /// The members that have not confirmed the change, from the header.
    pub(crate) pending: Option<String>,
    pub(crate) body: String,
}

impl Output {
    pub(crate) fn is_ok(&self) -> bool {
        self.exit == Exit::Ok
    }

    /// Both streams.
    pub(crate) fn said(&self) -> String {
        format!("{}{}", self.stdout, self.stderr)
    }
}

impl World {
    /// Gives the network some loss, duplication and reordering.
    pub(crate) fn degrade_network(&self) {
        let network: &mut Network = &mut self.transport.borrow_mut().network;
        (network.loss, network.duplication, network.jitter) = (0.01, 0.05, Duration::from_millis(20));
    }

    /// Makes each write take longer than a command, so that commands meet changes that are received but not yet stored.
    pub(crate) fn slow_down_disks(&self) {
        *lock(&self.shared.write_time) = Duration::from_millis(20);
    }

    /// Ends all partitions.
    pub(crate) fn heal(&self) {
        self.transport.borrow_mut().network.heal();
    }
}

impl Node {
    pub(super) fn new(world: Rc<World>, index: usize, name: &str, home: PathBuf) -> Node {
        Node { world, index, name: name.to_owned(), home }
    }

    fn machine<T>(&self, work: impl FnOnce(&mut Machine) -> T) -> T {
        work(&mut self.world.machines.borrow_mut()[self.index])
    }

    pub(crate) fn is_running(&self) -> bool {
        self.machine(|machine| machine.process.is_some())
    }

    /// Starts it, and waits until it answers queries.
    pub(crate) fn start(&self) {
        self.start_joining(None);
    }

    /// The same with `--join`.
    pub(crate) fn start_joining(&self, seed: Option<&Node>) {
        self.machine(|machine| machine.start(&self.world.shared, seed.map(|seed| seed.index)));
        self.world.wait_for("the start", || if self.is_serving() { Ok(()) } else { Err(&self.name) });
    }

    /// Starts it, and returns at once.
    pub(crate) fn launch(&self) {
        self.machine(|machine| machine.start(&self.world.shared, None));
    }

    /// Whether it answers queries.
    pub(crate) fn is_serving(&self) -> bool {
        self.machine(|machine| machine.process.as_ref().is_some_and(|process| process.dns.is_some()))
    }

    /// A power cut.
    pub(crate) fn kill(&self) {
        self.world.crash_at.set(None);
        self.machine(|machine| machine.crash(&self.world.shared));
    }

    /// A power cut after this time, while the world advances for another reason.
    pub(crate) fn kill_after(&self, time: Duration) {
        self.world.crash_at.set(Some((self.index, self.world.now() + time)));
    }

    /// SIGTERM. Waits for the end.
    pub(crate) fn terminate(&self) {
        self.machine(|machine| machine.process.as_ref().expect("it runs").stop.cancel());
        self.world.wait_for("the stop", || if self.is_running() { Err(&self.name) } else { Ok(()) });
    }

    /// Cuts it off from all other nodes. Clients and outside servers still reach it.
    pub(crate) fn isolate(&self) {
        self.world.transport.borrow_mut().network.filters.insert(self.index, Filter::CutOff);
    }

    /// Cuts the node off from all servers outside the cluster.
    pub(crate) fn remove_route(&self) {
        self.world.outside().unrouted.insert(self.index);
    }

    pub(crate) fn set_disk_full(&self, is_full: bool) {
        self.machine(|machine| lock(&machine.disk).1 = is_full);
    }

    pub(crate) fn cluster_key(&self) -> String {
        fs::read_to_string(self.home.join("key")).expect("a key")
    }

    /// The content of its store, as a backup has it.
    pub(crate) fn backup(&self) -> Disk {
        self.machine(|machine| lock(&machine.disk).0.moved())
    }

    /// Replaces a stopped machine by one with this key, this store and no zone files.
    pub(crate) fn replace(&self, key: &str, store: Disk) {
        self.machine(|machine| {
            machine.wipe(key);
            lock(&machine.disk).0 = store;
        });
    }

    pub(crate) fn log(&self) -> String {
        self.machine(|machine| lock(&machine.log).clone())
    }

    /// Saves a file below its home like most editors: written beside it and renamed.
    pub(crate) fn save(&self, file: impl AsRef<Path>, content: &str) {
        let (path, beside) = (self.home.join(file), self.home.join("saving"));
        fs::create_dir_all(path.parent().expect("a directory")).and(fs::write(&beside, content)).expect("writable");
        let dated = fs::File::open(&beside).and_then(|file| file.set_modified(UNIX_EPOCH + self.world.unix_time()));
        dated.and(fs::rename(beside, &path)).expect("writable");
        let report = |process: &Process| lock(&process.host.watchers).iter().for_each(|report| report(path.clone()));
        self.machine(|machine| machine.process.iter().for_each(report));
    }

    /// Runs a command on the control socket, or over HTTP if it has `--token`.
    pub(crate) fn command(&self, words: &[&str], stdin: &str) -> Output {
        let ([socket, url], (_, terminal)) = (self.machine(|machine| machine.api_names()), &self.world.terminal);
        let target = if words.contains(&"--token") { ["--server", &url] } else { ["--control", &socket] };
        let arguments = Vec::from_iter([&["grapevine"], words, &target].concat().into_iter().map(OsString::from));
        *lock(&terminal.streams) = Streams { stdin: stdin.to_owned(), ..Streams::default() };
        let exit = terminal.enter(|| parse_and_run(&arguments)).unwrap_or_else(|error| panic!("{words:?}: {error}"));
        let Streams { stdout, stderr, .. } = std::mem::take(&mut *lock(&terminal.streams));
        Output { exit, stdout, stderr }
    }

    pub(crate) fn ctl(&self, words: &[&str]) -> Output {
        self.command(words, "")
    }

    /// Like [`Node::ctl`]. The command must succeed. Returns its standard output.
    #[track_caller]
    pub(crate) fn told(&self, words: &[&str]) -> String {
        let output = self.ctl(words);
        assert!(output.is_ok(), "{words:?} on {}: {}", self.name, output.said());
        output.stdout
    }

    /// The same for words that single spaces separate.
    #[track_caller]
    pub(crate) fn run(&self, line: &str) -> String {
        self.told(&Vec::from_iter(line.split(' ')))
    }

    /// Runs a task on its runtime. The world advances only if the task has to wait. `None` if the node crashes first.
    fn on<T: Send + 'static>(&self, task: impl FnOnce(&Process) -> BoxFuture<'static, T>) -> Option<T> {
        let (mut task, early) = self.machine(|machine| {
            let process = machine.process.as_ref().expect("the node runs");
            let mut task = process.runtime.spawn(task(process));
            let early = process.host.enter(|| process.runtime.block_on(timeout(SHORT_TURN, &mut task)));
            (task, early)
        });
        match early.unwrap_or_else(|_| self.world.drive(pin!(&mut task))) {
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            result => result.ok(),
        }
    }

    /// Sends a request to the HTTP interface, with these headers.
    pub(crate) fn http(&self, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> Response {
        self.request(Some(HTTP_CLIENT), (method, path), headers, body)
    }

    /// Sends a request to the control socket.
    pub(crate) fn control(&self, method: &str, path: &str, body: &str) -> Response {
        self.request(None, (method, path), &[], body)
    }

    /// Sends a POST request to the control socket, and does not wait for the response.
    pub(crate) fn post_in_background(&self, path: &str, body: &str) {
        let request = Request::post(path).header("host", "localhost").body(Body::from(body.to_owned()));
        let (request, shared) = (request.expect("a request"), self.world.shared.clone());
        self.on(|process| {
            let api = process.api.clone();
            async move { drop(tokio::spawn(async move { shared.call(&api, request, None).await })) }.boxed()
        });
    }

    /// Sends a request with these headers from a client's address, or to the control socket.
    pub(crate) fn request(
        &self,
        client: Option<IpAddr>,
        line: (&str, &str),
        headers: &[(&str, &str)],
        body: &str,
    ) -> Response {
        let request = Request::builder().method(line.0).uri(line.1).header("host", "localhost");
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        let (request, shared) =
            (request.body(Body::from(body.to_owned())).expect("a request"), self.world.shared.clone());
        let is_stream = request.uri().path() == "/v1/events";
        let exchange = async move |api| {
            let (head, body) = shared.call(&api, request, client).await.into_parts();
            let cookie = head.headers.get("set-cookie").and_then(|it| it.to_str().ok()?.split(';').next());
            let body = if is_stream {
                let parts = body.into_data_stream().take_until(sleep(STREAM_TIME));
                parts.map(|part| part.expect("a part").to_vec()).concat().await
            } else {
                to_bytes(body, usize::MAX).await.expect("a whole body").to_vec()
            };
            let (status, cookie) = (head.status.as_u16(), cookie.map(str::to_owned));
            let warnings = head
                .headers
                .get_all("x-grapevine-warning")
                .iter()
                .map(|it| String::from_utf8_lossy(it.as_bytes()).into_owned());
            let pending = head.headers.get("x-grapevine-pending").and_then(|it| Some(it.to_str().ok()?.to_owned()));
            let body = String::from_utf8_lossy(&body).into_owned();
            Response { status, cookie, warnings: warnings.collect(), pending, body }
        };
        self.on(|process| exchange(process.api.clone()).boxed()).unwrap_or_default()
    }

    /// The JSON at a path of the control socket, or of its error.
    pub(crate) fn get(&self, path: &str) -> Value {
        serde_json::from_str(&self.control("GET", path, "").body).unwrap_or_else(|error| panic!("{path}: {error}"))
    }

    /// Sends messages over one TCP connection from a client's address, and returns all responses.
    pub(crate) fn exchange(&self, client: &str, messages: &[Message]) -> Vec<Message> {
        let source = (client.parse::<IpAddr>().expect("an address"), 40_000).into();
        let (sent, (mut near, far)) =
            (Vec::from_iter(messages.iter().flat_map(Message::framed)), tokio::io::duplex(1 << 24));
        let talk = async move {
            let mut received = Vec::new();
            near.write_all(&sent).await.and(near.shutdown().await).expect("the pipe is open");
            near.read_to_end(&mut received).await.expect("the pipe is open");
            received
        };
        let serve = |process: &Process| process.dns.clone().expect("the node serves").serve_pipe(far, source);
        let received = self.on(|process| futures_util::future::join(serve(process), talk).boxed());
        let (mut rest, mut responses) = (received.as_ref().map_or(&[][..], |(_, bytes)| bytes), Vec::new());
        while let Some((length, after)) = rest.split_first_chunk() {
            let (message, after) = after.split_at(u16::from_be_bytes(*length).into());
            responses.push(Message(message.to_vec()));
            rest = after;
        }
        responses
    }

    /// The answer that a client gets. Resolvers reject a denial whose SOA record is not above the denied name.
    pub(crate) fn ask(&self, client: &str, name: &str, rtype: &str) -> Answer {
        let response = self.exchange(client, &[Message::query(name, rtype)]).into_iter().next().expect("a response");
        let answer = response.answer();
        if let Some(zone) = response.denying_zone().filter(|zone| zone != ".") {
            let is_below =
                |name: &str| format!(".{}.", name.to_lowercase().trim_end_matches('.')).ends_with(&format!(".{zone}"));
            assert!(is_below(name) || answer.data("CNAME").into_iter().any(is_below), "{zone} denies {name} {rtype}");
        }
        answer
    }
}
