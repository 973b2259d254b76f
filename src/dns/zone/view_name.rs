//! The names of views, and domain names that are qualified by one: `www.corp.example.@inside.`.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::name::{Name, NameError};

/// The most characters in the name of a view. Its qualified names are longer by that, and by two more.
const MAX_LENGTH: usize = 32;

/// The name of a view. It is safe as a directory name, in a URL and in a shell.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(try_from = "String", into = "String")]
#[schemars(with = "String")]
pub struct ViewName(Arc<str>);

/// A text cannot be the name of a view.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0:?} is not a view name; use up to {MAX_LENGTH} letters, digits, hyphens and underscores, such as inside")]
pub struct InvalidViewName(String);

fn is_valid(name: &[u8]) -> bool {
    name.first().is_some_and(u8::is_ascii_alphanumeric)
        && name.len() <= MAX_LENGTH
        && name.iter().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(byte))
}

impl ViewName {
    /// The name, in lower case.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for ViewName {
    type Err = InvalidViewName;

    fn from_str(text: &str) -> Result<ViewName, InvalidViewName> {
        let name = is_valid(text.as_bytes()).then(|| ViewName(text.to_ascii_lowercase().into()));
        name.ok_or_else(|| InvalidViewName(text.to_owned()))
    }
}

impl TryFrom<String> for ViewName {
    type Error = InvalidViewName;

    fn try_from(text: String) -> Result<ViewName, InvalidViewName> {
        text.parse()
    }
}

impl From<ViewName> for String {
    fn from(name: ViewName) -> String {
        name.to_string()
    }
}

impl fmt::Display for ViewName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl Name {
    /// The view in the last label.
    pub(super) fn view_label(&self) -> Option<&str> {
        str::from_utf8(self.labels().last()?.strip_prefix(b"@").filter(|name| is_valid(name))?).ok()
    }

    /// Whether a view qualifies this name.
    pub fn has_view(&self) -> bool {
        self.view_label().is_some()
    }

    /// The view that qualifies this name.
    pub fn view(&self) -> Option<ViewName> {
        self.view_label().map(|name| ViewName(name.into()))
    }

    /// The origin of a zone in a sentence: `corp.example (view inside)` for an overlay.
    pub fn display_name(&self) -> String {
        match self.view_label() {
            Some(view) => format!("{} (view {view})", self.without_view().to_string().trim_end_matches('.')),
            None => self.to_string(),
        }
    }

    /// The name as DNS clients know it.
    pub fn without_view(&self) -> Name {
        let Some(view) = self.view_label() else { return self.clone() };
        let wire = self.as_wire();
        Name::from_valid_wire(&[&wire[..wire.len() - view.len() - 3], &[0]].concat())
    }

    /// The name qualified by a view, or unchanged without one. It fails if the result is too long.
    pub fn in_view(&self, view: Option<&ViewName>) -> Result<Name, NameError> {
        let Some(ViewName(view)) = view else { return Ok(self.clone()) };
        let labels = &self.as_wire()[..self.as_wire().len() - 1];
        Name::from_wire(&[labels, &[view.len() as u8 + 1, b'@'], view.as_bytes(), &[0]].concat())
    }
}
