//! `grapevine completions` and `grapevine man`: files for packages and shells, made from the definitions of the commands.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::Command;
use clap_complete::Shell;
use clap_complete::engine::{ArgValueCandidates, CompletionCandidate};
use clap_complete::env::{CompleteEnv, Shells};
use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, OrExit, ask};
use grapevine_control::cluster::ZONES;
use tokio::time::timeout;

use super::args::command;

/// The environment variable by which a shell asks for completions.
const VARIABLE: &str = "GRAPEVINE_COMPLETE";

/// How long a user who pressed the tab key waits for a node at most.
const ZONES_TIME: Duration = Duration::from_secs(1);

/// Prints shell completions for commands, options and zone names
///
/// For bash: `source <(grapevine completions bash)`
#[derive(clap::Args, Debug)]
pub(super) struct CompletionsArgs {
    /// The shell
    shell: Shell,
}

/// Writes the manual pages into a directory
#[derive(clap::Args, Debug)]
pub(super) struct ManualArgs {
    /// The directory
    directory: PathBuf,
}

pub(super) fn completions(args: &CompletionsArgs) -> Result<Exit, CommandFailure> {
    let (mut text, shell) = (Vec::new(), args.shell.to_string());
    let shells = Shells::builtins();
    let shell = shells.completer(&shell).expect("the library has the same shells here and there");
    shell.write_registration(VARIABLE, "grapevine", "grapevine", "grapevine", &mut text).or_exit(Exit::Internal)?;
    grapevine_control::cli::print(&String::from_utf8_lossy(&text))?;
    Ok(Exit::Ok)
}

pub(super) fn manual(args: &ManualArgs) -> Result<Exit, CommandFailure> {
    let failed =
        |error| CommandFailure::say(Exit::No, format_args!("cannot write into {}: {error}", args.directory.display()));
    std::fs::create_dir_all(&args.directory).map_err(failed)?;
    clap_mangen::generate_to(command(), &args.directory).map_err(failed)?;
    Ok(Exit::Ok)
}

/// Answers a shell that asks for completions. Returns whether one did.
pub(super) fn complete(args: &[OsString]) -> Result<bool, clap::Error> {
    let complete = CompleteEnv::with_factory(|| offer_zones(command())).var(VARIABLE).bin("grapevine");
    complete.try_complete(args.to_vec(), std::env::current_dir().ok().as_deref())
}

/// Offers the cluster's zones for every argument that names one.
fn offer_zones(command: Command) -> Command {
    let offer = |arg: clap::Arg| match arg.get_id() == "origin" {
        true => arg.add(ArgValueCandidates::new(zones)),
        false => arg,
    };
    command.mut_args(offer).mut_subcommands(offer_zones)
}

/// The zones of the node that a command without options reaches. None if it does not answer.
fn zones() -> Vec<CompletionCandidate> {
    let Ok(client) = ControlArgs::default().client() else { return Vec::new() };
    let zones = ask(async { Ok::<_, CommandFailure>(timeout(ZONES_TIME, client.send(ZONES)).await) });
    let Ok(Ok(Ok(zones))) = zones else { return Vec::new() };
    let plain =
        |name: String| name.strip_suffix('.').filter(|name| !name.is_empty()).map_or(name.clone(), str::to_owned);
    zones.into_iter().map(|zone| CompletionCandidate::new(plain(zone.origin.to_string()))).collect()
}
