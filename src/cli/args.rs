//! The commands and their arguments, and the path from the arguments to an exit code.

use std::ffi::OsString;
use std::io::Write;
use std::panic::{self, UnwindSafe};

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};

use super::exit::{CommandFailure, Exit, OrExit};
use super::help::grouped;
use super::{config, manual, serve, version};
use crate::features::{
    access, backup, blocking, devices, dnssec, encryption, explain, history, import, members, querylog, resolver,
    secondary, service_address, settings, status, users, zones,
};
use crate::{address_holder, recursion};

/// N equal nodes that answer DNS as one server: edit a zone file on any node, dig any node.
#[derive(Parser, Debug)]
#[command(name = "grapevine", version, after_help = Exit::HELP)]
struct Cli {
    #[command(subcommand)]
    command: CliCommand,
}

#[derive(Subcommand, Debug)]
enum CliCommand {
    Serve(Box<serve::ServeArgs>),
    Config(Box<config::ConfigArgs>),
    Init(members::commands::init::InitArgs),
    Invite(members::commands::init::InviteArgs),
    Join(members::commands::init::JoinArgs),
    Keygen(encryption::commands::KeygenArgs),
    #[command(subcommand)]
    Keys(encryption::commands::KeysCommand),
    Completions(manual::CompletionsArgs),
    Man(manual::ManualArgs),
    Status(status::commands::status::StatusArgs),
    Top(status::commands::top::TopArgs),
    Ask(explain::commands::AskArgs),
    Explain(explain::commands::ExplainArgs),
    Members(members::commands::members::MembersArgs),
    Zones(zones::commands::list::ZonesArgs),
    /// Checks a zone, waits for it, deletes it, shows or undoes its past, or decides about its held file
    #[command(subcommand)]
    Zone(ZoneCommand),
    #[command(subcommand)]
    Record(zones::commands::record::RecordCommand),
    Apply(history::commands::apply::ApplyArgs),
    Conflicts(history::commands::conflicts::ConflictsArgs),
    Changes(history::commands::changes::ChangesArgs),
    Undo(history::commands::undo::UndoArgs),
    Backup(backup::commands::BackupArgs),
    Restore(backup::commands::RestoreArgs),
    /// Blocks names of other zones for clients that resolve through the cluster
    Block(blocking::commands::block::BlockArgs),
    /// Allows names of other zones, whatever other policy zones say
    Allow(blocking::commands::block::BlockArgs),
    /// Removes names that were blocked or allowed, so that the lists decide about them again
    Unblock(blocking::commands::block::UnblockArgs),
    /// Blocks nothing for a while
    Pause(blocking::commands::pause::PauseArgs),
    #[command(subcommand)]
    Group(blocking::commands::group::GroupCommand),
    Device(devices::commands::DeviceArgs),
    Queries(querylog::commands::queries::QueriesArgs),
    Import(import::resolvers::ImportArgs),
    #[command(subcommand)]
    Blocklist(blocking::commands::blocklist::BlocklistCommand),
    #[command(subcommand)]
    Tsig(access::commands::tsig::TsigCommand),
    #[command(subcommand)]
    Token(users::commands::token::TokenCommand),
    #[command(subcommand)]
    Person(users::commands::user::PersonCommand),
    #[command(subcommand)]
    Access(access::commands::rules::AccessCommand),
    Settings(settings::commands::SettingsArgs),
    #[command(subcommand)]
    Service(service_address::commands::service::ServiceCommand),
    Drain(service_address::commands::drain::DrainArgs),
    #[command(subcommand)]
    Dnssec(dnssec::commands::DnssecCommand),
    Upstreams(resolver::commands::upstreams::UpstreamsArgs),
    #[command(subcommand)]
    Cache(resolver::commands::cache::CacheCommand),
    Metrics(status::commands::metrics::MetricsArgs),
    Version(version::VersionArgs),
    /// Answers the node that has started it. See [`crate::recursion`].
    #[command(hide = true)]
    ResolveFromRoot,
    /// Sets the service addresses of the node that has started it. See [`crate::address_holder`].
    #[command(hide = true)]
    HoldAddresses {
        #[arg(long)]
        worker: bool,
    },
}

