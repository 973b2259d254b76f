//! CHECK records (TYPE65470): the health check of a name. They are written like other records, but never served.
//!
//! The rdata is the canonical text form in ASCII. Each address in maintenance has a record of its own, so concurrent
//! changes all survive, and a deployment of the probe leaves them alone.

use std::collections::BTreeSet;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::str::FromStr;

use super::{ADDRESS_TYPES, CheckSyntaxError, Name, NameEntry, Probe, Rdata, RecordType, Zone};

/// The most backup addresses of a name.
const MAX_BACKUPS: usize = 64;

/// The data of one CHECK record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CheckRecord {
    /// The probe for each address of the name.
    Probe {
        /// The probe.
        probe: Probe,
        /// The addresses to answer with if no other works.
        backups: BTreeSet<IpAddr>,
    },
    /// An address that is not answered, whatever its probes find.
    Maintenance(IpAddr),
}

/// All CHECK records of a name.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Check {
    /// The probe. If there are several, the first one in the RRset applies.
    pub probe: Option<Probe>,
    /// The backup addresses of that probe.
    pub backups: BTreeSet<IpAddr>,
    /// The addresses in maintenance.
    pub maintenance: BTreeSet<IpAddr>,
    /// The number of further probes, which are ignored.
    pub ignored_probes: usize,
}

/// A reason why a name's CHECK records do not work as written.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CheckFlaw {
    /// The name has no addresses.
    #[error(
        "{0} has a health check, but no addresses, so the check has no effect; it needs A, AAAA or ALIAS records, not a CNAME"
    )]
    NoAddresses(Name),
    /// The name has other probes besides this one.
    #[error("{0} has several health checks, and only {1} applies; remove the others")]
    SeveralProbes(Name, Probe),
    /// The name does not have the address that is in maintenance.
    #[error("{1} is in maintenance, but is not an address of {0}; remove that CHECK record")]
    ForeignMaintenance(Name, IpAddr),
    /// A backup is an unspecified, multicast or broadcast address.
    #[error("the backup {1} of {0} is not the address of a server; correct the CHECK record")]
    UnusableBackup(Name, IpAddr),
}

impl CheckRecord {
    /// Decodes rdata. `None` if it is not in canonical form: the type number is for private use, so others can use it too.
    pub fn from_rdata(rdata: &[u8]) -> Option<CheckRecord> {
        let record: CheckRecord = std::str::from_utf8(rdata).ok()?.parse().ok()?;
        (record.to_string().as_bytes() == rdata).then_some(record)
    }

    /// Whether this rdata is that of a maintenance.
    pub fn is_maintenance(rdata: &[u8]) -> bool {
        matches!(CheckRecord::from_rdata(rdata), Some(CheckRecord::Maintenance(_)))
    }

    /// Its rdata.
    pub fn to_rdata(&self) -> Rdata {
        Rdata::new(self.to_string().into_bytes())
    }
}

impl FromStr for CheckRecord {
    type Err = CheckSyntaxError;

    fn from_str(text: &str) -> Result<CheckRecord, CheckSyntaxError> {
        fn option(word: &str) -> (String, &str) {
            let (name, value) = word.split_once('=').unwrap_or((word, ""));
            (name.to_ascii_lowercase(), value)
        }
        let mut words = text.split_ascii_whitespace();
        let first = words.next().unwrap_or_default();
        let (backups, options): (Vec<_>, Vec<_>) = words.map(option).partition(|(name, _)| name == "backup");
        match option(first) {
            (name, address) if name == "maintenance" && backups.is_empty() && options.is_empty() => {
                let invalid = CheckSyntaxError::Value { option: "maintenance", expected: "one IP address" };
                return address.parse().map(CheckRecord::Maintenance).map_err(|_| invalid);
            }
            (name, _) if options.iter().map(|(name, _)| name).chain([&name]).any(|name| name == "maintenance") => {
                return Err(CheckSyntaxError::Maintenance);
            }
            _ => {}
        }
        let probe = Probe::parse(first, &options)?;
        let backups = backups.iter().flat_map(|(_, list)| list.split(',')).map(|address| address.parse().ok());
        let backups = backups.collect::<Option<BTreeSet<IpAddr>>>().filter(|backups| backups.len() <= MAX_BACKUPS);
        let invalid =
            CheckSyntaxError::Value { option: "backup", expected: "up to 64 IP addresses, separated by commas" };
        Ok(CheckRecord::Probe { probe, backups: backups.ok_or(invalid)? })
    }
}

impl fmt::Display for CheckRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CheckRecord::Maintenance(address) => write!(f, "maintenance={address}"),
            CheckRecord::Probe { probe, backups } if backups.is_empty() => probe.fmt(f),
            CheckRecord::Probe { probe, backups } => {
                write!(f, "{probe} backup={}", backups.iter().map(IpAddr::to_string).collect::<Vec<_>>().join(","))
            }
        }
    }
}

