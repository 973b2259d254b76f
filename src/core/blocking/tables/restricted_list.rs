//! Blocklists that are downloaded only from public addresses. Their rules can be read, so they could reveal internal pages.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::net::is_public;
use crate::tables::{Field, Kind, Role};

/// A list whose server was not chosen by an administrator.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RestrictedList {
    /// The name of the list.
    pub list: String,
    /// The host and the port in its URL.
    pub server: String,
}

impl RestrictedList {
    /// The first cluster level whose nodes know this table.
    pub const LEVEL: u8 = 8;

    /// The row for a list with this URL.
    pub fn new(list: &str, url: &str) -> RestrictedList {
        let authority = url.split(['/', '?', '#', ' ']).nth(2).unwrap_or_default();
        RestrictedList { list: list.to_owned(), server: authority.rsplit('@').next().unwrap_or_default().to_owned() }
    }

    /// Whether the URL itself shows that the server is not public.
    pub fn is_internal(&self) -> bool {
        let host = self.server.strip_prefix('[').map_or(self.server.split(':').next(), |it| it.split(']').next());
        host.is_some_and(|host| host == "localhost" || host.parse::<IpAddr>().is_ok_and(|it| !is_public(it)))
    }
}

impl Kind for RestrictedList {
    const TABLE: &str = "restricted-list";
    const NOUN: &str = "blocklist restriction";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[Field::latest("list"), Field::latest("server")];

    fn key(&self) -> String {
        format!("{} {}", self.list, self.server)
    }
}
