//! `grapevine zone blame`: shows the edit that each record of a zone comes from.

use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, ZoneArg};
use grapevine_control::cluster::{BLAME, BlamedRecord};

use super::log::{by, moment};
use crate::zones::in_zone;

/// How many characters of an author's id are shown. They are enough to distinguish authors.
const ACTOR_SHOWN: usize = 8;

/// Shows for each record who added it, when, where, and in which serial
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneBlameArgs {
    #[command(flatten)]
    origin: ZoneArg,
    /// Only the records of this name, which may be relative to the zone
    name: Option<String>,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZoneBlameArgs) -> Result<Exit, CommandFailure> {
    let name = args.name.as_ref().map(|name| in_zone(name, &args.origin)).transpose()?;
    let blame = args.control.ask(BLAME.of(&args.origin).maybe("name", name.as_ref()))?;
    let lines = |record: &BlamedRecord| {
        let shadowed = if record.served { "" } else { "  (shadowed: see `grapevine conflict list`)" };
        format!("{}{shadowed}\n    {}\n", record.record, origin_of(record))
    };
    args.json.print(&blame, || blame.records.iter().map(lines).collect())?;
    if blame.records.is_empty() {
        return Err(CommandFailure::say(Exit::No, format_args!("{} has no records of that name", args.origin)));
    }
    Ok(Exit::Ok)
}

/// `serial 7, 2026-11-23T04:46:06Z, by alice on ns1, file: example.zone`.
pub(crate) fn origin_of(record: &BlamedRecord) -> String {
    let mut parts = Vec::new();
    parts.extend(record.serial.map(|serial| format!("serial {serial}")));
    match record.written_ms {
        0 => parts.push("with the zone's first content".to_owned()),
        written => parts.push(moment(written)),
    }
    match &record.edit {
        Some(edit) => parts.push(by(edit)),
        None if record.written_ms > 0 => {
            let actor: String = record.actor.chars().take(ACTOR_SHOWN).collect();
            parts.push(format!("edit {} of author {actor}, which no live node has in its history", record.count));
        }
        None => {}
    }
    parts.join(", ")
}
