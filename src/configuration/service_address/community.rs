//! BGP communities, and their text form.

use std::fmt::{self, Display};

/// A community that is attached to routes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Community {
    /// Two numbers of two bytes (RFC 1997).
    Small(u32),
    /// Three numbers of four bytes (RFC 8092).
    Large([u32; 3]),
}

/// The names of communities that every router knows (RFC 1997, RFC 7999).
const NAMED: [(&str, u32); 4] =
    [("no-export", 0xffff_ff01), ("no-advertise", 0xffff_ff02), ("no-peer", 0xffff_ff04), ("blackhole", 0xffff_029a)];

impl Community {
    /// Routers choose another path as soon as they have one (RFC 8326).
    pub const GRACEFUL_SHUTDOWN: Community = Community::Small(0xffff_0000);

    pub(super) fn parse(text: &str) -> Option<Community> {
        if let Some((_, number)) = NAMED.iter().find(|(name, _)| name.eq_ignore_ascii_case(text)) {
            return Some(Community::Small(*number));
        }
        let numbers = text.split(':').map(|number| number.parse().ok()).collect::<Option<Vec<u32>>>()?;
        match numbers[..] {
            [high, low] => {
                Some(Community::Small(u32::from(u16::try_from(high).ok()?) << 16 | u32::from(u16::try_from(low).ok()?)))
            }
            [a, b, c] => Some(Community::Large([a, b, c])),
            _ => None,
        }
    }
}

impl Display for Community {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Community::Small(number) => match NAMED.iter().find(|(_, named)| *named == number) {
                Some((name, _)) => f.write_str(name),
                None => write!(f, "{}:{}", number >> 16, number & 0xffff),
            },
            Community::Large([a, b, c]) => write!(f, "{a}:{b}:{c}"),
        }
    }
}
