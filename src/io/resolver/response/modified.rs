//! The changes that settings make to an upstream's answer: TTL limits, the IPv6 filter and DNS64.

use std::time::Duration;

use domain::base::Message;
use domain::base::iana::{Rcode, Rtype};
use grapevine_answering::querylog::Modification;
use grapevine_dns::net::Dns64;

use super::{Answer, MAX_TTL};
use crate::resolver::dns64::{ipv6_addresses, translated};
use crate::resolver::message_records::has_type;
use crate::resolver::without_ipv6::without_ipv6;

/// The highest TTL of synthetic records if no SOA record gives one (RFC 6147 §5.1.7).
const SYNTHETIC_TTL: Duration = Duration::from_mins(10);

impl Answer {
    pub(in crate::resolver) fn modified_by(self, modification: Modification) -> Answer {
        Answer { modification: Some(modification), ..self }
    }

    /// Whether the answer has passed DNSSEC validation.
    pub(in crate::resolver) fn is_authentic(&self) -> bool {
        self.is_authentic
    }

    /// Whether the answer has failed DNSSEC validation.
    pub(in crate::resolver) fn is_bogus(&self) -> bool {
        self.is_failure() && self.error.as_ref().is_some_and(|error| error.is_bogus())
    }

    /// Whether clients get it instead of an answer with a private address.
    pub(in crate::resolver) fn is_withheld(&self) -> bool {
        self.modification == Some(Modification::Rebinding)
    }

    /// Limits the TTLs and the time in the cache. The minimum does not apply to negative or synthetic answers, and
    /// not beyond the expiry of a signature (RFC 4035 §5.3.3).
    pub(in crate::resolver) fn with_ttls(mut self, min_s: u32, max_s: u32) -> Answer {
        if min_s == 0 && u64::from(max_s) >= MAX_TTL.as_secs() {
            return self;
        }
        let is_synthetic = self.modification == Some(Modification::Dns64);
        let min_s = if self.full.has_answers() && !self.has_soa() && !is_synthetic { min_s.min(max_s) } else { 0 };
        let min_s = min_s.min(self.limit.remaining_s());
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
        (self.next.is_none() || self.is_failure())
            && self.full.rcode() != Rcode::NXDOMAIN
            && !self.is_bogus()
            && !self.has_ipv6()
    }

    /// Replaces an answer without IPv6 addresses by the translation of the A query's result (§5.1.6, §5.1.7).
    pub(in crate::resolver) fn synthesized_from(self, ipv4: &Answer, name: &[u8], dns64: &Dns64) -> Answer {
        let Some(new) = ipv4.converted(name, |message| translated(message, dns64)) else {
            // The AAAA records can be too many for a message.
            return if ipv4.is_failure() { ipv4.clone() } else { Answer::unreachable() };
        };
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
        self.full.parsed().is_some_and(|message| has_type(message.authority(), Rtype::SOA))
    }
}

#[cfg(test)]
mod tests {
    use domain::base::iana::SecurityAlgorithm;
    use domain::base::message_builder::AnswerBuilder;
    use domain::base::{Name, Ttl};
    use domain::rdata::{A, Rrsig};

    use super::*;
    use crate::host::unix_time;
    use crate::resolver::message_records::answer_to;

    fn with_addresses(count: u32) -> AnswerBuilder<Vec<u8>> {
        let mut message = answer_to((Name::root_ref(), Rtype::A)).expect("a question");
        for number in 0..count {
            message.push((Name::root_ref(), 60, A::new((0x0808_0000 + number).into()))).expect("room");
        }
        message
    }

    fn read(message: AnswerBuilder<Vec<u8>>) -> Answer {
        let answer = Answer::read(message.into_message().for_slice(), &[0]).expect("it is well-formed");
        Answer { limit: answer.limit.with_signatures(answer.full.parsed(), Duration::ZERO), ..answer }
    }

    #[test]
    fn the_minimum_ttl_ends_with_the_signature() {
        let (mut signed, root, now_s) = (with_addresses(1), Name::root_ref(), unix_time().as_secs() as u32);
        let (algorithm, [from, to]) = (SecurityAlgorithm::ED25519, [now_s, now_s + 500].map(Into::into));
        let signature = Rrsig::new(Rtype::A, algorithm, 0, Ttl::MINUTE, to, from, 1, &root, [0; 64]).expect("short");
        signed.push((&root, 60, signature)).expect("room");
        let lifetime_s = |message| read(message).with_ttls(3000, 86_400).lifetime.as_secs();
        assert!((400..=500).contains(&lifetime_s(signed)));
        assert_eq!(lifetime_s(with_addresses(1)), 3000);
    }

    #[test]
    fn addresses_that_cannot_be_translated_are_not_served_as_they_are() {
        let dns64 = Dns64::new("64:ff9b::/96".parse().expect("a prefix"));
        let synthesized = |count| read(with_addresses(0)).synthesized_from(&read(with_addresses(count)), &[0], &dns64);
        assert!(synthesized(2000).has_ipv6() && synthesized(3000).is_failure());
    }
}
