//! Full recursion: iterative resolution without any other resolver.
//!
//! Unbound's library does the work. It reads what any server on the Internet sends, and it is written in C, so it runs in
//! a process of its own: this program, started again by the node. That process has no capabilities, and reaches neither
//! files nor local sockets, except its connections to the node.
//!
//! ```text
//! node                           its child
//! RootEngine  ── queries ──▶    run ── libunbound ──▶ name servers
//!             ◀── answers ──     └─ confinement, before the first query
//! ```
//!
//! The first connection carries the settings, and the answer whether the library can be used. Then it passes on others: each
//! thread of the node that resolves names has its own `link`, with DNS messages in both directions.

mod confinement;
mod engine_error;
mod forbidden_servers;
mod key_file;
mod libunbound;
mod link;
mod process;
mod root_engine;
mod root_servers;
mod settings;

pub use engine_error::EngineError;
pub use process::run;
pub use root_engine::RootEngine;
pub use settings::EngineSettings;
