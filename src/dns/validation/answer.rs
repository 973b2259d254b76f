//! Follows a response from its question along its aliases, and proves each step. Clients get only the records on that path.

use std::collections::BTreeMap;

use domain::base::iana::Rcode;

use super::chain::{Chain, ZoneTrust};
use super::denial::{Denials, Proof};
use super::failure::{Failure, Problem};
use super::response::{Response, SignedRrset};
use super::signature::Period;
use super::trust_anchors::TrustAnchors;
use super::zone_keys::{Budget, ZoneKeys};
use crate::zone::{Name, RecordType};

/// The most aliases that are followed in one response. The resolver sends another query for the target of the last one.
const MAX_ALIASES: usize = 16;
/// The most signature verifications for a response. Each alias can need two, and an answer to ANY one for each type.
const MAX_VERIFICATIONS: u32 = 64;

/// The claims of a response about its question.
#[derive(Debug)]
pub struct Claims<'r> {
    response: &'r Response,
    list: Vec<Claim<'r>>,
    has_exempt_name: bool,
}

#[derive(Debug)]
struct Claim<'r> {
    content: Content<'r>,
    /// The name whose chain of trust has the keys. `None` if the claim is exempt, or below no anchor.
    chain: Option<Name>,
}

#[derive(Debug)]
enum Content<'r> {
    Rrset(&'r SignedRrset),
    /// A DNAME, with the CNAME that follows from it and has no signature (RFC 6672 §5.3.1).
    Redirection(&'r SignedRrset, SignedRrset),
    /// The name has no RRset of the question's type.
    Denial {
        name: Name,
        soa: Option<&'r SignedRrset>,
    },
}

/// How much of an answer is proven. The weakest part decides.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Security {
    /// A part is from a zone whose signatures cannot be verified here.
    Unsupported,
    /// A part is exempt, or from an unsigned zone.
    Insecure,
    /// All of it.
    Secure,
}

/// An answer that is not bogus.
#[derive(Debug)]
pub struct Verdict<'r> {
    /// How much of it is proven.
    pub security: Security,
    /// The period of all signatures that this depends on. It can begin in the future.
    pub period: Period,
    response: &'r Response,
    rcode: Rcode,
    answers: Vec<SignedRrset>,
    authority: Vec<SignedRrset>,
}

impl<'r> Claims<'r> {
    /// The claims of a response with NOERROR or NXDOMAIN.
    pub fn of(response: &'r Response, anchors: &TrustAnchors, is_exempt: &dyn Fn(&Name) -> bool) -> Claims<'r> {
        let mut claims = Claims { response, list: Vec::new(), has_exempt_name: false };
        let mut names = vec![response.qname.clone()];
        while let Some(name) = names.last().filter(|_| names.len() <= MAX_ALIASES + 1) {
            let is_exempt = is_exempt(name);
            let (contents, target) = contents_at(response, name, anchors);
            claims.has_exempt_name |= is_exempt;
            claims.list.extend(contents.into_iter().map(|content| {
                // Signatures are not signed (RFC 4035 §2.2).
                let is_provable = !is_exempt && response.qtype != RecordType::RRSIG;
                Claim { chain: content.chain(response.qtype, anchors).filter(|_| is_provable), content }
            }));
            match target.filter(|target| !names.contains(target)) {
                Some(target) => names.push(target),
                None => break,
            }
        }
        claims
    }

    /// Whether the question's name or the target of an alias is exempt.
    pub fn has_exempt_name(&self) -> bool {
        self.has_exempt_name
    }

    /// The names whose chains of trust are needed. A name can come several times.
    pub fn chains(&self) -> impl Iterator<Item = &Name> {
        self.list.iter().filter_map(|claim| claim.chain.as_ref())
    }

    /// Proves the claims with these chains. `now_s` is in seconds since 1970.
    pub fn judge(&self, chains: &BTreeMap<Name, Chain>, now_s: i64) -> Result<Verdict<'r>, Failure> {
        let (response, (period, answers, authority)) = (self.response, Default::default());
        let verdict =
            Verdict { security: Security::Secure, period, response, rcode: Rcode::NOERROR, answers, authority };
        let mut judge = Judge { verdict, denials: Vec::new(), budget: Budget::new(MAX_VERIFICATIONS), now_s };
        let insecure = Chain::default();
        for Claim { content, chain } in &self.list {
            let find = |name| chains.get(name).ok_or_else(|| Problem::Unavailable.of(name));
            judge.claim(content, chain.as_ref().map_or(Ok(&insecure), find)?)?;
        }
        Ok(judge.finish())
    }
}

