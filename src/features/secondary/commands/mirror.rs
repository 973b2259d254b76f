//! `grapevine zone mirror`: serves a zone whose primary is outside the cluster.

use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, TextTable, ask, print};
use grapevine_dns::zone::Name;

use crate::secondary::handlers::{MIRROR, MIRRORS, MirrorReport, MirrorRequest};

/// Adds a secondary zone; without arguments, lists the secondary zones
///
/// All nodes serve the zone with the content and the serial of its primary. `grapevine zone adopt` makes this cluster
/// its primary. For an existing secondary zone, the command replaces the primaries, and keeps the other options.
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneMirrorArgs {
    /// The zone
    #[arg(requires = "primaries")]
    origin: Option<Name>,
    /// The addresses of its primaries
    #[arg(value_name = "ADDRESS")]
    primaries: Vec<String>,
    /// The zone is a catalog zone (RFC 9432): add its member zones as secondary zones too
    #[arg(long)]
    catalog: bool,
    /// Stop treating the zone as a catalog zone; its member zones stay, and are no longer refreshed
    #[arg(long, conflicts_with = "catalog", requires = "origin")]
    no_catalog: bool,
    /// The TSIG key for transfers
    #[arg(long, value_name = "NAME")]
    key: Option<Name>,
    /// Stop using a TSIG key, and accept unsigned transfers
    #[arg(long, conflicts_with = "key", requires = "origin")]
    no_key: bool,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZoneMirrorArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    if let Some(origin) = &args.origin {
        let ZoneMirrorArgs { no_key, catalog, no_catalog, .. } = *args;
        let (primaries, key) = (args.primaries.clone(), args.key.clone());
        let request = MirrorRequest { primaries, key, no_key, catalog, no_catalog };
        ask(client.send(MIRROR.with(&request).of(origin)))?;
        let (from, key) =
            (args.primaries.join(", "), args.key.as_ref().map_or_default(|key| format!(" with the key {key}")));
        print(&format!(
            "{origin} is a secondary zone, and waits for a transfer from {from}{key}; `grapevine zone mirror` shows its state\n"
        ))?;
        return Ok(Exit::Ok);
    }
    let mirrors = ask(client.send(MIRRORS))?;
    args.json.print(&mirrors, || render(&mirrors))?;
    Ok(Exit::Ok)
}

fn render(mirrors: &[MirrorReport]) -> String {
    if mirrors.is_empty() {
        return "no secondary zones; add one with `grapevine zone mirror ZONE ADDRESS`\n".to_owned();
    }
    let mut table = TextTable::new(&["ZONE", "SERIAL", "PRIMARIES", "PROBLEM"]).right(&["SERIAL"]);
    for MirrorReport { origin, primaries, serial, problem, remark } in mirrors {
        let serial = serial.map_or("not yet".to_owned(), |serial| serial.to_string());
        let problem = problem.as_ref().or(remark.as_ref()).cloned().unwrap_or_default();
        table.row([origin.to_string(), serial, primaries.join(" "), problem]);
    }
    table.render()
}
