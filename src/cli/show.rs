//! The arguments and the output that the `show` verbs share.

use serde::Serialize;

use super::control::{ControlArgs, JsonArgs};
use super::exit::{CommandFailure, Exit};
use super::output::{print, print_json};

/// Selects one entry of a noun's list.
#[derive(clap::Args, Debug)]
pub(crate) struct ShowArgs {
    /// The name, as `list` shows it
    pub(crate) name: String,
    #[command(flatten)]
    pub(crate) control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

impl ShowArgs {
    /// Whether `name` is the requested one.
    pub(crate) fn selects(&self, name: &str) -> bool {
        self.name.eq_ignore_ascii_case(name)
    }

    /// Prints the entry as JSON or as text. Fails with [`Exit::No`] if there is none.
    pub(crate) fn print<T: Serialize>(
        &self,
        noun: &str,
        entry: Option<T>,
        render: impl FnOnce(T) -> String,
    ) -> Result<Exit, CommandFailure> {
        let missing = || format!("{:?} was not found; `grapevine {noun} list` shows all names", self.name);
        let entry = entry.ok_or_else(|| CommandFailure::say(Exit::No, missing()))?;
        if self.json.json {
            print_json(&entry)?;
        } else {
            print(&render(entry))?;
        }
        Ok(Exit::Ok)
    }
}
