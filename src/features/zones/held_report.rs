//! This node's held files, as it reports them to members.

use crate::ports::FilesHandle;
use crate::working_copy::HeldFile;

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
