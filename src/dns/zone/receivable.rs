//! Data that some secondaries refuse. One such record keeps the whole zone from them, because a transfer is all or nothing.
//!
//! BIND checks the length of digests, the expressions of NAPTR records, the values of service parameters and the like when it
//! receives them; NSD and Knot do not.

use super::rdata::{bitmap_windows, fields, strings};
use super::{RecordType, service_params, wire_name_len};

/// Why a secondary would refuse this data; `None` if none does. The data fits its type.
pub fn refusal(rtype: RecordType, rdata: &[u8]) -> Option<String> {
    use RecordType as T;
    match rtype {
        T::DS | T::CDS | T::DLV | T::TA => digest(rdata, 3, 4, &[(1, 20), (2, 32), (4, 48)]),
        T::SSHFP => digest(rdata, 1, 2, &[(1, 20), (2, 32)]),
        T::ZONEMD => digest(rdata, 5, 6, &[(1, 48), (2, 64)]).or_else(|| {
            let is_short = rdata.len() < 6 + MIN_ZONEMD_DIGEST;
            is_short.then(|| format!("a digest of a zone has at least {MIN_ZONEMD_DIGEST} bytes"))
        }),
        T::NAPTR => expression(naptr_expression(rdata)?).err().map(|why| format!("the expression is invalid: {why}")),
        T::SVCB | T::HTTPS => {
            let (_, params) = fields(rtype, rdata).ok()?.pop()?;
            service_params::refusal(&rdata[params])
        }
        T::IPSECKEY => ipsec_key(rdata),
        T::LOC => location(rdata),
        T::APL => address_prefixes(rdata),
        T::X25 => {
            let is_number = rdata.len() > 4 && rdata[1..].iter().all(u8::is_ascii_digit);
            (!is_number).then(|| "an X.25 address has at least 4 digits and nothing else".to_owned())
        }
        T::WKS if rdata.len() > 5 && rdata.ends_with(&[0]) => {
            Some("its list of ports ends with an empty byte".to_owned())
        }
        T::RKEY if !rdata.starts_with(&[0, 0]) => Some("its flags are reserved and have to be 0".to_owned()),
        T::KEY if rdata.len() > 4 && rdata[0] & 0xc0 == 0xc0 => Some("its flags say that it has no key".to_owned()),
        T::NSEC3 if hash_length(rdata).is_some_and(|length| length != 20) => {
            Some("a SHA-1 hash has 20 bytes".to_owned())
        }
        T::NSEC if wire_name_len(rdata) == Ok(rdata.len()) => Some("it lists no types".to_owned()),
        T::CSYNC | T::NSEC | T::NSEC3 if has_empty_types(rtype, rdata) => {
            Some("its list of types ends with an empty byte".to_owned())
        }
        _ => None,
    }
}

/// The shortest digest of a zone, whatever its algorithm (RFC 8976 §2.2.4).
const MIN_ZONEMD_DIGEST: usize = 12;

/// Whether no release has written such data of this type in its own form into a zone file. Other data is read from files, so that
/// a zone that has it already keeps its file.
pub fn was_always_refused(rtype: RecordType) -> bool {
    use RecordType as T;
    matches!(rtype, T::DS | T::CDS | T::DLV | T::TA | T::SSHFP | T::ZONEMD | T::NAPTR)
}

/// Digests have the length of their type (RFC 4034 §5.1, RFC 4255 §3.1, RFC 8976 §2.2.4). `kind_at` and `at` are the
/// positions of the type and of the digest.
fn digest(rdata: &[u8], kind_at: usize, at: usize, lengths: &[(u8, usize)]) -> Option<String> {
    let (kind, length) = (*rdata.get(kind_at)?, rdata.len().checked_sub(at)?);
    let (_, expected) = lengths.iter().find(|(known, _)| *known == kind)?;
    (length != *expected).then(|| format!("the digest has {length} bytes; of type {kind} it has {expected}"))
}

/// The third character string of a NAPTR record.
fn naptr_expression(rdata: &[u8]) -> Option<&[u8]> {
    strings(rdata.get(4..)?).nth(2)
}

/// Checks a substitution: a delimiter, an extended regular expression, a replacement, and flags (RFC 3402 §3.2).
fn expression(text: &[u8]) -> Result<(), &'static str> {
    let Some((&delimiter, rest)) = text.split_first() else { return Ok(()) };
    if delimiter.is_ascii_digit() || matches!(delimiter, b'\\' | b'i' | 0) {
        return Err("it begins with its delimiter, which is no digit, backslash or i, such as !");
    }
    if text.contains(&0) {
        return Err("it contains a NUL byte");
    }
    let (pattern, rest) = until(delimiter, rest).ok_or("its second delimiter is missing")?;
    let (replacement, flags) = until(delimiter, rest).ok_or("its last delimiter is missing")?;
    if flags.iter().any(|&flag| flag != b'i') {
        return Err("i is the only flag after the last delimiter");
    }
    let groups = groups(pattern)?;
    let used = replacement.array_windows().filter(|[a, b]| *a == b'\\' && b.is_ascii_digit());
    match used.map(|pair| usize::from(pair[1] - b'0')).find(|&group| group == 0 || group > groups) {
        Some(_) => Err("the replacement refers to a group that the pattern lacks"),
        None => Ok(()),
    }
}

