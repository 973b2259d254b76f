//! The arguments and the output that the `show` verbs share.

use serde::Serialize;

use super::control::{ControlArgs, JsonArgs};
use super::exit::{CommandFailure, Exit};
use super::output::{print, print_json};

/// Selects one entry of a noun's list.
#[derive(clap::Args, Debug)]
pub struct ShowArgs {
    /// The name, as `list` shows it
    pub name: String,
    /// The node to contact.
    #[command(flatten)]
    pub control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

impl ShowArgs {
    /// Finds the entry with the requested name. Case matters only if several names differ in nothing else.
    pub fn select<T>(&self, mut entries: Vec<T>, name_of: impl Fn(&T) -> Option<&String>) -> Option<T> {
        let exact = entries.iter().position(|entry| name_of(entry) == Some(&self.name));
        let is_similar = |entry| name_of(entry).is_some_and(|name| name.to_lowercase() == self.name.to_lowercase());
        let index = exact.or_else(|| entries.iter().position(is_similar))?;
        Some(entries.swap_remove(index))
    }

    /// Prints the entry as JSON or as text. Fails with [`Exit::No`] if there is none.
    pub fn print<T: Serialize>(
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
