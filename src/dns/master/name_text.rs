//! Names in text, relative to the origin where possible.

use crate::zone::{Name, is_wire_at_or_below};

/// Writes a wire-form name, relative to `origin` if it is in it, otherwise absolute. A name whose suffix has another
/// case than the origin is written absolute too, because reading it back would change it.
pub(super) fn write_name(wire: &[u8], origin: Option<&Name>, out: &mut String) {
    let origin = origin.map(Name::as_wire).filter(|origin| is_wire_at_or_below(wire, origin));
    let prefix = origin.map(|origin| wire.len() - origin.len());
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
