//! Local names, local-only domains and the names of devices. [`grapevine_configuration::local`] has their logic.

mod commands;
mod feature;
mod handlers;
mod jobs;
mod state;

pub use handlers::{LOCAL, LocalRequest};
pub(crate) use handlers::{answered_owner, local_matches, local_names, signed_device_domain};
pub use state::LocalFeature;
