//! Answers for networks without IPv6. HTTPS and SVCB records have addresses too, as hints (RFC 9460 §7.3). Browsers would try
//! those first.

use domain::base::iana::{Class, Rtype};
use domain::base::name::ToName;
use domain::base::rdata::UnknownRecordData;
use domain::base::{Message, Name, Ttl};
use domain::rdata::AllRecordData;

use super::message_records::{answer_to, push_all, records};

/// The keys of the parameters that name the mandatory ones, and that have IPv6 addresses (RFC 9460 §14.3.2).
const MANDATORY: u16 = 0;
const IPV6_HINT: u16 = 6;

/// Whether answers to queries for this type can have IPv6 addresses beside other data.
pub(super) fn is_concerned(rtype: u16) -> bool {
    matches!(Rtype::from_int(rtype), Rtype::HTTPS | Rtype::SVCB | Rtype::ANY)
}

/// The message without IPv6 addresses. `None` if it has none. The changed records have no signatures any more.
pub(super) fn without_ipv6(message: &Message<[u8]>) -> Option<Message<Vec<u8>>> {
    let (mut new, mut has_changed) = (answer_to(message.sole_question().ok()?)?, false);
    *new.header_mut() = message.header();
    for record in records(message.answer().ok()?) {
        let record = record.ok()?;
        let (owner, ttl) = (record.owner(), record.ttl());
        let changed = match record.data() {
            AllRecordData::Aaaa(_) => None,
            AllRecordData::Https(data) => Some(rdata(data.priority(), data.target(), data.params().as_slice())),
            AllRecordData::Svcb(data) => Some(rdata(data.priority(), data.target(), data.params().as_slice())),
            AllRecordData::Rrsig(signature)
                if matches!(signature.type_covered(), Rtype::AAAA | Rtype::HTTPS | Rtype::SVCB) =>
            {
                continue;
            }
            _ => {
                new.push(record).ok()?;
                continue;
            }
        };
        has_changed |= changed.as_ref().is_none_or(|(_, has_hint)| *has_hint);
        if let Some((data, _)) = changed {
            let data = UnknownRecordData::from_octets(record.rtype(), data).ok()?;
            new.push((owner, Class::IN, Ttl::from_secs(ttl.as_secs()), data)).ok()?;
        }
    }
    if !has_changed {
        return None;
    }
    let mut new = new.authority();
    push_all(message.authority().ok()?, &mut new)?;
    let mut new = new.additional();
    let mut additional = message.additional().ok()?.limit_to::<domain::rdata::A>().flatten();
    additional.try_for_each(|record| new.push(record)).ok()?;
    Some(new.into_message())
}

/// The data of an HTTPS or SVCB record without IPv6 addresses, and whether it had some.
fn rdata(priority: u16, target: &impl ToName, params: &[u8]) -> (Vec<u8>, bool) {
    let target: Name<Vec<u8>> = target.to_name();
    let mut data = [&priority.to_be_bytes(), target.as_slice()].concat();
    let mut has_hint = false;
    for (key, value) in parameters(params) {
        let value = match key {
            IPV6_HINT => {
                has_hint = true;
                continue;
            }
            MANDATORY => value.chunks(2).filter(|key| **key != IPV6_HINT.to_be_bytes()).flatten().copied().collect(),
            _ => value.to_vec(),
        };
        if key != MANDATORY || !value.is_empty() {
            data.extend([key, value.len() as u16].map(u16::to_be_bytes).as_flattened());
            data.extend(value);
        }
    }
    (data, has_hint)
}

/// The parameters of an HTTPS or SVCB record, each with its key (RFC 9460 §2.2).
pub(super) fn parameters(mut rest: &[u8]) -> impl Iterator<Item = (u16, &[u8])> {
    std::iter::from_fn(move || {
        let [k0, k1, l0, l1, tail @ ..] = rest else { return None };
        let length = u16::from_be_bytes([*l0, *l1]).into();
        let (value, next) = tail.split_at(tail.len().min(length));
        rest = next;
        Some((u16::from_be_bytes([*k0, *k1]), value))
    })
}

#[cfg(test)]
mod tests {
    use domain::base::MessageBuilder;

    use super::*;

    /// A message with an HTTPS record that has these parameters.
    fn message(params: &[u8]) -> Message<Vec<u8>> {
        let name: Name<Vec<u8>> = "www.example.".parse().expect("a name");
        let mut message = MessageBuilder::new_vec().question();
        message.push((&name, Rtype::HTTPS)).expect("it fits");
        let mut message = message.answer();
        let data = UnknownRecordData::from_octets(Rtype::HTTPS, [&[0, 1, 0], params].concat()).expect("short data");
        message.push((&name, Class::IN, Ttl::HOUR, data)).expect("it fits");
        message.into_message()
    }

    fn hint(key: u8, length: usize) -> Vec<u8> {
        [vec![0, key, 0, length as u8], vec![7; length]].concat()
    }

    #[test]
    fn hints_for_ipv6_are_removed_and_the_rest_stays() {
        let (alpn, ipv4, ipv6) = ([0, 1, 0, 3, 2, b'h', b'2'], hint(4, 4), hint(6, 16));
        let mandatory = |keys: &[u8]| [&[0, 0, 0, keys.len() as u8], keys].concat();
        for (params, expected) in [
            ([&alpn[..], &ipv4, &ipv6].concat(), Some([&alpn[..], &ipv4].concat())),
            ([&mandatory(&[0, 4, 0, 6])[..], &ipv4, &ipv6].concat(), Some([&mandatory(&[0, 4])[..], &ipv4].concat())),
            ([&mandatory(&[0, 6])[..], &ipv6].concat(), Some(Vec::new())),
            ([&alpn[..], &ipv4].concat(), None),
        ] {
            let expected = expected.map(|params| message(&params).into_octets());
            assert_eq!(without_ipv6(message(&params).for_slice()).map(Message::into_octets), expected, "{params:?}");
        }
    }
}
