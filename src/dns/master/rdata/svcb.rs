//! Service parameters of SVCB and HTTPS (RFC 9460 §2.1, appendix A; RFC 9461, RFC 9540, and the
//! registry of the parameters).

use std::net::{Ipv4Addr, Ipv6Addr};

use super::TextError;
use super::reader::{RdataReader, ascii, base64, ipv4, ipv6, number, push_u16};
use crate::master::char_string::{decode, write_quoted};
use crate::zone::rdata::strings;
use crate::zone::service_params::key::{
    ALPN, DOCPATH, DOHPATH, ECH, IPV4HINT, IPV6HINT, MANDATORY, NO_DEFAULT_ALPN, OHTTP, PORT, TLS_SUPPORTED_GROUPS,
};
use crate::zone::service_params::{self, KEYS, check_mandatory, is_list_of_strings, key_name};

/// Reads the remaining parameters, in any order.
pub(super) fn read(reader: &mut RdataReader<'_, '_>, out: &mut Vec<u8>) -> Result<(), TextError> {
    let mut params: Vec<(u16, Vec<u8>)> = Vec::new();
    let start = reader.peek().map(|token| token.at);
    while !reader.is_empty() {
        let end = reader.previous_end();
        let token = reader.token("a parameter")?;
        if end == Some(token.at) {
            return Err(TextError::new("a blank is missing between the parameters").or_at(token.at));
        }
        let equals = token.text.iter().position(|&byte| byte == b'=').filter(|_| !token.quoted);
        let (key_text, value_text) = match equals {
            // In `key="value"` the lexer ends a token at the quote.
            Some(at) if at + 1 == token.text.len() => {
                let quoted = reader.token_if(|next| next.quoted && next.at == token.end());
                (&token.text[..at], Some(quoted.map_or(&[][..], |next| next.text)))
            }
            Some(at) => (&token.text[..at], Some(&token.text[at + 1..])),
            None => (token.text, None),
        };
        let key = key_number(key_text).map_err(|error| error.or_at(token.at))?;
        if params.iter().any(|param| param.0 == key) {
            return Err(TextError::new("this parameter appears twice").or_at(token.at));
        }
        let named = KEYS.iter().any(|entry| entry.1.as_bytes() == key_text);
        let value = value(key, named, value_text).map_err(|error| error.or_at(token.at))?;
        params.push((key, value));
    }
    params.sort();
    let first = out.len();
    for (key, value) in params {
        push_u16(out, key);
        push_u16(out, u16::try_from(value.len()).map_err(|_| TextError::new("a parameter of more than 65535 bytes"))?);
        out.extend_from_slice(&value);
    }
    check_mandatory(&out[first..]).map_err(|error| TextError { at: start, message: error.to_string().into() })
}

fn key_number(text: &[u8]) -> Result<u16, TextError> {
    if let Some(entry) = KEYS.iter().find(|entry| entry.1.as_bytes() == text) {
        return Ok(entry.0);
    }
    let key = text.strip_prefix(b"key").and_then(|digits| number(digits, "a key", u16::MAX).ok());
    key.ok_or_else(|| {
        TextError::new(format!(
            "unknown parameter {:?}; one without a name is written key<number>=value",
            String::from_utf8_lossy(text)
        ))
    })
}

/// Whether the value is valid for a key that is written by number.
fn is_sound(key: u16, value: &[u8]) -> bool {
    match key {
        MANDATORY | TLS_SUPPORTED_GROUPS => !value.is_empty() && value.len().is_multiple_of(2),
        NO_DEFAULT_ALPN => value.is_empty(),
        PORT => value.len() == 2,
        IPV4HINT => !value.is_empty() && value.len().is_multiple_of(4),
        IPV6HINT => !value.is_empty() && value.len().is_multiple_of(16),
        _ => true,
    }
}

