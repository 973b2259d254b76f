//! The flags of `serve` and `config`, made from the table of settings with its help texts.

use std::path::PathBuf;

use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};

use super::exit::{CommandFailure, Exit};
use super::output::eprint;
use crate::config::{Config, ConfigErrors, Flag, Overrides, SETTINGS};

/// The flag that names the configuration file.
const CONFIG: &str = "config";

impl Args for Overrides {
    fn augment_args(command: Command) -> Command {
        let config = Arg::new(CONFIG).long(CONFIG).value_name("FILE").value_parser(clap::value_parser!(PathBuf));
        let help = "The configuration file [default: grapevine.toml here, or /etc/grapevine/grapevine.toml]";
        let flags = SETTINGS.iter().filter_map(|setting| Some(arg(setting.flag?, setting.help)));
        command.arg(config.help(help)).args(flags)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Overrides::augment_args(command)
    }
}

fn arg(flag: Flag, help: &'static str) -> Arg {
    let help = help.trim_end_matches('.');
    let arg = Arg::new(flag.name).long(flag.name.trim_start_matches('-'));
    let arg = match flag.value {
        None => arg.action(ArgAction::SetTrue).help(help),
        Some(value) if flag.is_list => {
            arg.action(ArgAction::Append).value_name(value).help(format!("{help}; may be repeated"))
        }
        Some(value) => arg.value_name(value).help(help),
    };
    // Commands that talk to a node read the same variable.
    if flag.name == "--control" { arg.env("GRAPEVINE_CONTROL").hide_env_values(true) } else { arg }
}

impl FromArgMatches for Overrides {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Overrides, clap::Error> {
        let config = matches.get_one::<PathBuf>(CONFIG).cloned();
        let given = Overrides::of_file(config);
        Ok(SETTINGS.iter().filter_map(|setting| setting.flag).fold(given, |given, flag| match flag.value {
            None if matches.get_flag(flag.name) => given.with(flag.name, ["true"]),
            None => given,
            Some(_) => given.with(flag.name, matches.get_many::<String>(flag.name).into_iter().flatten().cloned()),
        }))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Overrides::from_arg_matches(matches)?;
        Ok(())
    }
}

/// Reads the configuration.
pub fn load(overrides: &Overrides) -> Result<Config, CommandFailure> {
    warn_if_ignored(overrides);
    Config::load(overrides).map_err(wrong)
}

/// Reports a configuration file that is not used because any user can write it.
pub(super) fn warn_if_ignored(overrides: &Overrides) {
    if let Some(untrusted) = Config::ignored_file(overrides) {
        eprint(&format!("warning: a configuration file is ignored unless --config names it: {untrusted}\n"));
    }
}

pub(crate) fn wrong(errors: ConfigErrors) -> CommandFailure {
    let list: String = errors.0.iter().map(|error| format!("\n  {error}")).collect();
    CommandFailure::say(Exit::Usage, format_args!("the configuration is wrong:{list}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_are_read_by_the_table_of_settings() {
        let command = Overrides::augment_args(Command::new("serve"));
        let given = ["serve", "--name", "a", "--dns", "x", "--dns", "y", "--insecure", "--config", "c"];
        let matches = command.try_get_matches_from(given).expect("they are right");
        let expected = Overrides::of_file(Some("c".into()));
        let expected = expected.with("--name", ["a"]).with("--dns", ["x", "y"]).with("--insecure", ["true"]);
        let read = Overrides::from_arg_matches(&matches).expect("they are right");
        let flags = SETTINGS.iter().filter_map(|setting| setting.flag);
        let all = |given: Overrides| flags.clone().fold(given, |given, flag| given.with(flag.name, [""; 0]));
        assert_eq!(all(read), all(expected));
    }
}
