//! Runs an import against a node, and prints its account.

use std::path::PathBuf;

use grapevine_control::cli::{CommandFailure, Exit, OutputArgs, ask, exit_of_set, print, print_json, print_set};
use grapevine_control::transaction::ChangedSet;
use grapevine_features::history::COMMIT_SET;
use grapevine_features::zones::read;
use serde_json::json;

use super::detect;
use super::includes::Includes;
use super::prepare::{IMPORT_TIMEOUT, Prepared, silent_upstreams};

/// Imports the configuration of Pi-hole, AdGuard Home, dnsmasq, Unbound or Technitium
///
/// The import is one change, which `grapevine undo` reverts. Existing settings are kept, except for the upstreams. If
/// names, rules or a protection would be lost, the command lists them and asks first. The output lists every other option as
/// imported, as without effect on answers, or with the difference and a workaround.
#[derive(clap::Args, Debug)]
pub(crate) struct ImportArgs {
    /// A Pi-hole backup, pihole.toml, AdGuardHome.yaml, dnsmasq.conf, unbound.conf, the response of Technitium's
    /// /api/settings/get, or a zone or domain list exported from Technitium
    file: PathBuf,
    /// Show what would be done, and do nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    output: OutputArgs,
}

pub(crate) fn run(args: &ImportArgs) -> Result<Exit, CommandFailure> {
    let shown = args.file.display();
    let bytes = read(&args.file)
        .map_err(|error| CommandFailure::say(Exit::Usage, format_args!("cannot read {shown}: {error}")))?;
    let mut imported = detect::read(&args.file, &bytes, &mut Includes::beside(&args.file))
        .map_err(|error| CommandFailure::say(Exit::Usage, format_args!("{shown}: {error}")))?;
    let client = args.output.control.client()?;
    let prepared = ask(Prepared::new(&client, &mut imported, &shown.to_string(), args.dry_run))?;
    let options = imported.report.into_lists();
    let consequence = options.consequence().filter(|_| !args.dry_run && !prepared.request.changes.is_empty());
    // A user who is asked needs the whole account first.
    let (before, after) = match consequence.is_some() && !args.output.control.confirm.is_given() {
        true => (options.render_losses() + &options.render(), String::new()),
        false => (options.render_losses(), options.render()),
    };
    if !args.output.json.json {
        print(before.trim_start())?;
    }
    if let Some(consequence) = consequence {
        args.output.control.confirm.require(&consequence, "Import it anyway?", "nothing was imported")?;
    }
    let mut changed = ChangedSet { dry_run: args.dry_run, ..ChangedSet::default() };
    if !prepared.request.changes.is_empty() {
        let request = prepared.accepting(client.has_consent());
        changed = ask(client.send(COMMIT_SET.with(&request).longer_by(IMPORT_TIMEOUT)))?;
    }
    if prepared.changes_settings() {
        changed.warnings.extend(ask(silent_upstreams(&client))?);
    }
    if args.output.json.json {
        print_json(&json!({ "change": changed, "options": options }))?;
    } else {
        print_set(&changed)?;
        if changed.set.is_some() && !args.dry_run {
            print("add --yes to that command if clients would lose their resolver\n")?;
        }
        print(&after)?;
    }
    Ok(if prepared.is_refused { Exit::No } else { exit_of_set(&changed) })
}
