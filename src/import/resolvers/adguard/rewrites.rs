//! AdGuard Home's DNS rewrites. They come before all rules, as local names do.

use crate::resolvers::imported::{Imported, address_data, wildcards_above};
use crate::resolvers::option_tree::{OptionTree, boolean};

pub(super) fn import(tree: &mut OptionTree, imported: &mut Imported) {
    let is_on = tree.switch("filtering.rewrites_enabled", &mut imported.report) != Some(false);
    let entries = tree.items("filtering.rewrites", &mut imported.report);
    let mut entries = Vec::from_iter(entries.iter().map(|it| {
        (
            ["domain", "answer"].map(|key| it[key].as_str().unwrap_or_default().trim()),
            is_on && boolean(&it["enabled"]) != Some(false),
        )
    }));
    // For one name, a CNAME beats an address, and here an address beats an exception.
    entries
        .sort_by_key(|([_, answer], _)| (matches!(*answer, "A" | "AAAA"), answer.parse::<std::net::IpAddr>().is_ok()));
    for ([name, answer], is_enabled) in entries {
        imported.report.begin("filtering.rewrites", None, &format!("the rewrite of {name} to {answer}"));
        match answer.parse() {
            _ if !is_enabled => imported.report.note("it is disabled there; `grapevine local add` adds it"),
            Ok(address) => {
                if is_below_alias(name, imported) {
                    imported.report.note(
                        "it applies here, while the CNAME of a wildcard overrides it there; see `grapevine local list`",
                    );
                }
                imported.answer(name, &address_data(address));
            }
            Err(_) if matches!(answer, "A" | "AAAA") || answer == name => except(name, answer != name, imported),
            Err(_) => imported.answer(name, &format!("CNAME {answer}")),
        }
    }
}

fn is_below_alias(name: &str, imported: &Imported) -> bool {
    let Ok(name) = name.trim_start_matches("*.").parse() else { return false };
    let mut wildcards = wildcards_above(&name).filter_map(|wildcard| imported.names.get(&wildcard));
    wildcards.any(|answers| answers.iter().any(|data| data.starts_with("CNAME")))
}

/// Exempts a name from the rewrite of a wildcard.
fn except(name: &str, is_for_one_type: bool, imported: &mut Imported) {
    let Some(domain) = imported.domain_name(name.trim_start_matches("*.")) else { return };
    if is_for_one_type {
        imported.report.note("A and AAAA records are both local or both public here; see `grapevine local list`");
    }
    if name.starts_with("*.") {
        imported.forwarded.insert(domain);
    } else if !imported.names.contains_key(&domain) {
        imported.excepted.insert(domain);
    }
}
