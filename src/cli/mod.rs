//! The parts that commands share: their definitions, options, exit codes and output. The commands are in the folders of their features.
//!
//! Commands print their result to standard output, and everything else to standard error.

mod age;
mod changes;
mod confirm;
mod control;
mod exit;
pub(crate) mod held;
mod outcome;
mod output;
pub(crate) mod settings;
mod show;
pub(crate) mod spec;
mod table;
mod zone_arg;

pub(crate) use age::ago;
pub(crate) use changes::{WaitArgs, ask_policy, change_policy, change_set, os_user, parse_timeout};
pub(crate) use confirm::ConfirmArgs;
pub(crate) use control::{ControlArgs, JsonArgs, OutputArgs, ask};
pub use exit::Exit;
pub(crate) use exit::{CommandFailure, OrExit};
pub(crate) use held::save_is_held;
pub(crate) use outcome::{
    exit_of, exit_of_set, outcome, print_edit, print_policy_change, print_set, render_changes, show_policy_change,
    summary, unsettled, warn_of_missing,
};
pub(crate) use output::{Colour, WIDTH, eprint, paint, print, print_json, print_update, warn, wrap};
pub(crate) use show::ShowArgs;
pub(crate) use spec::{CommandSpec, HelpGroup};
pub(crate) use table::TextTable;
pub(crate) use zone_arg::{NameArg, ZoneArg};
