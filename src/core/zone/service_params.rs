//! The parameters of SVCB and HTTPS records in wire form (RFC 9460 §2.2): whether their values are those that their keys have.

/// The keys whose values have a form.
mod key {
    pub(super) const MANDATORY: u16 = 0;
    pub(super) const ALPN: u16 = 1;
    pub(super) const NO_DEFAULT_ALPN: u16 = 2;
    pub(super) const PORT: u16 = 3;
    pub(super) const IPV4HINT: u16 = 4;
    pub(super) const ECH: u16 = 5;
    pub(super) const IPV6HINT: u16 = 6;
    pub(super) const DOHPATH: u16 = 7;
    pub(super) const OHTTP: u16 = 8;
}

/// Why a receiver would refuse these parameters; `None` if none does.
pub(super) fn refusal(params: &[u8]) -> Option<&'static str> {
    let all: Vec<(u16, &[u8])> = Params(params).collect();
    let has = |key: u16| all.iter().any(|param| param.0 == key);
    if has(key::NO_DEFAULT_ALPN) && !has(key::ALPN) {
        return Some("no-default-alpn needs alpn beside it");
    }
    all.iter().find_map(|&(key, value)| match key {
        key::MANDATORY => mandatory(value, has),
        _ => of_value(key, value),
    })
}

/// The listed keys are there, each once and in order (RFC 9460 §8).
fn mandatory(value: &[u8], has: impl Fn(u16) -> bool) -> Option<&'static str> {
    let keys: Vec<u16> = value.as_chunks().0.iter().copied().map(u16::from_be_bytes).collect();
    let is_list = !keys.is_empty() && value.len() == 2 * keys.len() && keys.is_sorted_by(|one, next| one < next);
    if !is_list || keys[0] == key::MANDATORY {
        return Some("mandatory lists parameters in order, each once, and not itself");
    }
    (!keys.into_iter().all(has)).then_some("a parameter is mandatory but missing")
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

fn is_list_of_strings(mut value: &[u8]) -> bool {
    if value.is_empty() {
        return false;
    }
    while let Some((&length, rest)) = value.split_first() {
        match rest.get(usize::from(length)..) {
            Some(tail) if length > 0 => value = tail,
            _ => return false,
        }
    }
    true
}

/// A relative URI template with the variable `dns` (RFC 9461 §5).
fn is_template(value: &[u8]) -> bool {
    std::str::from_utf8(value).is_ok_and(|text| text.starts_with('/') && text.contains("{?dns}"))
}

/// Keys and values in order.
struct Params<'a>(&'a [u8]);

impl<'a> Iterator for Params<'a> {
    type Item = (u16, &'a [u8]);

    fn next(&mut self) -> Option<(u16, &'a [u8])> {
        let [k0, k1, l0, l1, tail @ ..] = self.0 else { return None };
        let (value, rest) = tail.split_at_checked(usize::from(u16::from_be_bytes([*l0, *l1])))?;
        self.0 = rest;
        Some((u16::from_be_bytes([*k0, *k1]), value))
    }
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
            (b"\0\0\0\x02\0\x03\0\x01\0\x03\x02h2", "missing"),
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
