//! Names in text, relative to the origin where possible.

use crate::zone::{Name, wire_name_len};

/// Writes a wire-form name, relative to `origin` if it is in it, otherwise absolute. A name whose suffix has another
/// case than the origin is written absolute too, because reading it back would change it.
pub(super) fn write_name(wire: &[u8], origin: Option<&Name>, out: &mut String) {
    let prefix = origin.and_then(|origin| prefix_len(wire, origin.as_wire()));
    if prefix == Some(0) {
        return out.push('@');
    }
    Name::fmt_wire(&wire[..prefix.unwrap_or(wire.len())], out).expect("writing to a String succeeds");
    if prefix.is_some() {
        out.pop();
    }
}

/// A name in text, relative to `origin` if it is in it.
pub(super) fn name_text(wire: &[u8], origin: Option<&Name>) -> String {
    let mut out = String::new();
    write_name(wire, origin, &mut out);
    out
}

/// The number of bytes of `wire` before `origin`, if `origin` is a suffix of it.
fn prefix_len(wire: &[u8], origin: &[u8]) -> Option<usize> {
    debug_assert_eq!(wire_name_len(wire), Ok(wire.len()));
    let mut at = 0;
    while wire.len() - at > origin.len() {
        at += 1 + usize::from(wire[at]);
    }
    (wire.get(at..) == Some(origin)).then_some(at)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_short_below_the_origin_and_absolute_elsewhere() {
        let origin: Name = "corp.example.".parse().expect("a name");
        let text = |wire: &[u8]| {
            let mut out = String::new();
            write_name(wire, Some(&origin), &mut out);
            out
        };
        assert_eq!(text(origin.as_wire()), "@");
        assert_eq!(text(b"\x03www\x04corp\x07example\0"), "www");
        assert_eq!(text(b"\x03www\x04Corp\x07example\0"), "www.Corp.example.");
        assert_eq!(text(b"\x05xcorp\x07example\0"), "xcorp.example.");
        assert_eq!(text(b"\0"), ".");
        assert_eq!(name_text(b"\x01a\x01b\0", Some(&Name::root())), "a.b");
    }
}
