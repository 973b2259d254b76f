//! Secondary zones, whose primary is outside the cluster.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;

use grapevine_dns::zone::{Name, NameError};
use serde::{Deserialize, Serialize};

use super::notify_settings::DNS_PORT;
use crate::tables::{Field, InvalidRow, Kind, Permission, Role};

/// A secondary zone and its primaries: `corp.example. 192.0.2.1:53,192.0.2.2:53 key=NAME catalog`.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct SecondaryZone {
    /// The zone.
    pub origin: Name,
    /// The primaries, in the order in which they are tried.
    pub primaries: Vec<SocketAddr>,
    /// The name of the TSIG key for transfers.
    pub key: Option<Name>,
    /// Whether the zone is a catalog (RFC 9432), whose member zones become secondary zones too.
    pub is_catalog: bool,
}

/// Why a text does not describe a secondary zone.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum MirroredZoneError {
    /// It is empty.
    #[error("there is no zone")]
    NoZone,
    /// The name of the zone or of its key is invalid.
    #[error("{text}: {error}")]
    Name {
        /// The name.
        text: String,
        /// The cause.
        error: NameError,
    },
    /// It lists no primaries.
    #[error("there is no primary")]
    NoPrimary,
    /// This primary is not an IP address.
    #[error("{0} is not an address, such as 192.0.2.1 or 192.0.2.1:5353")]
    Address(String),
    /// This option is unknown.
    #[error("{0} is unknown")]
    UnknownOption(String),
}

impl FromStr for SecondaryZone {
    type Err = MirroredZoneError;

    fn from_str(text: &str) -> Result<SecondaryZone, MirroredZoneError> {
        let mut words = text.split_ascii_whitespace();
        let name =
            |text: &str| text.parse::<Name>().map_err(|error| MirroredZoneError::Name { text: text.to_owned(), error });
        let origin = name(words.next().ok_or(MirroredZoneError::NoZone)?)?;
        let address = |text: &str| {
            let address =
                text.parse::<SocketAddr>().or_else(|_| text.parse::<IpAddr>().map(|ip| (ip, DNS_PORT).into()));
            address.map_err(|_| MirroredZoneError::Address(text.to_owned()))
        };
        let primaries =
            words.next().ok_or(MirroredZoneError::NoPrimary)?.split(',').map(address).collect::<Result<_, _>>()?;
        let mut mirror = SecondaryZone { origin, primaries, key: None, is_catalog: false };
        for word in words {
            match word.strip_prefix("key=") {
                Some(key) => mirror.key = Some(name(key)?),
                None if word == "catalog" => mirror.is_catalog = true,
                None => return Err(MirroredZoneError::UnknownOption(word.to_owned())),
            }
        }
        Ok(mirror)
    }
}

impl fmt::Display for SecondaryZone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let primaries: Vec<String> = self.primaries.iter().map(ToString::to_string).collect();
        write!(f, "{} {}", self.origin, primaries.join(","))?;
        self.key.as_ref().map_or(Ok(()), |key| write!(f, " key={key}"))?;
        if self.is_catalog { f.write_str(" catalog") } else { Ok(()) }
    }
}

/// The state of a secondary zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct MirrorState {
    /// The zone.
    pub origin: Name,
    /// The serial that is served. `None` before the first transfer.
    pub serial: Option<u32>,
    /// Why the last refresh failed.
    pub problem: Option<String>,
}

impl Kind for SecondaryZone {
    const TABLE: &str = "secondary";
    const NOUN: &str = "secondary zone";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Public;
    const FIELDS: &[Field] =
        &[Field::latest("origin"), Field::list("primaries"), Field::latest("key"), Field::latest("is_catalog")];

    fn key(&self) -> String {
        self.origin.to_string()
    }

    fn check(&self) -> Result<(), InvalidRow> {
        (!self.primaries.is_empty()).ok_or_else(|| InvalidRow::because(format!("{} has no primary", self.origin)))
    }

    fn describe(before: Option<&Self>, after: Option<&Self>) -> String {
        let Some(SecondaryZone { origin, primaries, .. }) = after else {
            return before.map_or_default(|zone| format!("{} is no longer a secondary zone", zone.origin));
        };
        format!("{origin} follows {}", Vec::from_iter(primaries.iter().map(ToString::to_string)).join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mirror_is_written_as_it_is_read() {
        for (text, shown) in [
            ("corp.example 192.0.2.1", "corp.example. 192.0.2.1:53"),
            (
                "corp.example. 192.0.2.1:5353,2001:db8::1 key=xfr",
                "corp.example. 192.0.2.1:5353,[2001:db8::1]:53 key=xfr.",
            ),
            ("cat.example. 192.0.2.1:53 catalog", "cat.example. 192.0.2.1:53 catalog"),
        ] {
            let mirror: SecondaryZone = text.parse().expect(text);
            assert_eq!(mirror.to_string(), shown);
            assert_eq!(shown.parse(), Ok(mirror));
        }
        for wrong in ["", "corp.example", "corp.example ns1.example.net", "corp.example 192.0.2.1 xfr"] {
            assert!(wrong.parse::<SecondaryZone>().is_err());
        }
    }
}
