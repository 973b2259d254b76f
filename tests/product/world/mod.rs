//! A cluster in one process: real nodes with all features and jobs, over a simulated network and simulated disks.
//!
//! Each node has a tokio runtime with a paused clock. The world advances them in turn, and carries their messages between the
//! turns. Only one thread runs at a time, so a seed determines the run.

mod clients;
mod dns;
mod host;
mod machine;
mod outside;
mod transport;
mod workers;

use std::cell::{Cell, RefCell};
use std::path::PathBuf;
use std::pin::Pin;
use std::rc::{Rc, Weak};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, MutexGuard};
use std::task::{Context, Waker};
use std::time::Duration;
use std::{fs, process};

use grapevine_io::gossip::ClusterKey;
use tokio::runtime::Runtime;

pub(crate) use self::clients::{Node, Output, Response};
pub(crate) use self::dns::{Answer, Message};
use self::host::{Host, Shared, lock, paused_runtime};
use self::machine::Machine;
pub(crate) use self::outside::{Outside, PRIMARY, Reply, Script, UPSTREAM};
use self::transport::Transport;

/// The length of a turn while messages are under way, and while none are.
const SHORT_TURN: Duration = Duration::from_millis(1);
const LONG_TURN: Duration = Duration::from_millis(50);
/// The simulated time after which a request or a wait has failed.
const DEADLINE: Duration = Duration::from_mins(5);

thread_local! {
    /// The world of this thread's test, which advances while a command waits.
    static CURRENT: RefCell<Weak<World>> = const { RefCell::new(Weak::new()) };
}

/// The machines, and everything around them.
pub(crate) struct World {
    machines: RefCell<Vec<Machine>>,
    transport: RefCell<Transport>,
    shared: Arc<Shared>,
    /// The time since the beginning.
    now: Cell<Duration>,
    /// A crash that is planned for the middle of a command.
    crash_at: Cell<Option<(usize, Duration)>>,
    /// The machine on which commands run.
    terminal: (Runtime, Arc<Host>),
    /// Has the files of all machines, in memory if the system has such a file system.
    directory: PathBuf,
}

impl World {
    pub(crate) fn new(seed: u64) -> Rc<World> {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        host::capture_logs();
        let name = format!("grapevine-{:08}-{:04}", process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        let places = [PathBuf::from("/dev/shm"), std::env::temp_dir()].map(|place| place.join(&name));
        let directory = places.into_iter().find(|place| fs::create_dir(place).is_ok()).expect("a temporary directory");
        let (shared, runtime) = (Arc::new(Shared::new(seed)), paused_runtime());
        let terminal = Host::new(&shared, &runtime, None);
        let key = terminal.enter(|| ClusterKey::generate().to_base64());
        machine::write_key(&directory.join("key"), &key);
        let world = Rc::new(World {
            machines: RefCell::default(),
            transport: RefCell::new(Transport::new(seed)),
            shared,
            now: Cell::default(),
            crash_at: Cell::default(),
            terminal: (runtime, terminal),
            directory,
        });
        CURRENT.set(Rc::downgrade(&world));
        world
    }

    /// The world of this thread's test.
    pub(crate) fn current() -> Rc<World> {
        CURRENT.with_borrow(Weak::upgrade).expect("a world")
    }

    /// Adds a machine with these lines in its configuration file. Its node does not run yet, and joins the first two.
    pub(crate) fn add_node(self: &Rc<Self>, name: &str, settings: &str) -> Node {
        let index = self.machines.borrow().len();
        let key = self.machines.borrow().first().map_or(&self.directory, |first| &first.home).join("key");
        let machine = Machine::new(index, self.directory.join(name), &key, settings);
        self.machines.borrow_mut().push(machine);
        Node::new(self.clone(), index, name, self.directory.join(name))
    }

    /// The path of a file for commands.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.join(name)
    }

