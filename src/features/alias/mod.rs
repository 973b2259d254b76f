//! ALIAS records: one member resolves each target, and records its addresses as an observation.

mod adoption;
mod feature;
mod jobs;
pub mod logic;
mod notices;
mod state;
mod target;

pub(crate) use adoption::adopt_aliases;
pub(crate) use notices::{alias_addresses, alias_comments, all_remarks, zone_remarks};
pub use state::AliasFeature;
