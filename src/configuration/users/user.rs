//! Users who log in with a password.

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::user_scope::UserScope;
use crate::tables::{Field, InvalidRow, Kind, Role};

/// A user. After concurrent changes, the user has what all scopes permit, and all new passwords work.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct User {
    /// The name.
    pub name: String,
    /// The scope.
    pub rights: UserScope,
    /// The hash of the password, as a PHC string.
    pub hash: String,
}

impl User {
    /// The key of the user with a name. Names are case-insensitive.
    pub fn key_of(name: &str) -> String {
        name.to_lowercase()
    }

    /// Why a name is invalid. Names are words in commands and in the history.
    pub fn misnamed(name: &str) -> Option<InvalidUserName> {
        let is_usual = |letter: char| letter.is_alphanumeric() || "-_.@".contains(letter);
        let is_right = !name.is_empty() && name.len() <= MAX_NAME && name.chars().all(is_usual);
        (!is_right).then(|| InvalidUserName(name.to_owned()))
    }

    /// Identifies the password. A session ends when it changes.
    pub fn password_id(&self) -> String {
        HEXLOWER.encode(&blake3::derive_key("grapevine 2026 password of a session", self.hash.as_bytes())[..8])
    }
}

impl Kind for User {
    const TABLE: &str = "user";
    const NOUN: &str = "user";
    const ROLE: Role = Role::Credential;
    const FIELDS: &[Field] =
        &[Field::latest("name"), Field::lowest("rights", intersection), Field::all("hash").unlisted()];

    fn key(&self) -> String {
        User::key_of(&self.name)
    }

    /// The first hash has a random salt.
    fn instance(&self) -> Option<String> {
        Some(self.password_id())
    }

    fn check(&self) -> Result<(), InvalidRow> {
        User::misnamed(&self.name).map_or(Ok(()), |error| Err(InvalidRow::because(error)))
    }

    fn describe(before: Option<&Self>, after: Option<&Self>) -> String {
        let Some(User { name, rights, hash }) = after else {
            return before.map_or_default(|user| format!("user {} removed", user.name));
        };
        match before {
            None => format!("user {name} added: {rights}"),
            Some(old) if old.hash == *hash => format!("user {name} changed: {rights}"),
            Some(old) if old.rights == *rights => format!("password of user {name} changed"),
            Some(_) => format!("password of user {name} changed, scope {rights}"),
        }
    }
}

fn intersection(one: &Value, other: &Value) -> Option<Value> {
    let [one, other] = [one, other].map(|scope| UserScope::deserialize(scope).ok());
    Some(one?.intersection(other?).to_string().into())
}

/// The most bytes of a name.
const MAX_NAME: usize = 63;

/// A name that no user can have.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0:?} is not a valid user name: it may have up to {MAX_NAME} bytes of letters, digits, `.`, `-`, `_` and `@`")]
pub struct InvalidUserName(String);