impl NameEntry<'_> {
    /// The health check of this name.
    pub fn check(self) -> Option<Check> {
        let rrset = self.get(RecordType::CHECK)?;
        let mut check = None::<Check>;
        for record in rrset.rdatas().filter_map(CheckRecord::from_rdata) {
            let check = check.get_or_insert_default();
            match record {
                CheckRecord::Maintenance(address) => drop(check.maintenance.insert(address)),
                CheckRecord::Probe { .. } if check.probe.is_some() => check.ignored_probes += 1,
                CheckRecord::Probe { probe, backups } => (check.probe, check.backups) = (Some(probe), backups),
            }
        }
        check
    }

    /// The same if the name has address records or an alias. A check that has outlasted them must not keep the name alive.
    pub fn applied_check(self) -> Option<Check> {
        self.check().filter(|_| ADDRESS_TYPES.into_iter().any(|rtype| self.get(rtype).is_some()))
    }

    /// The flaws of this name's health check.
    pub fn check_flaws(self) -> Vec<CheckFlaw> {
        let Some(check) = self.check() else { return Vec::new() };
        let probe = check.probe.filter(|_| check.ignored_probes > 0);
        let mut flaws = Vec::from_iter(probe.map(|probe| CheckFlaw::SeveralProbes(self.name(), probe)));
        let unusable =
            check.backups.iter().filter(|it| it.is_unspecified() || it.is_multicast() || **it == Ipv4Addr::BROADCAST);
        flaws.extend(unusable.map(|address| CheckFlaw::UnusableBackup(self.name(), *address)));
        if self.alias().is_none() {
            let addresses = self.addresses();
            let foreign = check.maintenance.difference(&addresses).filter(|it| !check.backups.contains(it));
            flaws.extend(addresses.is_empty().then(|| CheckFlaw::NoAddresses(self.name())));
            flaws.extend(foreign.map(|address| CheckFlaw::ForeignMaintenance(self.name(), *address)));
        }
        flaws
    }
}

/// The target of an MX or SRV record. `None` for other types.
pub fn service_target(rtype: RecordType, rdata: &[u8]) -> Option<Name> {
    let start = match rtype {
        RecordType::MX => 2,
        RecordType::SRV => 6,
        _ => return None,
    };
    Name::from_wire(rdata.get(start..)?).ok()
}

impl Zone {
    /// Whether some name has a CHECK record.
    pub fn has_checks(&self) -> bool {
        !self.checks.is_empty()
    }

    /// The names with CHECK records, in canonical order.
    pub fn checked_names(&self) -> impl Iterator<Item = &Name> {
        self.checks.iter()
    }

    /// Those at or below a name.
    pub fn checked_names_below<'a>(&'a self, name: &'a Name) -> impl Iterator<Item = &'a Name> {
        self.checks.from(name).take_while(|checked| checked.is_at_or_below(name))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn each_spelling_has_one_canonical_text() {
        for (text, canonical) in [
            ("https:/healthz backup=192.0.2.99", "https:/healthz backup=192.0.2.99"),
            ("HTTP", "http:/"),
            ("http:80/a?b=c interval=5", "http:/a?b=c"),
            ("http:80//a", "http:80//a"),
            ("tcp:25   Interval=2m", "tcp:25 interval=120s"),
            (
                "https:8443 verify=FULL status=200,300-399 host=WWW.example.",
                "https:8443/ host=www.example status=200,300-399 verify=full",
            ),
            ("tcp:1 backup=2001:DB8::1 backup=192.0.2.2,192.0.2.1", "tcp:1 backup=192.0.2.1,192.0.2.2,2001:db8::1"),
            ("maintenance=192.0.2.1", "maintenance=192.0.2.1"),
        ] {
            let record: CheckRecord = text.parse().expect(text);
            assert_eq!(record.to_string(), canonical);
            assert_eq!(CheckRecord::from_rdata(canonical.as_bytes()), Some(record));
        }
        assert_eq!(CheckRecord::from_rdata(b"HTTP"), None);
    }

    #[test]
    fn each_mistake_has_its_error() {
        for (text, expected) in [
            ("", "is not a probe"),
            ("icmp", "is not a probe"),
            ("https://www.example/healthz", "no host part"),
            ("tcp", "needs a port"),
            ("tcp:0", "needs a port"),
            ("tcp:80/a", "needs a port"),
            ("http:65536", "needs a port"),
            ("http:/ä", "percent-encode"),
            ("http:/a;b", "percent-encode"),
            ("http interval=500ms", "whole seconds"),
            ("http interval=0", "whole seconds"),
            ("http interval=1 interval=2", "twice"),
            ("http status=99", "codes from"),
            ("http status=300-200", "codes from"),
            ("http host=a/b", "a host name"),
            ("http verify=full", "does not apply to http"),
            ("tcp:1 status=200", "does not apply to tcp"),
            ("http command=ls", "not an option"),
            ("http backup=www", "IP addresses"),
            ("http maintenance=192.0.2.1", "of its own"),
            ("maintenance=www", "one IP address"),
        ] {
            let error = text.parse::<CheckRecord>().expect_err(text).to_string();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }

    proptest! {
        #[test]
        fn every_accepted_text_reads_back_from_its_rdata(text in "(tcp|https?)(:[0-9]{0,3})?(/[ -~]{0,4})?( (host|status|interval|verify|backup)=[0-9a-z.:,-]{0,7}){0,2}") {
            if let Ok(record) = text.parse::<CheckRecord>() {
                prop_assert_eq!(CheckRecord::from_rdata(record.to_rdata().as_wire()), Some(record));
            }
        }
    }
}
