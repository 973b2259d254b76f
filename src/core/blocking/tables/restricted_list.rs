//! Blocklists that are downloaded only from public addresses. Their rules can be read, so they could reveal internal pages.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::encryption::without_secrets;
use crate::net::is_public;
use crate::tables::{Field, Kind, Role};

/// A list whose URL was not chosen by an administrator.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RestrictedList {
    /// The name of the list.
    pub list: String,
    /// A hash of its URL, without the secrets.
    pub url: String,
}

impl RestrictedList {
    /// The row for a list with this URL.
    pub fn new(list: &str, url: &str) -> RestrictedList {
        let hash = blake3::hash(without_secrets(url).as_bytes());
        RestrictedList { list: list.to_owned(), url: hash.to_hex()[..16].to_owned() }
    }

    /// Whether a URL itself shows that its server is not public.
    pub fn is_internal(url: &str) -> bool {
        let authority = url.split(['/', '?', '#', ' ']).nth(2).unwrap_or_default();
        let server = authority.rsplit('@').next().unwrap_or_default();
        let host =
            server.strip_prefix('[').map_or(server.split(':').next(), |it| it.split(']').next()).unwrap_or_default();
        host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok_and(|address| !is_public(address))
    }
}

impl Kind for RestrictedList {
    const TABLE: &str = "restricted-list";
    const NOUN: &str = "blocklist restriction";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[Field::latest("list"), Field::latest("url")];

    fn key(&self) -> String {
        format!("{} {}", self.list, self.url)
    }
}
