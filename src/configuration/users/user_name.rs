//! The limit and the error of user names.

/// The most bytes of a name.
pub(super) const MAX_NAME: usize = 63;

/// A name that no user can have.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0:?} is not a valid user name: it may have up to {MAX_NAME} bytes of letters, digits, `.`, `-`, `_` and `@`")]
pub struct InvalidUserName(pub(super) String);
