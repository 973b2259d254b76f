//! The HTTP client that commands use to reach a node, over its control socket or its TCP address.

pub(super) mod node_address;
pub(super) mod node_client;

pub use node_address::RemoteServer;
pub use node_client::{ClientError, Consent, ControlClient};
