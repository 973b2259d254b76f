//! The command reference lists every command, and says correctly which commands have `--json` and `--server`.

use std::collections::BTreeMap;
use std::process::Command;

use crate::markdown::root;

/// The output options of a command.
#[derive(PartialEq, Eq, Debug)]
struct Options {
    has_json: bool,
    has_server: bool,
}

/// The commands, as `--help` or the page has them.
type Reference = BTreeMap<String, Options>;

/// Collects the command `path` and its subcommands from `--help`. A noun, such as `zone`, is no command.
fn collect(path: &[&str], into: &mut Reference) {
    let mut program = Command::new(env!("CARGO_BIN_EXE_grapevine"));
    let help = program.args(path).arg("--help").env("COLUMNS", "4000").output().expect("it runs").stdout;
    let help = String::from_utf8(help).expect("UTF-8");
    let has = |option| {
        help.lines().any(|line| line.starts_with("      --") && line.split_whitespace().next() == Some(option))
    };
    let listed = help.lines().skip_while(|line| *line != "Commands:").skip(1).take_while(|line| *line != "Options:");
    let named = listed.filter_map(|line| line.strip_prefix("  ")?.split_once(' '));
    for (name, _) in named.filter(|(name, _)| !["", "help"].contains(name)) {
        collect(&[path, &[name]].concat(), into);
    }
    let options = Options { has_json: has("--json"), has_server: has("--server") };
    let mut usage = help.lines().skip_while(|line| !line.starts_with("Usage:"));
    if !help.lines().any(|line| line == "Commands:") {
        into.insert(path.join(" "), options);
    } else if !usage.next().expect("a usage line").ends_with("<COMMAND>") {
        let list = format!("{} list", path.join(" "));
        assert_eq!(into.get(&list), Some(&options), "a noun that runs without a verb means `{list}`");
    }
}

/// The rows of the page: the command with its arguments, its purpose, and the marks for the two options.
fn documented() -> Reference {
    let page = std::fs::read_to_string(root().join("docs/reference/commands.md")).expect("the page can be read");
    let row = |line: &str| {
        let [usage, _, json, server] = line.strip_prefix("| `")?.strip_suffix('|')?.split('|').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let words =
            usage.split([' ', '`']).take_while(|word| word.starts_with(|first: char| first.is_ascii_lowercase()));
        Some((
            Vec::from_iter(words).join(" "),
            Options { has_json: json.contains('✓'), has_server: server.contains('✓') },
        ))
    };
    page.lines().filter_map(row).collect()
}

#[test]
fn the_command_reference_has_every_command_with_its_output_options() {
    let (mut actual, documented) = (Reference::default(), documented());
    collect(&[], &mut actual);
    for command in actual.keys().chain(documented.keys()) {
        assert_eq!(
            documented.get(command),
            actual.get(command),
            "`{command}`: the page (left) and the program (right)"
        );
    }
    assert!(actual.contains_key("blocklist check"), "subcommands were not found: {actual:?}");
}
