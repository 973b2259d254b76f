//! The changes that settings make to an upstream's answer: TTL limits, the IPv6 filter and DNS64.

use std::time::Duration;

use domain::base::Message;
use domain::base::iana::Rcode;

use super::{Answer, MAX_TTL};
use crate::net::Dns64;
use crate::querylog::Modification;
use crate::resolver::dns64::{ipv6_addresses, translated};
use crate::resolver::without_ipv6::without_ipv6;

/// The highest TTL of synthetic records if no SOA record gives one (RFC 6147 §5.1.7).
const SYNTHETIC_TTL: Duration = Duration::from_secs(600);

impl Answer {
    pub(in crate::resolver) fn modified_by(self, modification: Modification) -> Answer {
        Answer { modification: Some(modification), ..self }
    }

    /// Whether clients get it instead of an answer with a private address.
    pub(in crate::resolver) fn is_withheld(&self) -> bool {
        self.modification == Some(Modification::Rebinding)
    }

    /// Limits the TTLs and the time in the cache. The minimum does not apply to negative or synthetic answers.
    pub(in crate::resolver) fn with_ttls(mut self, min_s: u32, max_s: u32) -> Answer {
        if min_s == 0 && u64::from(max_s) >= MAX_TTL.as_secs() {
            return self;
        }
        let is_synthetic = self.modification == Some(Modification::Dns64);
        let min_s = if self.full.has_answers() && !self.has_soa() && !is_synthetic { min_s.min(max_s) } else { 0 };
        for wire in [&mut self.full].into_iter().chain(&mut self.plain) {
            let mut message = std::mem::take(&mut wire.message);
            wire.set_ttls(&mut message, wire.records, |ttl| ttl.clamp(min_s, max_s));
            wire.message = message;
        }
        let lifetime = Duration::from_secs(self.lifetime.as_secs().clamp(min_s.into(), max_s.into()));
        Answer { lifetime, ..self }
    }

    /// The same answer without IPv6 addresses.
    pub(in crate::resolver) fn without_ipv6(self, name: &[u8]) -> Answer {
        self.converted(name, without_ipv6).map_or(self, |answer| answer.modified_by(Modification::NoIpv6))
    }

    /// The same answer without the addresses that DNS64 treats as absent (RFC 6147 §5.1.4).
    pub(in crate::resolver) fn without_ignored(self, name: &[u8], dns64: &Dns64) -> Answer {
        let filter =
            |it: &Message<[u8]>| ipv6_addresses(it).any(|ip| dns64.ignores(ip)).then(|| translated(it, dns64))?;
        self.converted(name, filter).map_or(self, |answer| answer.modified_by(Modification::Dns64))
    }

    /// Whether DNS64 needs the A records. Errors count as an empty answer (§5.1.2), except validation failures (§5.5).
    pub(in crate::resolver) fn lacks_ipv6(&self) -> bool {
        let is_bogus = self.is_failure() && self.error.as_ref().is_some_and(|error| error.is_bogus());
        (self.next.is_none() || self.is_failure())
            && self.full.rcode() != Rcode::NXDOMAIN
            && !is_bogus
            && !self.has_ipv6()
    }

    /// Replaces an answer without IPv6 addresses by the translation of the A query's result (§5.1.6, §5.1.7).
    pub(in crate::resolver) fn synthesized_from(self, ipv4: &Answer, name: &[u8], dns64: &Dns64) -> Answer {
        let Some(new) = ipv4.converted(name, |message| translated(message, dns64)) else { return ipv4.clone() };
        if !new.has_ipv6() {
            // A real denial can have a DNSSEC proof.
            return if self.has_soa() && !self.is_failure() && !new.is_failure() && !new.is_withheld() {
                self
            } else if self.modification == Some(Modification::Dns64) && new.modification.is_none() && !new.is_failure()
            {
                new.modified_by(Modification::Dns64)
            } else {
                new
            };
        }
        // The TTLs count from the arrival of the A records.
        let end = self.received + if self.has_soa() { self.lifetime } else { SYNTHETIC_TTL };
        let max_s = end.saturating_duration_since(new.received.min(self.received)).min(MAX_TTL).as_secs() as u32;
        let is_authentic = self.is_authentic && ipv4.is_authentic;
        Answer { is_authentic, ..new }.with_ttls(0, max_s).modified_by(Modification::Dns64)
    }

    /// The answer with a converted message, whose signatures are no longer valid.
    fn converted(&self, name: &[u8], convert: impl Fn(&Message<[u8]>) -> Option<Message<Vec<u8>>>) -> Option<Answer> {
        let Answer { full, plain, .. } = Answer::read(convert(self.full.parsed()?)?.for_slice(), name)?;
        Some(Answer { full, plain, is_authentic: false, ..self.clone() })
    }

    fn has_ipv6(&self) -> bool {
        self.full.parsed().is_some_and(|message| ipv6_addresses(message).next().is_some())
    }

    fn has_soa(&self) -> bool {
        let mut authority =
            self.full.parsed().and_then(|message| message.authority().ok()).into_iter().flatten().flatten();
        authority.any(|record| record.rtype() == domain::base::Rtype::SOA)
    }
}
