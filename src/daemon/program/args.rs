//! The path from the arguments to an exit code.

use std::ffi::OsString;
use std::io::Write;
use std::panic::{self, UnwindSafe};

use clap::Command;
use grapevine_control::cli::Exit;
use grapevine_control::cli::spec::{CommandSet, CommandSpec, HelpGroup, require_verb};

use super::help::grouped;
use super::{manual, serve, version};

const ABOUT: &str = "A clustered DNS server without a primary: edit a zone on any node, and query any node";

/// Runs the command in the arguments and returns the exit code.
pub fn run(args: impl IntoIterator<Item = OsString> + UnwindSafe) -> Exit {
    panic::set_hook(Box::new(|info| {
        let advice = "please report it with the command that led to it";
        let _ = writeln!(std::io::stderr(), "grapevine: an error in the program, {advice}: {info}");
    }));
    panic::catch_unwind(|| {
        parse_and_run(&Vec::from_iter(args)).unwrap_or_else(|error| {
            // clap sends help and the version to standard output. A closed standard output is not an error.
            let _ = error.print();
            if error.use_stderr() { Exit::Usage } else { Exit::Ok }
        })
    })
    .unwrap_or(Exit::Internal)
}

/// The definitions of all commands, under their current names.
pub(crate) fn command() -> Command {
    root(&commands())
}

/// Runs the command in the arguments. The error is a usage error, or the help that was requested.
pub fn parse_and_run(args: &[OsString]) -> Result<Exit, clap::Error> {
    if manual::complete(args)? {
        return Ok(Exit::Ok);
    }
    let commands = commands().narrowed_to(args.get(1).and_then(|word| word.to_str()).unwrap_or_default());
    // The definitions are dropped here, because `serve` runs for a long time.
    let matches = root(&commands).try_get_matches_from(args)?;
    let outcome = commands.run(&matches).map_err(|error| error.format(&mut command()))?;
    Ok(outcome.unwrap_or_else(|failure| failure.report()))
}

/// The top-level command.
fn root(commands: &CommandSet) -> Command {
    let root = Command::new("grapevine").version(env!("CARGO_PKG_VERSION")).about(ABOUT).after_help(Exit::HELP);
    grouped(commands.attach_to(require_verb(root)), &commands.listed())
}

/// The commands of the program itself, and those of all features.
fn commands() -> CommandSet {
    let mut specs = vec![
        CommandSpec::args("serve", serve::run).group(HelpGroup::Cluster).leading(),
        CommandSpec::noun("local-config", "Shows this machine's configuration; see `settings` for cluster-wide values")
            .group(HelpGroup::Cluster),
        CommandSpec::args("local-config show", serve::show_config),
        CommandSpec::args("completions", manual::completions).group(HelpGroup::Other),
        CommandSpec::args("man", manual::manual).group(HelpGroup::Other),
        CommandSpec::args("version", version::run).group(HelpGroup::Other),
    ];
    specs.extend(crate::features::commands());
    CommandSet::new(specs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_arguments_are_consistent() {
        command().debug_assert();
    }

    #[test]
    fn each_top_level_command_has_a_help_group() {
        let listed = commands().listed();
        for command in command().get_subcommands().filter(|command| !command.is_hide_set()) {
            assert!(listed.iter().any(|(_, name)| *name == command.get_name()), "{}", command.get_name());
        }
    }

    #[test]
    fn no_command_is_an_alias_or_a_synonym_of_a_common_verb() {
        let synonyms =
            ["delete", "del", "rm", "forget", "unset", "drop", "revoke", "create", "new", "replace", "ls", "get"];
        let root = command();
        let mut open = vec![&root];
        while let Some(command) = open.pop() {
            let name = command.get_name();
            assert!(!synonyms.contains(&name), "`{name}`: use list, show, add, set or remove");
            assert_eq!(command.get_all_aliases().next(), None, "`{name}`: a command has one name");
            open.extend(command.get_subcommands());
        }
    }
}