    pub(crate) fn outside(&self) -> MutexGuard<'_, Outside> {
        lock(&self.shared.outside)
    }

    /// The requests that nodes have answered so far, as `METHOD PATH` with the status.
    pub(crate) fn requests(&self) -> Vec<(String, u16)> {
        lock(&self.shared.requests).clone()
    }

    pub(crate) fn now(&self) -> Duration {
        self.now.get()
    }

    /// The wall clock of the machines, as the time since 1970.
    pub(crate) fn unix_time(&self) -> Duration {
        *lock(&self.shared.wall_clock)
    }

    /// Sets the wall clock ahead. No node may run.
    pub(crate) fn jump(&self, time: Duration) {
        assert!(self.machines.borrow().iter().all(|machine| machine.process.is_none()));
        *lock(&self.shared.wall_clock) += time;
    }

    pub(crate) fn run_for(&self, time: Duration) {
        let end = self.now() + time;
        while self.now() < end {
            self.turn(end - self.now());
        }
    }

    /// Advances until the fact is true, and returns it. After `limit`, returns the last state instead.
    pub(crate) fn eventually<T, E>(&self, limit: Duration, mut look: impl FnMut() -> Result<T, E>) -> Result<T, E> {
        let began = self.now();
        loop {
            match look() {
                Err(_) if self.now() - began < limit => {
                    self.run_for(Duration::from_millis(((self.now() - began).as_millis() as u64 / 2).clamp(10, 2000)))
                }
                result => return result,
            }
        }
    }

    /// Advances until the fact is true, and returns it.
    #[track_caller]
    pub(crate) fn wait_for<T, E: std::fmt::Debug>(&self, what: &str, look: impl FnMut() -> Result<T, E>) -> T {
        match self.eventually(DEADLINE, look) {
            Ok(fact) => fact,
            Err(state) => panic!("timed out waiting for {what}: {state:#?}"),
        }
    }

    /// Advances until a client's future is ready.
    fn drive<T>(&self, mut future: Pin<&mut (impl Future<Output = T> + ?Sized)>) -> T {
        let (began, (runtime, terminal)) = (self.now(), &self.terminal);
        loop {
            let polled = terminal.enter(|| future.as_mut().poll(&mut Context::from_waker(Waker::noop())));
            if let std::task::Poll::Ready(output) = polled {
                return output;
            }
            let (before, waited) = (self.now(), self.now() - began);
            assert!(waited < DEADLINE, "a request got no response");
            self.turn(SHORT_TURN * (1 + waited.as_millis() as u32 / 4));
            runtime.block_on(tokio::time::advance(self.now() - before));
        }
    }

    /// Delivers the messages that are due, and runs each node for up to this time.
    fn turn(&self, limit: Duration) {
        let (mut machines, mut transport) = (self.machines.borrow_mut(), self.transport.borrow_mut());
        if let Some((index, _)) = self.crash_at.get().filter(|(_, at)| *at <= self.now()) {
            self.crash_at.set(None);
            machines[index].crash(&self.shared);
        }
        let has_delivered = transport.deliver(self.now(), &machines);
        let next = transport.next_arrival().map_or(LONG_TURN, |at| at.saturating_sub(self.now()));
        // Timers have a resolution of a millisecond.
        let length = Duration::from_millis(next.min(limit).min(LONG_TURN).as_micros().div_ceil(1000) as u64);
        // A crash can fall between two writes of a node.
        let is_short = has_delivered || self.crash_at.get().is_some();
        let length = if is_short { SHORT_TURN } else { length.max(SHORT_TURN) };
        self.now.set(self.now() + length);
        *lock(&self.shared.wall_clock) += length;
        for index in 0..machines.len() {
            for effect in machines[index].run_for(length, &self.shared) {
                transport.send(self.now(), index, effect, &machines);
            }
        }
    }
}

impl Drop for World {
    fn drop(&mut self) {
        for machine in self.machines.get_mut() {
            machine.crash(&self.shared);
            if std::thread::panicking() {
                eprintln!("-- log of {}:\n{}", machine.home.display(), lock(&machine.log));
            }
        }
        let _ = fs::remove_dir_all(&self.directory);
    }
}
