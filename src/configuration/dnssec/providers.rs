//! Multi-signer DNSSEC, for example to change providers without a gap. Each provider serves the keys of both, so the
//! signatures of one validate with the DNSKEY RRset of the other (RFC 8901 §2.1.2, RFC 6781 §4.3.5.1). A user adds the
//! other provider's DNSKEY records to the zone.

use grapevine_dns::zone::{Name, Rdata, RecordType, Zone};

use super::key::ds;
use super::key_stage::is_revoked;
use super::plan::{SigningPlan, fingerprint};

/// The Zone Key and SEP flags (RFC 4034 §2.1.1).
const ZONE_KEY: u8 = 1;
const NAMED: u8 = 1;

/// Why a DNSSEC record in the zone is not served.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unserved {
    /// The cluster generates such records itself.
    OwnWork,
    /// The apex has signatures, too. So the record is left over from earlier signing.
    Former,
    /// The cluster signs the zone with other algorithms than this one. Both providers need the same (RFC 8901 §4).
    OtherAlgorithm(u8),
    /// The zone has no DNSKEY record of another provider.
    NoOtherKey,
}

/// The apex records besides the records of the cluster's own keys.
pub(super) struct OtherRecords {
    pub(super) dnskeys: Vec<Rdata>,
    pub(super) cdnskeys: Vec<Rdata>,
    pub(super) cds: Vec<Rdata>,
}

impl OtherRecords {
    pub(super) fn of(zone: &Zone, own: &SigningPlan) -> OtherRecords {
        let served = |rtype| -> Vec<Rdata> {
            let rrset = zone.apex().get(rtype);
            let rdatas = rrset.iter().flat_map(|rrset| rrset.rdatas());
            rdatas.filter(|rdata| unserved(zone, own, rtype, rdata).is_none()).map(Rdata::new).collect()
        };
        let dnskeys = served(RecordType::DNSKEY);
        let (mut cdnskeys, mut cds) = (served(RecordType::CDNSKEY), served(RecordType::CDS));
        // The parent zone takes exactly the keys that all providers name (RFC 8901 §7).
        for dnskey in dnskeys.iter().filter(|dnskey| dnskey.as_wire()[1] & NAMED != 0) {
            let digest = Rdata::new(ds(zone.origin(), dnskey.as_wire()));
            for (known, new) in [(&mut cdnskeys, dnskey.clone()), (&mut cds, digest)] {
                if !known.contains(&new) {
                    known.push(new);
                }
            }
        }
        OtherRecords { dnskeys, cdnskeys, cds }
    }
}

impl SigningPlan {
    /// Why a DNSSEC record is not served; `None` if it is, because it is another provider's, or about another zone.
    pub fn unserved(&self, zone: &Zone, owner: &Name, rtype: RecordType, rdata: &[u8]) -> Option<Unserved> {
        if owner != zone.origin() {
            return zone.is_from_signing(owner.as_wire(), rtype).then_some(Unserved::OwnWork);
        }
        unserved(zone, self, rtype, rdata)
    }

    /// The DNSKEY records of other providers that the zone is served with.
    pub fn other_keys(&self, zone: &Zone) -> Vec<Rdata> {
        OtherRecords::of(zone, self).dnskeys
    }
}

fn unserved(zone: &Zone, own: &SigningPlan, rtype: RecordType, rdata: &[u8]) -> Option<Unserved> {
    let algorithm = match (rtype, rdata) {
        (RecordType::DNSKEY | RecordType::CDNSKEY, [flags, _, 3, algorithm, _, ..])
            if flags & ZONE_KEY != 0 && !is_revoked(rdata) =>
        {
            *algorithm
        }
        // All providers have to agree before the parent zone forgets all keys (RFC 8078 §4).
        (RecordType::CDS, [_, _, algorithm, digest, ..]) if *digest != 0 => *algorithm,
        _ => return Some(Unserved::OwnWork),
    };
    let is_own = match rtype {
        RecordType::CDS => own.keys.iter().any(|planned| planned.key.ds(zone.origin()) == rdata),
        _ => own.keys.iter().any(|planned| planned.key.dnskey() == rdata) || own.gone.contains(&fingerprint(rdata)),
    };
    let is_usual = own.keys.iter().any(|planned| planned.key.algorithm().number() == algorithm);
    let apex = zone.apex();
    if is_own {
        Some(Unserved::OwnWork)
    } else if apex.get(RecordType::RRSIG).is_some() {
        Some(Unserved::Former)
    } else if !is_usual {
        Some(Unserved::OtherAlgorithm(algorithm))
    } else if rtype == RecordType::DNSKEY {
        None
    } else {
        let keys = apex.get(RecordType::DNSKEY);
        let mut keys = keys.iter().flat_map(|keys| keys.rdatas());
        let has_other = keys.any(|dnskey| unserved(zone, own, RecordType::DNSKEY, dnskey).is_none());
        (!has_other).then_some(Unserved::NoOtherKey)
    }
}