/// The text up to a delimiter that no backslash escapes, and the text after it.
fn until(delimiter: u8, text: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut at = 0;
    while *text.get(at)? != delimiter {
        at += if text[at] == b'\\' { 2 } else { 1 };
    }
    Some((&text[..at], &text[at + 1..]))
}

/// The number of groups in an extended regular expression (POSIX 1003.1 §9.4).
fn groups(pattern: &[u8]) -> Result<usize, &'static str> {
    let (mut count, mut open, mut at) = (0, 0usize, 0);
    // A repetition needs something to repeat.
    let mut repeats = false;
    while let Some(&byte) = pattern.get(at) {
        at += 1;
        match byte {
            b'\\' => {
                pattern.get(at).ok_or("a backslash ends the pattern")?;
                at += 1;
            }
            b'(' => (count, open) = (count + 1, open + 1),
            b')' => open = open.checked_sub(1).ok_or("a closing parenthesis has no opening one")?,
            b'[' => at = after_bracket(pattern, at).ok_or("a bracket is opened and never closed")?,
            b'*' | b'+' | b'?' if !repeats => return Err("there is nothing before a repetition"),
            _ => {}
        }
        repeats = !matches!(byte, b'(' | b'|' | b'^' | b'*' | b'+' | b'?');
    }
    if open == 0 { Ok(count) } else { Err("a parenthesis is opened and never closed") }
}

/// The length of the SHA-1 hash of the next owner, after the salt (RFC 5155 §3.2).
fn hash_length(rdata: &[u8]) -> Option<u8> {
    let [1, _, _, _, salt, rest @ ..] = rdata else { return None };
    rest.get(usize::from(*salt)).copied()
}

/// The key may be missing (RFC 4025 §2.6), but BIND reads no record without one.
fn ipsec_key(rdata: &[u8]) -> Option<String> {
    let gateway = match rdata.get(1)? {
        1 => 4,
        2 => 16,
        3 => wire_name_len(rdata.get(3..)?).ok()?,
        _ => 0,
    };
    (rdata.len() <= 3 + gateway).then(|| "the public key is missing".to_owned())
}

/// Positions are on the globe, and sizes are a digit and an exponent (RFC 1876 §2).
fn location(rdata: &[u8]) -> Option<String> {
    let [0, sizes @ .., a0, a1, a2, a3, o0, o1, o2, o3, _, _, _, _] = rdata else { return None };
    let is_size = |size: &u8| *size == 0 || matches!((size >> 4, size & 15), (1..=9, 0..=9));
    // In thousandths of an arc second from the equator and the prime meridian, which are at 2^31.
    let degrees = |angle: [u8; 4]| u32::from_be_bytes(angle).abs_diff(1 << 31).div_ceil(3_600_000);
    let is_sound =
        sizes.iter().all(is_size) && degrees([*a0, *a1, *a2, *a3]) <= 90 && degrees([*o0, *o1, *o2, *o3]) <= 180;
    (!is_sound).then(|| "it is no position on the globe, or has a size that is no digit and exponent".to_owned())
}

/// Prefixes fit their addresses, whose last byte is not zero (RFC 3123 §4).
fn address_prefixes(mut rdata: &[u8]) -> Option<String> {
    while let [f0, f1, prefix, length, rest @ ..] = rdata {
        let (address, tail) = rest.split_at_checked(usize::from(length & 0x7f))?;
        let bits = match (f0, f1) {
            (0, 1) => 32,
            (0, 2) => 128,
            _ => u8::MAX,
        };
        if *prefix > bits || address.len() > usize::from(bits.div_ceil(8)) || address.last() == Some(&0) {
            return Some("an address prefix is longer than an address, or ends with an empty byte".to_owned());
        }
        rdata = tail;
    }
    None
}

/// Whether the last byte of a list of types is empty (RFC 4034 §4.1.2).
fn has_empty_types(rtype: RecordType, rdata: &[u8]) -> bool {
    let Some((_, bitmap)) = fields(rtype, rdata).unwrap_or_default().pop() else { return false };
    bitmap_windows(&rdata[bitmap]).any(|(_, types)| types.last() == Some(&0))
}

