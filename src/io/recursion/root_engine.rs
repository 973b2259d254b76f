//! The node's end: starts the child process, and matches answers with queries.

use std::collections::HashMap;
use std::io::{self, ErrorKind, IoSlice};
use std::mem::MaybeUninit;
use std::net::IpAddr;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream as StdStream;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use domain::base::iana::Rcode;
use rustix::net::{
    AddressFamily, SendAncillaryBuffer, SendAncillaryMessage, SendFlags, SocketFlags, SocketType, sendmsg, socketpair,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;
use tokio::runtime::{self, Handle};
use tokio::sync::Mutex as AsyncMutex;
use tokio::time::{Instant, timeout};

use super::engine_error::EngineError;
use super::key_file;
use super::link::Link;
use super::root_servers::{RootServers, source_addresses};
use super::settings::{EngineSettings, LONGEST};

/// The argument that makes this program the child.
pub(crate) const COMMAND: &str = "resolve-from-root";
/// This program, also after another one has replaced its file.
const PROGRAM: &str = "/proc/self/exe";
/// How long the child may take to start.
const START_TIME: Duration = Duration::from_secs(5);
/// How soon after a failed start the next one is tried.
const RETRY: Duration = Duration::from_secs(5);
/// A connection that was not used for this time is closed when another one is made.
const IDLE: Duration = Duration::from_mins(1);

/// The engine for full recursion. Starts its child process with the first query, and ends it when it is dropped.
#[derive(Debug)]
pub struct RootEngine {
    settings: EngineSettings,
    state: AsyncMutex<EngineState>,
    servers: RootServers,
    is_flushed: AtomicBool,
}

#[derive(Debug, Default)]
struct EngineState {
    running: Option<EngineProcess>,
    /// The source addresses of that child. It is replaced when they change.
    sources: Vec<IpAddr>,
    /// The last failure to start, with its time.
    failure: Option<(Instant, EngineError)>,
}

impl RootEngine {
    /// An engine that has not started yet.
    pub fn new(settings: EngineSettings) -> RootEngine {
        let servers = RootServers::new(settings.root_servers.clone());
        RootEngine { settings, state: AsyncMutex::default(), servers, is_flushed: AtomicBool::new(false) }
    }

    /// The trusted keys that it begins with, as text.
    pub fn configured_anchors(&self) -> &str {
        &self.settings.anchors
    }

    /// The file with the keys that have replaced them since, if the library keeps one (RFC 5011).
    pub fn anchor_file(&self) -> Option<PathBuf> {
        self.settings.key_directory.as_deref().map(key_file::path)
    }

    /// Empties the library's caches, by starting a new child for the next query. The old one ends with its last query.
    pub fn flush(&self) {
        self.is_flushed.store(true, Ordering::Relaxed);
    }

    /// Sends a DNS query and waits for the response, which has the same id. After a failure, this finds out whether it is
    /// about all names.
    pub async fn ask(&self, query: &[u8]) -> Result<Vec<u8>, EngineError> {
        let response = match self.attempt(query).await? {
            Some(response) => response,
            // A new child is started.
            None => self.attempt(query).await?.ok_or(EngineError::Ended)?,
        };
        let is_failure = response.get(3).is_some_and(|code| code & 0xf == Rcode::SERVFAIL.to_int());
        match if is_failure { self.servers.problem().await } else { None } {
            Some(problem) => Err(problem),
            None => Ok(response),
        }
    }

    /// `None` if the child had ended before.
    async fn attempt(&self, query: &[u8]) -> Result<Option<Vec<u8>>, EngineError> {
        let (link, _child) = self.connect().await?;
        link.ask(query).await
    }

    /// The connection of this runtime to the running child, or to a new one.
    async fn connect(&self) -> Result<(Arc<Link>, Arc<RunningChild>), EngineError> {
        let mut state = self.state.lock().await;
        let sources = source_addresses(&self.settings.root_servers);
        if self.is_flushed.swap(false, Ordering::Relaxed) || state.sources != sources {
            (state.running, state.sources) = (None, sources);
        }
        match state.running.as_mut().map(EngineProcess::link) {
            Some(Ok(link)) => return Ok(link),
            Some(Err(error)) if !matches!(error.kind(), ErrorKind::BrokenPipe | ErrorKind::ConnectionReset) => {
                return Err(unavailable(&error));
            }
            _ => {}
        }
        if state.running.take().is_some() {
            tracing::warn!("the recursion process has ended; it starts again");
        }
        if let Some((_, error)) = state.failure.as_ref().filter(|(at, _)| at.elapsed() < RETRY) {
            return Err(error.clone());
        }
        let settings = EngineSettings { sources: state.sources.clone(), ..self.settings.clone() };
        let started = timeout(START_TIME, EngineProcess::start(&settings)).await;
        let started = started.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
        match started.map_err(|error| unavailable(&error)) {
            Ok(process) => {
                state.failure = None;
                state.running.insert(process).link().map_err(|error| unavailable(&error))
            }
            Err(error) => {
                let is_known = state.failure.as_ref().is_some_and(|(_, known)| *known == error);
                if !is_known {
                    tracing::error!("{error}");
                }
                state.failure = Some((Instant::now(), error.clone()));
                Err(error)
            }
        }
    }
}

fn unavailable(error: &io::Error) -> EngineError {
    EngineError::Unavailable(format!("full recursion: {error}"))
}

/// A running child.
#[derive(Debug)]
struct EngineProcess {
    links: HashMap<runtime::Id, Arc<Link>>,
    child: Arc<RunningChild>,
}

impl EngineProcess {
    async fn start(settings: &EngineSettings) -> io::Result<EngineProcess> {
        let (ours, theirs) = pair()?;
        let mut command = Command::new(PROGRAM);
        command.arg0("grapevine").arg(COMMAND).env_clear().current_dir("/").stdin(theirs);
        let process = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
        let child = RunningChild { process, control: ours };
        // Otherwise this process would keep the child's end open.
        drop(command);
        let ours = StdStream::from(child.control.try_clone()?);
        ours.set_nonblocking(true)?;
        let mut control = UnixStream::from_std(ours)?;
        control.write_all(&serde_json::to_vec(settings)?).await?;
        let mut reply = Vec::with_capacity(LONGEST);
        control.read_buf(&mut reply).await?;
        if let Some(problem) = serde_json::from_slice::<Option<String>>(&reply)? {
            return Err(io::Error::other(problem));
        }
        tracing::info!(pid = child.process.id(), "the recursion process has started");
        Ok(EngineProcess { links: HashMap::new(), child: Arc::new(child) })
    }

    /// The connection of this runtime, and its child. It is broken if the child has ended.
    fn link(&mut self) -> io::Result<(Arc<Link>, Arc<RunningChild>)> {
        let (runtime, child) = (Handle::current().id(), Arc::clone(&self.child));
        if let Some(link) = self.links.get(&runtime) {
            return if link.is_closed() { Err(ErrorKind::BrokenPipe.into()) } else { Ok((Arc::clone(link), child)) };
        }
        // A thread that has ended leaves its connection behind.
        self.links.retain(|_, link| link.last_used().elapsed() < IDLE);
        let (ours, theirs) = pair()?;
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut ancillary = SendAncillaryBuffer::new(&mut space);
        let theirs = [theirs.as_fd()];
        ancillary.push(SendAncillaryMessage::ScmRights(&theirs));
        sendmsg(&child.control, &[IoSlice::new(&[0])], &mut ancillary, SendFlags::NOSIGNAL)?;
        let link = Arc::new(Link::new(ours)?);
        self.links.insert(runtime, Arc::clone(&link));
        Ok((link, child))
    }
}

/// A local connection that keeps the boundaries of messages.
fn pair() -> io::Result<(OwnedFd, OwnedFd)> {
    Ok(socketpair(AddressFamily::UNIX, SocketType::SEQPACKET, SocketFlags::CLOEXEC, None)?)
}

/// Ends the child with its last owner.
#[derive(Debug)]
struct RunningChild {
    process: Child,
    /// Takes the child's ends of new connections.
    control: OwnedFd,
}

impl Drop for RunningChild {
    fn drop(&mut self) {
        // It can have ended already. Killed processes end within milliseconds.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
