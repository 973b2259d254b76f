//! `grapevine apply`: deploys zone files to a running node, whichever it is.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, JsonArgs, WaitArgs, ask, exit_of, exit_of_set, os_user, outcome, print,
    print_json, print_set, render_changes, unsettled, warn,
};
use grapevine_control::client::{Consent, ControlClient};
use grapevine_control::transaction::Edited;
use grapevine_dns::master::{Level, ZoneFile, render};
use grapevine_dns::zone::{Name, ViewName, metazone_name};
use serde::Serialize;

use crate::history::change_set::{COMMIT_SET, ChangeSet, DeclareOne, OneChange};
use crate::views::known_views;
use crate::zones::{DECLARE_ZONE, DeclareRequest, ZoneFileArgs, include, possible_view, read};

/// Deploys zone files declaratively
///
/// Records that the last deployment declared and this one lacks are removed, and missing ones are added. Records that
/// were never declared, such as those from `grapevine record`, stay. All files are checked before the first zone is
/// changed.
#[derive(clap::Args, Debug)]
pub(crate) struct ApplyArgs {
    #[command(flatten)]
    files: ZoneFileArgs,
    /// Also remove records that no deployment has declared
    #[arg(long)]
    prune: bool,
    /// Proceed even if a large part of a zone would be removed; --yes implies it
    #[arg(long)]
    force: bool,
    /// Deploy a zone only if it still has the expected serial
    #[arg(long, value_name = "ORIGIN=SERIAL", value_parser = expected)]
    expect: Vec<(Name, u32)>,
    /// Change all zones atomically, as one change that `grapevine undo` reverts
    #[arg(long)]
    together: bool,
    /// Show what would change, and change nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    waiting: WaitArgs,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

/// A zone file without errors.
struct Deployment {
    path: PathBuf,
    origin: Name,
    /// The whole zone as one text.
    content: String,
    is_private: bool,
}

/// The result for one file.
#[derive(Serialize)]
struct ApplyReport {
    path: PathBuf,
    origin: Name,
    /// The edit. `None` if the deployment was refused.
    edited: Option<Edited>,
    /// The reason why the deployment was refused.
    error: Option<String>,
}

pub(crate) fn run(args: &ApplyArgs) -> Result<Exit, CommandFailure> {
    // Errors in the files are reported even if no node answers.
    let apparent = || args.files.apparent_views();
    let views = args.control.client().and_then(|client| known_views(&client, apparent));
    let mut deployments = read_all(&args.files, &views.as_ref().cloned().unwrap_or_else(|_| apparent()))?;
    deployments.sort_by_key(|deployment| deployment.origin.has_view());
    let is_deployed = |origin: &Name| deployments.iter().any(|deployment| deployment.origin == *origin);
    if let Some((origin, _)) = args.expect.iter().find(|(origin, _)| !is_deployed(origin)) {
        let message = format!("--expect is about {origin}, and none of the files is of that zone");
        return Err(CommandFailure::say(Exit::Usage, message));
    }
    let client = views.and_then(|_| args.control.client())?;
    if args.together {
        return args.deploy_as_set(&client, &deployments);
    }
    let is_single = deployments.len() == 1;
    let client = if is_single { client } else { client.in_one_change() };
    // A wrong serial of a later zone must not leave the earlier ones deployed.
    for deployment in deployments.iter().filter(|it| !is_single && args.expected_serial(&it.origin).is_some()) {
        args.deploy(&client, deployment, true)?;
    }
    let client = if is_single || args.dry_run { client } else { args.confirmed(client, &deployments)? };
    let (mut exit, mut reports) = (Exit::Ok, Vec::new());
    for deployment in deployments {
        let outcome = args.deploy(&client, &deployment, args.dry_run);
        let Deployment { path, origin, .. } = deployment;
        let report = match outcome {
            Ok(edited) => ApplyReport { path, origin, edited: Some(edited), error: None },
            // The other zones are deployed anyway, because they are independent.
            Err(failure) if failure.exit() == Exit::Refused => {
                ApplyReport { path, origin, edited: None, error: Some(failure.to_string()) }
            }
            Err(failure) => return Err(failure),
        };
        let ended = if args.json.json { report.exit() } else { report.show(args.waiting.timeout)? };
        exit = graver(exit, ended);
        reports.push(report);
    }
    if args.json.json {
        print_json(&reports)?;
    }
    Ok(exit)
}

/// The exit code for several zones: a refusal before a contested edit, before one that is not confirmed.
fn graver(one: Exit, other: Exit) -> Exit {
    let order = [Exit::Refused, Exit::Contested, Exit::Pending];
    order.into_iter().find(|exit| [one, other].contains(exit)).unwrap_or(other)
}

impl ApplyArgs {
    fn expected_serial(&self, origin: &Name) -> Option<u32> {
        self.expect.iter().find(|(zone, _)| zone == origin).map(|(_, serial)| *serial)
    }

    /// Asks about all zones before the first one is changed. Their deployments report any refusals.
    fn confirmed(&self, client: ControlClient, deployments: &[Deployment]) -> Result<ControlClient, CommandFailure> {
        if client.has_consent() {
            return Ok(client);
        }
        // A change set is judged by its final state. It cannot have pre-signed zones, or come from a token for records.
        let questions = match ask(client.send(COMMIT_SET.with(&self.change_set(deployments, true)))) {
            Ok(preview) => preview.into_zone(&metazone_name()).questions(),
            Err(_) => {
                deployments.iter().flat_map(|it| self.deploy(&client, it, true)).flat_map(|it| it.questions()).collect()
            }
        };
        if !questions.is_empty() {
            let reasons = format!("nothing was deployed, because {}", questions.join("; "));
            self.control.confirm.require(&reasons, "Continue anyway?", "nothing was deployed")?;
        }
        Ok(client.with_consent(Consent::Given))
    }

