//! The names that a list may block or allow.

use std::net::IpAddr;

/// The maximum name length that leaves space for the list's name as a suffix.
const MAX_NAME: usize = 170;
/// The names of the machine itself and of its networks in hosts files.
const OWN_NAMES: [&str; 13] = [
    "localhost",
    "localhost.localdomain",
    "localhost4",
    "localhost6",
    "local",
    "broadcasthost",
    "ip6-localhost",
    "ip6-loopback",
    "ip6-localnet",
    "ip6-mcastprefix",
    "ip6-allhosts",
    "ip6-allnodes",
    "ip6-allrouters",
];

/// A name that can be blocked, in lower case and ASCII. A single label is the machine's own name in a hosts file, or a whole
/// top-level domain, which no list should block by accident.
pub(super) fn usable(word: &str) -> Result<String, &'static str> {
    let name = usable_domain(word)?;
    if name.contains('.') { Ok(name) } else { Err("a whole top-level domain needs an explicit rule, such as ||zip^") }
}

/// The same for a rule that explicitly covers a domain, which can be a top-level one.
pub(super) fn usable_domain(word: &str) -> Result<String, &'static str> {
    let no_name = "it is not a name";
    let word = word.trim_end_matches('.');
    let name =
        if word.is_ascii() { word.to_ascii_lowercase() } else { idna::domain_to_ascii(word).map_err(|_| no_name)? };
    let is_label = |label: &[u8]| {
        let is_usual = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
        (1..64).contains(&label.len()) && label.iter().copied().all(is_usual)
    };
    match () {
        () if name.len() > MAX_NAME || !name.as_bytes().split(|byte| *byte == b'.').all(is_label) => Err(no_name),
        () if is_own_name(&name) => Err("it is an address, or a name of the machine itself"),
        // Policy zones reserve these labels.
        () if name.starts_with("rpz-") && !name.contains('.') => Err(no_name),
        () => Ok(name),
    }
}

/// Whether this is a name of the machine itself. Such lines in hosts files are neither rules nor errors.
pub(super) fn is_own_name(word: &str) -> bool {
    let may_be_address = word.ends_with(|last: char| last.is_ascii_hexdigit() || last == ':');
    OWN_NAMES.contains(&word) || may_be_address && word.parse::<IpAddr>().is_ok()
}
