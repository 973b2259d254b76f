//! Validates the signatures in a response, as a resolver with the zone's keys would.

use std::collections::BTreeMap;

use domain::base::iana::Rtype;
use domain::base::{Message as Parsed, ParsedName, Record};
use domain::dnssec::validator::base::RrsigExt;
use domain::rdata::ZoneRecordData;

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
    for ((owner, rtype), mut rrset) in rrsets {
        let mut is_valid = |signature: &ParsedRecord<'_>| {
            let ZoneRecordData::Rrsig(signature) = signature.data() else { return false };
            // The period includes its last second (RFC 4035 §5.3.1).
            let (mut signed, period) =
                (Vec::new(), signature.inception().into_int()..=signature.expiration().into_int());
            signature.signed_data(&mut signed, &mut rrset).expect("a vector grows");
            let verifies = |key: &ParsedRecord<'_>| matches!(key.data(), ZoneRecordData::Dnskey(key) if signature.verify_signed_data(key, &signed).is_ok());
            signature.type_covered() == rtype && period.contains(&now_s) && keys.iter().any(verifies)
        };
        if !all.iter().filter(|it| it.owner() == owner).any(&mut is_valid) {
            return Err("an RRset has no valid signature");
        }
    }
    Ok(())
}
