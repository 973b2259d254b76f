//! Edits by commands, by requests and by programs that manage records, and the way back.

pub(crate) mod acme;
pub(crate) mod apply;
pub(crate) mod at_once;
pub(crate) mod changes;
pub(crate) mod history;
pub(crate) mod large_sets;
pub(crate) mod powerdns;
mod powerdns_peer;
pub(crate) mod records;
mod update_clients;
pub(crate) mod update_crashes;
pub(crate) mod updates;
