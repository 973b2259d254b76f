//! Names that a new zone is unlikely to have.

use grapevine_dns::zone::Name;

/// Words that users and programs append to the name of a copy. None of them is a top-level domain.
const COPIES: [&[u8]; 12] =
    [b"backup", b"bak", b"copy", b"disabled", b"off", b"old", b"orig", b"rej", b"save", b"saved", b"temp", b"tmp"];

/// The reason why a file with this name is probably a copy of another and not a zone of its own, if there is one.
pub fn unlikely(origin: &Name) -> Option<String> {
    let origin = origin.without_view();
    let is_reverse = matches!(origin.labels().collect::<Vec<_>>()[..], [.., b"in-addr" | b"ip6", b"arpa"]);
    let is_usual = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_".contains(byte) || (is_reverse && *byte == b'/');
    if let Some(label) = origin.labels().find(|label| !label.iter().all(is_usual)) {
        let label = String::from_utf8_lossy(label).into_owned();
        return Some(format!("{label:?} in its name is not a usual part of a domain name"));
    }
    let last = origin.labels().last()?;
    COPIES.contains(&last).then(|| format!("a name that ends in {} looks like a copy", String::from_utf8_lossy(last)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_are_told_from_zones() {
        let why = |name: &str| unlikely(&name.parse().expect("a name"));
        for name in [r"copy\032of\032shop.example.", "shop.example.bak.", r"shop.example\032(1).", r"a\046b.example."] {
            assert!(why(name).is_some(), "{name}");
        }
        for name in
            ["shop.example.", "lan.", ".", "_msdcs.corp.example.", "0/25.2.0.192.in-addr.arpa.", "copy.example."]
        {
            assert_eq!(why(name), None, "{name}");
        }
    }
}