    fn change_set(&self, deployments: &[Deployment], dry_run: bool) -> ChangeSet {
        let declare = |Deployment { path, origin, content, is_private }: &Deployment| {
            OneChange::Declare(DeclareOne {
                zone: origin.clone(),
                content: content.clone(),
                source: Some(path.display().to_string()),
                private: *is_private,
                prune: self.prune,
                may_shrink: self.force || self.control.confirm.is_given(),
                expect: self.expected_serial(origin),
            })
        };
        ChangeSet {
            changes: deployments.iter().map(declare).collect(),
            request: None,
            wait: self.waiting.wait,
            timeout: self.waiting.timeout_text(),
            dry_run,
            who: os_user(),
            note: self.waiting.note.clone().or_else(|| Some(format!("{} zones deployed", deployments.len()))),
        }
    }

    fn deploy_as_set(&self, client: &ControlClient, deployments: &[Deployment]) -> Result<Exit, CommandFailure> {
        let request = self.change_set(deployments, self.dry_run);
        let changed = ask(client.send(COMMIT_SET.with(&request).longer_by(self.waiting.timeout)))?;
        if self.json.json {
            print_json(&changed)?;
            return Ok(exit_of_set(&changed));
        }
        print_set(&changed)
    }

    fn deploy(&self, client: &ControlClient, deployment: &Deployment, dry_run: bool) -> Result<Edited, CommandFailure> {
        let path = deployment.path.display().to_string();
        let request = DeclareRequest {
            content: deployment.content.clone(),
            note: self.waiting.note.clone().or_else(|| Some(path.clone())),
            source: Some(path),
            only_create: false,
            private: deployment.is_private,
            prune: self.prune,
            may_shrink: self.force || self.control.confirm.is_given(),
            dry_run,
            expect: self.expected_serial(&deployment.origin),
            wait: self.waiting.wait,
            timeout: self.waiting.timeout_text(),
            who: os_user(),
        };
        let call =
            DECLARE_ZONE.with(&request).of(&deployment.origin).maybe("directory", possible_view(&deployment.path));
        ask(client.send(call.longer_by(self.waiting.timeout)))
    }
}

impl ApplyReport {
    fn exit(&self) -> Exit {
        self.edited.as_ref().map_or(Exit::Refused, exit_of)
    }

    /// Prints the result for the zone, with errors on standard error.
    fn show(&self, timeout: Duration) -> Result<Exit, CommandFailure> {
        let exit = self.exit();
        if let Some(edited) = &self.edited {
            print(&render_changes(edited))?;
            edited.warnings.iter().for_each(warn);
            match exit {
                Exit::Pending | Exit::Contested => drop(CommandFailure::say(exit, unsettled(edited, timeout)).report()),
                _ => print(&format!("{}\n", outcome(edited)))?,
            }
        }
        if let Some(error) = &self.error {
            CommandFailure::say(exit, format_args!("{}: {error}", self.path.display())).report();
        }
        Ok(exit)
    }
}

/// Reads `ORIGIN=SERIAL`.
fn expected(text: &str) -> anyhow::Result<(Name, u32)> {
    let form = "write the zone and its serial, such as corp.example=2026122101";
    let (origin, serial) = text.rsplit_once('=').context(form)?;
    let serial = serial.parse().map_err(|_| anyhow!("{serial:?} is no serial; {form}"))?;
    Ok((origin.parse().map_err(|error| anyhow!("{origin:?}: {error}"))?, serial))
}

/// Reads all files and the files that they include. If one has errors, the errors of all files are reported.
fn read_all(files: &ZoneFileArgs, views: &BTreeSet<ViewName>) -> Result<Vec<Deployment>, CommandFailure> {
    let (mut deployments, mut wrong, mut seen) = (Vec::new(), Vec::new(), BTreeSet::new());
    for (path, origin) in files.expand(views)? {
        match read_file(&path, origin) {
            Ok((origin, ..)) if !seen.insert(origin.clone()) => {
                let message = format!("{} is a second file of zone {origin}", path.display());
                return Err(CommandFailure::say(Exit::Usage, message));
            }
            Ok((origin, file, _)) => {
                let is_private = file.zone().is_marked_private;
                deployments.push(Deployment { content: whole_text(&file), path, origin, is_private });
            }
            Err(reason) => wrong.push(reason.to_string()),
        }
    }
    if wrong.is_empty() {
        return Ok(deployments);
    }
    Err(CommandFailure::say(Exit::No, format_args!("nothing was deployed:\n{}", wrong.join("\n"))))
}

fn whole_text(file: &ZoneFile) -> String {
    String::from_utf8_lossy(&render(file.zone(), None)).into_owned()
}

/// A zone file without errors, with its zone and its bytes.
pub fn read_file(path: &Path, origin: anyhow::Result<Name>) -> anyhow::Result<(Name, ZoneFile, Vec<u8>)> {
    let shown = path.display();

    let origin = origin.map_err(|reason| anyhow!("{shown}: {reason}"))?;
    let text = read(path).map_err(|error| anyhow!("{shown}: cannot read it: {error}"))?;
    let file = ZoneFile::parse(&path.to_string_lossy(), &text, &origin, &mut include);
    let found = match file {
        Ok(file) if file.warnings().iter().all(|found| found.level != Level::Fault) => return Ok((origin, file, text)),
        Ok(file) => file.warnings().to_vec(),
        Err(found) => found,
    };
    let errors = found.iter().filter(|found| found.level != Level::Warning);
    bail!(errors.map(|found| found.with_source()).collect::<Vec<_>>().join("\n"))
}
