//! The operating system of a simulated machine: its clock, randomness, threads, connections and terminal.

use std::any::Any;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::io::{self, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use futures_util::future::BoxFuture;
use grapevine_control::admin::DirectApi;
use grapevine_io::host::{AnyStream, BlockingWork, Simulation, set_simulation};
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::time::Instant;

use super::outside::Outside;
use super::workers::{self, Workers};

/// The wall clock at the beginning, in 2036. It is ahead of the real one, so no file seems to be changing still.
const EPOCH: Duration = Duration::from_mins(35000000);
/// The address from which the HTTP interface is used.
pub(super) const HTTP_CLIENT: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 77, 8, 8));

thread_local! {
    /// The log of the machine that this thread runs.
    static LOG: RefCell<Arc<Mutex<String>>> = RefCell::default();
}

/// Replaces the C library's function in this program. The standard library seeds its hash maps with it, and tokio the order of
/// `select!`, which both must be the same in every run.
#[expect(unsafe_code, reason = "neither library has a stable way to set its seed")]
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, _flags: u32) -> isize {
    // SAFETY: the caller passes a buffer of this length.
    unsafe { buffer.write_bytes(7, length) };
    length as isize
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A runtime without I/O, whose clock moves only when all its tasks wait.
pub(super) fn paused_runtime() -> Runtime {
    Builder::new_current_thread().enable_time().start_paused(true).build().expect("a runtime")
}

/// What all machines have in common.
pub(super) struct Shared {
    pub(super) wall_clock: Mutex<Duration>,
    pub(super) rng: Mutex<StdRng>,
    pub(super) outside: Mutex<Outside>,
    /// How long a disk takes for a group of writes.
    pub(super) write_time: Mutex<Duration>,
    /// The APIs of the running nodes, by control socket and by URL.
    pub(super) apis: Mutex<BTreeMap<String, (Handle, DirectApi)>>,
    pub(super) requests: Mutex<Vec<(String, u16)>>,
    workers: Arc<Workers>,
}

impl Shared {
    pub(super) fn new(seed: u64) -> Shared {
        let (outside, apis, requests, workers) = Default::default();
        let rng = Mutex::new(StdRng::seed_from_u64(seed));
        let write_time = Mutex::new(Duration::from_millis(1));
        Shared { wall_clock: Mutex::new(EPOCH), rng, outside, write_time, apis, requests, workers }
    }

    /// Passes a request to a node's router, and records it.
    pub(super) async fn call(&self, api: &DirectApi, request: Request, client: Option<IpAddr>) -> Response {
        let line = (request.method() != "GET").then(|| format!("{} {}", request.method(), request.uri().path()));
        let response = api.call(request, client).await;
        lock(&self.requests).extend(line.map(|line| (line, response.status().as_u16())));
        response
    }
}

/// The standard streams of a command.
#[derive(Default)]
pub(super) struct Streams {
    pub(super) stdin: String,
    pub(super) stdout: String,
    pub(super) stderr: String,
}

type FileWatcher = Box<dyn Fn(PathBuf) + Send>;

/// One run of a node's process, or the machine on which commands run.
pub(super) struct Host {
    this: Weak<Host>,
    shared: Arc<Shared>,
    runtime: Handle,
    index: Option<usize>,
    /// Both clocks at the start of a node.
    node: Option<(Duration, Instant)>,
    log: Arc<Mutex<String>>,
    pub(super) watchers: Mutex<Vec<FileWatcher>>,
    pub(super) streams: Mutex<Streams>,
}

impl Host {
    /// Only a node has an index and a log.
    pub(super) fn new(shared: &Arc<Shared>, runtime: &Runtime, node: Option<(usize, Arc<Mutex<String>>)>) -> Arc<Host> {
        let (_entered, (index, log)) = (runtime.enter(), node.unzip());
        let node = log.is_some().then(|| (*lock(&shared.wall_clock), Instant::now()));
        let log = log.unwrap_or_default();
        let (shared, runtime, (watchers, streams)) = (shared.clone(), runtime.handle().clone(), Default::default());
        Arc::new_cyclic(|this| Host { this: this.clone(), shared, runtime, index, node, log, watchers, streams })
    }

    /// The other servers, if this machine has a route to them.
    fn outside(&self) -> io::Result<MutexGuard<'_, Outside>> {
        let outside = lock(&self.shared.outside);
        let has_route = self.index.is_none_or(|index| !outside.unrouted.contains(&index));
        has_route.then_some(outside).ok_or(io::ErrorKind::HostUnreachable.into())
    }

    /// Runs work as this machine.
    pub(super) fn enter<T>(self: &Arc<Self>, work: impl FnOnce() -> T) -> T {
        let (_entered, host, log) =
            (self.runtime.enter(), set_simulation(Some(self.clone())), LOG.replace(self.log.clone()));
        let result = work();
        set_simulation(host);
        LOG.set(log);
        result
    }
}

