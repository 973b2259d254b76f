//! How the refresh of a blocklist went.

use serde::{Deserialize, Serialize};

/// The last refresh of a blocklist, as the node knows it that is responsible for the list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ListState {
    /// The name of the list.
    pub name: String,
    /// When its source was last read, in milliseconds since 1970. `None` if it was not, since the node started.
    pub read_ms: Option<u64>,
    /// The number of its rules. `None` if it was not read since the node started.
    pub rules: Option<usize>,
    /// The form of the list, and what was left out. `None` if it was not read since the node started.
    pub read: Option<String>,
    /// Why the last attempt failed, if it did.
    pub problem: Option<String>,
}

/// The words that begin a quotation from a list. It lasts until the end of the text.
const QUOTES: [&str; 3] = ["; its lines are such as ", ", such as ", "; details: "];

/// A report about a list without its quotation. The node fetched the list, and the reader may have no access to it.
pub fn without_quote(text: &str) -> &str {
    &text[..QUOTES.iter().filter_map(|quote| text.find(quote)).min().unwrap_or(text.len())]
}

impl ListState {
    /// The same without quotations from the list.
    pub fn without_quotes(self) -> ListState {
        let cut = |text: Option<String>| text.map(|text| without_quote(&text).to_owned());
        ListState { read: cut(self.read), problem: cut(self.problem), ..self }
    }
}