/// The wire form of a value. A key written by number has a literal value (RFC 9460 §2.1).
fn value(key: u16, named: bool, text: Option<&[u8]>) -> Result<Vec<u8>, TextError> {
    let bytes = decode(text.unwrap_or_default())?;
    if !named {
        let sound = is_sound(key, &bytes);
        return if sound { Ok(bytes.into_owned()) } else { Err(TextError::new("not a valid value for this key")) };
    }
    if matches!(key, NO_DEFAULT_ALPN | OHTTP) {
        return if text.is_none() { Ok(Vec::new()) } else { Err(TextError::new("this parameter takes no value")) };
    }
    if bytes.is_empty() && !matches!(key, ECH | DOCPATH) {
        return Err(TextError::new("this parameter needs a value"));
    }
    let mut out = Vec::new();
    match key {
        MANDATORY => {
            let mut keys = bytes.split(|&byte| byte == b',').map(key_number).collect::<Result<Vec<_>, _>>()?;
            keys.sort_unstable();
            keys.iter().for_each(|&key| push_u16(&mut out, key));
        }
        TLS_SUPPORTED_GROUPS => {
            for group in bytes.split(|&byte| byte == b',') {
                let group = number(group, "a group", u16::MAX)?;
                if out.as_chunks().0.contains(&group.to_be_bytes()) {
                    return Err(TextError::new(format!("the group {group} appears twice")));
                }
                push_u16(&mut out, group);
            }
        }
        DOCPATH if bytes.is_empty() => {}
        ALPN | DOCPATH => {
            for id in value_list(&bytes)? {
                let length = u8::try_from(id.len()).ok().filter(|&length| length > 0);
                out.push(length.ok_or_else(|| TextError::new("each part of this list has 1 to 255 bytes"))?);
                out.extend_from_slice(&id);
            }
        }
        PORT => push_u16(&mut out, number(&bytes, "a port", u16::MAX)?),
        IPV4HINT => {
            for address in bytes.split(|&byte| byte == b',') {
                out.extend_from_slice(&ipv4(address)?.octets());
            }
        }
        IPV6HINT => {
            for address in bytes.split(|&byte| byte == b',') {
                out.extend_from_slice(&ipv6(address)?.octets());
            }
        }
        ECH => out = base64(&bytes)?,
        _ => out = bytes.into_owned(),
    }
    Ok(out)
}

/// Splits at commas that no backslash escapes (RFC 9460 appendix A.1).
fn value_list(bytes: &[u8]) -> Result<Vec<Vec<u8>>, TextError> {
    let mut items = vec![Vec::new()];
    let mut rest = bytes.iter();
    while let Some(&byte) = rest.next() {
        let last = items.len() - 1;
        match byte {
            b',' => items.push(Vec::new()),
            b'\\' => match rest.next() {
                Some(&escaped @ (b',' | b'\\')) => items[last].push(escaped),
                _ => return Err(TextError::new("in a list a backslash goes before a comma or a backslash")),
            },
            _ => items[last].push(byte),
        }
    }
    Ok(items)
}

/// Writes each parameter after a blank.
pub(super) fn write(params: &[u8], out: &mut String) {
    for (key, value) in service_params::each(params) {
        out.push(' ');
        match write_value(key, value) {
            Some(text) => out.push_str(&format!("{}{text}", key_name(key))),
            None => out.push_str(&format!("key{key}{}", quoted_value(value))),
        }
    }
}

fn quoted_value(value: &[u8]) -> String {
    let mut text = "=".to_owned();
    write_quoted(value, &mut text);
    text
}

/// The value of a key with a name, beginning with `=`; `None` if the key must be written by number.
fn write_value(key: u16, value: &[u8]) -> Option<String> {
    let list = |items: Vec<String>| (!items.is_empty()).then(|| format!("={}", items.join(",")));
    match key {
        MANDATORY if value.len().is_multiple_of(2) => {
            list(value.as_chunks().0.iter().map(|&key| key_name(u16::from_be_bytes(key))).collect())
        }
        ALPN | DOCPATH if is_list_of_strings(value) => {
            let escaped = |&byte: &u8| matches!(byte, b',' | b'\\').then_some(b'\\').into_iter().chain([byte]);
            let ids = Vec::from_iter(strings(value).map(|id| Vec::from_iter(id.iter().flat_map(escaped))));
            Some(quoted_value(&ids.join(&b',')))
        }
        NO_DEFAULT_ALPN | OHTTP | DOCPATH if value.is_empty() => Some(String::new()),
        TLS_SUPPORTED_GROUPS if value.len().is_multiple_of(2) => {
            list(value.as_chunks().0.iter().map(|&group| u16::from_be_bytes(group).to_string()).collect())
        }
        PORT => Some(format!("={}", u16::from_be_bytes(value.try_into().ok()?))),
        IPV4HINT if value.len().is_multiple_of(4) => {
            list(value.as_chunks().0.iter().map(|&octets| Ipv4Addr::from_octets(octets).to_string()).collect())
        }
        IPV6HINT if value.len().is_multiple_of(16) => {
            list(value.as_chunks().0.iter().map(|&octets| Ipv6Addr::from_octets(octets).to_string()).collect())
        }
        ECH => Some(format!("=\"{}\"", data_encoding::BASE64.encode(value))),
        DOHPATH if !value.is_empty() && ascii(value) != "\u{fffd}" => Some(quoted_value(value)),
        _ => None,
    }
}
