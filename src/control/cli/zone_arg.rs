//! Names on the command line that `--view` can qualify.

use std::fmt;
use std::ops::Deref;

use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches, value_parser};
use grapevine_dns::zone::{Name, ViewName};

/// The positional argument ORIGIN, and `--view`.
pub type ZoneArg = Qualified<true>;
/// The positional argument NAME, and `--view`.
pub type NameArg = Qualified<false>;

/// A name, qualified by its view if one is given.
#[derive(Debug)]
pub struct Qualified<const IS_ZONE: bool>(Name);

impl<const IS_ZONE: bool> Args for Qualified<IS_ZONE> {
    fn augment_args(command: Command) -> Command {
        let (value, help) = if IS_ZONE { ("ORIGIN", "The zone") } else { ("NAME", "The full name") };
        let name = Arg::new("qualified").required(true).value_name(value).value_parser(value_parser!(Name));
        let view = Arg::new("view").long("view").value_name("VIEW").value_parser(value_parser!(ViewName));
        command.arg(name.help(help)).arg(view.help("Use the records of this view"))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl<const IS_ZONE: bool> FromArgMatches for Qualified<IS_ZONE> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let (name, view) = (matches.get_one::<Name>("qualified").expect("it is required"), matches.get_one("view"));
        let invalid = |why: &str| clap::Error::raw(ErrorKind::ValueValidation, format!("{name} {why}\n"));
        if name.has_view() && view.is_some() {
            return Err(invalid("has a view already; omit --view"));
        }
        name.in_view(view).map(Qualified).map_err(|_| invalid("is too long for this view"))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|new| *self = new)
    }
}

impl<const IS_ZONE: bool> Deref for Qualified<IS_ZONE> {
    type Target = Name;

    fn deref(&self) -> &Name {
        &self.0
    }
}

impl<const IS_ZONE: bool> fmt::Display for Qualified<IS_ZONE> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
