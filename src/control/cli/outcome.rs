//! The text and the exit code for the outcome of a change. No command words them itself.

use std::time::Duration;

use grapevine_node::inquiry::By;

use super::changes::SPREAD_TIME;
use super::control::JsonArgs;
use super::exit::{CommandFailure, Exit};
use super::held::save_is_held;
use super::output::{eprint, print, print_json, warn};
use crate::transaction::{ChangedSet, Confirmation, Edited};

/// How many changed records are shown. JSON lists all of them.
const SHOWN: usize = 20;

/// Prints the result of an edit, and returns its exit code. `remark` ends the last line.
pub fn print_edit(edited: &Edited, json: &JsonArgs, waited: Duration, remark: &str) -> Result<Exit, CommandFailure> {
    if json.json {
        print_json(edited)?;
        return Ok(exit_of(edited));
    }
    if !edited.repeated {
        print(&(render_changes(edited) + &edited.message))?;
    }
    edited.warnings.iter().for_each(warn);
    if exit_of(edited) != Exit::Ok {
        return Err(CommandFailure::say(exit_of(edited), unsettled(edited, waited)));
    }
    print(&format!("{}{remark}\n", outcome(edited)))?;
    Ok(Exit::Ok)
}

/// Prints the result of a change of blocking, without its records.
pub fn print_policy_change(edited: &Edited) -> Result<Exit, CommandFailure> {
    edited.warnings.iter().for_each(warn);
    print(&edited.message)?;
    edited.members.iter().filter(|_| edited.changed).for_each(warn_of_missing);
    match exit_of(edited) {
        Exit::Ok => Ok(Exit::Ok),
        exit => Err(CommandFailure::say(exit, unsettled(edited, SPREAD_TIME))),
    }
}

/// The same, or JSON if the user asked for it.
pub fn show_policy_change(edited: &Edited, json: &JsonArgs) -> Result<Exit, CommandFailure> {
    if json.json { print_json(edited).map(|()| exit_of(edited)) } else { print_policy_change(edited) }
}

/// Prints the result of a change set for each zone, and how to undo it.
pub fn print_set(changed: &ChangedSet) -> Result<Exit, CommandFailure> {
    for edited in &changed.zones {
        print(&summary(edited))?;
        edited.warnings.iter().for_each(warn);
        saves_note(edited).iter().for_each(|note| eprint(&format!("{}: {note}\n", edited.origin)));
        if edited.is_contested() {
            eprint(&format!("{}:{}\n", edited.origin, conflicts_note(edited)));
        }
    }
    changed.warnings.iter().for_each(warn);
    changed.zones.iter().find_map(|zone| zone.members.as_ref()).into_iter().for_each(warn_of_missing);
    match &changed.set {
        _ if changed.dry_run => print("this is a dry run: nothing was changed\n")?,
        Some(set) if changed.repeated => print(&format!("already saved as change set {set}\n"))?,
        Some(set) => print(&format!("saved as change set {set}; `grapevine undo --set {set}` reverts it\n"))?,
        None => print("nothing had to change\n")?,
    }
    Ok(exit_of_set(changed))
}

/// The exit code of a change set. A contested zone comes before one that is not confirmed.
pub fn exit_of_set(changed: &ChangedSet) -> Exit {
    let occurs = |exit: &Exit| changed.zones.iter().any(|zone| exit_of(zone) == *exit);
    [Exit::Contested, Exit::Pending].into_iter().find(occurs).unwrap_or(Exit::Ok)
}

/// Names the members that lack a change.
pub fn warn_of_missing(members: &Confirmation) {
    if let Some(names) = members.missing() {
        warn(format_args!("not confirmed by {names}; a member gets the change when it returns"));
    }
}

/// The changed records of a zone, those that stay, and the result, as complete lines.
pub fn summary(edited: &Edited) -> String {
    let stays = edited.stays.iter().map(|records| format!("= {records} was changed later, and stays as it is\n"));
    let result = if edited.message.is_empty() { format!("{}\n", outcome(edited)) } else { edited.message.clone() };
    format!("{}{}{result}", render_changes(edited), String::from_iter(stays))
}

