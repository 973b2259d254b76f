//! The web console: its page, its search, and in `frame/` the scripts that all views share.
//!
//! Each feature has its views in its own `console/` folder. All are served from one directory, and `jsconfig.json` lists the folders for the
//! type checker. `frame/words.js` has all texts.

mod feature;
pub(crate) mod find;
pub(crate) mod page;
mod state;
#[cfg(test)]
mod types;

pub use find::{FoundReport, ZonesPage};
pub(crate) use state::ConsoleFeature;
