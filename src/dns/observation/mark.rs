//! The kinds of observations, and their encoding as marks.
//!
//! Members must derive the same zone from the same marks. The previous release ignores a mark with a new variant of
//! any type here, so one that changes the derived zone waits for the cluster level.

use std::collections::BTreeSet;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::codec;
use crate::zone::{Alias, Change, Name, OBSERVATION_PREFIX, ObservationChange, Rdata, Zone};

/// A fact about one name that the cluster has found out.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Observation {
    /// The result of resolving the target of the name's ALIAS record.
    Alias(AliasObservation),
    /// Whether an address of the name passes its health check.
    Verdict(Verdict),
    /// This target of the name's MX or SRV records has no working address.
    DeadTarget(Name),
    /// At the apex of a signed zone: views change the zone, so its negative TTL is limited.
    HasViews,
    /// At the apex: the ZONEMD records of this version are computed, and not served as written.
    ComputedDigest,
    /// No lookup of this target of the name's ALIAS record has had a result for IPv6.
    UnknownIpv6(Name),
}

/// The result of resolving an alias's target.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AliasObservation {
    /// The target. The ALIAS record may have another one by now.
    pub target: Name,
    /// The outcome of the last lookup.
    pub state: AliasTarget,
    /// The addresses to serve.
    pub addresses: BTreeSet<IpAddr>,
}

/// The outcome of a lookup of an alias's target. Times are in seconds since 1970.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum AliasTarget {
    /// It has addresses.
    Answers,
    /// Its lookups have failed since then.
    Silent(u64),
    /// It has had no addresses since then.
    Missing(u64),
    /// The alias leads into a loop.
    Circular,
}

/// The probers' conclusion about an address. An address without one counts as working.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Verdict {
    /// The address. It comes first, so that [`Zone::verdicts`] can search the sorted marks.
    pub address: IpAddr,
    /// The [fingerprint](crate::zone::Probe::fingerprint) of the probe. The verdict does not apply to another one.
    pub probe: u64,
    /// Why the address is dead. `None` if it works.
    pub failure: Option<ProbeFailure>,
    /// Since when, in seconds since 1970. `None` for an address that was never found dead.
    pub since_s: Option<u64>,
    /// The members that saw it.
    pub nodes: Vec<String>,
    /// How often in a row the address has died soon after a recovery.
    pub flaps: u8,
}

/// Why a probe failed. It contains nothing of the server's response but the status code.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
pub enum ProbeFailure {
    /// Nothing listens on the port.
    #[error("connection refused")]
    Refused,
    /// There is no route, or a firewall rejects the connection.
    #[error("host unreachable")]
    Unreachable,
    /// The connection was not established in time.
    #[error("connection timed out")]
    ConnectTimeout,
    /// The server accepted the connection, but did not respond in time.
    #[error("response timed out")]
    ResponseTimeout,
    /// The server closed or reset the connection before its response.
    #[error("connection closed without a response")]
    Closed,
    /// The response is not HTTP, or its header is too long.
    #[error("invalid HTTP response")]
    NotHttp,
    /// The response has this unexpected status code.
    #[error("HTTP status {0}")]
    Status(u16),
    /// The TLS handshake failed for another reason than the certificate.
    #[error("TLS handshake failed")]
    Tls,
    /// The certificate has expired.
    #[error("certificate expired")]
    CertificateExpired,
    /// The certificate's validity has not begun.
    #[error("certificate not yet valid")]
    CertificateNotYetValid,
    /// The certificate is for other names.
    #[error("certificate does not match the host name")]
    CertificateName,
    /// The certificate does not chain to a trusted CA.
    #[error("certificate not trusted")]
    CertificateUntrusted,
}

impl ProbeFailure {
    /// Whether the server accepted the connection. A refusal can come from a firewall on the prober's machine.
    pub fn has_connected(self) -> bool {
        !matches!(self, ProbeFailure::Refused | ProbeFailure::Unreachable | ProbeFailure::ConnectTimeout)
    }
}

/// The numbers of the variants of [`Observation`] in its encoding.
const ALIAS: u32 = 0;
const VERDICT: u32 = 1;
const DEAD_TARGET: u32 = 2;
const COMPUTED_DIGEST: u32 = 4;
const UNKNOWN_IPV6: u32 = 5;

impl Observation {
    /// Whether the observation results from the lookups of an alias's target.
    pub fn is_about_alias(&self) -> bool {
        matches!(self, Observation::Alias(_) | Observation::UnknownIpv6(_))
    }

    /// Its mark.
    pub fn to_mark(&self) -> Rdata {
        Rdata::new(mark_of(self))
    }

    /// Decodes a mark. `None` if a later release wrote it.
    pub fn from_mark(mark: &Rdata) -> Option<Observation> {
        codec::decode(mark.as_wire().strip_prefix(&OBSERVATION_PREFIX)?).ok()
    }
}

