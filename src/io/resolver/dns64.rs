//! IPv6 addresses for names that have only IPv4 ones, for clients behind a translator (RFC 6147).

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use domain::base::iana::{Class, Rcode, Rtype};
use domain::base::{Message, Name, Ttl};
use domain::rdata::{A, Aaaa, AllRecordData, Cname, Ptr};
use grapevine_answering::answer::address_of;
use grapevine_dns::net::{Dns64, Nat64Prefix};
use grapevine_dns::zone::{Name as ZoneName, is_wire_at_or_below};

use super::local::deny;
use super::message_records::{answer_to, push_all, records};

/// How long clients remember which IPv4 address an IPv6 address stands for. That never changes.
const TTL: Ttl = Ttl::DAY;

/// The name by which clients discover the prefix, and its addresses (RFC 7050 §2.2).
pub(super) const IPV4ONLY: &[u8] = b"\x08ipv4only\x04arpa\0";
const IPV4ONLY_ADDRESSES: [Ipv4Addr; 2] = [Ipv4Addr::new(192, 0, 0, 170), Ipv4Addr::new(192, 0, 0, 171)];
/// Clients notice another prefix after this time.
const IPV4ONLY_TTL: Ttl = Ttl::from_secs(600);

/// The addresses in the AAAA records of an answer.
pub(super) fn ipv6_addresses(message: &Message<[u8]>) -> impl Iterator<Item = Ipv6Addr> {
    message.answer().into_iter().flat_map(|it| it.limit_to::<Aaaa>()).flatten().map(|record| record.data().addr())
}

/// The prefix in another resolver's answer to an AAAA query for [`IPV4ONLY`] (RFC 7050 §3).
pub(super) fn discovered_prefix(message: &Message<[u8]>) -> Option<Nat64Prefix> {
    ipv6_addresses(message).find_map(|address| Nat64Prefix::embedding(&IPV4ONLY_ADDRESSES, address))
}

/// An answer as one for AAAA: A records are translated, and excluded addresses are removed.
pub(super) fn translated(message: &Message<[u8]>, dns64: &Dns64) -> Option<Message<Vec<u8>>> {
    let mut new = answer_to((message.sole_question().ok()?.qname(), Rtype::AAAA))?;
    *new.header_mut() = message.header();
    for record in records(message.answer().ok()?) {
        let record = record.ok()?;
        match record.data() {
            AllRecordData::A(data) => {
                let Some(address) = dns64.synthesize(data.addr()) else { continue };
                new.push((record.owner(), Class::IN, record.ttl(), Aaaa::new(address))).ok()?;
            }
            AllRecordData::Aaaa(data) if dns64.ignores(data.addr()) => {}
            // It does not cover the new addresses.
            AllRecordData::Rrsig(signature) if matches!(signature.type_covered(), Rtype::A | Rtype::AAAA) => {}
            _ => new.push(record).ok()?,
        }
    }
    let mut new = new.authority();
    push_all(message.authority().ok()?, &mut new)?;
    Some(new.into_message())
}

/// The answers for `ipv4only.arpa` and the reverse names of its addresses (RFC 8880 §7). Only its DS query is forwarded.
pub(super) fn ipv4only(name: &[u8], rtype: u16, prefix: Nat64Prefix) -> Option<Message<Vec<u8>>> {
    let rtype = Rtype::from_int(rtype);
    let address = || address_of(&ZoneName::from_wire(name).ok()?).map(|it| prefix.extract(it).map_or(it, IpAddr::V4));
    let is_reverse =
        rtype == Rtype::PTR && matches!(address(), Some(IpAddr::V4(it)) if IPV4ONLY_ADDRESSES.contains(&it));
    if !is_reverse && (!is_wire_at_or_below(name, IPV4ONLY) || (name, rtype) == (IPV4ONLY, Rtype::DS)) {
        return None;
    }
    let owner = Name::from_octets(name).ok()?;
    let (mut new, mut addresses) = (answer_to((&owner, rtype))?, IPV4ONLY_ADDRESSES.into_iter());
    let pushed = match rtype {
        _ if is_reverse => new.push((&owner, IPV4ONLY_TTL, Ptr::new(Name::from_octets(IPV4ONLY).ok()?))),
        _ if name != IPV4ONLY => return deny(new, IPV4ONLY, Rcode::NXDOMAIN, IPV4ONLY_TTL),
        Rtype::A => addresses.try_for_each(|it| new.push((&owner, IPV4ONLY_TTL, A::new(it)))),
        Rtype::AAAA => addresses
            .filter_map(|it| prefix.embed(it))
            .try_for_each(|it| new.push((&owner, IPV4ONLY_TTL, Aaaa::new(it)))),
        _ => return deny(new, IPV4ONLY, Rcode::NOERROR, IPV4ONLY_TTL),
    };
    pushed.ok().map(|()| new.into_message())
}

/// The answer about the name of a translated address: it is that of the IPv4 address (RFC 6147 §5.3.1).
pub(super) fn reverse(name: &[u8], prefix: Nat64Prefix) -> Option<Message<Vec<u8>>> {
    let address = prefix.extract(address_of(&ZoneName::from_wire(name).ok()?)?)?;
    let target: Name<Vec<u8>> = Name::reverse_from_addr(IpAddr::V4(address)).ok()?;
    let owner = Name::from_octets(name).ok()?;
    let mut new = answer_to((&owner, Rtype::PTR))?;
    new.push((owner, Class::IN, TTL, Cname::new(target))).ok()?;
    Some(new.into_message())
}

#[cfg(test)]
mod tests {
    use domain::base::MessageBuilder;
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
        let new =
            translated(message(&[[192, 0, 2, 1], [10, 0, 0, 1]]).for_slice(), &Dns64::new(prefix)).expect("an address");
        let shown: Vec<String> =
            records(new.for_slice().answer().expect("answers")).flatten().map(|it| it.data().to_string()).collect();
        assert_eq!(shown, ["a.example.", "64:ff9b::c000:201"].map(str::to_owned), "private ones are out of reach");

        let reversed: ZoneName =
            "1.0.2.0.0.0.0.c.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.b.9.f.f.4.6.0.0.ip6.arpa.".parse().expect("a name");
        let alias = reverse(reversed.as_wire(), prefix).expect("it is translated");
        let record = records(alias.for_slice().answer().expect("answers")).flatten().next().expect("an alias");
        assert_eq!(record.data().to_string(), "1.2.0.192.in-addr.arpa.");
    }
}
