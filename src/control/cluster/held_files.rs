//! Held files as a client may see them.

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_membership::report::HeldOn;

use crate::api::Caller;

/// A held file without what the client may not read. Its diagnostics can quote its lines, and name the files of views.
pub fn shown_held(caller: &Caller, zones: &ClusterSnapshot, HeldOn { node, mut held }: HeldOn) -> Option<HeldOn> {
    if caller.is_public_reader() {
        // A file without a zone can be that of a private zone, or be in the directory of a view, also of a removed one.
        if !caller.may_list(zones, &held.origin) || zones.get(&held.origin).is_none() {
            return None;
        }
        let other_views = zones.views().names().iter().filter(|view| held.origin.view().as_ref() != Some(view));
        let mentions = Vec::from_iter(other_views.flat_map(|view| [format!("{view}/"), format!("@{view}")]));
        let is_public = |text: &str| !mentions.iter().any(|it| text.contains(it));
        held.diagnostics
            .retain(|it| caller.may_read(zones, &held.origin) && is_public(&it.path) && is_public(&it.message));
        if !is_public(&held.reason) {
            "the file is not applied; a token with the scope `read` shows why".clone_into(&mut held.reason);
        }
    }
    Some(HeldOn { node, held })
}
