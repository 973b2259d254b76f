//! The web console: its page, its search, and in `frame/` the scripts that all pages share.
//!
//! Each feature has its pages in its own `console/` folder. All are served from one directory, and `jsconfig.json` lists the folders for the
//! type checker.

mod feature;
pub(crate) mod find;
pub(crate) mod page;
mod state;

pub use find::{FoundReport, ZonesPage};
pub use state::ConsoleFeature;
