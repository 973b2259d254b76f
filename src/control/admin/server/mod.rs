//! The servers: the control socket, and HTTP on TCP addresses with its permissions and certificates.

pub(super) mod connections;
pub(crate) mod control;
pub(super) mod direct;
pub(crate) mod gate;
pub(crate) mod http;
mod name_constraints;
mod revocable;
pub(crate) mod socket;
pub(crate) mod web_certificate;
