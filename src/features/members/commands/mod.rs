//! The commands of this feature.

pub(crate) mod init;
mod local_network;
pub(crate) mod members;
mod suggestions;
