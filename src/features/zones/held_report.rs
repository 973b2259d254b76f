//! Held files: those that this node reports to members, and theirs.

use super::state::ZonesFeature;
use crate::cluster::Answers;
use crate::inquiry::ListHeldFiles;
use crate::node::NodeStatus;
use crate::ports::FilesHandle;
use crate::working_copy::{HeldFile, HeldOn};

/// The maximum number of held files reported to another node. They are enough to show that something is wrong with a
/// whole directory.
const MAX_FILES_TOLD: usize = 1000;

/// The maximum number of findings reported per file.
const MAX_FINDINGS_TOLD: usize = 20;

/// The file with a limited number of findings.
pub(super) fn cut(mut held: HeldFile) -> HeldFile {
    held.diagnostics.truncate(MAX_FINDINGS_TOLD);
    held
}

/// The held files, within those limits.
pub(super) fn reported(files: &FilesHandle) -> Vec<HeldFile> {
    files.held.borrow().iter().take(MAX_FILES_TOLD).cloned().map(cut).collect()
}

impl ZonesFeature {
    /// The files that are held on other members, and the members that did not answer.
    pub(crate) async fn held_elsewhere(&self, node_status: &NodeStatus) -> (Vec<HeldOn>, Vec<String>) {
        let Answers { replies, silent } = self.cluster.members.ask_all(node_status, ListHeldFiles).await;
        let files = replies
            .into_iter()
            .flat_map(|(node, held)| held.into_iter().map(move |held| HeldOn { node: node.clone(), held }));
        (files.collect(), silent)
    }
}
