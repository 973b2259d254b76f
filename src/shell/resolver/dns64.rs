//! IPv6 addresses for names that have only IPv4 ones, for clients behind a translator (RFC 6147).

use std::net::IpAddr;

use domain::base::iana::{Class, Rcode, Rtype};
use domain::base::{Message, MessageBuilder, Name, Ttl};
use domain::rdata::{Aaaa, AllRecordData, Cname};

use super::message_records::records;
use crate::answer::address_of;
use crate::net::Nat64Prefix;
use crate::zone::Name as ZoneName;

/// How long clients remember which IPv4 address an IPv6 address stands for. That never changes.
const TTL: Ttl = Ttl::DAY;

/// Whether an answer says that a name has no IPv6 address. Mapped IPv4 addresses are none (RFC 6147 §5.1.4).
pub(super) fn lacks_ipv6(message: &Message<[u8]>) -> bool {
    let has_address = message.answer().into_iter().flat_map(records).flatten().any(|record| match record.data() {
        AllRecordData::Aaaa(data) => data.addr().to_ipv4_mapped().is_none(),
        _ => false,
    });
    message.header().rcode() == Rcode::NOERROR && !has_address
}

/// The answer about IPv4 addresses as one about IPv6 addresses. `None` if there are none that a translator reaches.
pub(super) fn translated(message: &Message<[u8]>, prefix: Nat64Prefix) -> Option<Message<Vec<u8>>> {
    let mut new = MessageBuilder::new_vec();
    *new.header_mut() = message.header();
    let mut new = new.question();
    new.push((message.sole_question().ok()?.qname(), Rtype::AAAA)).ok()?;
    let (mut new, mut has_address) = (new.answer(), false);
    for record in records(message.answer().ok()?) {
        let record = record.ok()?;
        match record.data() {
            AllRecordData::A(data) => {
                let Some(address) = prefix.embed(data.addr()) else { continue };
                new.push((record.owner(), Class::IN, record.ttl(), Aaaa::new(address))).ok()?;
                has_address = true;
            }
            // It does not cover the new addresses.
            AllRecordData::Rrsig(signature) if signature.type_covered() == Rtype::A => {}
            _ => new.push(record).ok()?,
        }
    }
    has_address.then(|| new.into_message())
}

/// The answer about the name of a translated address: it is that of the IPv4 address (RFC 6147 §5.3.1).
pub(super) fn reverse(name: &[u8], prefix: Nat64Prefix) -> Option<Message<Vec<u8>>> {
    let address = prefix.extract(address_of(&ZoneName::from_wire(name).ok()?)?)?;
    let target: Name<Vec<u8>> = Name::reverse_from_addr(IpAddr::V4(address)).ok()?;
    let (owner, mut new) = (Name::from_octets(name).ok()?, MessageBuilder::new_vec().question());
    new.push((&owner, Rtype::PTR)).ok()?;
    let mut new = new.answer();
    new.push((owner, Class::IN, TTL, Cname::new(target))).ok()?;
    Some(new.into_message())
}

#[cfg(test)]
mod tests {
    use domain::rdata::A;

    use super::*;

    #[test]
    fn ipv4_addresses_are_translated_behind_their_aliases() {
        let prefix: Nat64Prefix = "64:ff9b::/96".parse().expect("a prefix");
        let name = |text: &str| text.parse::<Name<Vec<u8>>>().expect("a name");
        let message = |addresses: &[[u8; 4]]| {
            let mut message = MessageBuilder::new_vec().question();
            message.push((name("www.example."), Rtype::A)).expect("it fits");
            let mut message = message.answer();
            message
                .push((name("www.example."), Class::IN, Ttl::HOUR, Cname::new(name("a.example."))))
                .expect("it fits");
            for address in addresses {
                message.push((name("a.example."), Class::IN, Ttl::HOUR, A::new((*address).into()))).expect("it fits");
            }
            message.into_message()
        };
        let new = translated(message(&[[192, 0, 2, 1], [10, 0, 0, 1]]).for_slice(), prefix).expect("an address");
        let shown: Vec<String> =
            records(new.for_slice().answer().expect("answers")).flatten().map(|it| it.data().to_string()).collect();
        assert_eq!(shown, ["a.example.", "64:ff9b::c000:201"].map(str::to_owned), "private ones are out of reach");
        assert!(!lacks_ipv6(new.for_slice()) && lacks_ipv6(message(&[]).for_slice()));
        assert!(translated(message(&[]).for_slice(), prefix).is_none());
        let reversed: ZoneName =
            "1.0.2.0.0.0.0.c.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.b.9.f.f.4.6.0.0.ip6.arpa.".parse().expect("a name");
        let alias = reverse(reversed.as_wire(), prefix).expect("it is translated");
        let record = records(alias.for_slice().answer().expect("answers")).flatten().next().expect("an alias");
        assert_eq!(record.data().to_string(), "1.2.0.192.in-addr.arpa.");
    }
}
