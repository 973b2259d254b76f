//! The commands with their flags and arguments, as `--help` shows them.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Command;

use crate::support::harness::*;

/// Every command by its words; the program itself has none.
#[derive(Default)]
pub(crate) struct Commands {
    flags: BTreeMap<String, BTreeSet<String>>,
    items: Vec<String>,
    values: BTreeMap<String, Vec<CommandValue>>,
}

/// A value that a command takes.
pub(crate) struct CommandValue {
    /// The flag before it. `None` for an argument.
    pub(crate) flag: Option<String>,
    /// What stands for it in the help, such as `ORIGIN`.
    pub(crate) kind: String,
}

impl Commands {
    pub(crate) fn read() -> Commands {
        let mut commands = Commands::default();
        let mut open = vec![String::new()];
        while let Some(name) = open.pop() {
            let help = help_of(&name);
            let below = commands.read_one(&name, &help);
            open.extend(below.into_iter().map(|word| format!("{name} {word}").trim().to_owned()));
        }
        commands
    }

    pub(super) fn items(&self) -> Vec<String> {
        self.items.clone()
    }

    /// Whether a command has a flag.
    pub(crate) fn has(&self, command: &str, flag: &str) -> bool {
        self.flags.get(command).is_some_and(|flags| flags.contains(flag))
    }

    /// The commands with the values that they take.
    pub(crate) fn with_values(&self) -> impl Iterator<Item = (&str, &[CommandValue])> {
        self.values.iter().map(|(name, values)| (name.as_str(), values.as_slice()))
    }

    /// The commands that can print JSON.
    pub(super) fn with_json(&self) -> impl Iterator<Item = &str> {
        self.flags.iter().filter(|(_, flags)| flags.contains("--json")).map(|(name, _)| name.as_str())
    }

    /// Reads the help of a command. Returns the words of the commands below it.
    fn read_one(&mut self, name: &str, help: &str) -> Vec<String> {
        let mut put = |words: &[&str]| {
            let words: Vec<&str> = words.iter().copied().filter(|word| !word.is_empty()).collect();
            self.items.push(words.join(" "));
        };
        if !name.is_empty() {
            put(&["command", name]);
        }
        let (mut flags, mut values) = (BTreeSet::new(), Vec::new());
        for entry in entries(help, "Options", 6, |line| line.starts_with('-')) {
            let head = entry.split("  ").next().unwrap_or_default();
            let words: Vec<&str> = head.split([' ', ',', '=']).filter(|word| !word.is_empty()).collect();
            let short = words.iter().find(|word| word.starts_with('-') && !word.starts_with("--"));
            let long = words.iter().find(|word| word.starts_with("--"));
            let flag = *long.or(short).expect("a flag");
            flags.insert(flag.to_owned());
            if ["--help", "--version"].contains(&flag) {
                continue;
            }
            if let Some(kind) = words.iter().find(|word| word.starts_with(['<', '['])) {
                values.push(CommandValue { flag: Some(flag.to_owned()), kind: (*kind).to_owned() });
            }
            let value = if words.iter().any(|word| word.starts_with(['<', '['])) { "VALUE" } else { "" };
            put(&["option", name, flag, value]);
            if let (Some(short), Some(long)) = (short, long) {
                put(&["short", name, short, long]);
            }
            noted(&entry, "env")
                .iter()
                .for_each(|variable| put(&["environment", variable.split('=').next().unwrap_or_default()]));
            noted(&entry, "possible values").iter().for_each(|value| put(&["value", name, flag, value]));
            // Some defaults are explained in words.
            if let [value] = &noted(&entry, "default")[..]
                && !value.contains(' ')
            {
                put(&["default", name, flag, value]);
            }
            ["alias", "aliases"]
                .iter()
                .flat_map(|what| noted(&entry, what))
                .for_each(|alias| put(&["option", name, &alias, value]));
        }
        self.flags.insert(name.to_owned(), flags);
        for (index, entry) in entries(help, "Arguments", 2, |line| line.starts_with(['<', '['])).iter().enumerate() {
            let head = entry.split_whitespace().next().unwrap_or_default();
            let kind = if head.starts_with('[') { "optional" } else { "required" };
            values.push(CommandValue { flag: None, kind: head.to_owned() });
            put(&["argument", name, &(index + 1).to_string(), kind, if head.ends_with("...") { "many" } else { "" }]);
        }
        if name.is_empty() {
            for code in entries(help, "Exit codes", 9, |line| line.starts_with(|c: char| c.is_ascii_digit())) {
                put(&["exit", code.split(' ').next().unwrap_or_default()]);
            }
        }
        self.values.insert(name.to_owned(), values);
        let below = entries(help, "Commands", 2, |_| true);
        let words = below.iter().filter_map(|entry| entry.split_whitespace().next());
        words.filter(|word| *word != "help").map(ToOwned::to_owned).collect()
    }
}

/// The help of a command, without breaks in its lines.
fn help_of(name: &str) -> String {
    let mut command = Command::new(PROGRAM);
    let help = command.args(name.split_whitespace()).arg("--help").env("COLUMNS", "4000").output();
    String::from_utf8(help.expect("the program runs").stdout).expect("UTF-8")
}

/// The entries of a section: each begins with a line that is indented by at most this much, and has all lines up to the next.
fn entries(help: &str, title: &str, indent: usize, begins: impl Fn(&str) -> bool) -> Vec<String> {
    let title = format!("{title}:");
    let section = help.lines().skip_while(|line| **line != title).skip(1);
    let mut entries: Vec<String> = Vec::new();
    for line in section.take_while(|line| line.is_empty() || line.starts_with(' ')) {
        let text = line.trim_start();
        if !text.is_empty() && line.len() - text.len() <= indent && begins(text) {
            entries.push(text.to_owned());
        } else if let Some(entry) = entries.last_mut() {
            *entry += &format!("  {text}");
        }
    }
    entries
}

/// The values of a note such as `[possible values: local, all]`.
fn noted(entry: &str, what: &str) -> Vec<String> {
    let begin = format!("[{what}: ");
    let found = entry.split(&begin).skip(1).filter_map(|rest| rest.split_once(']'));
    found.flat_map(|(values, _)| values.split(", ")).map(ToOwned::to_owned).collect()
}