/// The changed records of an edit, one per line.
pub fn render_changes(edited: &Edited) -> String {
    let mut text: String = edited.changes.iter().take(SHOWN).map(|change| format!("{change}\n")).collect();
    if edited.changes.len() > SHOWN {
        text += &format!("… and {} more\n", edited.changes.len() - SHOWN);
    }
    text
}

/// The line that reports the result of an edit.
pub fn outcome(edited: &Edited) -> String {
    let (origin, serial) = (edited.origin.display_name(), edited.serial);
    let state = match (edited.dry_run, edited.repeated, edited.changed) {
        (_, true, _) => format!("already done as serial {serial}"),
        (true, _, true) if edited.created => return format!("{origin}: would be created; this is a dry run"),
        (true, _, true) => {
            return format!("{origin}: nothing was changed, because this is a dry run (serial {serial})");
        }
        (_, _, false) => format!("no change needed (serial {serial})"),
        (false, false, true) if edited.created => format!("created with serial {serial}"),
        (false, false, true) => format!("serial {serial}"),
    };
    match &edited.spread {
        _ if edited.changed && !edited.served => {
            format!("{origin}: {state}, stored here, but not served here yet: `grapevine status` shows the reason")
        }
        Some(spread) => format!("{origin}: {state}, stored on {spread}"),
        None if edited.changed && edited.alone => format!("{origin}: {state}, stored"),
        None if edited.changed => format!("{origin}: {state}, stored here; the other members follow"),
        None => format!("{origin}: {state}"),
    }
}

/// The exit code of an edit that was made.
pub fn exit_of(edited: &Edited) -> Exit {
    match (edited.is_contested(), edited.is_complete()) {
        (true, _) => Exit::Contested,
        (false, false) => Exit::Pending,
        (false, true) => Exit::Ok,
    }
}

/// Explains what is not as the client wanted it, although the edit was made.
pub fn unsettled(edited: &Edited, waited: Duration) -> String {
    if !edited.is_contested() {
        return incomplete(edited, waited);
    }
    let text = if edited.is_complete() { outcome(edited) } else { incomplete(edited, waited) };
    text + &conflicts_note(edited)
}

/// Lists the concurrent edits that conflict with a contested one. It begins with a line break.
fn conflicts_note(edited: &Edited) -> String {
    let mut text = String::new();
    if edited.overtaken {
        text +=
            "\nanother node stored the whole zone with other content at the same time, and one of the two is served";
    }
    let side = |records: &[String]| if records.is_empty() { "no record".to_owned() } else { records.join("\n    ") };
    for found in edited.contested.iter().take(SHOWN) {
        let By { who, node, .. } = &found.by;
        let who = if who.is_empty() { "another client" } else { who };
        let (rrset, other, own) = (&found.rrset, side(&found.other), side(&found.own));
        text +=
            &format!("\n{rrset} was changed at the same time by {who} on {node}:\n    {other}\n  yours:\n    {own}");
    }
    if edited.contested.len() > SHOWN {
        text += &format!("\n… and {} more", edited.contested.len() - SHOWN);
    }
    text + "\n`grapevine conflict list` shows how to settle it, and `grapevine zone log` what is served now"
}

/// Explains why a save of the zone's file may be missing in the zone, if so.
fn saves_note(Edited { origin, held, unsettled, .. }: &Edited) -> Option<String> {
    let late = || {
        let members = unsettled.join(", ");
        format!(
            "a save of its file may still be waiting on {members}; `grapevine zone wait {origin} --converged` waits for it"
        )
    };
    held.as_ref().map(|held| save_is_held(origin, held)).or_else(|| (!unsettled.is_empty()).then(late))
}

/// Explains why a wait timed out.
fn incomplete(edited: &Edited, waited: Duration) -> String {
    let Edited { origin, serial, .. } = edited;
    if edited.spread.is_none_or(|spread| spread.reached)
        && let Some(note) = saves_note(edited)
    {
        return format!("{}, but {note}", outcome(edited));
    }
    let spread = edited.spread.map_or_default(|spread| spread.to_string());
    let waited = humantime::format_duration(waited);
    let silent = match &edited.unsettled[..] {
        [] => String::new(),
        members => format!(" (no answer from {})", members.join(", ")),
    };
    format!(
        "{origin}: serial {serial} is stored here, seen on {spread} after {waited}{silent}; the others get it as soon as they \
         can, so there is no need to repeat the edit"
    )
}
