//! The interface through which the simulator replaces the operating system. The program itself never sets one.

use std::any::Any;
use std::cell::RefCell;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::time::SystemTime;

use futures_util::future::BoxFuture;

use super::network::AnyStream;

/// Work for a thread that may block, with the type of its result erased.
pub type BlockingWork = Box<dyn FnOnce() -> Box<dyn Any + Send> + Send>;

/// A simulated machine.
pub trait Simulation: Send + Sync {
    /// Its wall clock.
    fn system_time(&self) -> SystemTime;
    /// The next number of its seeded generator.
    fn random(&self) -> u64;
    /// Runs work that may call [`Simulation::block_on`].
    fn run_blocking(&self, work: BlockingWork) -> BoxFuture<'static, Box<dyn Any + Send>>;
    /// Lets the simulation advance until the future is ready.
    fn block_on(&self, future: Pin<&mut dyn Future<Output = ()>>);
    /// Connects to a TCP address, a control socket, or the URL of an HTTP API.
    fn connect(&self, server: &str) -> io::Result<Box<dyn AnyStream>>;
    /// Whether packets to this server are lost without an error.
    fn drops_packets_to(&self, server: SocketAddr) -> bool;
    /// Sends a DNS message over UDP, and returns the response.
    fn exchange(&self, server: SocketAddr, message: &[u8]) -> io::Result<Vec<u8>>;
    /// The content at a URL, or the HTTP status of the error.
    fn download(&self, url: &str) -> Result<Vec<u8>, u16>;
    /// Reports each file that a user saves.
    fn watch_files(&self, report: Box<dyn Fn(PathBuf) + Send>);
    /// The standard input of a command.
    fn read_stdin(&self) -> Vec<u8>;
    /// Takes the standard output of a command.
    fn write_stdout(&self, text: &str);
    /// Takes its standard error.
    fn write_stderr(&self, text: &str);
}

thread_local! {
    static CURRENT: RefCell<Option<Arc<dyn Simulation>>> = const { RefCell::new(None) };
}

/// The machine that this thread simulates.
pub fn simulation() -> Option<Arc<dyn Simulation>> {
    CURRENT.try_with(|current| current.borrow().clone()).ok().flatten()
}

/// Sets the machine that this thread simulates, and returns the previous one.
pub fn set_simulation(simulation: Option<Arc<dyn Simulation>>) -> Option<Arc<dyn Simulation>> {
    CURRENT.replace(simulation)
}
