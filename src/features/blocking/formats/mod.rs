//! The formats of blocklists, and their conversion to policy zones.
//!
//! `read` turns the lines of a list into `rules`, with `browser_rule` for Adblock-style lists and `server_line` for all others.
//! `convert` builds the zone from them. `policy_zone` takes over a list that is a policy zone already.

mod browser_rule;
mod convert;
mod disabled;
mod excluding;
mod omitted;
mod policy_zone;
mod read;
mod rules;
mod server_line;
mod targets;
#[cfg(test)]
mod tests;
mod usable_name;

pub use convert::{ConvertError, ConvertedList, MAX_LIST_BYTES, convert};
pub use omitted::{OmittedLine, OmittedLines};
