//! `grapevine local`.

use grapevine_configuration::local::{DEFAULT_TTL, DomainMode, LocalDomain};
use grapevine_control::cli::{
    CommandFailure, Exit, NameArg, OutputArgs, TextTable, change_set, print, print_json, print_set, warn,
};
use grapevine_dns::zone::{Name, RecordType, ViewName};
use grapevine_node::node::WaitFor;

use super::handlers::{LOCAL, LocalReport, LocalRequest};
use crate::zones::{RecordVerb, compose};

/// Manages local names: records for names outside the cluster's zones
#[derive(clap::Subcommand, Debug)]
pub(crate) enum LocalCommand {
    /// Lists the local records, the domain rules and the names of devices
    List {
        /// Only those of this view
        #[arg(long)]
        view: Option<ViewName>,
        #[command(flatten)]
        output: OutputArgs,
    },
    /// Shows the local records of a name
    Show(NameArgs),
    /// Adds a record, such as: nas.lan A 192.168.1.9
    Add(RecordArgs),
    /// Replaces the records of a name and type
    Set(RecordArgs),
    /// Removes a record, all records of a type, or a name
    Remove(RemoveArgs),
    /// Manages local-only domains, whose names are never forwarded
    #[command(subcommand)]
    Domain(DomainCommand),
}

#[derive(clap::Subcommand, Debug)]
pub(crate) enum DomainCommand {
    /// Makes a domain local-only
    Add {
        #[command(flatten)]
        domain: NameArgs,
        /// Resolve the domain as usual instead, despite a local wildcard or a local-only domain above it
        #[arg(long)]
        forward: bool,
    },
    /// Removes the rule for a domain; its local records stay
    Remove(NameArgs),
}

#[derive(clap::Args, Debug)]
pub(crate) struct NameArgs {
    #[command(flatten)]
    name: NameArg,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct RecordArgs {
    #[command(flatten)]
    owner: NameArgs,
    /// The type, such as A, AAAA, CNAME, MX, SRV, TXT or PTR
    #[arg(value_name = "TYPE")]
    rtype: RecordType,
    /// The data as in a zone file, or several addresses
    #[arg(required = true)]
    data: Vec<String>,
    /// The TTL in seconds [default: that of the existing records, or 60]
    #[arg(long, value_name = "SECONDS")]
    ttl: Option<u32>,
}

#[derive(clap::Args, Debug)]
pub(crate) struct RemoveArgs {
    #[command(flatten)]
    owner: NameArgs,
    /// The type, and optionally the data
    #[arg(value_name = "TYPE")]
    rest: Vec<String>,
}

pub(crate) fn run(command: &LocalCommand) -> Result<Exit, CommandFailure> {
    let empty = LocalRequest::default();
    match command {
        LocalCommand::List { view, output } => {
            let text = view.as_ref().map(|view| format!(".@{view}."));
            print_report(output, &output.control.ask(LOCAL.call().maybe("text", text))?)
        }
        LocalCommand::Show(args) => show(args),
        LocalCommand::Add(args) => args.send(RecordVerb::Add),
        LocalCommand::Set(args) => args.send(RecordVerb::Replace),
        LocalCommand::Remove(RemoveArgs { owner, rest }) => {
            let verb = RecordVerb::Delete;
            send(&owner.output, LocalRequest { verb, lines: owner.lines(rest, verb)?, ..empty })
        }
        LocalCommand::Domain(DomainCommand::Add { domain: NameArgs { name, output }, forward }) => {
            let mode = if *forward { DomainMode::Forward } else { DomainMode::LocalOnly };
            send(output, LocalRequest { domains: vec![LocalDomain { name: Name::clone(name), mode }], ..empty })
        }
        LocalCommand::Domain(DomainCommand::Remove(NameArgs { name, output })) => {
            send(output, LocalRequest { remove_domains: vec![Name::clone(name)], ..empty })
        }
    }
}

fn show(NameArgs { name, output }: &NameArgs) -> Result<Exit, CommandFailure> {
    let mut report = output.control.ask(LOCAL.call().maybe("text", Some(name)))?;
    report.records.retain(|record| record.name == **name);
    report.domains.retain(|domain| domain.name == **name);
    let host = name.labels().next().filter(|_| name.parent() == report.device_domain);
    report.devices.iter_mut().for_each(|all| all.retain(|device| Some(device.host.as_bytes()) == host));
    if rows(&report).is_empty() {
        let message =
            format!("{name} is not a local name; `grapevine explain {name}` shows the rule that applies to it");
        return Err(CommandFailure::say(Exit::No, message));
    }
    print_report(output, &report)
}

impl NameArgs {
    fn lines(&self, rest: &[String], verb: RecordVerb) -> Result<String, CommandFailure> {
        compose(&[&[self.name.to_string()], rest].concat(), verb)
    }
}

impl RecordArgs {
    fn send(&self, verb: RecordVerb) -> Result<Exit, CommandFailure> {
        let lines = self.owner.lines(&[&[self.rtype.to_string()], &self.data[..]].concat(), verb)?;
        send(&self.owner.output, LocalRequest { verb, lines, ttl: self.ttl, ..LocalRequest::default() })
    }
}

fn send(output: &OutputArgs, request: LocalRequest) -> Result<Exit, CommandFailure> {
    let changed = output.control.ask(change_set([("local", request)], WaitFor::Local))?;
    if output.json.json { print_json(&changed).map(|()| Exit::Ok) } else { print_set(&changed) }
}

fn print_report(output: &OutputArgs, report: &LocalReport) -> Result<Exit, CommandFailure> {
    if output.json.json {
        return print_json(report).map(|()| Exit::Ok);
    }
    let columns = ["NAME", "TTL", "DATA", "SOURCE"];
    let (mut table, rows) = (TextTable::new(&columns).right(&["TTL"]), rows(report));
    if rows.is_empty() {
        print("there are no local names; `grapevine local add nas.lan A 192.168.1.9` adds one\n")?;
    } else {
        rows.into_iter().for_each(|row| table.row(row));
        print(&table.render())?;
    }
    report.warnings.iter().for_each(warn);
    Ok(Exit::Ok)
}

fn rows(report: &LocalReport) -> Vec<[String; 4]> {
    let domains =
        report.domains.iter().map(|it| [&it.name.to_string(), "-", it.mode.name(), "domain"].map(str::to_owned));
    let records =
        report.records.iter().map(|it| [it.name.to_string(), it.ttl.to_string(), it.data.clone(), "record".to_owned()]);
    let domain = report.device_domain.as_ref().map_or_default(Name::to_string);
    let devices = report.devices.iter().flatten().map(|it| {
        let addresses = Vec::from_iter(it.addresses.iter().map(ToString::to_string)).join(" ");
        let addresses = if addresses.is_empty() { "no known address".to_owned() } else { addresses };
        let refusal = it.refusal.map_or_default(|refusal| format!(", refused: {refusal}"));
        let source = if it.is_given { "device" } else { "lease" };
        [format!("{}.{domain}", it.host), DEFAULT_TTL.to_string(), addresses, format!("{source}{refusal}")]
    });
    domains.chain(records).chain(devices).collect()
}