#[derive(Subcommand, Debug)]
enum ZoneCommand {
    Create(zones::commands::create::ZoneCreateArgs),
    /// Lists the zones
    List(zones::commands::list::ZonesArgs),
    Check(zones::commands::check::ZoneCheckArgs),
    Wait(zones::commands::wait::ZoneWaitArgs),
    Log(history::commands::log::ZoneLogArgs),
    Diff(history::commands::diff::ZoneDiffArgs),
    Show(history::commands::show::ZoneShowArgs),
    Blame(history::commands::blame::ZoneBlameArgs),
    Undo(history::commands::zone_undo::ZoneUndoArgs),
    Rollback(history::commands::rollback::ZoneRollbackArgs),
    Delete(zones::commands::delete::ZoneDeleteArgs),
    Adopt(zones::commands::adopt::ZoneAdoptArgs),
    Mirror(secondary::commands::mirror::ZoneMirrorArgs),
    Catalog(secondary::commands::catalog::ZoneCatalogArgs),
    Publish(import::publish::ZonePublishArgs),
    Follow(import::publish::ZoneFollowArgs),
    Import(import::named_conf::ZoneImportArgs),
    Drop(history::commands::drop::ZoneDropArgs),
    Approve(zones::commands::decide::ZoneApproveArgs),
    /// Restores the served zone in a held file
    Reject(zones::commands::decide::ZoneDecideArgs),
}

/// The definitions of all commands.
pub(super) fn command() -> clap::Command {
    grouped(Cli::command())
}

/// Runs the command in the arguments and returns the exit code.
pub fn run(args: impl IntoIterator<Item = OsString> + UnwindSafe) -> Exit {
    panic::set_hook(Box::new(|info| {
        let advice = "please report it with the command that led to it";
        let _ = writeln!(std::io::stderr(), "grapevine: an error in the program, {advice}: {info}");
    }));
    panic::catch_unwind(|| match parse(args.into_iter().collect()) {
        Ok(Some(cli)) => dispatch(cli.command).unwrap_or_else(|failure| failure.report()),
        Ok(None) => Exit::Ok,
        Err(error) => {
            // clap sends help and the version to standard output. A closed standard output is not an error.
            let _ = error.print();
            if error.use_stderr() { Exit::Usage } else { Exit::Ok }
        }
    })
    .unwrap_or(Exit::Internal)
}

/// The command, unless a shell only asked for completions.
fn parse(args: Vec<OsString>) -> Result<Option<Cli>, clap::Error> {
    if manual::complete(&args)? {
        return Ok(None);
    }
    let mut command = command();
    let matches = command.try_get_matches_from_mut(args)?;
    Cli::from_arg_matches(&matches).map(Some).map_err(|error| error.format(&mut command))
}

