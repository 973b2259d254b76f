//! Lists of addresses and keys (`address_match_list`), and what rules can say of them.

use std::collections::BTreeMap;
use std::net::IpAddr;

use grapevine_features::bind_syntax::Statement;
use ipnet::IpNet;

/// The deepest nesting of lists in lists.
pub(super) const MAX_DEPTH: usize = 16;

/// The named lists of a configuration.
pub(super) type Acls<'s> = BTreeMap<&'s str, &'s [Statement]>;

/// The lists that a view can name. Its own hide those of the configuration.
pub(super) fn acls_of<'s>(statements: &'s [Statement], view: &'s [Statement]) -> Acls<'s> {
    let lists = statements.iter().chain(view).filter(|statement| statement.name() == "acl");
    lists.filter_map(|list| Some((list.word(1)?, list.block()))).collect()
}

/// The clients in a list, in the words of a rule, and the parts of the list that a rule cannot say.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct ClientList {
    /// Names of keys and networks.
    pub(super) allowed: Vec<String>,
    /// The elements that are left out, each with the reason.
    pub(super) left_out: Vec<String>,
}

/// Reads a list. The first element that matches a client counts, so nothing after an exclusion can be taken over: it
/// would also allow the excluded clients.
pub(super) fn clients(list: &[Statement], acls: &Acls<'_>) -> ClientList {
    let mut found = ClientList::default();
    collect(list, acls, &mut found, 0);
    found.allowed.dedup();
    found
}

/// Returns whether later elements still count.
fn collect(list: &[Statement], acls: &Acls<'_>, found: &mut ClientList, depth: usize) -> bool {
    for (at, element) in list.iter().enumerate() {
        let first = element.name();
        let (is_excluded, word) = match first.strip_prefix('!') {
            Some("") => (true, element.word(1).unwrap_or_default()),
            Some(word) => (true, word),
            None => (false, first),
        };
        if is_excluded {
            if word == "any" {
                return false;
            }
            let rest = list.len() - at - 1;
            if rest > 0 {
                found.left_out.push(format!("!{word} and the {rest} after it, because no rule excludes clients"));
                return false;
            }
            continue;
        }
        if element.has_block() {
            if depth < MAX_DEPTH && !collect(element.block(), acls, found, depth + 1) {
                return false;
            }
            continue;
        }
        match word {
            "none" => return false,
            "any" => {
                found.allowed.extend(["0.0.0.0/0".to_owned(), "::/0".to_owned()]);
                return false;
            }
            "key" => found.allowed.extend(element.word(1).map(|name| format!("{}.", name.trim_end_matches('.')))),
            "localhost" => found.allowed.extend(["127.0.0.0/8".to_owned(), "::1/128".to_owned()]),
            "localnets" => found.left_out.push("localnets, which depends on the machine: name the networks".to_owned()),
            "geoip" | "ecs" => found.left_out.push(format!("{word}, which no rule can say")),
            _ => {
                if let Some(network) = network(word) {
                    found.allowed.push(network.to_string());
                } else if let Some(list) = acls.get(word).filter(|_| depth < MAX_DEPTH) {
                    if !collect(list, acls, found, depth + 1) {
                        return false;
                    }
                } else {
                    found.left_out.push(format!("{word}, which is no network and no list"));
                }
            }
        }
    }
    true
}

/// A network as BIND writes it: `10/8` stands for `10.0.0.0/8`.
pub(super) fn network(word: &str) -> Option<IpNet> {
    if let Ok(address) = word.parse::<IpAddr>() {
        return Some(address.into());
    }
    let (address, length) = word.split_once('/')?;
    let parts = address.split('.').count();
    let missing = if address.contains(':') { 0 } else { 4usize.checked_sub(parts)? };
    let padded = address.to_owned() + &".0".repeat(missing);
    let network = IpNet::new(padded.parse().ok()?, length.parse().ok()?).ok()?;
    Some(network.trunc())
}
