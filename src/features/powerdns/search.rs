//! Searches in all zones.

use axum::Json;
use axum::extract::{Query, State};
use grapevine_configuration::cluster_state::ZoneOperation;
use grapevine_control::api::Caller;
use grapevine_dns::zone::RecordType;
use serde::Deserialize;
use serde_json::{Value, json};

use super::apex::is_shown;
use super::comments::Comments;
use super::content::content_text;
use super::describe::id_of;
use super::state::Ctx;

/// The maximum number of search results.
const MAX_FOUND: usize = 1000;

#[derive(Debug, Deserialize)]
pub(crate) struct SearchQuery {
    q: String,
    max: Option<usize>,
    object_type: Option<String>,
}

pub(crate) async fn search(State(shared): Ctx, caller: Caller, Query(query): Query<SearchQuery>) -> Json<Vec<Value>> {
    let (wanted, max) = (query.q.to_ascii_lowercase(), query.max.unwrap_or(100).min(MAX_FOUND));
    let wants = |kind: &str| query.object_type.as_ref().is_none_or(|wanted| wanted == "all" || wanted == kind);
    let mut found = Vec::new();
    let zones = shared.cluster.zones.load();
    for zone in caller.readable(&zones).filter(|zone| zones.state().allows(zone, ZoneOperation::PowerDns)) {
        let zone_name = zone.origin().to_string();
        let zone_id = id_of(&zone_name);
        if wants("zone") && found.len() < max && matches(&wanted, &zone_name) {
            found.push(json!({ "object_type": "zone", "name": zone_name, "zone_id": zone_id }));
        }
        let comments = if wants("comment") { Comments::read(&zones, zone.origin()) } else { Comments::default() };
        for (owner, rtype, comment) in comments.all() {
            let name = owner.to_string();
            if found.len() < max && (matches(&wanted, &name) || matches(&wanted, &comment.content)) {
                found.push(json!({
                    "object_type": "comment", "name": name, "type": rtype.to_string(), "content": comment.content,
                    "zone": zone_name, "zone_id": zone_id,
                }));
            }
        }
        if !wants("record") {
            continue;
        }
        for block in zone.unpacked_blocks() {
            let node = block.entry();
            let name = node.name().to_string();
            for rrset in node.rrsets().filter(|rrset| rrset.rtype != RecordType::SOA) {
                for rdata in rrset.rdatas().filter(|rdata| is_shown(zone, node.owner(), rrset.rtype, rdata)) {
                    if found.len() >= max {
                        return Json(found);
                    }
                    let content = content_text(rrset.rtype, rdata);
                    if matches(&wanted, &name) || matches(&wanted, &content) {
                        found.push(json!({
                            "object_type": "record", "name": name, "type": rrset.rtype.to_string(), "content": content,
                            "ttl": rrset.ttl, "disabled": false, "zone": zone_name, "zone_id": zone_id,
                        }));
                    }
                }
            }
        }
    }
    Json(found)
}

/// Whether a string matches a pattern, in which `*` stands for any characters and `?` for one.
fn matches(pattern: &str, text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    let (pattern, text) = (pattern.as_bytes(), text.trim_end_matches('.').as_bytes());
    let (mut at, mut from, mut star) = (0, 0, None);
    while from < text.len() {
        match pattern.get(at) {
            Some(b'*') => {
                star = Some((at, from));
                at += 1;
            }
            Some(byte) if *byte == b'?' || *byte == text[from] => (at, from) = (at + 1, from + 1),
            _ => match star {
                // The last star stands for one character more.
                Some((star_at, star_from)) => {
                    star = Some((star_at, star_from + 1));
                    (at, from) = (star_at + 1, star_from + 1);
                }
                None => return false,
            },
        }
    }
    pattern[at..].iter().all(|byte| *byte == b'*')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_has_wildcards() {
        for (pattern, text, fits) in [
            ("www*", "www.example.org.", true),
            ("*.example.org", "www.Example.org.", true),
            ("*ex?mple*", "www.example.org.", true),
            ("www", "www.example.org.", false),
            ("*.org*x", "www.example.org.", false),
            ("", "", true),
        ] {
            assert_eq!(matches(pattern, text), fits, "{pattern} {text}");
        }
    }
}
