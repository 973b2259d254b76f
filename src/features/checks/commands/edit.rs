//! The verbs of `grapevine check` that change a check. Each is an edit of the name's CHECK records.

use std::net::IpAddr;

use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, JsonArgs, NameArg, OrExit, WaitArgs, ask, eprint, os_user, print_edit, warn,
};
use grapevine_control::client::{ClientError, Consent, ControlClient};
use grapevine_control::transaction::{Edited, WarningCode};
use grapevine_dns::zone::CheckRecord;

use crate::checks::handlers::CHECK;
use crate::checks::report::CheckReport;
use crate::settings::{CHANGE_SETTING, ChangeSetting};
use crate::zones::RecordsRequest;
use crate::zones::records::EDIT_RECORDS;

/// With a higher TTL, in seconds, caches delay a failover far longer than the probes do.
const SLOW_TTL: u32 = 300;
/// The setting with the private addresses that may be probed.
const NETWORKS: &str = "checks.networks";

const EXAMPLES: &str = "\
Examples:
  grapevine check add www.corp.example https:/healthz --backup 192.0.2.99
  grapevine check add mail.corp.example tcp:25 --interval 30s
  grapevine check set www.corp.example http:8080/ready --status 200,301";

/// The name, and the options of every change.
#[derive(clap::Args, Debug)]
pub(crate) struct CheckEditArgs {
    #[command(flatten)]
    name: NameArg,
    #[command(flatten)]
    waiting: WaitArgs,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

/// Adds a health check, so that a name is answered with the addresses that work
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct CheckProbeArgs {
    #[command(flatten)]
    edit: CheckEditArgs,
    /// tcp:PORT, http:/PATH or https:/PATH; with a port, https:8443/PATH. The options of a CHECK record may follow
    #[arg(required = true)]
    probe: Vec<String>,
    /// An address to answer with if no other works; repeat it for several
    #[arg(long, value_name = "ADDRESS", value_delimiter = ',')]
    backup: Vec<IpAddr>,
    /// The time between two probes by one node, at least 1s [default: 5s]
    #[arg(long, value_name = "TIME")]
    interval: Option<String>,
    /// The HTTP status codes of a working server, such as 200,300-399 [default: 200-299]
    #[arg(long, value_name = "CODES")]
    status: Option<String>,
    /// The name for the Host header and SNI [default: the checked name]
    #[arg(long, value_name = "NAME")]
    host: Option<String>,
    /// How much of the server's certificate is verified [default: expiry]
    #[arg(long, value_name = "LEVEL", value_parser = ["none", "expiry", "full"])]
    verify: Option<String>,
}

/// Takes an address out of a name's answers for maintenance, or puts it back
#[derive(clap::Args, Debug)]
pub(crate) struct CheckMaintenanceArgs {
    #[command(flatten)]
    edit: CheckEditArgs,
    /// One of the name's addresses
    address: IpAddr,
    /// End the maintenance
    #[arg(long)]
    end: bool,
}

pub(crate) fn add(args: &CheckProbeArgs) -> Result<Exit, CommandFailure> {
    args.write(false)
}

pub(crate) fn set(args: &CheckProbeArgs) -> Result<Exit, CommandFailure> {
    args.write(true)
}

pub(crate) fn remove(args: &CheckEditArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    let check = args.read(&client)?;
    let edited = args.send(&client, &check, format!("remove {} CHECK", check.name))?;
    let missing = (!edited.changed).then(|| format!("{} has no health check", check.name));
    args.finish(&edited, edited.warnings.iter().cloned().chain(missing).collect())
}

pub(crate) fn maintenance(args: &CheckMaintenanceArgs) -> Result<Exit, CommandFailure> {
    let CheckMaintenanceArgs { edit, address, end } = args;
    let (client, name) = (edit.control.client()?, &edit.name);
    let check = edit.read(&client)?;
    if !check.maintenance.contains(address) && !check.addresses.iter().any(|it| it.address == *address) {
        let message = format!("{address} is not an address of {name}; `grapevine explain {name}` shows its addresses");
        return Err(CommandFailure::say(Exit::Refused, message));
    }
    let verb = if *end { "remove" } else { "add" };
    let lines = format!("{verb} {name} CHECK {}", CheckRecord::Maintenance(*address));
    let edited = edit.send(&client, &check, lines)?;
    let CheckReport { mut warnings, is_down, .. } = edit.read(&client)?;
    warnings.extend((!end && is_down).then(|| {
        format!("{name} has no working address left, so it is answered with addresses that are down or in maintenance")
    }));
    edit.finish(&edited, warnings)
}

impl CheckProbeArgs {
    fn write(&self, may_replace: bool) -> Result<Exit, CommandFailure> {
        let (record, name) = (self.record()?.to_string(), &self.edit.name);
        let client = self.edit.control.client()?.in_one_change();
        let before = self.edit.read(&client)?;
        let others: Vec<&String> = before.probes.iter().filter(|probe| **probe != record).collect();
        if let Some(other) = others.first().filter(|_| !may_replace) {
            let message = format!("{name} already has the health check {other}; `grapevine check set` replaces it");
            return Err(CommandFailure::say(Exit::Refused, message));
        }
        let removals: String = others.iter().map(|other| format!("remove {name} CHECK {other}\n")).collect();
        let lines = format!("add {name} CHECK {record}\n{removals}");
        let edited = self.edit.send(&self.consenting(&client, &before, &lines)?, &before, lines)?;
        let mut check = self.edit.read(&client)?;
        if permit_probes(&client, &check)? {
            check = self.edit.read(&client)?;
        }
        let CheckReport { mut warnings, ttl, .. } = check;
        warnings.extend((ttl > SLOW_TTL).then(|| {
            format!("caches keep a dead address of {name} for up to {ttl} s; give its addresses a TTL such as 30")
        }));
        self.edit.finish(&edited, warnings)
    }

