//! The command line: argument parsing, exit codes and output. Most commands are in the folders of their features.
//!
//! Commands print their result to standard output, and everything else to standard error.

mod age;
mod args;
mod config;
mod confirm;
mod control;
mod exit;
mod former_names;
mod help;
mod manual;
mod output;
mod serve;
mod settings;
mod show;
mod spec;
mod table;
mod version;
mod zone_arg;

pub(crate) use age::{ago, span};
pub use args::{parse_and_run, run};
pub(crate) use confirm::ConfirmArgs;
pub(crate) use control::{ControlArgs, JsonArgs, ask};
pub use exit::Exit;
pub(crate) use exit::{CommandFailure, OrExit};
pub(crate) use former_names::with_current_name;
pub(crate) use output::{Colour, WIDTH, eprint, paint, print, print_json, warn, wrap};
pub(crate) use show::ShowArgs;
pub(crate) use spec::{CommandSpec, HelpGroup};
pub(crate) use table::{Alignment, TextTable};
pub(crate) use zone_arg::{NameArg, ZoneArg};
