//! Users and API tokens: their tables, their scopes, and the delay after failed logins.

mod failed_logins;
mod token;
mod token_scope;
mod user;
mod user_scope;

pub use failed_logins::{FailedLogins, WrongPasswords};
pub use token::Token;
pub use token_scope::{RecordsScope, ScopeError, TokenScope};
pub use user::{InvalidUserName, User};
pub use user_scope::UserScope;
