//! The commands that resolve the errors of the core. The core states the fact, and does not know the command line.

use grapevine_configuration::blocking::{BlockingRefusal, ChangeRefused};
use grapevine_configuration::encryption::LockedUrl;
use grapevine_configuration::tables::TableError;
use grapevine_configuration::view::ViewRefusal;
use grapevine_node::node::CommandError;
use grapevine_replication::DropRefused;

/// An error of the core for which a command may help.
pub trait Remedy: std::error::Error {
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
            CommandError::Shrinks { .. } => {
                "; if that is meant, repeat it with `--force` (in a request: \"may_shrink\": true)".to_owned()
            }
            CommandError::SecondaryExists(zone) => {
                format!("; `grapevine zone mirror` shows why, and `grapevine zone remove {zone}` removes it")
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

impl Remedy for BlockingRefusal {
    fn remedy(&self) -> Option<String> {
        use BlockingRefusal as Refusal;
        Some(match self {
            Refusal::OtherDevice { before, .. } => format!("; first run `grapevine device remove {before}`"),
            Refusal::NoDevice(_) | Refusal::NoDeviceToForget(_) => "; `grapevine device list` lists all".to_owned(),
            Refusal::InOtherGroup { group, client } => format!("; first run `grapevine group remove {group} {client}`"),
            Refusal::NoGroupToRemove(_) => "; `grapevine group list` shows all".to_owned(),
            Refusal::NoGroup(group) => format!("; make it with `grapevine group set {group} ADDRESS...`"),
            Refusal::GroupInUse { group, .. } => {
                format!("; `grapevine group remove {group} --with-lists` removes both")
            }
            Refusal::PauseTooShort => "; `grapevine pause --end` ends one".to_owned(),
            Refusal::NoList(_) => "; `grapevine blocklist list` shows all".to_owned(),
            Refusal::ListIsOff(list) => format!("; `grapevine blocklist enable {list}` enables it"),
            Refusal::LockedList(url) => url.remedy()?,
            _ => return None,
        })
    }
}

impl Remedy for LockedUrl {
    fn remedy(&self) -> Option<String> {
        Some(format!(": `grapevine blocklist add {} URL` stores it again", self.list))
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
            ViewRefusal::HiddenOverlay(overlay) => format!("; `grapevine zone remove {overlay}` deletes its records"),
            ViewRefusal::WholeBase(zone) => format!("; `grapevine zone adopt {zone}` makes it editable"),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_part_of_a_change_set_keeps_its_remedy() {
        let reason = Box::new(CommandError::Decision(BlockingRefusal::NoList("ads".to_owned()).into()));
        let error = CommandError::Part { zone: "rpz.".parse().expect("a name"), reason };
        let message =
            "nothing was changed, because of rpz.: there is no list ads; `grapevine blocklist list` shows all";
        assert_eq!(error.with_remedy(), message);
    }
}
