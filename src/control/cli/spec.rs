//! Commands as data: each feature describes its own, and the command line is assembled from the descriptions.
//!
//! This module must not name a feature.

use clap::{ArgMatches, Args, Command, FromArgMatches, Subcommand};

use super::exit::{CommandFailure, Exit};

/// The verbs that all nouns share, in the order of the help. Other verbs follow alphabetically.
const COMMON_VERBS: [&str; 5] = ["list", "show", "add", "set", "remove"];

type Outcome = Result<Exit, CommandFailure>;
type Runner = Box<dyn Fn(&ArgMatches) -> Result<Outcome, clap::Error> + Send + Sync>;

/// The section of `grapevine --help` that lists a top-level command. Sections appear in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum HelpGroup {
    /// Nodes and members.
    Cluster,
    /// Status, logs and jobs.
    Monitoring,
    /// Zones and their records.
    Zones,
    /// Changes and their undo.
    History,
    /// Resolution and blocking.
    Resolver,
    /// Users, tokens and keys.
    Access,
    /// All other commands.
    Other,
    /// Child processes of a node. They are not listed.
    Internal,
}

/// One command, or one noun with its verbs.
pub struct CommandSpec {
    /// The words after `grapevine`, such as `zone add`. Another spec, of any feature, must declare the words before the last.
    path: &'static str,
    about: Option<&'static str>,
    group: Option<HelpGroup>,
    is_leading: bool,
    build: fn(Command) -> Command,
    run: Option<Runner>,
}

impl CommandSpec {
    /// A command with the arguments and the help of `A`.
    pub fn args<A: Args + 'static>(path: &'static str, run: fn(&A) -> Outcome) -> CommandSpec {
        CommandSpec::new(path, A::augment_args, Some(runner(run)))
    }

    /// A noun with the verbs and the help of `S`. Other specs can add more verbs.
    pub fn subcommands<S: Subcommand + 'static>(path: &'static str, run: fn(&S) -> Outcome) -> CommandSpec {
        CommandSpec::new(path, |command| S::augment_subcommands(require_verb(command)), Some(runner(run)))
    }

    /// A noun whose verbs all have their own specs.
    pub fn noun(path: &'static str, about: &'static str) -> CommandSpec {
        CommandSpec::new(path, require_verb, None).about(about)
    }

    fn new(path: &'static str, build: fn(Command) -> Command, run: Option<Runner>) -> CommandSpec {
        CommandSpec { path, about: None, group: None, is_leading: false, build, run }
    }

    /// Replaces the description from the doc comment, for arguments that several commands share.
    pub fn about(self, about: &'static str) -> CommandSpec {
        CommandSpec { about: Some(about), ..self }
    }

    /// Sets the help section. Every top-level command needs one.
    pub fn group(self, group: HelpGroup) -> CommandSpec {
        CommandSpec { group: Some(group), ..self }
    }

    /// Lists the command before the others in its section, which is otherwise alphabetical.
    pub fn leading(self) -> CommandSpec {
        CommandSpec { is_leading: true, ..self }
    }

    fn command(&self, name: &'static str) -> Command {
        let command = (self.build)(Command::new(name)).hide(self.group == Some(HelpGroup::Internal));
        match self.about {
            Some(about) => command.about(about).long_about(None),
            None => command,
        }
    }
}

/// All commands. Nothing depends on the order in which the specs were registered.
pub struct CommandSet {
    /// Sorted by path, so a noun precedes its verbs.
    specs: Vec<CommandSpec>,
}

impl CommandSet {
    /// Orders the commands of all features.
    pub fn new(mut specs: Vec<CommandSpec>) -> CommandSet {
        specs.sort_by_key(|spec| spec.path);
        CommandSet { specs }
    }

    /// Keeps only the top-level command `word` and its verbs, if there is one. Defining all commands takes longer than most run.
    pub fn narrowed_to(mut self, word: &str) -> CommandSet {
        if self.specs.iter().any(|spec| spec.path == word) {
            self.specs.retain(|spec| spec.path.split(' ').next() == Some(word));
        }
        self
    }

    /// Adds all commands to `root`. Panics if a verb's noun is not declared.
    pub fn attach_to(&self, root: Command) -> Command {
        let attach = |root, spec: &CommandSpec| {
            let (noun, name) = split_path(spec.path);
            edit_at(root, noun, |noun| noun.subcommand(spec.command(name)))
        };
        self.specs.iter().fold(root, attach).mut_subcommands(order_verbs)
    }

    /// The listed top-level commands, in the order of the help.
    pub fn listed(&self) -> Vec<(HelpGroup, &'static str)> {
        let mut specs: Vec<&CommandSpec> = self.specs.iter().filter(|spec| !spec.path.contains(' ')).collect();
        specs.sort_by_key(|spec| (spec.group, !spec.is_leading));
        let grouped = specs.iter().filter_map(|spec| Some((spec.group?, spec.path)));
        grouped.filter(|(group, _)| *group != HelpGroup::Internal).collect()
    }

    /// Runs the spec with the longest path that the command line begins with.
    pub fn run(&self, matches: &ArgMatches) -> Result<Outcome, clap::Error> {
        let selected = self.specs.iter().rev().find_map(|spec| {
            let own = spec.path.split(' ').try_fold(matches, |matches, word| {
                matches.subcommand().and_then(|(name, below)| (name == word).then_some(below))
            });
            spec.run.as_ref().zip(own)
        });
        let (run, matches) = selected.expect("clap requires a verb after a noun that has no runner");
        run(matches)
    }
}

/// Splits a path into its noun, which is empty at the top level, and its last word.
fn split_path(path: &str) -> (&str, &str) {
    path.rsplit_once(' ').unwrap_or(("", path))
}

/// Edits the subcommand at `path`, which must exist.
fn edit_at(command: Command, path: &str, edit: impl FnOnce(Command) -> Command) -> Command {
    if path.is_empty() {
        return edit(command);
    }
    let (first, rest) = path.split_once(' ').unwrap_or((path, ""));
    command.mut_subcommand(first, |below| edit_at(below, rest, edit))
}

/// Makes a command print its help and fail if no subcommand follows.
pub fn require_verb(command: Command) -> Command {
    command.subcommand_required(true).arg_required_else_help(true)
}

fn order_verbs(noun: Command) -> Command {
    noun.mut_subcommands(|verb| {
        let rank = COMMON_VERBS.iter().position(|common| *common == verb.get_name());
        order_verbs(verb.display_order(rank.unwrap_or(COMMON_VERBS.len())))
    })
}

fn runner<T: FromArgMatches + 'static>(run: fn(&T) -> Outcome) -> Runner {
    Box::new(move |matches| T::from_arg_matches(matches).map(|parsed| run(&parsed)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Args)]
    struct NoArgs {}

    #[derive(Subcommand)]
    enum Verbs {
        Check,
        Remove,
    }

    #[test]
    fn a_spec_adds_a_verb_to_a_noun_that_is_registered_later() {
        let commands = CommandSet::new(vec![
            CommandSpec::args("thing add", |_: &NoArgs| Ok(Exit::Pending)),
            CommandSpec::subcommands("thing", |_: &Verbs| Ok(Exit::No)),
        ]);
        let root = commands.attach_to(Command::new("test"));
        for (verb, exit) in [("add", Exit::Pending), ("check", Exit::No), ("remove", Exit::No)] {
            let matches = root.clone().try_get_matches_from(["test", "thing", verb]).expect("a command");
            assert_eq!(commands.run(&matches).expect("valid arguments").expect("no failure"), exit, "{verb}");
        }
    }
}