/// A response's claim about a name, and the name that it leads on to.
fn contents_at<'r>(response: &'r Response, name: &Name, anchors: &TrustAnchors) -> (Vec<Content<'r>>, Option<Name>) {
    let qtype = response.qtype;
    let anchor = anchors.closest(name);
    let mut dnames = response.dnames_above(name).filter(|it| anchor.is_none_or(|zone| it.owner.is_at_or_below(zone)));
    if let Some((dname, cname)) = dnames.find_map(|dname| Some((dname, synthesized(dname, name)?))) {
        let target = target_of(&cname).filter(|_| qtype != RecordType::CNAME);
        return (vec![Content::Redirection(dname, cname)], target);
    }
    let is_asked = |rrset: &&SignedRrset| match qtype {
        RecordType::RRSIG => !rrset.signatures.is_empty(),
        _ => rrset.has_records() && (rrset.rtype == qtype || qtype == RecordType::ANY),
    };
    let asked =
        Vec::from_iter(response.answers.iter().filter(|it| it.owner == *name).filter(is_asked).map(Content::Rrset));
    if !asked.is_empty() {
        return (asked, None);
    }
    if let Some(cname) = response.answer(name, RecordType::CNAME) {
        return (vec![Content::Rrset(cname)], target_of(cname));
    }
    let soas = response.authority.iter().filter(|it| it.rtype == RecordType::SOA && it.has_records());
    let soa = soas.filter(|soa| name.is_at_or_below(&soa.owner)).max_by_key(|soa| soa.owner.label_count());
    // A server that does not know the target of an alias claims nothing about it.
    let is_denied = soa.is_some() || *name == response.qname || response.rcode() == Rcode::NXDOMAIN;
    (Vec::from_iter(is_denied.then(|| Content::Denial { name: name.clone(), soa })), None)
}

fn target_of(alias: &SignedRrset) -> Option<Name> {
    Name::from_wire(alias.first()?).ok()
}

/// The CNAME for a name below a DNAME. `None` if its target would be too long.
fn synthesized(dname: &SignedRrset, name: &Name) -> Option<SignedRrset> {
    let prefix = name.as_wire().strip_suffix(dname.owner.as_wire())?;
    let target = [prefix, dname.first()?].concat();
    let mut cname = SignedRrset::new(name.clone(), RecordType::CNAME, dname.ttl);
    cname.records.push(Name::from_wire(&target).ok().and(Some(&target))?);
    Some(cname)
}

impl Content<'_> {
    /// The name whose chain decides: the signer, or without one the name itself, which then must be in an unsigned zone.
    /// A signer must be between the name and its anchor (RFC 4035 §5.3.1), or it could make the name insecure.
    fn chain(&self, qtype: RecordType, anchors: &TrustAnchors) -> Option<Name> {
        let (name, rtype, signed) = match self {
            Content::Rrset(rrset) | Content::Redirection(rrset, _) => (&rrset.owner, rrset.rtype, Some(*rrset)),
            Content::Denial { name, soa } => (name, qtype, *soa),
        };
        let name = name.parent().filter(|_| rtype == RecordType::DS).unwrap_or_else(|| name.clone());
        let anchor = anchors.closest(&name)?;
        let signers = signed.iter().flat_map(|rrset| &rrset.signatures).map(|signature| &signature.signer);
        let signers = signers.filter(|signer| name.is_at_or_below(signer) && signer.is_at_or_below(anchor));
        Some(signers.max_by_key(|signer| signer.label_count()).unwrap_or(&name).clone())
    }
}

/// A verdict in the making.
struct Judge<'r> {
    verdict: Verdict<'r>,
    /// Those of each zone that needed a proof.
    denials: Vec<Denials>,
    budget: Budget,
    now_s: i64,
}

