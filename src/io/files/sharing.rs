//! Which files a zone shares with other zones and views, and the warning about an edit that is not written into them.

use std::sync::Arc;

use grapevine_dns::zone::{Change, Name, Record};
use grapevine_node::working_copy::{DirectoryKind, SharedFile};
use tokio::task::JoinSet;

use super::directory::ZoneFiles;
use super::link::LinkTarget;
use super::read::read;
use super::work_budget::WorkBudget;
use crate::host::spawn_blocking_in;
use crate::ports::SharingRequest;

/// The most files that are read for warnings at once. Each takes a thread, which a file system may block.
const MAX_READERS: usize = 16;

impl ZoneFiles {
    /// The zones that share the main file of a zone, if it is shared.
    pub(super) fn shared_file(&self, origin: &Name) -> Option<SharedFile> {
        let (link, exists) = (self.entries.link(origin), self.entries.path(origin).is_some());
        let twins = self.linked_views.iter().filter(|views| views.contains(&origin.view())).flatten();
        let twins = twins.filter_map(|view| origin.without_view().in_view(view.as_ref()).ok());
        let twins: Vec<Name> = twins.filter(|twin| twin != origin).collect();
        let is_link = link.is_some() && twins.is_empty();
        let with = if twins.is_empty() { self.entries.sharing(origin) } else { twins };
        // A write would break a hard link, also one to a file of no zone.
        let is_shared = !with.is_empty() || matches!(link, Some(LinkTarget::Inode(..)));
        (is_shared && self.context.kind == DirectoryKind::Edited).then_some(SharedFile { with, is_link, exists })
    }

    /// Replies with a warning if an edit makes its zone differ from a shared file. Large files are not searched.
    pub(super) fn warn_of_sharing(
        &self,
        SharingRequest { zone, changes, reply }: SharingRequest,
        readers: &mut JoinSet<()>,
    ) {
        let warn = |file: &str| {
            // The client may have stopped waiting.
            let _ = reply.send(format!(
                "{file} is shared, so it is not written: the zone keeps this change, and follows the rest of the file"
            ));
        };
        let (path, included) = (self.path_of(&zone), self.entries.included(&zone));
        // The first record of an RRset, such as an ACME token, alters no other.
        let served = self.copy.served(&zone);
        let joins_others = |record: &Record| {
            let rrset = served.as_ref().and_then(|zone| zone.rrset(&record.owner, record.rtype));
            rrset.is_some_and(|rrset| rrset.rdatas().any(|rdata| rdata != record.rdata.as_wire()))
        };
        let may_alter = changes.iter().any(|change| !matches!(change, Change::Add(record) if !joins_others(record)));
        while readers.try_join_next().is_some() {}
        if self.shared_file(&zone).is_some() {
            warn(&path.file_name().unwrap_or_default().to_string_lossy());
        } else if may_alter && self.entries.has_includes(&zone) && readers.len() < MAX_READERS {
            let context = Arc::clone(&self.context);
            spawn_blocking_in(readers, move || {
                if let Ok(Ok(file)) =
                    read(&path, &zone, &context.includable, None, &WorkBudget::small()).map(|it| it.parsed)
                    && let Some(shared) = file.shared_text_of(&changes, &included.shared_in(&file))
                {
                    warn(shared.rsplit('/').next().unwrap_or(shared));
                }
            });
        }
    }
}
