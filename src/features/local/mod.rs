//! Local names, local-only domains and the names of devices. [`crate::local`] has their logic.

mod commands;
mod feature;
mod handlers;
mod jobs;
mod state;

pub use handlers::LocalRequest;
pub(crate) use handlers::{LOCAL, answered_owner, local_matches, local_names, signed_device_domain};
pub(crate) use state::LocalFeature;
