//! Canary domains: programs ask for them to find out whether they may use another resolver than the network's. They do not
//! if the name does not exist. With an address, also 0.0.0.0, they go around all blocklists.

/// The names in wire form and lower case: DNS over HTTPS in Firefox, iCloud Private Relay, and the proxy by which Chrome
/// fetches pages in advance.
const CANARIES: [&[u8]; 5] = [
    b"\x13use-application-dns\x03net\0",
    b"\x04mask\x06icloud\x03com\0",
    b"\x07mask-h2\x06icloud\x03com\0",
    b"\x0bmask-canary\x06icloud\x03com\0",
    b"\x10dns-tunnel-check\x09googlezip\x03net\0",
];

/// Whether this is a canary domain. `name` is in wire form and lower case.
pub(super) fn is_canary(name: &[u8]) -> bool {
    CANARIES.contains(&name)
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::Name;

    use super::*;

    #[test]
    fn the_names_are_known() {
        for (name, expected) in [
            ("use-application-dns.net.", true),
            ("mask.icloud.com.", true),
            ("mask-h2.icloud.com.", true),
            ("mask-canary.icloud.com.", true),
            ("dns-tunnel-check.googlezip.net.", true),
            ("icloud.com.", false),
            ("www.mask.icloud.com.", false),
        ] {
            assert_eq!(is_canary(name.parse::<Name>().expect("a name").as_wire()), expected, "{name}");
        }
    }
}