fn dispatch(command: CliCommand) -> Result<Exit, CommandFailure> {
    match command {
        CliCommand::Serve(args) => serve::run(*args),
        CliCommand::Config(args) => config::run(*args),
        CliCommand::Init(args) => members::commands::init::init(&args),
        CliCommand::Invite(args) => members::commands::init::invite(&args),
        CliCommand::Join(args) => members::commands::init::join(&args),
        CliCommand::Keygen(args) => encryption::commands::run(&args),
        CliCommand::Keys(command) => encryption::commands::change(&command),
        CliCommand::Completions(args) => manual::completions(&args),
        CliCommand::Man(args) => manual::manual(&args),
        CliCommand::Status(args) => status::commands::status::run(&args),
        CliCommand::Top(args) => status::commands::top::run(&args),
        CliCommand::Ask(args) => explain::commands::run(&args),
        CliCommand::Explain(args) => explain::commands::explain(&args),
        CliCommand::Zone(ZoneCommand::Create(args)) => zones::commands::create::run(&args),
        CliCommand::Zone(ZoneCommand::List(args)) => zones::commands::list::run(&args),
        CliCommand::Zone(ZoneCommand::Undo(args)) => history::commands::zone_undo::run(&args),
        CliCommand::Members(args) => members::commands::members::run(&args),
        CliCommand::Zones(args) => zones::commands::list::run(&args),
        CliCommand::Zone(ZoneCommand::Check(args)) => zones::commands::check::run(&args),
        CliCommand::Zone(ZoneCommand::Wait(args)) => zones::commands::wait::run(&args),
        CliCommand::Conflicts(args) => history::commands::conflicts::run(&args),
        CliCommand::Changes(args) => history::commands::changes::list(&args),
        CliCommand::Undo(args) => history::commands::undo::run(&args),
        CliCommand::Zone(ZoneCommand::Log(args)) => history::commands::log::run(&args),
        CliCommand::Zone(ZoneCommand::Diff(args)) => history::commands::diff::run(&args),
        CliCommand::Zone(ZoneCommand::Show(args)) => history::commands::show::run(&args),
        CliCommand::Zone(ZoneCommand::Blame(args)) => history::commands::blame::run(&args),
        CliCommand::Zone(ZoneCommand::Rollback(args)) => history::commands::rollback::run(&args),
        CliCommand::Zone(ZoneCommand::Drop(args)) => history::commands::drop::run(&args),
        CliCommand::Zone(ZoneCommand::Delete(args)) => zones::commands::delete::run(&args),
        CliCommand::Zone(ZoneCommand::Adopt(args)) => zones::commands::adopt::run(&args),
        CliCommand::Zone(ZoneCommand::Mirror(args)) => secondary::commands::mirror::run(&args),
        CliCommand::Zone(ZoneCommand::Catalog(args)) => secondary::commands::catalog::run(&args),
        CliCommand::Zone(ZoneCommand::Publish(args)) => import::publish::publish(&args),
        CliCommand::Zone(ZoneCommand::Follow(args)) => import::publish::follow(&args),
        CliCommand::Zone(ZoneCommand::Import(args)) => import::named_conf::run(&args),
        CliCommand::Zone(ZoneCommand::Approve(args)) => zones::commands::decide::approve(&args),
        CliCommand::Zone(ZoneCommand::Reject(args)) => zones::commands::decide::reject(&args),
        CliCommand::Record(command) => zones::commands::record::run(&command),
        CliCommand::Apply(args) => history::commands::apply::run(&args),
        CliCommand::Backup(args) => backup::commands::back_up(&args),
        CliCommand::Restore(args) => backup::commands::restore(&args),
        CliCommand::Block(args) => blocking::commands::block::block(&args),
        CliCommand::Allow(args) => blocking::commands::block::allow(&args),
        CliCommand::Unblock(args) => blocking::commands::block::unblock(&args),
        CliCommand::Pause(args) => blocking::commands::pause::run(&args),
        CliCommand::Group(command) => blocking::commands::group::run(&command),
        CliCommand::Device(args) => devices::commands::run(&args),
        CliCommand::Queries(args) => querylog::commands::queries::run(&args),
        CliCommand::Import(args) => import::resolvers::run(&args),
        CliCommand::Blocklist(command) => blocking::commands::blocklist::run(&command),
        CliCommand::Tsig(command) => access::commands::tsig::run(&command),
        CliCommand::Token(command) => users::commands::token::run(&command),
        CliCommand::Person(command) => users::commands::user::run(&command),
        CliCommand::Access(command) => access::commands::rules::run(&command),
        CliCommand::Settings(args) => settings::commands::run(&args),
        CliCommand::Service(command) => service_address::commands::service::run(&command),
        CliCommand::Dnssec(command) => dnssec::commands::run(&command),
        CliCommand::Drain(args) => service_address::commands::drain::run(&args),
        CliCommand::Upstreams(args) => resolver::commands::upstreams::run(&args),
        CliCommand::Cache(command) => resolver::commands::cache::run(&command),
        CliCommand::Metrics(args) => status::commands::metrics::run(&args),
        CliCommand::Version(args) => version::run(&args),
        CliCommand::HoldAddresses { worker } => address_holder::run(worker).or_exit(Exit::Internal).map(|()| Exit::Ok),
        CliCommand::ResolveFromRoot => recursion::run().or_exit(Exit::Internal).map(|()| Exit::Ok),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_arguments_are_consistent() {
        Cli::command().debug_assert();
    }
}
