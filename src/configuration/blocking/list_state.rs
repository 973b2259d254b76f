//! The result of a blocklist's refresh.

use serde::{Deserialize, Serialize};

/// The last refresh of a blocklist, as the responsible node reports it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ListState {
    /// The name of the list.
    pub name: String,
    /// When its source was last read, in milliseconds since 1970. `None` if it never was.
    pub read_ms: Option<u64>,
    /// The number of its rules. `None` if it was not read since the node started.
    pub rules: Option<usize>,
    /// The list's format and a summary of skipped lines. `None` if it was not read since the node started.
    pub read: Option<String>,
    /// Why the last attempt failed, if it did.
    pub problem: Option<String>,
}

/// The phrases that introduce an excerpt from a list. It extends to the end of the text.
const QUOTES: [&str; 3] = ["; its lines are such as ", ", such as ", "; details: "];

/// A report about a list without its excerpt. The node fetched the list, and the reader may have no access to it.
pub fn without_quote(text: &str) -> &str {
    &text[..QUOTES.iter().filter_map(|quote| text.find(quote)).min().unwrap_or(text.len())]
}

impl ListState {
    /// Removes the excerpts from the list.
    pub fn without_quotes(self) -> ListState {
        let cut = |text: Option<String>| text.map(|text| without_quote(&text).to_owned());
        ListState { read: cut(self.read), problem: cut(self.problem), ..self }
    }
}