fn mark_of(content: &impl Serialize) -> Vec<u8> {
    [&OBSERVATION_PREFIX[..], &codec::encode(content)].concat()
}

/// The change that replaces some observations of a name by others.
pub fn replace_observations(
    owner: &Name,
    remove: impl IntoIterator<Item = Observation>,
    add: impl IntoIterator<Item = Observation>,
) -> Change {
    let remove = remove.into_iter().map(|observation| observation.to_mark()).collect();
    let add = add.into_iter().map(|observation| observation.to_mark()).collect();
    Change::Observe(Box::new(ObservationChange { owner: owner.clone(), remove, add }))
}

impl Zone {
    /// All observations of a name.
    pub fn observations(&self, owner: &Name) -> impl Iterator<Item = Observation> {
        self.observation_marks(owner).iter().filter_map(Observation::from_mark)
    }

    /// Whether the apex has the observation [`Observation::HasViews`].
    pub fn has_views(&self) -> bool {
        self.observations(self.origin()).any(|it| it == Observation::HasViews)
    }

    /// Whether the apex has the observation [`Observation::ComputedDigest`].
    pub fn has_computed_digest(&self) -> bool {
        self.observations_from(self.origin(), &COMPUTED_DIGEST).next().is_some()
    }

    /// All observations that are [about a name's alias](Observation::is_about_alias), in the order of their marks.
    pub fn about_alias(&self, owner: &Name) -> Vec<Observation> {
        self.observations_from(owner, &ALIAS).chain(self.observations_from(owner, &UNKNOWN_IPV6)).collect()
    }

    /// Whether the IPv6 addresses of an alias are unknown, and no former ones stand in for them.
    pub fn has_unknown_ipv6(&self, alias: &Alias) -> bool {
        self.observations_from(&alias.owner, &(UNKNOWN_IPV6, &alias.target)).next().is_some()
            && !self.has_former_addresses(alias)
    }

    /// The lookups of a name's alias. There are several after a network partition, and while it has its former addresses.
    pub fn alias_observations(&self, owner: &Name) -> Vec<AliasObservation> {
        let alias = |observation| if let Observation::Alias(alias) = observation { Some(alias) } else { None };
        self.observations_from(owner, &ALIAS).filter_map(alias).collect()
    }

    /// The verdicts on an address of a name, for any probe. There are several if members wrote them concurrently.
    pub fn verdicts(&self, owner: &Name, address: IpAddr) -> Vec<Verdict> {
        let verdict = |observation| if let Observation::Verdict(verdict) = observation { Some(verdict) } else { None };
        self.observations_from(owner, &(VERDICT, address)).filter_map(verdict).collect()
    }

    /// The verdict that applies to an address. "Works" wins over a concurrent "dead".
    pub fn verdict(&self, owner: &Name, address: IpAddr, probe: u64) -> Option<Verdict> {
        let verdicts = self.verdicts(owner, address).into_iter().filter(|verdict| verdict.probe == probe);
        verdicts.min_by_key(|verdict| (verdict.failure.is_some(), verdict.since_s.is_none(), verdict.since_s))
    }

    /// The changes that withdraw each "works" that only this member has seen.
    pub fn withdrawals_of(&self, member: &str) -> Vec<Change> {
        let is_own =
            |it: &Observation| matches!(it, Observation::Verdict(it) if it.failure.is_none() && it.nodes == [member]);
        let withdrawal = |owner| {
            let own = Vec::from_iter(self.observations(owner).filter(is_own));
            (!own.is_empty()).then(|| replace_observations(owner, own, []))
        };
        self.observed_names().filter_map(withdrawal).collect()
    }

    /// The targets of a name's MX and SRV records that have no working address.
    pub fn dead_targets(&self, owner: &Name) -> BTreeSet<Name> {
        let target = |observation| if let Observation::DeadTarget(target) = observation { Some(target) } else { None };
        self.observations_from(owner, &DEAD_TARGET).filter_map(target).collect()
    }

    /// Whether the dead targets at this name of an overlay replace those of the base. The root is then among them.
    pub fn has_view_targets(&self, owner: &Name) -> bool {
        self.dead_targets(owner).contains(&Name::root())
    }

    /// The observations whose encoding begins with that of `start`.
    fn observations_from<S: Serialize>(
        &self,
        owner: &Name,
        start: &S,
    ) -> impl Iterator<Item = Observation> + use<'_, S> {
        let marks = self.observation_marks(owner);
        let start = if marks.is_empty() { Vec::new() } else { mark_of(start) };
        let first = marks.partition_point(|mark| mark.as_wire() < &start[..]);
        let matching = marks[first..].iter().take_while(move |mark| mark.as_wire().starts_with(&start));
        matching.filter_map(Observation::from_mark)
    }
}
