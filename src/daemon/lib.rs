//! The daemon opens all sockets and files (`bind`), assembles the node (`instance`), and starts it with its features (`start`).
//! The simulator uses `embedded` in place of `bind`.
//!
//! Tasks communicate through channels and immutable snapshots. `supervisor` watches them and stops them in order.
//!
//! There are two sets of threads for tasks. One serves clients on streams: DNS over TCP, TLS, HTTPS and QUIC, answers that
//! take time, and the HTTP interface. The other runs everything that must go on however busy the clients are: gossip,
//! commands, edits and zone files.

mod addresses;
mod bind;
#[cfg(test)]
mod console_types;
mod descriptors;
mod dns;
mod embedded;
pub mod features;
mod first_settings;
mod huge_pages;
mod instance;
mod log;
pub mod program;
mod reload;
#[cfg(test)]
mod route_tests;
mod service_manager;
mod settings;
mod start;
mod store;
mod supervisor;
mod zone_files;

use std::time::Duration;

use anyhow::Context;

use self::bind::Daemon;
pub use self::embedded::{EmbeddedNode, embed};
pub use self::huge_pages::defer_huge_pages;
use self::log::LogLevel;
pub use self::start::NodePorts;
use grapevine_control::config::Config;
use grapevine_failover::address_holder::AddressPermission;
use grapevine_io::allocator::{purge_freed_memory, tune_allocator};
use grapevine_io::pace::next_poll;
use grapevine_io::serve;

/// How long an idle node keeps memory that it has freed. The jobs wake it this often anyway.
const PURGE_PERIOD: Duration = Duration::from_millis(250);

/// Runs a node until SIGTERM or SIGINT.
pub fn run(config: Config) -> anyhow::Result<()> {
    // Before there is any other thread.
    let permission = AddressPermission::take();
    tune_allocator();
    let may_use_huge_pages = huge_pages::start(&config);
    let (log, _last_lines) = LogLevel::start(&config.log)?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .thread_name("grapevine")
        .build()
        .context("the runtime does not start")?;
    let streams = serve::stream_threads().context("the threads for streams do not start")?;
    let threads = streams.handle().clone();
    let directories = [&config.zones].into_iter().chain(&config.declared).cloned().collect();
    let result = runtime.block_on(async {
        let daemon = Daemon::bind(config, threads).await?;
        if may_use_huge_pages {
            tokio::spawn(huge_pages::follow(directories, daemon.instance.parts.get()));
        }
        tokio::spawn(async {
            loop {
                tokio::time::sleep_until(next_poll(PURGE_PERIOD)).await;
                purge_freed_memory();
            }
        });
        daemon.run(log, permission).await
    });
    // Tasks that are still running have exceeded their time.
    streams.shutdown_timeout(Duration::from_secs(1));
    runtime.shutdown_timeout(Duration::from_secs(1));
    result
}
