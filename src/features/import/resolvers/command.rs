//! Runs an import against a node, and prints its account.

use std::path::PathBuf;
use std::time::Duration;

use serde_json::json;

use super::existing_rules::ExistingRules;
use super::imported::{Imported, ZONE};
use super::plan::Existing;
use super::{detect, salvage};
use crate::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, ask, print, print_json};
use crate::client::{ClientError, ControlClient, if_known};
use crate::features::blocking::report::BLOCKING;
use crate::features::devices::DEVICES;
use crate::features::history::commands::change_set;
use crate::features::history::{CHANGE_TOGETHER, ChangeSet, ChangedSet, OneChange, SHOW};
use crate::features::local::LOCAL;
use crate::features::resolver::SILENT_UPSTREAMS;
use crate::features::settings::SETTINGS;
use crate::features::zones::{ZONES, parse_zone, read};
use crate::node::WaitFor;
use crate::zone::Zone;

/// How long to wait for the other nodes.
const SPREAD_TIME: Duration = Duration::from_secs(10);
/// How much longer than usual a request may take. The change can have a million names.
const PATIENCE: Duration = Duration::from_secs(120);

/// Imports the configuration of Pi-hole, AdGuard Home, dnsmasq, Unbound or Technitium
///
/// The import is one change, which `grapevine undo` reverts. Existing settings are kept. The output lists every option
/// as imported, as without effect on answers, or with the difference and a workaround.
#[derive(clap::Args, Debug)]
pub(crate) struct ImportArgs {
    /// A Pi-hole backup, pihole.toml, AdGuardHome.yaml, dnsmasq.conf, unbound.conf, the response of Technitium's
    /// /api/settings/get, or a zone or domain list exported from Technitium
    file: PathBuf,
    /// Show what would be done, and do nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ImportArgs) -> Result<Exit, CommandFailure> {
    let shown = args.file.display();
    let bytes = read(&args.file)
        .map_err(|error| CommandFailure::say(Exit::Usage, format_args!("cannot read {shown}: {error}")))?;
    let mut imported = detect::read(&args.file, &bytes)
        .map_err(|error| CommandFailure::say(Exit::Usage, format_args!("{shown}: {error}")))?;
    let client = args.control.client()?;
    let existing = existing(&args.control, &client, &imported)?;
    if existing.local.is_none() && !imported.names.is_empty() {
        eprintln!(
            "warning: local names go into the policy zone `imported`; repeat the import once all members are upgraded"
        );
    }
    let pieces = imported.take_pieces(existing);
    let changes = salvage::accepted(&pieces, &mut imported.report, |changes| refusal(&client, changes))?;
    let is_refused = changes.is_empty() && !pieces.is_empty();
    let changed = if changes.is_empty() {
        ChangedSet { dry_run: args.dry_run, ..ChangedSet::default() }
    } else {
        apply(args, &client, changes)?
    };
    let options = imported.report.into_lists();
    if args.json.json {
        print_json(&json!({ "change": changed, "options": options }))?;
    } else {
        change_set::show(&changed)?;
        if changed.set.is_some() && !args.dry_run {
            print("add --yes to that command if clients would lose their resolver\n")?;
        }
        print(&options.render())?;
    }
    Ok(if is_refused { Exit::No } else { change_set::exit(&changed) })
}

/// Returns when the nodes use the new settings.
fn apply(args: &ImportArgs, client: &ControlClient, changes: Vec<OneChange>) -> Result<ChangedSet, CommandFailure> {
    let has_settings = changes.iter().any(|change| matches!(change, OneChange::Setting(_)));
    let request = ChangeSet {
        changes,
        wait: WaitFor::All,
        timeout: Some(format!("{}s", SPREAD_TIME.as_secs())),
        dry_run: args.dry_run,
        note: Some(format!("imported from {}", args.file.display())),
        ..ChangeSet::default()
    };
    let mut changed = args.control.ask(CHANGE_TOGETHER.with(&request).longer_by(PATIENCE))?;
    if has_settings && !args.dry_run {
        let silent = ask(async { if_known(client.send(SILENT_UPSTREAMS).await) })?.unwrap_or_default();
        changed.warnings.extend(silent.iter().map(|it| format!("no answer from the upstream {it}")));
    }
    Ok(changed)
}

/// Why the cluster refuses the content of these changes. A missing permission or a failure of the node is an error.
fn refusal(client: &ControlClient, changes: &[OneChange]) -> Result<Option<String>, CommandFailure> {
    let request = ChangeSet { changes: changes.to_vec(), dry_run: true, ..ChangeSet::default() };
    ask(async {
        match client.send(CHANGE_TOGETHER.with(&request).longer_by(PATIENCE)).await {
            Err(ClientError::Refused { status: 400 | 404 | 409 | 422, message, .. }) => Ok(Some(message)),
            other => other.map(|_| None),
        }
    })
}

fn existing(control: &ControlArgs, client: &ControlClient, imported: &Imported) -> Result<Existing, CommandFailure> {
    // A node of an earlier release does not have this route.
    let local = ask(async { if_known(client.send(LOCAL).await) })?;
    let blocking = control.ask(BLOCKING)?;
    let needs_devices = !imported.devices.is_empty() || !blocking.device_rules.is_empty();
    let devices = if needs_devices { control.ask(DEVICES)?.devices } else { Vec::new() };
    Ok(Existing {
        rules: ExistingRules::fetch(control, imported.rules.keys(), (&blocking, &devices))?,
        settings: control.ask(SETTINGS)?,
        blocking,
        devices,
        local: local.filter(|report| report.old_member.is_none()).map(|report| report.records),
        zone: policy_zone(control)?,
    })
}

fn policy_zone(control: &ControlArgs) -> Result<Option<Zone>, CommandFailure> {
    let mut origins = control.ask(ZONES)?.into_iter().map(|zone| zone.origin);
    let Some(origin) = origins.find(|origin| origin.to_string() == ZONE) else { return Ok(None) };
    let parsed = parse_zone(&origin, ZONE, &control.ask(SHOW.of(&origin))?.text);
    parsed.map(|(zone, _)| Some(zone)).map_err(|error| CommandFailure::say(Exit::No, error))
}
