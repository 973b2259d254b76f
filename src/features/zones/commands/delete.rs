//! `grapevine zone remove`: deletes a zone on every node.

use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, ZoneArg, ask, wrap};
use grapevine_control::cluster::{DELETE_ZONE, Deleted, ZoneReport};

use crate::zones::handlers::ZONE;

/// Removes a zone from every node
///
/// Removing a zone's file deletes nothing, because a lost directory must not delete the zones of a cluster. This
/// command does. On a terminal it asks for confirmation.
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneDeleteArgs {
    #[command(flatten)]
    origin: ZoneArg,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZoneDeleteArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    // A zone that was never received from its primary has no content to ask about.
    if args.control.confirm.asks()
        && let Ok(ZoneReport { zone, .. }) = ask(client.send(ZONE.of(&args.origin)))
    {
        let question = format!("Delete {} with {} records on every node?", args.origin, zone.records);
        args.control.confirm.ask(&question, "nothing was deleted")?;
    }
    let deleted = ask(client.send(DELETE_ZONE.of(&args.origin)))?;
    args.json.print(&deleted, || render(&deleted))?;
    Ok(Exit::Ok)
}

fn render(deleted: &Deleted) -> String {
    let Deleted { origin, serial, still_served, restore, warning } = deleted;
    let mut text = match (serial, still_served) {
        (0, _) => format!("{origin} is deleted here; any other nodes follow\n"),
        (_, false) => format!("{origin} is deleted here (last serial {serial}); any other nodes follow\n"),
        (_, true) => format!(
            "{origin} is deleted (last serial {serial}), but this node still answers for it: `grapevine status` \
             shows the reason\n"
        ),
    };
    if let Some(warning) = warning {
        text.push_str(&wrap(&format!("warning: {warning}"), ""));
    }
    if let Some(restore) = restore {
        text.push_str(&wrap(&format!("to bring it back: `{restore}`"), ""));
    }
    text
}