    fn record(&self) -> Result<CheckRecord, CommandFailure> {
        let options =
            [("interval", &self.interval), ("status", &self.status), ("host", &self.host), ("verify", &self.verify)];
        let options = options.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", value.as_ref()?)));
        let backups = self.backup.iter().map(|address| format!("backup={address}"));
        let words: Vec<String> = self.probe.iter().cloned().chain(options).chain(backups).collect();
        match words.join(" ").parse::<CheckRecord>().or_exit(Exit::Usage)? {
            CheckRecord::Maintenance(_) => {
                Err(CommandFailure::say(Exit::Usage, "that is not a probe; use `grapevine check maintenance`"))
            }
            probe => Ok(probe),
        }
    }

    /// The client for the edit. If the check has private addresses, the user must be able to permit their probes, and so
    /// needs no confirmation for them.
    fn consenting(
        &self,
        client: &ControlClient,
        before: &CheckReport,
        lines: &str,
    ) -> Result<ControlClient, CommandFailure> {
        let request = RecordsRequest { lines: lines.to_owned(), dry_run: true, ..RecordsRequest::default() };
        let preview = ask(client.send(EDIT_RECORDS.with(&request).of(&before.zone)))?;
        let questions = preview.diagnostics.into_iter().filter(|it| it.code.needs_confirmation());
        let (mut unprobed, others): (Vec<_>, _) = questions.partition(|it| it.code == WarningCode::UnprobedAddress);
        let Some(unprobed) = unprobed.pop().map(|it| it.text).or_else(|| before.unlisted.clone()) else {
            return Ok(client.clone());
        };
        let permission = CHANGE_SETTING.with(&ChangeSetting { dry_run: true, ..ChangeSetting::of(NETWORKS) });
        match ask(async { Ok::<_, ClientError>(client.send(permission).await) })? {
            Err(ClientError::Refused { status: 403, .. }) => {
                return Err(CommandFailure::say(Exit::Refused, format!("nothing was changed: {unprobed}")));
            }
            result => result?,
        };
        let confirm = &self.edit.control.confirm;
        others.iter().try_for_each(|it| confirm.require(&it.text, "Continue anyway?", "nothing was changed"))?;
        if confirm.asks() {
            let question =
                format!("Private addresses are probed only if {NETWORKS} has them. Add those of {}?", before.name);
            confirm.ask(&question, "nothing was changed")?;
        }
        Ok(client.clone().with_consent(Consent::Given))
    }
}

/// Permits the probes of a name's private addresses. Returns whether the setting has changed.
fn permit_probes(client: &ControlClient, check: &CheckReport) -> Result<bool, CommandFailure> {
    let add = check.unlisted_networks();
    if add.is_empty() {
        return Ok(false);
    }
    let networks = add.join(" ");
    ask(client.send(CHANGE_SETTING.with(&ChangeSetting { add, ..ChangeSetting::of(NETWORKS) }))).inspect_err(|_| {
        warn(format!("the health check is stored, but {networks} could not be added to {NETWORKS}"));
    })?;
    eprint(&format!("added {networks} to the setting {NETWORKS}\n"));
    Ok(true)
}

impl CheckEditArgs {
    fn read(&self, client: &ControlClient) -> Result<CheckReport, CommandFailure> {
        ask(client.send(CHECK.of(&self.name)))
    }

    fn send(&self, client: &ControlClient, check: &CheckReport, lines: String) -> Result<Edited, CommandFailure> {
        let request = RecordsRequest {
            lines,
            // Otherwise two concurrent replacements of a probe would both be added.
            seen: check.probes.iter().map(|probe| format!("{} CHECK {probe}\n", check.name)).collect(),
            source: Some("check".to_owned()),
            wait: self.waiting.wait,
            timeout: self.waiting.timeout_text(),
            who: os_user(),
            note: self.waiting.note.clone(),
            ..RecordsRequest::default()
        };
        ask(client.send(EDIT_RECORDS.with(&request).of(&check.zone).longer_by(self.waiting.timeout)))
    }

    /// Prints an edit. `warnings` are about the check as it is now, and replace the edit's about private addresses.
    fn finish(&self, edited: &Edited, mut warnings: Vec<String>) -> Result<Exit, CommandFailure> {
        let others =
            edited.diagnostics.iter().filter(|it| it.code != WarningCode::UnprobedAddress).map(|it| it.text.clone());
        warnings.extend(Vec::from_iter(others.filter(|text| !warnings.contains(text))));
        print_edit(&Edited { warnings, ..edited.clone() }, &self.json, self.waiting.timeout, "")
    }
}
