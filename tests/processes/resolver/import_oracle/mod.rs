//! Generated configurations of dnsmasq and Unbound: the real program beside a node that has imported the file.
//!
//! `tests/processes/resolver/import_oracle/run.sh` runs more of them than the test suite does.

mod comparison;
mod config;
mod dnsmasq;
mod excuses;
mod unbound;

pub(super) use unbound::start as start_unbound;
