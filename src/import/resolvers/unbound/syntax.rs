//! The clauses of an Unbound configuration, with those of the files that it includes. Line ends have no meaning there.

use std::net::Ipv6Addr;

use crate::resolvers::includes::{ConfigFile, Includes, MAX_DEPTH};
use crate::resolvers::report::{OptionId, Report};

pub(super) const CLAUSES: &str =
    "server forward-zone stub-zone auth-zone view rpz remote-control python dynlib dnscrypt cachedb ipset dnstap";

/// `KEY: VALUE VALUE`.
#[derive(Debug)]
pub(super) struct Statement {
    pub(super) key: String,
    values: Vec<String>,
    pub(super) id: OptionId,
}

#[derive(Debug)]
pub(super) struct Clause {
    pub(super) kind: String,
    pub(super) statements: Vec<Statement>,
}

/// The clauses. All `server` clauses are joined in the first one.
pub(super) struct Clauses {
    pub(super) all: Vec<Clause>,
    current: usize,
    /// The files that are being read.
    open: Vec<String>,
}

impl Statement {
    /// Empty if it is absent.
    pub(super) fn value(&self, index: usize) -> &str {
        self.values.get(index).map_or("", String::as_str)
    }
}

impl Clause {
    pub(super) fn with<'c>(&'c self, key: &'c str) -> impl Iterator<Item = &'c Statement> {
        self.statements.iter().filter(move |it| it.key == key)
    }

    /// The last statement wins.
    pub(super) fn value(&self, key: &str) -> Option<&str> {
        self.statements.iter().rfind(|it| it.key == key).map(|it| it.value(0))
    }

    pub(super) fn is_on(&self, key: &str) -> bool {
        self.value(key) == Some("yes")
    }
}

impl Clauses {
    pub(super) fn read(file: &ConfigFile, includes: &mut Includes, report: &mut Report) -> Clauses {
        let server = Clause { kind: "server".to_owned(), statements: Vec::new() };
        let mut clauses = Clauses { all: vec![server], current: 0, open: Vec::new() };
        clauses.add_file(file, includes, report);
        clauses
    }

    fn add_file(&mut self, file: &ConfigFile, includes: &mut Includes, report: &mut Report) {
        if self.open.len() > MAX_DEPTH || self.open.contains(&file.name) {
            return report.lose("the includes form a cycle, or are nested too deeply");
        }
        self.open.push(file.name.clone());
        for (line, key, values) in statements(&file.text) {
            if CLAUSES.split(' ').any(|clause| clause == key) {
                self.current = if key == "server" { 0 } else { self.all.len() };
                self.all.extend((key != "server").then(|| Clause { kind: key.to_owned(), statements: Vec::new() }));
                continue;
            }
            let id = report.begin(key, Some(format!("{}:{line}", file.name)), &format!("{key}: {}", values.join(" ")));
            let values = values.into_iter().map(str::to_owned).collect();
            // Each option for TLS has an older name.
            let statement = Statement { key: key.replace("ssl-", "tls-"), values, id };
            if matches!(key, "include" | "include-toplevel") {
                for file in includes.read(statement.value(0), &|_| false, report) {
                    self.add_file(&file, includes, report.at(id));
                }
            } else {
                self.all[self.current].statements.push(statement);
            }
        }
        self.open.pop();
    }
}

/// Each keyword with its line and its values. A line without a keyword continues a statement that lacks a value.
fn statements(text: &str) -> Vec<(usize, &str, Vec<&str>)> {
    let mut found = Vec::<(usize, &str, Vec<&str>)>::new();
    for (number, line) in (1..).zip(text.lines()) {
        let (mut rest, mut is_first) = (line.trim_start(), true);
        while !rest.is_empty() && !rest.starts_with('#') {
            let (word, after) = match rest.chars().next().filter(|first| matches!(first, '"' | '\'')) {
                Some(quote) => quoted(&rest[1..], quote),
                None => rest.split_once(char::is_whitespace).unwrap_or((rest, "")),
            };
            let open = found.last_mut().filter(|(_, key, values)| {
                let count = if matches!(*key, "local-zone" | "access-control") { 2 } else { 1 };
                (!is_first || values.len() < count) && !CLAUSES.split(' ').any(|it| it == *key)
            });
            rest = match (keyword(word).filter(|_| !rest.starts_with(['"', '\''])), open) {
                (Some(key), _) => {
                    found.push((number, key, Vec::new()));
                    &rest[key.len() + 1..]
                }
                (None, Some((_, _, values))) => {
                    values.push(word);
                    after
                }
                (None, None) => {
                    found.push((number, word, Vec::new()));
                    after
                }
            }
            .trim_start();
            is_first = false;
        }
    }
    found
}

/// The keyword at the start of a word. IPv6 addresses and URLs have colons too.
fn keyword(word: &str) -> Option<&str> {
    let (key, rest) = word.split_once(':')?;
    let is_address = word.split(['/', '@', '#', '%']).next()?.parse::<Ipv6Addr>().is_ok();
    let is_word = !key.is_empty() && key.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'-');
    (is_word && !is_address && !rest.starts_with("//")).then_some(key)
}

/// Splits at the closing quote. Escapes stay as they are.
fn quoted(text: &str, quote: char) -> (&str, &str) {
    let mut is_escaped = false;
    let is_end = |letter| {
        let is_end = letter == quote && !is_escaped;
        is_escaped = letter == '\\' && !is_escaped;
        is_end
    };
    text.split_once(is_end).unwrap_or((text, ""))
}
