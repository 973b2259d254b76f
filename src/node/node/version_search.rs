//! A search for an older version of a zone. The shell runs it in the background, because it may read thousands of
//! entries of the history.

use std::sync::Arc;

use grapevine_dns::zone::{Name, Zone};
use grapevine_replication::{
    FoundVersion, HistoryError, HistoryPage, HistoryQuery, MalformedPatch, MissingVersion, Unreachable, VersionHash,
    VersionName, VersionPatch, find_version,
};

use super::wire::{self, Response};

/// The entries of the history read at once. More would delay writes, fewer would cost time for each request to the
/// store.
const PAGE: usize = 250;

/// A search in this node's history.
#[derive(Clone, Debug)]
pub struct VersionSearch {
    pub(super) zone: Name,
    /// The zone as it is served; `None` if it is deleted.
    pub(super) served: Option<Arc<Zone>>,
    pub(super) wanted: VersionName,
    pub(super) task: Task,
}

/// The purpose of a search.
#[derive(Clone, Debug)]
pub(super) enum Task {
    /// Find the version for this node.
    Own,
    /// Find the version that a [`VersionPatch`] of a member is relative to, and apply the patch.
    Patch(Vec<u8>),
    /// Find the version for a member, which has served these versions recently.
    ForMember(Vec<VersionHash>),
}

/// The result of a search, for the node.
#[derive(Clone, Debug)]
pub struct SearchResult(pub(super) SearchOutcome);

#[derive(Clone, Debug)]
pub(super) enum SearchOutcome {
    Found(Arc<FoundVersion>),
    Missing(MissingVersion),
    /// The member's patch is unusable.
    Malformed(String),
    /// The response to a member.
    Response(Vec<u8>),
}

impl VersionSearch {
    /// Runs the search. `history` reads entries from the store, or says why they cannot be read.
    pub fn run(self, mut history: impl FnMut(HistoryQuery) -> Result<HistoryPage, HistoryError>) -> SearchResult {
        let VersionSearch { zone, served, wanted, task } = self;
        let served = served.as_deref();
        let pages = |older_than| history(HistoryQuery { set: None, zone: Some(zone.clone()), older_than, limit: PAGE });
        SearchResult(match task {
            Task::Own => find_version(served, wanted, pages).into(),
            Task::Patch(packed) => match VersionPatch::unpack(&packed) {
                Ok(patch) => match find_version(served, patch.anchor(), pages) {
                    Ok(anchor) => {
                        patch.apply(anchor, wanted).map_or_else(SearchOutcome::from, |found| Ok(found).into())
                    }
                    missing => missing.into(),
                },
                Err(error) => error.into(),
            },
            Task::ForMember(known) => {
                let response = match VersionPatch::find(served, wanted, &known, pages) {
                    Ok(patch) => Response::Version(patch.pack()),
                    // The last edit is on its way to disk, so a later request will find the version.
                    Err(MissingVersion { end: Some(Unreachable::NotStored(_)), .. }) => Response::Gone,
                    Err(missing) => Response::NoVersion { pruned: is_pruned(&missing) },
                };
                SearchOutcome::Response(wire::encode(&response))
            }
        })
    }
}

impl From<Result<FoundVersion, MissingVersion>> for SearchOutcome {
    fn from(result: Result<FoundVersion, MissingVersion>) -> SearchOutcome {
        result.map_or_else(SearchOutcome::Missing, |found| SearchOutcome::Found(Arc::new(found)))
    }
}

impl From<MalformedPatch> for SearchOutcome {
    fn from(error: MalformedPatch) -> SearchOutcome {
        SearchOutcome::Malformed(error.to_string())
    }
}

/// Whether the history may once have had the version.
pub(super) fn is_pruned(missing: &MissingVersion) -> bool {
    matches!(missing.end, Some(Unreachable::Begins(_) | Unreachable::TooLarge { .. }))
}
