//! The parameters of SVCB and HTTPS records in wire form (RFC 9460 §2.2): whether their values are those that their keys have.

use super::rdata::strings;

/// The keys whose values have a form.
pub(crate) mod key {
    pub(crate) const MANDATORY: u16 = 0;
    pub(crate) const ALPN: u16 = 1;
    pub(crate) const NO_DEFAULT_ALPN: u16 = 2;
    pub(crate) const PORT: u16 = 3;
    pub(crate) const IPV4HINT: u16 = 4;
    pub(crate) const ECH: u16 = 5;
    pub(crate) const IPV6HINT: u16 = 6;
    pub(crate) const DOHPATH: u16 = 7;
    pub(crate) const OHTTP: u16 = 8;
    pub(crate) const TLS_SUPPORTED_GROUPS: u16 = 9;
    pub(crate) const DOCPATH: u16 = 10;
}

/// The names of those keys in zone files.
pub(crate) const KEYS: &[(u16, &str)] = &[
    (key::MANDATORY, "mandatory"),
    (key::ALPN, "alpn"),
    (key::NO_DEFAULT_ALPN, "no-default-alpn"),
    (key::PORT, "port"),
    (key::IPV4HINT, "ipv4hint"),
    (key::ECH, "ech"),
    (key::IPV6HINT, "ipv6hint"),
    (key::DOHPATH, "dohpath"),
    (key::OHTTP, "ohttp"),
    (key::TLS_SUPPORTED_GROUPS, "tls-supported-groups"),
    (key::DOCPATH, "docpath"),
];

/// Why the parameter `mandatory` is wrong.
#[derive(Debug, thiserror::Error)]
pub(crate) enum MandatoryError {
    /// Its value is not a valid list.
    #[error("mandatory lists parameters in order, each once, and not itself")]
    Malformed,
    /// It lists this key, which the record lacks.
    #[error("{} is mandatory but missing", key_name(*.0))]
    Missing(u16),
}

/// The name of a key, or its form by number.
pub(crate) fn key_name(key: u16) -> String {
    KEYS.iter().find(|entry| entry.0 == key).map_or_else(|| format!("key{key}"), |entry| entry.1.to_owned())
}

/// Why a receiver would refuse these parameters; `None` if none does.
pub(super) fn refusal(params: &[u8]) -> Option<String> {
    if has(params, key::NO_DEFAULT_ALPN) && !has(params, key::ALPN) {
        return Some("no-default-alpn needs alpn beside it".to_owned());
    }
    let of_values = || each(params).find_map(|(key, value)| of_value(key, value)).map(str::to_owned);
    check_mandatory(params).err().map(|error| error.to_string()).or_else(of_values)
}

/// Checks that `mandatory` lists other keys of these parameters, each once and in order (RFC 9460 §8).
pub(crate) fn check_mandatory(params: &[u8]) -> Result<(), MandatoryError> {
    let Some((_, value)) = each(params).find(|param| param.0 == key::MANDATORY) else { return Ok(()) };
    let keys: Vec<u16> = value.as_chunks().0.iter().copied().map(u16::from_be_bytes).collect();
    let is_list = !keys.is_empty() && value.len() == 2 * keys.len() && keys.is_sorted_by(|one, next| one < next);
    if !is_list || keys[0] == key::MANDATORY {
        return Err(MandatoryError::Malformed);
    }
    keys.into_iter().find(|key| !has(params, *key)).map_or(Ok(()), |key| Err(MandatoryError::Missing(key)))
}

fn has(params: &[u8], key: u16) -> bool {
    each(params).any(|param| param.0 == key)
}

fn of_value(key: u16, value: &[u8]) -> Option<&'static str> {
    let is_list_of = |bytes: usize| !value.is_empty() && value.len().is_multiple_of(bytes);
    let (is_sound, why) = match key {
        key::ALPN => (is_list_of_strings(value), "alpn is a list of names with 1 to 255 bytes"),
        key::NO_DEFAULT_ALPN | key::OHTTP => (value.is_empty(), "no-default-alpn and ohttp have no value"),
        key::PORT => (value.len() == 2, "a port has two bytes"),
        key::IPV4HINT => (is_list_of(4), "ipv4hint is a list of IPv4 addresses"),
        key::ECH => (!value.is_empty(), "ech is empty"),
        key::IPV6HINT => (is_list_of(16), "ipv6hint is a list of IPv6 addresses"),
        key::DOHPATH => (is_template(value), "dohpath begins with / and contains {?dns}, such as /dns-query{?dns}"),
        _ => return None,
    };
    (!is_sound).then_some(why)
}

/// Whether a value consists of character strings, none of them empty.
pub(crate) fn is_list_of_strings(value: &[u8]) -> bool {
    let lengths = strings(value).map(<[u8]>::len).take_while(|length| *length > 0);
    !value.is_empty() && lengths.map(|length| 1 + length).sum::<usize>() == value.len()
}

/// A relative URI template with the variable `dns` (RFC 9461 §5).
fn is_template(value: &[u8]) -> bool {
    std::str::from_utf8(value).is_ok_and(|text| text.starts_with('/') && text.contains("{?dns}"))
}

/// Keys and values in order.
pub(crate) fn each(mut params: &[u8]) -> impl Iterator<Item = (u16, &[u8])> {
    std::iter::from_fn(move || {
        let [k0, k1, l0, l1, tail @ ..] = params else { return None };
        let (value, rest) = tail.split_at_checked(usize::from(u16::from_be_bytes([*l0, *l1])))?;
        params = rest;
        Some((u16::from_be_bytes([*k0, *k1]), value))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_have_the_form_of_their_key() {
        for sound in [
            &b""[..],
            b"\0\x01\0\x03\x02h2\0\x02\0\0",
            b"\0\0\0\x02\0\x01\0\x01\0\x03\x02h2",
            b"\0\x03\0\x02\x01\xbb\0\x04\0\x04\xc0\0\x02\x01",
            b"\0\x07\0\x07/{?dns}",
            b"\xfd\xe8\0\x01x",
        ] {
            assert_eq!(refusal(sound), None, "{sound:?}");
        }
        for (params, why) in [
            (&b"\0\x02\0\0"[..], "needs alpn"),
            (b"\0\x01\0\x03\x03h2", "list of names"),
            (b"\0\x01\0\x01\0", "list of names"),
            (b"\0\0\0\x02\0\x03\0\x01\0\x03\x02h2", "port is mandatory but missing"),
            (b"\0\0\0\x02\0\0", "itself"),
            (b"\0\x03\0\x01\x01", "port"),
            (b"\0\x04\0\x03abc", "IPv4"),
            (b"\0\x07\0\x0a/dns-query", "{?dns}"),
            (b"\0\x08\0\x01x", "no value"),
        ] {
            assert!(refusal(params).is_some_and(|found| found.contains(why)), "{params:?}");
        }
    }
}