impl<'r> Judge<'r> {
    fn claim(&mut self, content: &Content<'_>, chain: &Chain) -> Result<(), Failure> {
        self.verdict.period.narrow(&chain.period);
        let (keys, security) = match &chain.end {
            ZoneTrust::Signed(keys) if self.verdict.response.has_signatures() => (Some(&**keys), Security::Secure),
            ZoneTrust::Signed(keys) => return Err(Problem::Stripped.of(&keys.zone)),
            ZoneTrust::Unsigned => (None, Security::Insecure),
            ZoneTrust::Unsupported => (None, Security::Unsupported),
        };
        self.lower(security);
        match (content, keys) {
            (Content::Rrset(rrset), _) => self.rrset(rrset, keys).map(drop),
            (Content::Redirection(dname, cname), _) => {
                let ttl = self.rrset(dname, keys)?;
                self.verdict.answers.push(SignedRrset { ttl, ..cname.clone() });
                Ok(())
            }
            (Content::Denial { name, soa }, Some(keys)) => self.denial(name, *soa, keys),
            (Content::Denial { .. }, None) => {
                self.verdict.rcode = self.verdict.response.rcode();
                self.verdict.authority.clone_from(&self.verdict.response.authority);
                Ok(())
            }
        }
    }

    fn lower(&mut self, security: Security) {
        self.verdict.security = self.verdict.security.min(security);
    }

    /// Adds an RRset to the answer, and returns its TTL.
    fn rrset(&mut self, rrset: &SignedRrset, keys: Option<&ZoneKeys>) -> Result<u32, Failure> {
        let mut ttl = rrset.ttl;
        if let Some(keys) = keys {
            let verified = keys.verify(rrset, self.now_s, &mut self.budget)?;
            if let Some(wildcard) = &verified.wildcard {
                self.prove(keys, |denials| denials.expansion(&rrset.owner, wildcard))?;
            }
            self.verdict.period.narrow(&verified.period);
            ttl = verified.ttl;
        }
        // Aliases can pass a DNAME twice.
        if !self.verdict.answers.iter().any(|known| known.is_like(rrset)) {
            self.verdict.answers.push(SignedRrset { ttl, ..rrset.clone() });
        }
        Ok(ttl)
    }

    fn denial(&mut self, name: &Name, soa: Option<&SignedRrset>, keys: &ZoneKeys) -> Result<(), Failure> {
        if let Some(soa) = soa {
            let verified = keys.verify_exact(soa, self.now_s, &mut self.budget)?;
            self.verdict.period.narrow(&verified.period);
            self.verdict.authority.push(SignedRrset { ttl: verified.ttl, ..soa.clone() });
        }
        let (qtype, mut rcode) = (self.verdict.response.qtype, self.verdict.response.rcode());
        self.prove(keys, |denials| {
            if rcode == Rcode::NXDOMAIN {
                let proof = denials.no_name(name);
                if proof.is_some() || !denials.are_nsec() {
                    return proof;
                }
            }
            rcode = Rcode::NOERROR;
            denials.no_data(name, qtype)
        })?;
        self.verdict.rcode = rcode;
        Ok(())
    }

    fn prove(&mut self, keys: &ZoneKeys, proof: impl FnOnce(&mut Denials) -> Option<Proof>) -> Result<(), Failure> {
        let place = self.denials.iter().position(|denials| denials.zone == keys.zone).unwrap_or(self.denials.len());
        if place == self.denials.len() {
            self.denials.push(Denials::verify(self.verdict.response, keys, self.now_s, &mut self.budget)?);
        }
        let denials = &mut self.denials[place];
        if proof(denials).ok_or_else(|| denials.failure())? == Proof::Insecure {
            self.lower(Security::Insecure);
        }
        Ok(())
    }

    fn finish(self) -> Verdict<'r> {
        let mut verdict = self.verdict;
        // A client can have other anchors or algorithms, and then needs the proofs for wildcards.
        if verdict.security != Security::Secure && !verdict.authority.iter().any(SignedRrset::is_denial) {
            verdict.authority.extend(verdict.response.authority.iter().filter(|rrset| rrset.is_denial()).cloned());
        }
        for denials in self.denials {
            verdict.period.narrow(&denials.period);
            for rrset in denials.rrsets {
                verdict.authority.retain(|known| !known.is_like(&rrset));
                verdict.authority.push(rrset);
            }
        }
        verdict
    }
}

impl Verdict<'_> {
    /// The message for clients. No TTL exceeds `max_ttl`, or outlasts a signature.
    pub fn message(&self, now_s: i64, max_ttl: u32) -> Vec<u8> {
        self.response.with(self.rcode, [&self.answers, &self.authority], max_ttl.min(self.period.remaining_s(now_s)))
    }
}
