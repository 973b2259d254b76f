//! The language of sequences. Each step is one line that a person can read and repeat:
//!
//! ```text
//! n0$ grapevine record add z0.example www A 192.0.2.1 --token $editor # after a dry run
//! n1$ curl DELETE /api/v1/servers/localhost/zones/z0.example. # like zone remove z0.example
//! ! isolate n2
//! ```
//!
//! `docs/internals/product-simulator.md` lists the programs, variables, remarks and events.

use std::collections::BTreeMap;

/// The options that take no value.
const SWITCHES: &str = "--yes --force --prune --end --forward --exempt --now --catalog --together --remove --zone-key";

pub(super) enum Step<'l> {
    Action(Action<'l>),
    Event(Vec<&'l str>),
}

/// Something that a user does at a node.
pub(super) struct Action<'l> {
    pub(super) node: usize,
    /// The program and its arguments, without the token.
    pub(super) command: &'l str,
    /// The name of the token; `anonymous` for none. Without one, the user is root on the control socket.
    pub(super) token: Option<&'l str>,
    remarks: Vec<&'l str>,
}

/// The arguments of a command.
pub(super) struct Words<'l> {
    pub(super) plain: Vec<&'l str>,
    options: BTreeMap<&'l str, &'l str>,
}

/// The index of the node `n0`, `n1` or `n2`.
pub(super) fn node_index(name: &str) -> usize {
    name.strip_prefix('n').and_then(|digit| digit.parse().ok()).unwrap_or_else(|| panic!("{name:?} is not a node"))
}

impl Step<'_> {
    pub(super) fn parse(line: &str) -> Step<'_> {
        if let Some(event) = line.strip_prefix("! ") {
            return Step::Event(event.split(' ').collect());
        }
        let (node, rest) = line.split_once("$ ").unwrap_or_else(|| panic!("{line:?} is not a step"));
        let mut parts = rest.split(" # ");
        let command = parts.next().unwrap_or_default();
        let (command, token) =
            command.split_once(" --token $").map_or((command, None), |(it, token)| (it, Some(token)));
        Step::Action(Action { node: node_index(node), command, token, remarks: parts.collect() })
    }
}

impl<'l> Action<'l> {
    /// The rest of the remark that begins with these words.
    pub(super) fn remark(&self, start: &str) -> Option<&'l str> {
        self.remarks.iter().find_map(|remark| remark.strip_prefix(start)).map(str::trim)
    }

    /// The commands that have its effect.
    pub(super) fn meaning(&self) -> Vec<Words<'l>> {
        let own = self.command.strip_prefix("grapevine ").unwrap_or(self.command);
        self.remark("like").unwrap_or(own).split("; ").map(Words::parse).collect()
    }

    /// The kind of action, such as `record add`, without its arguments.
    pub(super) fn verb(&self) -> String {
        let is_word = |word: &&str| word.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'-');
        let words = self.meaning().swap_remove(0).plain;
        let verb = Vec::from_iter(words.into_iter().take(2).take_while(is_word)).join(" ");
        if self.command.starts_with("curl") && !verb.starts_with("curl") { format!("curl {verb}") } else { verb }
    }
}

impl<'l> Words<'l> {
    fn parse(line: &'l str) -> Words<'l> {
        let (mut words, mut rest) = (Words { plain: Vec::new(), options: BTreeMap::new() }, line.split(' '));
        while let Some(word) = rest.next() {
            if !word.starts_with("--") {
                words.plain.push(word);
            } else if SWITCHES.split(' ').any(|switch| switch == word) {
                words.options.insert(word, "");
            } else {
                words.options.insert(word, rest.next().unwrap_or_default());
            }
        }
        words
    }

    pub(super) fn option(&self, name: &str) -> Option<&'l str> {
        self.options.get(name).copied()
    }
}
