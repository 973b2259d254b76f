//! Prints the result of several changes that were made as one.

use crate::cli::{CommandFailure, Exit, eprint, print, warn};
use crate::features::history::change_set::ChangedSet;
use crate::features::zones::{exit_of, outcome, render_changes, saves_note};

/// Prints what has happened to each zone, and how all of it is undone.
pub(crate) fn show(changed: &ChangedSet) -> Result<Exit, CommandFailure> {
    for edited in &changed.zones {
        let stays = edited.stays.iter().map(|records| format!("= {records} was changed later, and stays as it is\n"));
        let told = if edited.message.is_empty() { format!("{}\n", outcome(edited)) } else { edited.message.clone() };
        print(&format!("{}{}{told}", render_changes(edited), stays.collect::<String>()))?;
        edited.warnings.iter().for_each(warn);
        saves_note(edited).iter().for_each(|note| eprint(&format!("{}: {note}\n", edited.origin)));
    }
    changed.warnings.iter().for_each(warn);
    match &changed.set {
        _ if changed.dry_run => print("this is a dry run: nothing was changed\n")?,
        Some(set) if changed.repeated => print(&format!("these changes were made before, as set {set}\n"))?,
        Some(set) => print(&format!("made as one change: `grapevine undo --set {set}` reverts all of it\n"))?,
        None => print("nothing had to change\n")?,
    }
    Ok(exit(changed))
}

/// The exit code of the first zone that is not complete.
pub(crate) fn exit(changed: &ChangedSet) -> Exit {
    changed.zones.iter().map(exit_of).find(|exit| *exit != Exit::Ok).unwrap_or(Exit::Ok)
}