impl Simulation for Host {
    fn system_time(&self) -> SystemTime {
        UNIX_EPOCH + self.node.map_or_else(|| *lock(&self.shared.wall_clock), |(wall, start)| wall + start.elapsed())
    }

    fn random(&self) -> u64 {
        lock(&self.shared.rng).random()
    }

    fn run_blocking(&self, work: BlockingWork) -> BoxFuture<'static, Box<dyn Any + Send>> {
        let host = self.this.upgrade().expect("it is in use");
        Box::pin(self.shared.workers.clone().run(Box::new(move || host.enter(work))))
    }

    fn block_on(&self, future: Pin<&mut dyn Future<Output = ()>>) {
        match self.node {
            Some(_) => workers::block_on(future),
            None => super::World::current().drive(future),
        }
    }

    fn connect(&self, server: &str) -> io::Result<Box<dyn AnyStream>> {
        if let Ok(address) = server.parse() {
            return self.outside()?.connect(address);
        }
        let (runtime, api) = lock(&self.shared.apis).get(server).cloned().ok_or(io::ErrorKind::ConnectionRefused)?;
        let (shared, client) = (self.shared.clone(), server.starts_with("http").then_some(HTTP_CLIENT));
        let service = hyper::service::service_fn(move |request: Request<Incoming>| {
            let (shared, api) = (shared.clone(), api.clone());
            async move { Ok::<_, Infallible>(shared.call(&api, request.map(Body::new), client).await) }
        });
        let (near, far) = tokio::io::duplex(1 << 20);
        runtime.spawn(hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(far), service));
        Ok(Box::new(near))
    }

    fn drops_packets_to(&self, server: SocketAddr) -> bool {
        lock(&self.shared.outside).silent.contains(&server.ip())
    }

    fn exchange(&self, server: SocketAddr, message: &[u8]) -> io::Result<Vec<u8>> {
        self.outside()?.exchange(server, message)
    }

    fn download(&self, url: &str) -> Result<Vec<u8>, u16> {
        lock(&self.shared.outside).download(url)
    }

    fn watch_files(&self, report: FileWatcher) {
        lock(&self.watchers).push(report);
    }

    fn read_stdin(&self) -> Vec<u8> {
        std::mem::take(&mut lock(&self.streams).stdin).into_bytes()
    }

    fn write_stdout(&self, text: &str) {
        lock(&self.streams).stdout.push_str(text);
    }

    fn write_stderr(&self, text: &str) {
        lock(&self.streams).stderr.push_str(text);
    }
}

/// Appends to the log of the machine that runs.
struct MachineLog;

impl Write for MachineLog {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        LOG.with_borrow(|log| lock(log).push_str(&String::from_utf8_lossy(line)));
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Sends each log line to its machine. Another test of this process may have done so already.
pub(super) fn capture_logs() {
    let _ = tracing_subscriber::fmt()
        .with_writer(|| MachineLog)
        .with_ansi(false)
        .without_time()
        .with_target(false)
        .try_init();
}
