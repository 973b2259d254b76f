//! Historic types that still appear in files: WKS, NSAP, ATMA, A6, NXT.

use std::net::{Ipv4Addr, Ipv6Addr};

use super::TextError;
use super::bitmap::{ones, set_bit};
use super::mnemonic::{self, named};
use super::reader::{RdataReader, hex, ipv4, ipv6};
use crate::master::name_text::write_name;
use crate::zone::{Name, RecordType, wire_name_len};

/// Protocols and services of RFC 1010 that files still use. Others are written as numbers.
const PROTOCOLS: &[(u8, &str)] = &[(1, "icmp"), (6, "tcp"), (17, "udp")];
const SERVICES: &[(u16, &str)] = &[
    (7, "echo"),
    (9, "discard"),
    (13, "daytime"),
    (20, "ftp-data"),
    (21, "ftp"),
    (22, "ssh"),
    (23, "telnet"),
    (25, "smtp"),
    (37, "time"),
    (43, "whois"),
    (53, "domain"),
    (69, "tftp"),
    (79, "finger"),
    (80, "http"),
    (110, "pop3"),
    (111, "sunrpc"),
    (119, "nntp"),
    (123, "ntp"),
    (143, "imap"),
    (161, "snmp"),
    (443, "https"),
];

/// Reads address, protocol and services (RFC 1035 §3.4.2).
pub(super) fn read_wks(reader: &mut RdataReader<'_, '_>, out: &mut Vec<u8>) -> Result<(), TextError> {
    out.extend_from_slice(&reader.parse("an IPv4 address", ipv4)?.octets());
    out.push(reader.parse("a protocol", |text| named(PROTOCOLS, text, "this field", u8::MAX))?);
    let mut bits: Vec<u8> = Vec::new();
    while bits.is_empty() || !reader.is_empty() {
        let port = reader.parse("a service", |text| named(SERVICES, text, "this field", u16::MAX))?;
        set_bit(&mut bits, port.into());
    }
    out.extend_from_slice(&bits);
    Ok(())
}

/// Writes address, protocol and the ports as numbers.
pub(super) fn write_wks(rest: &[u8], out: &mut String) -> Option<()> {
    let [a, b, c, d, protocol, bits @ ..] = rest else { return None };
    out.push_str(&format!("{} {protocol}", Ipv4Addr::new(*a, *b, *c, *d)));
    out.extend(ones(bits).map(|port| format!(" {port}")));
    Some(())
}

/// Reads `0x` and hexadecimal digits with dots between them (RFC 1706 §5).
pub(super) fn read_nsap(text: &[u8]) -> Result<Vec<u8>, TextError> {
    let digits = text.strip_prefix(b"0x").or(text.strip_prefix(b"0X"));
    let digits = digits.ok_or_else(|| TextError::new("an NSAP address starts with 0x"))?;
    hex(&digits.iter().copied().filter(|&byte| byte != b'.').collect::<Vec<_>>())
}

/// Reads `+` and decimal digits, or hexadecimal digits, with dots between them (af-dans-0152.000 §3).
pub(super) fn read_atma(text: &[u8]) -> Result<Vec<u8>, TextError> {
    let dotless = |text: &[u8]| text.iter().copied().filter(|&byte| byte != b'.').collect::<Vec<_>>();
    let Some(digits) = text.strip_prefix(b"+") else { return Ok([vec![0], hex(&dotless(text))?].concat()) };
    let digits = dotless(digits);
    if !digits.iter().all(u8::is_ascii_digit) {
        return Err(TextError::new("after the plus sign of an ATM address come decimal digits"));
    }
    Ok([vec![1], digits].concat())
}

/// Writes an ATM address; `None` for one of another format.
pub(super) fn write_atma(bytes: &[u8], out: &mut String) -> Option<()> {
    match bytes {
        [0, octets @ ..] => out.push_str(&data_encoding::HEXLOWER.encode(octets)),
        [1, digits @ ..] => {
            out.push('+');
            out.push_str(std::str::from_utf8(digits).ok()?);
        }
        _ => return None,
    }
    Some(())
}

/// Reads prefix length, address suffix and prefix name (RFC 2874 §3.2).
pub(super) fn read_a6(reader: &mut RdataReader<'_, '_>, out: &mut Vec<u8>) -> Result<(), TextError> {
    let prefix = reader.number("a prefix length", 128_u8)?;
    out.push(prefix);
    if prefix < 128 {
        let mut octets = reader.parse("an address suffix", ipv6)?.octets();
        let from = usize::from(prefix / 8);
        octets[from] &= 0xff >> (prefix % 8);
        out.extend_from_slice(&octets[from..]);
    }
    if prefix > 0 { reader.name(out) } else { Ok(()) }
}

/// Writes prefix length, address suffix, prefix name.
pub(super) fn write_a6(rest: &[u8], origin: Option<&Name>, out: &mut String) -> Option<()> {
    let (&prefix, tail) = rest.split_first().filter(|(prefix, _)| **prefix <= 128)?;
    let (suffix, name) = tail.split_at_checked((128 - usize::from(prefix)).div_ceil(8))?;
    out.push_str(&prefix.to_string());
    if prefix < 128 {
        let mut octets = [0u8; 16];
        octets[16 - suffix.len()..].copy_from_slice(suffix);
        out.push_str(&format!(" {}", Ipv6Addr::from(octets)));
    }
    if prefix > 0 {
        out.push(' ');
        write_name(name, origin, out);
    }
    Some(())
}

/// Reads the next name and the types below 128 as a plain bitmap (RFC 2535 §5.2).
pub(super) fn read_nxt(reader: &mut RdataReader<'_, '_>, out: &mut Vec<u8>) -> Result<(), TextError> {
    reader.name(out)?;
    let mut bits = Vec::new();
    while !reader.is_empty() {
        let rtype = reader.parse("a record type", |text| {
            let below = |rtype: &RecordType| (1..128).contains(&rtype.0);
            let wrong = || TextError::new("NXT lists types below 128 only");
            Some(mnemonic::record_type(text)?).filter(below).ok_or_else(wrong)
        })?;
        set_bit(&mut bits, rtype.0.into());
    }
    out.extend_from_slice(&bits);
    Ok(())
}

/// Writes next name and types.
pub(super) fn write_nxt(rest: &[u8], origin: Option<&Name>, out: &mut String) -> Option<()> {
    let (name, bits) = rest.split_at_checked(wire_name_len(rest).ok()?)?;
    write_name(name, origin, out);
    out.extend(ones(bits).map(|rtype| format!(" {}", RecordType(rtype as u16))));
    (bits.len() <= 16).then_some(())
}
