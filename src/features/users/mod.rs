//! Users, API tokens, login sessions, and the certificate authority of the console.

mod certificate;
pub(crate) mod commands;
mod feature;
pub(crate) mod handlers;
mod password;
pub(crate) mod session;
mod state;
pub(crate) mod token;

pub(crate) use commands::password::ask_new_hash;
pub(crate) use commands::user::page_url;
pub use handlers::{ADD_USER, SetUser, UserReport};
pub use password::hash_password;
pub use session::{LogIn, NewPassword, SessionReport};
pub use state::UsersFeature;
pub use token::{AddToken, TokenReport};
