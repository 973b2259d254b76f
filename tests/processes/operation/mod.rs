//! Running nodes: installing, settings, rights, addresses, and what people and tools see of them.

pub(crate) mod closed;
mod discovery;
pub(crate) mod forms;
pub(crate) mod glance;
pub(crate) mod http;
pub(crate) mod installing;
pub(crate) mod interface;
pub(crate) mod jobs;
pub(crate) mod json_output;
pub(crate) mod members;
pub(crate) mod memory;
pub(crate) mod monitoring;
pub(crate) mod openapi;
pub(crate) mod options;
pub(crate) mod query_log;
pub(crate) mod refusals;
pub(crate) mod revocations;
pub(crate) mod rights;
pub(crate) mod rotation;
pub(crate) mod secrets;
pub(crate) mod service_addresses;
pub(crate) mod shared_settings;
mod source_address;
pub(crate) mod stock_clients;
pub(crate) mod strange_values;
pub(crate) mod tutorials;
