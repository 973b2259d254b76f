//! The parts that commands share: their definitions, options, exit codes and output. The commands are in the folders of their features.
//!
//! Commands print their result to standard output, and everything else to standard error.

mod age;
mod changes;
mod confirm;
mod control;
mod exit;
pub mod held;
mod outcome;
mod output;
pub mod settings;
mod show;
pub mod spec;
mod table;
mod zone_arg;

pub use age::ago;
pub use changes::{WaitArgs, ask_policy, change_policy, change_set, os_user, parse_timeout};
pub use confirm::ConfirmArgs;
pub use control::{ControlArgs, JsonArgs, OutputArgs, ask};
pub use exit::{CommandFailure, Exit, OrExit};
pub use held::save_is_held;
pub use outcome::{
    exit_of, exit_of_set, outcome, print_edit, print_policy_change, print_set, render_changes, show_policy_change,
    summary, unsettled, warn_of_missing,
};
pub use output::{Colour, WIDTH, eprint, paint, print, print_json, print_update, warn, wrap};
pub use show::ShowArgs;
pub use spec::{CommandSpec, HelpGroup};
pub use table::TextTable;
pub use zone_arg::{NameArg, ZoneArg};
