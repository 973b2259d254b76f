//! Users, API tokens, login sessions, and the certificate authority of the console.

mod certificate;
pub(crate) mod commands;
pub(crate) mod handlers;
mod password;
pub(crate) mod session;
pub(crate) mod token;

pub(crate) use certificate::authority;
pub(crate) use commands::password::{ask_new, hashed};
pub(crate) use commands::user::page_url;
pub use handlers::{SetUser, UserReport};
pub use password::hash_password;
pub use session::{LogIn, NewPassword, SessionReport};
pub use token::{AddToken, TokenReport};
