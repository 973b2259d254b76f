//! The messages of BGP, as far as an announcer needs them. Whatever it does not need is skipped.

use super::notification::Notification;

const HEADER: usize = 19;
/// The longest message (RFC 4271 §4.1).
const MAX_LENGTH: usize = 4096;
const MARKER: [u8; 16] = [0xff; 16];
/// Stands for numbers above 65535 where there is only room for two bytes (RFC 6793).
pub(super) const SHORT_AS: u16 = 23456;

/// IPv4 unicast with an IPv6 next hop, in the capability of RFC 8950 §4.
const V4_OVER_V6: [u8; 6] = [0, 1, 0, 1, 0, 2];

/// The numbers of the kinds of messages.
mod kind {
    pub(super) const OPEN: u8 = 1;
    pub(super) const UPDATE: u8 = 2;
    pub(super) const NOTIFICATION: u8 = 3;
    pub(super) const KEEP_ALIVE: u8 = 4;
    pub(super) const ROUTE_REFRESH: u8 = 5;
}

/// A received message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Message {
    Open(Open),
    Update,
    Notification(Notification),
    KeepAlive,
    RouteRefresh,
}

/// The greeting with which each side begins a session.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Open {
    pub(super) asn: u32,
    /// After this time without a message the session has ended, in seconds. 0 for never.
    pub(super) hold_s: u16,
    pub(super) router_id: u32,
    /// Whether the sender accepts routes to IPv4 addresses, and those to IPv6 addresses.
    pub(super) takes_v4: bool,
    pub(super) takes_v6: bool,
    /// Whether the sender understands AS numbers of four bytes.
    pub(super) has_long_numbers: bool,
    /// Whether the sender accepts IPv4 routes with an IPv6 next hop (RFC 8950).
    pub(super) has_extended_next_hop: bool,
}

/// The first message in the bytes and its length, or `None` if it is not complete yet.
pub(super) fn read(bytes: &[u8]) -> Result<Option<(Message, usize)>, Notification> {
    let Some((head, _)) = bytes.split_first_chunk::<HEADER>() else { return Ok(None) };
    let (marker, length) = (&head[..16], usize::from(u16::from_be_bytes([head[16], head[17]])));
    if marker != MARKER {
        return Err(Notification::MALFORMED);
    }
    if !(HEADER..=MAX_LENGTH).contains(&length) {
        return Err(Notification::BAD_LENGTH);
    }
    let Some(body) = bytes.get(HEADER..length) else { return Ok(None) };
    let message = match head[18] {
        kind::OPEN => Message::Open(Open::decode(body)?),
        kind::UPDATE => Message::Update,
        kind::NOTIFICATION => Message::Notification(Notification::decode(body).ok_or(Notification::BAD_LENGTH)?),
        kind::KEEP_ALIVE => Message::KeepAlive,
        kind::ROUTE_REFRESH => Message::RouteRefresh,
        _ => return Err(Notification::MALFORMED),
    };
    Ok(Some((message, length)))
}

fn message(kind: u8, body: &[u8]) -> Vec<u8> {
    [&MARKER[..], &((HEADER + body.len()) as u16).to_be_bytes(), &[kind], body].concat()
}

pub(super) fn update(body: &[u8]) -> Vec<u8> {
    message(kind::UPDATE, body)
}

pub(super) fn keep_alive() -> Vec<u8> {
    message(kind::KEEP_ALIVE, &[])
}

pub(super) fn notify(reason: &Notification) -> Vec<u8> {
    message(kind::NOTIFICATION, &[reason.code, reason.subcode])
}

impl Open {
    pub(super) fn encode(&self) -> Vec<u8> {
        let families = [(self.takes_v4, 1), (self.takes_v6, 2)].into_iter().filter(|(is_taken, _)| *is_taken);
        let mut abilities: Vec<u8> = families.flat_map(|(_, family)| [1, 4, 0, family, 0, 1]).collect();
        abilities.extend([2, 0]);
        if self.has_extended_next_hop {
            abilities.extend([5, 6]);
            abilities.extend(V4_OVER_V6);
        }
        if self.has_long_numbers {
            abilities.extend([65, 4]);
            abilities.extend(self.asn.to_be_bytes());
        }
        let length = abilities.len() as u8;
        let asn = u16::try_from(self.asn).unwrap_or(SHORT_AS);
        let head = [&[4][..], &asn.to_be_bytes(), &self.hold_s.to_be_bytes(), &self.router_id.to_be_bytes()].concat();
        message(kind::OPEN, &[&head[..], &[length + 2, 2, length], &abilities].concat())
    }

