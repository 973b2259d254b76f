//! The lines of a dnsmasq configuration, with those of the files that it includes.

use std::collections::BTreeSet;

use crate::resolvers::includes::{ConfigFile, Includes, MAX_DEPTH};
use crate::resolvers::report::{OptionId, Report};

/// One option.
#[derive(Debug)]
pub(in crate::resolvers) struct Line {
    pub(super) key: String,
    /// The value, split at the commas outside quotes. There is at least one part.
    pub(super) parts: Vec<String>,
    pub(super) id: OptionId,
}

/// All options in their order.
#[derive(Debug, Default)]
pub(in crate::resolvers) struct Lines {
    pub(super) all: Vec<Line>,
    /// dnsmasq reads each file once.
    files: BTreeSet<String>,
    depth: usize,
}

impl Lines {
    /// Adds a line for the report's current option.
    pub(in crate::resolvers) fn push(&mut self, text: &str, report: &Report) {
        self.all.extend(parse(text).map(|(key, parts)| Line { key, parts, id: report.current }));
    }

    pub(in crate::resolvers) fn add_file(&mut self, file: &ConfigFile, includes: &mut Includes, report: &mut Report) {
        if !self.files.insert(file.name.clone()) {
            return;
        }
        for (number, text) in (1..).zip(file.text.lines()) {
            let Some((key, parts)) = parse(text) else { continue };
            let id = report.begin(&key, Some(format!("{}:{number}", file.name)), text.trim());
            match key.as_str() {
                "conf-file" | "conf-dir" | "servers-file" if self.depth == MAX_DEPTH => {
                    report.lose("the includes are nested too deeply")
                }
                "conf-file" | "conf-dir" | "servers-file" => {
                    self.depth += 1;
                    for file in includes.read(&parts[0], &|name| passes(name, &parts[1..]), report) {
                        self.add_file(&file, includes, report);
                    }
                    self.depth -= 1;
                }
                _ => self.all.push(Line { key, parts, id }),
            }
        }
    }

    /// Adds `dnsmasq.d` beside the main file, unless a line has included from it. Debian's service passes it as an option.
    pub(super) fn add_debian_directory(&mut self, includes: &mut Includes, report: &mut Report) {
        let is_unread = !self.files.iter().any(|file| file.contains("dnsmasq.d/"));
        let Some(directory) = includes.sibling("dnsmasq.d").filter(|_| is_unread) else { return };
        let (filters, mut failures) = ([".dpkg-dist", ".dpkg-old", ".dpkg-new"].map(str::to_owned), Report::default());
        let files = includes.read(&directory, &|name| passes(name, &filters), &mut failures);
        if failures.has_notes() {
            report.begin_key("dnsmasq.d");
            report.lose(
                "Debian's service reads this directory, but not all of its files can be read; check their permissions",
            );
        }
        for file in files.iter().filter(|file| file.text.lines().any(|line| parse(line).is_some())) {
            report.begin_key(&file.name);
            report.note(
                "no line includes it, but Debian's service does; move it away and repeat the import if yours does not",
            );
            self.add_file(file, includes, report);
        }
    }

    pub(super) fn with<'l>(&'l self, key: &'l str) -> impl DoubleEndedIterator<Item = &'l Line> {
        self.all.iter().filter(move |line| line.key == key)
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.with(key).next().is_some()
    }
}

impl Line {
    /// A part of the value. Empty if it is absent.
    pub(super) fn part(&self, index: usize) -> &str {
        self.parts.get(index).map_or("", String::as_str)
    }
}

/// The filters of `conf-dir`: `*.conf` selects a suffix, and `.bak` excludes one.
fn passes(name: &str, filters: &[String]) -> bool {
    let mut selected = filters.iter().filter_map(|filter| filter.strip_prefix('*')).peekable();
    (selected.peek().is_none() || selected.any(|suffix| name.ends_with(suffix)))
        && !filters.iter().any(|suffix| !suffix.is_empty() && name.ends_with(suffix))
}

/// `KEY` or `KEY=VALUE`. A comment begins with `#` after whitespace. `None` for a line without an option.
fn parse(line: &str) -> Option<(String, Vec<String>)> {
    let (mut words, mut word, mut letters) = (Vec::new(), String::new(), line.chars());
    // The length of the word without trailing whitespace.
    let (mut is_quoted, mut follows_space, mut length) = (false, true, 0);
    while let Some(letter) = letters.next() {
        match letter {
            '"' => is_quoted = !is_quoted,
            '\\' if is_quoted => match letters.next() {
                Some('n') => word.push('\n'),
                Some('t') => word.push('\t'),
                Some('r') => word.push('\r'),
                Some('b') => word.push('\x08'),
                Some('e') => word.push('\x1b'),
                Some(other @ ('"' | '\\')) => word.push(other),
                other => word.extend([letter].into_iter().chain(other)),
            },
            _ if is_quoted => word.push(letter),
            '#' if follows_space => break,
            _ if letter == if words.is_empty() { '=' } else { ',' } => {
                words.push(std::mem::take(&mut word)[..length].to_owned())
            }
            _ if letter.is_whitespace() && word.is_empty() => {}
            _ => word.push(letter),
        }
        follows_space = !is_quoted && letter.is_whitespace();
        length = if follows_space { length } else { word.len() };
    }
    words.push(word[..length].to_owned());
    let key = words.remove(0);
    let is_option = !key.is_empty() || !words.is_empty();
    words.resize(words.len().max(1), String::new());
    is_option.then_some((key, words))
}
