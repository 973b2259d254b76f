//! Gateways of IPSECKEY (RFC 4025 §3) and relays of AMTRELAY (RFC 8777 §4.3): none, an address or a name.

use std::net::{Ipv4Addr, Ipv6Addr};

use super::reader::{RdataReader, base64, ipv4, ipv6};
use super::{TextError, mnemonic};
use crate::master::name_text::name_text;
use crate::zone::{Name, wire_name_len};

/// Reads gateway type, algorithm, gateway and key.
pub(super) fn read_ipsec(reader: &mut RdataReader<'_, '_>, out: &mut Vec<u8>) -> Result<(), TextError> {
    let kind = reader.number("a gateway type", u8::MAX)?;
    out.extend_from_slice(&[kind, reader.parse("an algorithm", mnemonic::algorithm)?]);
    read_gateway(reader, kind, out)?;
    reader.rest(base64).map(|key| out.extend(key))
}

/// Reads discovery bit, relay type and relay.
pub(super) fn read_relay(reader: &mut RdataReader<'_, '_>, out: &mut Vec<u8>) -> Result<(), TextError> {
    let discovery = reader.number("the discovery bit", 1_u8)?;
    let kind = reader.number("a relay type", 0x7f)?;
    out.push(discovery << 7 | kind);
    read_gateway(reader, kind, out)
}

fn read_gateway(reader: &mut RdataReader<'_, '_>, kind: u8, out: &mut Vec<u8>) -> Result<(), TextError> {
    match kind {
        0 => reader.parse("a gateway", |text| match text {
            b"." => Ok(()),
            _ => Err(TextError::new("a gateway of type 0 is written as a dot")),
        }),
        1 => reader.parse("a gateway", ipv4).map(|address| out.extend_from_slice(&address.octets())),
        2 => reader.parse("a gateway", ipv6).map(|address| out.extend_from_slice(&address.octets())),
        3 => reader.name(out),
        _ => Err(TextError::new("the gateway type should be 0 (none), 1 (IPv4), 2 (IPv6) or 3 (a name)")),
    }
}

/// Writes gateway type, algorithm, gateway and key.
pub(super) fn write_ipsec(rest: &[u8], origin: Option<&Name>, out: &mut String) -> Option<()> {
    let [kind, algorithm, tail @ ..] = rest else { return None };
    out.push_str(&format!("{kind} {algorithm} "));
    let used = write_gateway(*kind, tail, origin, out)?;
    if used < tail.len() {
        out.push(' ');
        out.push_str(&data_encoding::BASE64.encode(&tail[used..]));
    }
    Some(())
}

/// Writes discovery bit, relay type and relay.
pub(super) fn write_relay(rest: &[u8], origin: Option<&Name>, out: &mut String) -> Option<()> {
    let (first, tail) = rest.split_first()?;
    out.push_str(&format!("{} {} ", first >> 7, first & 0x7f));
    write_gateway(first & 0x7f, tail, origin, out).filter(|&used| used == tail.len()).map(drop)
}

/// Writes a gateway, and returns the number of its bytes.
fn write_gateway(kind: u8, rest: &[u8], origin: Option<&Name>, out: &mut String) -> Option<usize> {
    let (text, length) = match kind {
        0 => (".".to_owned(), 0),
        1 => (Ipv4Addr::from(*rest.first_chunk::<4>()?).to_string(), 4),
        2 => (Ipv6Addr::from(*rest.first_chunk::<16>()?).to_string(), 16),
        3 => wire_name_len(rest).ok().map(|length| (name_text(&rest[..length], origin), length))?,
        _ => return None,
    };
    out.push_str(&text);
    Some(length)
}