    fn decode(body: &[u8]) -> Result<Open, Notification> {
        let (head, rest) = body.split_first_chunk::<10>().ok_or(Notification::BAD_OPEN)?;
        let [version, as_high, as_low, hold_high, hold_low, id @ .., length] = *head;
        if version != 4 {
            return Err(Notification::BAD_VERSION);
        }
        let mut open = Open {
            asn: u16::from_be_bytes([as_high, as_low]).into(),
            hold_s: u16::from_be_bytes([hold_high, hold_low]),
            router_id: u32::from_be_bytes(id),
            ..Open::default()
        };
        // Longer parameters begin with a mark, and have lengths of two bytes (RFC 9072).
        let is_wide = length == 255 && rest.first() == Some(&255);
        let mut parameters = Parts { bytes: if is_wide { rest.get(3..).unwrap_or_default() } else { rest }, is_wide };
        let mut names_families = false;
        while let Some((kind, value)) = parameters.next()? {
            let mut abilities = Parts { bytes: if kind == 2 { value } else { &[] }, is_wide: false };
            while let Some(ability) = abilities.next()? {
                match ability {
                    (1, &[0, family, _, 1]) => {
                        names_families = true;
                        open.takes_v4 |= family == 1;
                        open.takes_v6 |= family == 2;
                    }
                    (1, _) => names_families = true,
                    (5, triples) => open.has_extended_next_hop |= triples.chunks(6).any(|it| it == V4_OVER_V6),
                    (65, &[a, b, c, d]) => {
                        (open.asn, open.has_long_numbers) = (u32::from_be_bytes([a, b, c, d]), true);
                    }
                    _ => {}
                }
            }
        }
        open.takes_v4 |= !names_families;
        Ok(open)
    }
}

/// Parts of a message with a kind, a length and a value each.
struct Parts<'a> {
    bytes: &'a [u8],
    is_wide: bool,
}

impl<'a> Parts<'a> {
    fn next(&mut self) -> Result<Option<(u8, &'a [u8])>, Notification> {
        let (kind, length, rest) = match *self.bytes {
            [] => return Ok(None),
            [kind, high, low, ref rest @ ..] if self.is_wide => (kind, u16::from_be_bytes([high, low]).into(), rest),
            [kind, length, ref rest @ ..] if !self.is_wide => (kind, usize::from(length), rest),
            _ => return Err(Notification::BAD_OPEN),
        };
        let (value, rest) = rest.split_at_checked(length).ok_or(Notification::BAD_OPEN)?;
        self.bytes = rest;
        Ok(Some((kind, value)))
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn open() -> Open {
        Open {
            asn: 4_200_000_001,
            hold_s: 9,
            router_id: 0x0a00_0001,
            takes_v4: true,
            takes_v6: true,
            has_long_numbers: true,
            has_extended_next_hop: true,
        }
    }

    #[test]
    fn a_greeting_is_read_in_all_its_forms_and_damaged_ones_are_refused() {
        let bytes = open().encode();
        assert_eq!(read(&bytes), Ok(Some((Message::Open(open()), bytes.len()))));
        for end in 0..bytes.len() {
            assert_eq!(read(&bytes[..end]), Ok(None), "{end} bytes");
        }
        let old = message(1, &[4, 0xfd, 0xe8, 0, 180, 10, 0, 0, 1, 0]);
        let Ok(Some((Message::Open(old), _))) = read(&old) else { panic!("{old:?}") };
        assert!((old.asn, old.takes_v4, old.takes_v6, old.has_long_numbers) == (65000, true, false, false), "{old:?}");
        let wide = message(1, &[4, 0xfd, 0xe8, 0, 180, 10, 0, 0, 1, 255, 255, 0, 9, 2, 0, 6, 1, 4, 0, 2, 0, 1]);
        assert_matches!(read(&wide), Ok(Some((Message::Open(Open { takes_v4: false, takes_v6: true, .. }), _))));
        for (broken, reason) in [
            (message(1, &[3, 0, 1, 0, 9, 1, 1, 1, 1, 0]), Notification::BAD_VERSION),
            (message(1, &[4, 0, 1]), Notification::BAD_OPEN),
            (message(1, &[4, 0, 1, 0, 9, 1, 1, 1, 1, 4, 2, 9, 1, 4]), Notification::BAD_OPEN),
            (message(9, &[]), Notification::MALFORMED),
            (message(3, &[6]), Notification::BAD_LENGTH),
            (vec![0; 19], Notification::MALFORMED),
            ([&MARKER[..], &[0xff, 0xff, 2]].concat(), Notification::BAD_LENGTH),
        ] {
            assert_eq!(read(&broken), Err(reason), "{broken:?}");
        }
    }
}
