//! The servers: the control socket, and HTTP on TCP addresses with its permissions and certificates.

pub(super) mod connections;
pub(super) mod control;
pub(super) mod gate;
pub(super) mod http;
mod name_constraints;
mod revocable;
pub(super) mod socket;
pub(super) mod web_certificate;
