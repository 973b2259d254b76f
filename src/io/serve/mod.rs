//! Serves DNS: the sockets around [`grapevine_answering::answer::answer`].
//!
//! Every transport passes the received bytes to `answer` and sends the bytes that it returns. No transport does its own
//! lookups. UDP has threads of its own (`udp`), which also resolve names of other zones (`resolving`, `outside`). TCP, TLS, HTTPS
//! and QUIC (`tcp`, `tls`, `connection`, `https`, `quic`) run on tokio, as do other answers that take time (`deferred`). The
//! daemon gives them other threads than its own work (`threads`), and [`crate::admission`] lets the clients take turns on
//! these. [`Servers::bind`] opens all sockets or explains which one cannot be opened. [`Servers::run`] serves until it is
//! cancelled, and then answers the queries that have arrived.
//!
//! **An anycast address** is served by several processes of a machine, or by several machines. On one machine its
//! sockets have SO_REUSEPORT, and the kernel gives each client's packets to one of them. A process that stops first
//! answers what its sockets have received, and then closes them. If a process is killed, the kernel removes its sockets
//! at once: the queries in their queues are lost, and later ones go to the other processes. Nothing here can prevent
//! that. Between several machines, routing does the same, controlled by the program that announces the address.
//!
//! Where to change what:
//! - Who may query: `responder`.
//! - Following CNAMEs to names outside the zones: `outside`.
//! - Dynamic updates and incoming NOTIFY: `messages` and `updates`.

mod bind;
mod client_answers;
mod clients;
mod config;
mod connection;
mod cookies;
mod deferred;
mod dnstap;
mod frames;
mod hickory;
mod https;
mod messages;
mod networks;
mod origin;
mod outside;
mod query_log;
mod quic;
mod rate_limit;
mod refused_networks;
mod resolving;
mod responder;
mod reverse_names;
mod serve_error;
mod served_versions;
mod servers;
mod stream;
mod sys;
mod tcp;
mod threads;
mod tickets;
mod tls;
mod udp;
mod updates;

pub use bind::ListenError;
pub use client_answers::{ClientAnswers, TracedAnswer};
pub use config::{EncryptedConfig, Listener, ServeConfig, TcpLimits};
pub use cookies::CookieRoots;
pub use dnstap::CollectorAddress;
pub use hickory::SnapshotHandler;
pub use query_log::QueryLogSettings;
pub use rate_limit::RateLimit;
pub use serve_error::ServeError;
pub use served_versions::ServedVersions;
pub use servers::{LaterListeners, LiveSettings, Servers};
pub use threads::stream_threads;
pub use updates::{Notification, Updates};
