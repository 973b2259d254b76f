//! The command names of earlier releases, which keep working.
//!
//! The arguments are translated before clap parses them, so the help and the man pages know only the current names.
//! No option can stand between a noun and its verb, so only the leading words are compared.

use std::ffi::OsString;

use clap::Command;

use super::spec::{edit_at, split_path};

/// Each released spelling with its current one. The longest match wins. Never remove a row, or reuse a former name.
const FORMER_NAMES: &[(&str, &str)] = &[
    ("changes", "change list"),
    ("config", "local-config show"),
    ("conflicts", "conflict list"),
    ("device forget", "device remove"),
    ("device name", "device set"),
    ("dnssec status", "dnssec list"),
    ("import", "resolver import"),
    ("keygen", "key generate"),
    ("keys", "key"),
    ("members", "member"),
    ("members forget", "member remove"),
    ("person", "user"),
    ("person certificate", "ca show"),
    ("person password", "user set password"),
    ("person rights", "user set scope"),
    ("queries", "query list"),
    ("record delete", "record remove"),
    ("record replace", "record set"),
    ("settings unset", "settings reset"),
    ("upstreams", "upstream list"),
    ("zone create", "zone add"),
    ("zone delete", "zone remove"),
    ("zone drop", "zone incarnation remove"),
    ("zones", "zone list"),
];

/// Replaces a former name at the start of the arguments, which follow the program's name.
pub(crate) fn translate(args: &[OsString]) -> Vec<OsString> {
    // The table is sorted, so a verb is tried before its noun.
    let translated = FORMER_NAMES.iter().rev().find_map(|(former, current)| {
        let (is_help, rest) = strip_name(args, former)?;
        let words = is_help.then_some("help").into_iter().chain(current.split(' '));
        Some(words.map(OsString::from).chain(rest.iter().cloned()).collect())
    });
    translated.unwrap_or_else(|| args.to_vec())
}

/// A command line from the API under its current name. The API keeps the released names, which every client can run.
pub(crate) fn with_current_name(command: &str) -> String {
    let renamed = FORMER_NAMES.iter().rev().find_map(|(former, current)| {
        let rest = command.strip_prefix(&format!("grapevine {former} "))?;
        Some(format!("grapevine {current} {rest}"))
    });
    renamed.unwrap_or_else(|| command.to_owned())
}

/// The arguments after `name`, and whether `help` precedes one of its words, as in `help zone create` or `zone help create`.
fn strip_name<'a>(mut args: &'a [OsString], name: &str) -> Option<(bool, &'a [OsString])> {
    let mut is_help = false;
    for word in name.split(' ') {
        if !is_help && args.first()? == "help" {
            (is_help, args) = (true, &args[1..]);
        }
        args = args.split_first().filter(|(first, _)| *first == word)?.1;
    }
    Some((is_help, args))
}

/// Adds a hidden copy of each renamed command, for completions and for the tips after a typing error.
pub(crate) fn add_hidden_copies(root: Command) -> Command {
    FORMER_NAMES.iter().fold(root, |root, (former, current)| {
        let command = current.split(' ').try_fold(&root, |noun, word| noun.find_subcommand(word)).cloned();
        let (noun, name) = split_path(former);
        edit_at(root, noun, |noun| noun.subcommands(command.map(|command| command.name(name).hide(true))))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::program::command;

    #[test]
    fn only_the_leading_words_are_translated() {
        let words = |line: &str| line.split_whitespace().map(OsString::from).collect::<Vec<_>>();
        for (typed, meant) in [
            ("zones example.org --json", "zone list example.org --json"),
            ("zones help", "zone list help"),
            ("members --json", "member --json"),
            ("members forget forget", "member remove forget"),
            ("person add certificate", "user add certificate"),
            ("person certificate", "ca show"),
            ("help person certificate", "help ca show"),
            ("person help rights", "help user set scope"),
            ("person help", "user help"),
            ("block zones", "block zones"),
            ("zone show delete", "zone show delete"),
            ("help", "help"),
            ("", ""),
        ] {
            assert_eq!(translate(&words(typed)), words(meant), "{typed}");
        }
    }

    #[test]
    fn the_command_reference_lists_all_former_names() {
        let page = include_str!("../../docs/reference/commands.md");
        let rows = page.lines().skip_while(|line| *line != "## Former names");
        let listed = rows.filter_map(|line| line.strip_prefix("| `")?.strip_suffix("` |")?.split_once("` | `"));
        assert_eq!(std::collections::BTreeSet::from_iter(listed), FORMER_NAMES.iter().copied().collect());
    }

    #[test]
    fn each_former_name_leads_to_a_command_and_hides_none() {
        assert!(FORMER_NAMES.is_sorted());
        let root = command();
        let exists = |path: &str| path.split(' ').try_fold(&root, |noun, word| noun.find_subcommand(word)).is_some();
        for (former, current) in FORMER_NAMES {
            assert!(exists(current) && !exists(former), "`{former}` is now `{current}`");
        }
    }
}
