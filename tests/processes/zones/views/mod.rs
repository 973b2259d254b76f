//! Views (split horizon). Clients in different views are different loopback addresses.

mod beside_bind;
pub(crate) mod clients;
mod editing;
mod leaks;
