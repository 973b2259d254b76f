//! One notice for all members whose recursive resolution fails.

use std::collections::BTreeMap;

use grapevine_control::cluster::{Notice, Problem};

/// The beginning of a member's warning, which the cause follows. Members of other releases read it.
pub(super) const RESOLUTION_FAILS: &str = "recursive resolution fails: ";
/// The most nodes that are listed by name.
const MAX_NAMES: usize = 5;

/// Replaces the notices of single members with one at the beginning. `live` is the number of members with a report.
pub(crate) fn merge_resolution_failures(mut notices: Vec<Notice>, live: usize) -> Vec<Notice> {
    let (mut by_cause, mut nodes) = (BTreeMap::<String, Vec<String>>::new(), Vec::new());
    notices.retain(|notice| {
        let Problem::OfMember { node, reason } = &notice.problem else { return true };
        let Some(cause) = reason.strip_prefix(RESOLUTION_FAILS) else { return true };
        by_cause.entry(cause.to_owned()).or_default().push(node.clone());
        nodes.push(node.clone());
        false
    });
    let listed = |nodes: &[String]| match nodes.len() {
        count @ 2.. if count == live => format!("all {count} nodes"),
        ..=MAX_NAMES => nodes.join(", "),
        count => format!("{count} nodes"),
    };
    let cause = match Vec::from_iter(by_cause).as_slice() {
        [] => return notices,
        [(cause, _)] => cause.clone(),
        all => Vec::from_iter(all.iter().map(|(cause, nodes)| format!("{cause} ({})", listed(nodes)))).join("; "),
    };
    let text = format!("recursive resolution fails on {}: {cause}", listed(&nodes));
    notices.insert(0, Problem::ResolutionFailing { nodes, cause }.says(text));
    notices
}
