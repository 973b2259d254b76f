//! Names outside the zones: upstreams, the root, the common cache, and what is blocked.

pub(crate) mod aliases;
pub(crate) mod blocking;
pub(crate) mod blocklists;
mod device_rules;
pub(crate) mod devices;
mod dns64;
pub(crate) mod encrypted;
pub(crate) mod filters;
mod forwarding;
mod import_oracle;
mod import_products;
pub(crate) mod importing;
pub(crate) mod large_lists;
pub(crate) mod local_names;
mod loopback_delegations;
pub(crate) mod one_resolver;
pub(crate) mod queries;
pub(crate) mod resolving;
mod signed_tree;
mod validation;
