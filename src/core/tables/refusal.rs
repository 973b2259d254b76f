//! The reasons why a change of the configuration is refused.

/// Why a change is refused. Nothing has changed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ChangeRefused {
    /// It can never be made.
    #[error("{0}")]
    Wrong(String),
    /// It does not fit what is decided now.
    #[error("{0}")]
    Unfitting(String),
    /// It is about something that is not there.
    #[error("{0}")]
    Unknown(String),
}