/// The position after a bracket expression whose opening bracket is before `at`. It can contain `[:alpha:]`, and `]` as its
/// first character.
fn after_bracket(pattern: &[u8], mut at: usize) -> Option<usize> {
    at += usize::from(pattern.get(at) == Some(&b'^'));
    at += usize::from(pattern.get(at) == Some(&b']'));
    loop {
        match pattern.get(at)? {
            b']' => return Some(at + 1),
            b'[' if matches!(pattern.get(at + 1), Some(b':' | b'.' | b'=')) => {
                let close = [pattern[at + 1], b']'];
                at += 2 + pattern.get(at + 2..)?.windows(2).position(|pair| pair == close)? + 2;
            }
            _ => at += 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_have_the_length_of_their_type() {
        let refused = |rtype, head: &[u8], length| refusal(rtype, &[head, &vec![7; length]].concat()).is_some();
        for (rtype, head, length) in [
            (RecordType::SSHFP, &[4, 1][..], 20),
            (RecordType::SSHFP, &[4, 2], 32),
            (RecordType::CDS, &[0, 1, 13, 2], 32),
            (RecordType::DS, &[0, 1, 13, 4], 48),
            (RecordType::ZONEMD, &[0, 0, 0, 1, 1, 1], 48),
            (RecordType::ZONEMD, &[0, 0, 0, 1, 1, 2], 64),
        ] {
            assert!(!refused(rtype, head, length), "{rtype}");
            assert!(refused(rtype, head, length - 1) && refused(rtype, head, length + 1), "{rtype}");
        }
        assert!(!refused(RecordType::CDS, &[0, 0, 0, 0], 1) && !refused(RecordType::SSHFP, &[4, 9], 5));
    }

    #[test]
    fn data_that_only_bytes_can_say_is_checked_too() {
        use RecordType as T;
        for (rtype, sound, broken) in [
            (T::LOC, "00001613 8b3cf018 810cbce0 009895b8", "00001603 8b3cf018 810cbce0 009895b8"),
            (T::LOC, "00120000 80000000 80000000 00000000", "00120000 ff000000 80000000 00000000"),
            (T::APL, "00011503 c0a820", "00018003 c0a820"),
            (T::APL, "00011502 c0a8", "00011503 c0a800"),
            (T::X25, "0433313130", "0433310030"),
            (T::WKS, "c0000201 06 000001", "c0000201 06 000100"),
            (T::RKEY, "0000 0108 00", "0001 0108 00"),
            (T::KEY, "c000 0308", "c000 0308 00"),
            (T::NSEC, "016100 0001 40", "016100"),
            (T::CSYNC, "00000042 0003 0001 60", "00000042 0003 0002 6000"),
            (T::IPSECKEY, "0a0102 c0000201 01", "0a0100 c0000201"),
            (T::IPSECKEY, "0a0302 017800 01", "0a0300 017800"),
            (T::IPSECKEY, "0a0002 01", "0a0000"),
            (T::ZONEMD, "00000001 01f0 abababababababababababab", "00000001 01f0 abab"),
            (T::HTTPS, "0001 00 0003 0002 01bb", "0001 00 0003 0001 01"),
            (T::NAPTR, "0001 0001 00 00 05 21612162 21 00", "0001 0001 00 00 05 21002162 21 00"),
        ] {
            let bytes = |text: &str| {
                data_encoding::HEXLOWER.decode(text.replace(' ', "").as_bytes()).expect("hexadecimal digits")
            };
            assert_eq!(refusal(rtype, &bytes(sound)), None, "{rtype} {sound}");
            assert!(refusal(rtype, &bytes(broken)).is_some(), "{rtype} {broken}");
        }
        let hashed = |length: u8| refusal(T::NSEC3, &[&[1, 0, 0, 0, 0, length][..], &vec![7; length.into()]].concat());
        assert!(hashed(20).is_none() && hashed(5).is_some());
    }

    #[test]
    fn expressions_are_as_bind_wants_them() {
        for sound in
            ["", "!^.*$!sip:a@h!", r"!^(.*)$!sip:\1!i", "/a/b/", r"!a\!b!c!", "![[:digit:]]+!x!", "![]a]!x!", "!a*!x!"]
        {
            assert_eq!(expression(sound.as_bytes()), Ok(()), "{sound}");
        }
        for broken in [
            "x",
            "!^.*$!sip:a@h",
            "!^.*$",
            "!^(.*$!x!",
            r"!^.*$!\1!",
            "!^(.*)$!x!g",
            "!b[!x!",
            "1a1b1",
            "!a)!x!",
            "!*!x!",
            "!a!b!c!",
        ] {
            assert!(expression(broken.as_bytes()).is_err(), "{broken}");
        }
        let record = b"\x00\x64\x00\x0a\x01u\x07E2U+sip\x03!a!\x00";
        assert!(refusal(RecordType::NAPTR, record).is_some_and(|why| why.contains("last delimiter")));
    }
}
