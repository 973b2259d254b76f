//! Converts the ACLs of a zone to rules of `grapevine access`.

use grapevine_configuration::access::AccessRule;
use grapevine_dns::zone::Name;
use grapevine_features::bind_syntax::{LeftOutReason, LeftOuts, Statement, inherited, last};

use super::clients::{Acls, clients};

/// The permissions that a list of clients gives, and the action of the rule.
const RIGHTS: [(&str, &str); 3] =
    [("allow-update", "update"), ("allow-transfer", "transfer"), ("allow-notify", "notify")];

/// The rules for a zone. `settings` are its own statements, then those of its view and of the server: the first list of a
/// kind counts.
pub(super) fn rules(
    origin: &Name,
    settings: &[&[Statement]],
    acls: &Acls<'_>,
    left_out: &mut LeftOuts,
) -> Vec<AccessRule> {
    let mut found = Vec::new();
    let mut add = |text: String, statement: &Statement, left_out: &mut LeftOuts| match text.parse::<AccessRule>() {
        Ok(rule) => found.push(rule),
        Err(error) => left_out.add(&statement.place, statement.name(), Some(origin), LeftOutReason::InvalidRule(error)),
    };
    let policy = settings.first().and_then(|own| last(own, &["update-policy"]));
    // A zone with an `update-policy` does not inherit `allow-update`.
    for (list, action) in RIGHTS.into_iter().filter(|(_, action)| *action != "update" || policy.is_none()) {
        let Some(statement) = inherited(settings, list) else { continue };
        let mut clients = clients(statement.block(), acls);
        if statement.after("port").is_some_and(|port| port != "53") || statement.after("transport") == Some("tls") {
            clients.allowed.clear();
            clients.left_out.push("a port or a transport".to_owned());
        }
        for client in clients.allowed {
            add(format!("{client} {action} {origin}"), statement, left_out);
        }
        for element in clients.left_out {
            let reason = LeftOutReason::Clients { action };
            left_out.add(&statement.place, format!("{list} with {element}"), Some(origin), reason);
        }
    }
    if let Some(policy) = policy {
        if policy.word(1) == Some("local") {
            let reason = LeftOutReason::LocalPolicy;
            left_out.add(&policy.place, "update-policy local", Some(origin), reason);
        }
        let mut follows_denial = false;
        for grant in policy.block() {
            let words: Vec<&str> = grant.words().collect();
            // The first line that fits counts, so those after a denial allow less than they say.
            let texts = if follows_denial { Err(LeftOutReason::AfterDenial) } else { granted(&words, origin) };
            let line = format!("`{}`", words.join(" "));
            match texts {
                Ok(Granted { rules, is_wider }) => {
                    rules.into_iter().for_each(|text| add(text, grant, left_out));
                    if is_wider {
                        left_out.add(
                            &grant.place,
                            format!("the limits of {line}"),
                            Some(origin),
                            LeftOutReason::WiderGrant,
                        );
                    }
                }
                Err(why) => left_out.add(&grant.place, line, Some(origin), why),
            }
            follows_denial |= grant.name() == "deny";
        }
    }
    found
}

struct Granted {
    rules: Vec<String>,
    /// Whether the rules allow more than BIND does.
    is_wider: bool,
}

/// The rules for one line of an `update-policy`: `grant KEY KIND [NAME] [TYPES]`.
fn granted(words: &[&str], origin: &Name) -> Result<Granted, LeftOutReason> {
    let ["grant", key, kind, rest @ ..] = words else {
        return Err(LeftOutReason::Denial);
    };
    if key.contains('*') {
        return Err(LeftOutReason::KeyWildcard);
    }
    let key = format!("{}.", key.trim_end_matches('.'));
    let (name, types) = match rest {
        [name, types @ ..] if *kind != "zonesub" => (*name, types),
        types => ("", types),
    };
    // Without types, BIND excludes NS and SOA. Each type can have a limit on the number of records, as in `TXT(5)`.
    let is_wider = types.is_empty() || types.iter().any(|word| word.contains('('));
    let types = Vec::from_iter(types.iter().map(|word| word.split('(').next().unwrap_or_default()));
    let types = if types.iter().any(|word| word.eq_ignore_ascii_case("ANY")) { Vec::new() } else { types };
    // As in all of named.conf, a name is complete without a final dot.
    let name = match Name::parse(name.as_bytes(), Some(&Name::root())) {
        Ok(name) if covers_zone(kind, &name, origin) => "all".to_owned(),
        // In the other kinds of grants, a star is only the owner of a wildcard record.
        Ok(name) if name.is_at_or_below(origin) && *kind == "wildcard" => name.to_string(),
        Ok(name) if name.is_at_or_below(origin) => name.to_string().replace('*', r"\042"),
        Ok(name) if matches!(*kind, "name" | "subdomain" | "wildcard") => {
            return Err(LeftOutReason::OutsideZone { name, origin: origin.clone() });
        }
        _ => String::new(),
    };
    let below = |name: &str| format!("*.{name}");
    let names = match *kind {
        "zonesub" => vec!["all".to_owned()],
        "subdomain" if name != "all" => vec![below(&name), name],
        "name" | "wildcard" | "subdomain" => vec![name],
        "self" => vec!["self".to_owned()],
        "selfsub" => vec!["self".to_owned(), below(&key)],
        "selfwild" => vec![below(&key)],
        other => return Err(LeftOutReason::RuleType(other.to_owned())),
    };
    let rule = |names| format!("{key} update {origin} {names} {}", types.join(",")).trim_end().to_owned();
    Ok(Granted { rules: names.iter().map(rule).collect(), is_wider })
}

/// Whether a grant is for every name in the zone.
fn covers_zone(kind: &str, name: &Name, origin: &Name) -> bool {
    match (kind, name.parent().filter(|_| name.is_wildcard())) {
        ("subdomain", _) => origin.is_at_or_below(name),
        ("wildcard", Some(parent)) => origin.is_at_or_below(&parent) && *origin != parent,
        _ => false,
    }
}
