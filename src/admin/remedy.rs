//! The commands that resolve the errors of the core. The core states the fact, and does not know the command line.

use crate::node::CommandError;
use crate::replica::DropRefused;
use crate::tables::{ChangeRefused, TableError};
use crate::view::ViewRefusal;

/// An error of the core for which a command may help.
pub(crate) trait Remedy: std::error::Error {
    /// The text that follows the error's message, with its leading punctuation.
    fn remedy(&self) -> Option<String>;

    /// The message for users: the error, and then its remedy.
    fn with_remedy(&self) -> String {
        format!("{self}{}", self.remedy().unwrap_or_default())
    }
}

impl Remedy for CommandError {
    fn remedy(&self) -> Option<String> {
        Some(match self {
            CommandError::NoSuchMember(_) => {
                "; `grapevine member list` lists them, and one that still runs must be stopped first; a \
                 silent one counts as down after some seconds"
                    .to_owned()
            }
            CommandError::HasCluster => "; see `grapevine status`".to_owned(),
            CommandError::Outdated { zone, expected, .. } => format!(
                ": `grapevine zone log {zone}` shows who changed it, and `grapevine zone diff {zone} {expected}` what; check \
                 it, and repeat with the new serial"
            ),
            CommandError::NoSuchIncarnation { .. } => {
                "; `grapevine conflict list` lists those that are not served".to_owned()
            }
            CommandError::NotDropped(DropRefused::Unknown { .. }) => {
                "; `grapevine conflict list` lists them".to_owned()
            }
            CommandError::NotDropped(DropRefused::Served { zone, .. }) => {
                format!("; to delete the zone in all its incarnations: `grapevine zone remove {zone}`")
            }
            CommandError::Decision(ChangeRefused::Table(error)) => error.remedy()?,
            CommandError::Decision(ChangeRefused::Blocking(reason)) => reason.remedy()?,
            CommandError::Decision(ChangeRefused::View(reason)) => reason.remedy()?,
            CommandError::Part { reason, .. } => reason.remedy()?,
            _ => return None,
        })
    }
}

impl Remedy for TableError {
    fn remedy(&self) -> Option<String> {
        match self {
            TableError::NoKey => Some("; `grapevine key generate` makes one".to_owned()),
            _ => None,
        }
    }
}

impl Remedy for ViewRefusal {
    fn remedy(&self) -> Option<String> {
        Some(match self {
            ViewRefusal::NoSuchView(view) => format!("; `grapevine view add {view} NETWORK` creates it"),
            ViewRefusal::NoBase(zone) => {
                format!("; `grapevine zone add {zone}` creates the zone, with `--view VIEW` for one view only")
            }
            ViewRefusal::WholeBase(zone) => format!("; `grapevine zone adopt {zone}` makes it editable"),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::blocking::BlockingRefusal;

    #[test]
    fn a_refused_part_of_a_change_set_keeps_its_remedy() {
        let reason = Box::new(CommandError::Decision(BlockingRefusal::EmptyGroup("kids".to_owned()).into()));
        let error = CommandError::Part { zone: "rpz.".parse().expect("a name"), reason };
        let message = "nothing was changed, because of rpz.: a group needs at least one client; `grapevine group remove kids` removes it";
        assert_eq!(error.with_remedy(), message);
    }
}
