//! `grapevine undo`: reverts a change of any kind, completely or not at all. `zone undo` reverts one edit of a zone.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, JsonArgs, ZoneArg, ask, print, print_json, summary, warn,
};
use grapevine_control::client::ControlClient;
use grapevine_control::transaction::{ChangedSet, Confirmation};
use grapevine_dns::zone::Name;
use grapevine_replication::ChangeKind;

use super::changes::walk;
use crate::access::report_unconfirmed;
use crate::history::ZoneChange;
use crate::history::undo::routes::{UNDO_CHANGE, UndoRequest, UndoneChange};
use crate::history::undo::zone_edit::UNDO;

/// Undoes any change atomically, and keeps later changes
#[derive(clap::Args, Debug)]
pub(crate) struct UndoArgs {
    /// The change's number in `grapevine change list`; by default the latest change by a user
    number: Option<u64>,
    /// Undo the last change with this note in each zone, such as a deployment of several zones
    #[arg(long, value_name = "TEXT", conflicts_with = "number")]
    note: Option<String>,
    /// The change's cluster-wide id in `grapevine change list --json`
    #[arg(long, value_name = "ID", conflicts_with_all = ["number", "note", "set"])]
    id: Option<String>,
    /// The id of a change set in `grapevine change list`
    #[arg(long, value_name = "ID", conflicts_with_all = ["number", "note"])]
    set: Option<String>,
    /// Show what would be undone, and change nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

/// Undoes one edit of a zone, and keeps later edits
///
/// This is a new edit like any other. To restore a whole earlier version, use `grapevine zone rollback`.
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneUndoArgs {
    #[command(flatten)]
    origin: ZoneArg,
    /// The serial that the edit produced; `grapevine zone log` lists them
    serial: u32,
    /// The node whose log has the serial; needed only if partitioned nodes used it for different edits
    #[arg(long, value_name = "NODE")]
    log_of: Option<String>,
    /// Show the changes without making them
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

/// One thing to undo.
enum Target {
    /// A whole change, by its number or by the arguments.
    Change(Option<u64>),
    /// One edit of a change whose other zones have a later edit with the same note.
    Edit(Name, u32),
}

pub(crate) fn run(args: &UndoArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    let targets = match &args.note {
        Some(note) => with_note(&client, note)?,
        None => vec![Target::Change(args.number)],
    };
    let (mut exit, mut results) = (Exit::Ok, Vec::new());
    for target in targets {
        let undone = match target {
            Target::Change(number) => undo_change(&client, args, number),
            Target::Edit(zone, serial) => undo_edit(&client, args, &zone, serial),
        };
        match undone {
            Ok((mut undone, confirmation)) if args.json.json => {
                let unconfirmed = confirmation.unconfirmed().map(|nodes| format!("not confirmed by {nodes}"));
                undone.result.warnings.extend(unconfirmed);
                results.push(undone);
            }
            Ok((undone, confirmation)) => show(&undone, &confirmation)?,
            // Changes with the same note are independent of each other.
            Err(failure) => exit = failure.report(),
        }
    }
    if args.json.json {
        print_json(&results)?;
    }
    Ok(exit)
}

pub(crate) fn zone_undo(args: &ZoneUndoArgs) -> Result<Exit, CommandFailure> {
    let call = UNDO.of(&args.origin).query("serial", args.serial).maybe("log_of", args.log_of.as_deref());
    let edited = args.control.ask(call.flag("dry_run", args.dry_run))?;
    if !args.json.json {
        edited.warnings.iter().for_each(warn);
    }
    args.json.print(&edited, || summary(&edited))?;
    Ok(Exit::Ok)
}

fn undo_change(
    client: &ControlClient,
    args: &UndoArgs,
    number: Option<u64>,
) -> Result<(UndoneChange, Confirmation), CommandFailure> {
    let (id, set, accept_loss) = (args.id.clone(), args.set.clone(), client.has_consent());
    ask(client.send_confirmed(UNDO_CHANGE.with(&UndoRequest { number, id, set, dry_run: args.dry_run, accept_loss })))
}

fn undo_edit(
    client: &ControlClient,
    args: &UndoArgs,
    zone: &Name,
    serial: u32,
) -> Result<(UndoneChange, Confirmation), CommandFailure> {
    let edited = ask(client.send(UNDO.of(zone).query("serial", serial).flag("dry_run", args.dry_run)))?;
    let stays = edited.stays.iter().map(|rrset| format!("{rrset} was changed later, and stays as it is"));
    let partial = format!(
        "only the part in {zone} of this change is undone, because another of its zones has a later change with this note"
    );
    let warnings = stays.chain([partial]).collect();
    let result = ChangedSet {
        changed: edited.changed,
        dry_run: args.dry_run,
        zones: vec![edited],
        warnings,
        ..ChangedSet::default()
    };
    let description = format!("edit of {zone} (serial {serial})");
    let undone =
        UndoneChange { id: String::new(), note: ChangeKind::User.undo_note(&description), description, result };
    Ok((undone, Confirmation::default()))
}

/// The last change of each zone with this note.
fn with_note(client: &ControlClient, note: &str) -> Result<Vec<Target>, CommandFailure> {
    let (mut last_ids, mut superseded, mut last) = (BTreeMap::new(), BTreeSet::new(), Vec::new());
    walk(client, |change| {
        if change.entry.by.as_ref().is_some_and(|by| by.note == note) {
            match last_ids.entry(change.origin.clone()) {
                Entry::Vacant(vacant) => {
                    vacant.insert(change.entry.id.clone());
                    last.push(change);
                }
                Entry::Occupied(newer) if *newer.get() != change.entry.id => drop(superseded.insert(change.entry.id)),
                Entry::Occupied(_) => {}
            }
        }
        true
    })?;
    let mut seen = BTreeSet::new();
    let target = |ZoneChange { origin, entry, .. }| match entry.serial {
        Some(serial) if superseded.contains(&entry.id) => Some(Target::Edit(origin, serial)),
        _ => seen.insert(entry.id).then_some(Target::Change(Some(entry.number))),
    };
    let targets: Vec<Target> = last.into_iter().filter_map(target).collect();
    if targets.is_empty() {
        let message = "there is no such change in the history of this node; `grapevine change list` lists what it has";
        return Err(CommandFailure::say(Exit::Refused, message));
    }
    Ok(targets)
}

fn show(
    UndoneChange { description, note, result, .. }: &UndoneChange,
    confirmation: &Confirmation,
) -> Result<(), CommandFailure> {
    for edited in result.zones.iter().filter(|edited| edited.changed && !edited.is_about_cluster()) {
        print(&summary(edited))?;
    }
    let warnings = result.zones.iter().flat_map(|edited| &edited.warnings).chain(&result.warnings);
    warnings.for_each(warn);
    print(&match (result.changed, result.dry_run) {
        (false, _) => format!("nothing had to change: no effect remains of {description}\n"),
        (true, true) => format!("this would be undone: {description}\n"),
        (true, false) => format!("{note}\n"),
    })?;
    report_unconfirmed(confirmation)
}
