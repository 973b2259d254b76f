//! Validates the signatures in a response, as a resolver with the zone's keys would.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use domain::base::iana::Rtype;
use domain::base::name::ToName;
use domain::base::rdata::ComposeRecordData;
use domain::base::{Message as Parsed, ParsedName, Record};
use domain::crypto::common::PublicKey;
use domain::rdata::{Rrsig, ZoneRecordData};

use crate::world::Message;

type ParsedRecord<'m> = Record<ParsedName<&'m [u8]>, ZoneRecordData<&'m [u8], ParsedName<&'m [u8]>>>;

/// The records of the answer and authority sections.
fn records<'m>(message: &'m Parsed<&'m [u8]>) -> Vec<ParsedRecord<'m>> {
    let sections = [message.answer(), message.authority()].map(|section| section.expect("a section"));
    sections.into_iter().flat_map(|section| section.limit_to()).map(|record| record.expect("a record")).collect()
}

/// Every RRset of the zone needs a current signature by one of its keys, and a negative answer NSEC or NSEC3 records.
pub(crate) fn validate(response: &Message, origin: &str, keys: &Message, now_s: u32) -> Result<(), &'static str> {
    let [response, keys] = [response, keys].map(|message| Parsed::from_octets(&message.0[..]).expect("a message"));
    let (all, keys) = (records(&response), records(&keys));
    let mut rrsets = BTreeMap::<_, Vec<_>>::new();
    for record in all.iter().filter(|it| it.rtype() != Rtype::RRSIG && format!("{}.", it.owner()).ends_with(origin)) {
        rrsets.entry((record.owner(), record.rtype())).or_default().push(record);
    }
    let has = |rtype| rrsets.keys().any(|(_, it)| *it == rtype);
    if response.header_counts().ancount() == 0 && !has(Rtype::NSEC) && !has(Rtype::NSEC3) {
        return Err("a negative answer has no proof");
    }
    for ((owner, rtype), rrset) in rrsets {
        let is_valid = |signature: &ParsedRecord<'_>| {
            let ZoneRecordData::Rrsig(signature) = signature.data() else { return false };
            // The period includes its last second (RFC 4035 §5.3.1).
            let period = signature.inception().into_int()..=signature.expiration().into_int();
            let signed = signed_data(signature, &rrset);
            let verifies = |key: &ParsedRecord<'_>| {
                let ZoneRecordData::Dnskey(key) = key.data() else { return false };
                PublicKey::from_dnskey(key).is_ok_and(|key| key.verify(&signed, signature.signature()).is_ok())
            };
            signature.type_covered() == rtype && period.contains(&now_s) && keys.iter().any(verifies)
        };
        if !all.iter().filter(|it| it.owner() == owner).any(is_valid) {
            return Err("an RRset has no valid signature");
        }
    }
    Ok(())
}

/// The bytes that a signature covers (RFC 4035 §5.3.2). They are built without the product's code, which signs and validates.
fn signed_data(signature: &Rrsig<&[u8], ParsedName<&[u8]>>, rrset: &[&ParsedRecord<'_>]) -> Vec<u8> {
    let canonical = |data: &dyn Fn(&mut Vec<u8>) -> Result<(), Infallible>| {
        let mut bytes = Vec::new();
        let Ok(()) = data(&mut bytes);
        bytes
    };
    let mut signed = canonical(&|bytes| signature.compose_canonical_rdata(bytes));
    signed.truncate(signed.len() - signature.signature().len());
    let owner = rrset[0].owner().to_canonical_name::<Vec<u8>>();
    let expanded = owner.label_count() - 1 - usize::from(signature.labels());
    let suffix = owner.iter_suffixes().nth(expanded).expect("a suffix");
    let owner = [if expanded > 0 { &b"\x01*"[..] } else { &[] }, suffix.as_slice()].concat();
    let rdatas = rrset.iter().map(|record| canonical(&|bytes| record.data().compose_canonical_rdata(bytes)));
    for rdata in BTreeSet::from_iter(rdatas) {
        let (kind, ttl) = ([rrset[0].rtype().to_int(), 1].map(u16::to_be_bytes), signature.original_ttl().as_secs());
        signed.extend(
            [&owner, kind.as_flattened(), &ttl.to_be_bytes(), &(rdata.len() as u16).to_be_bytes(), &rdata].concat(),
        );
    }
    signed
}
