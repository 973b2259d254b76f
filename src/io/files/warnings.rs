//! Warnings about zone files that are served anyway, for the status.

use std::sync::Arc;

use grapevine_dns::master::ZoneFile;
use grapevine_dns::zone::Name;
use grapevine_membership::report::FileRemarks;
use grapevine_node::working_copy::Arrival;
use tokio::sync::watch;

use super::work::FileWork;

/// The most warnings that are kept about one file.
const MAX_WARNINGS: usize = 20;

/// The warnings about all files of a directory, in the order of their zones.
#[derive(Debug, Default)]
pub(super) struct Warnings(watch::Sender<Arc<Vec<FileRemarks>>>);

impl Warnings {
    /// The list, for tasks that wait for changes.
    pub(super) fn watch(&self) -> watch::Receiver<Arc<Vec<FileRemarks>>> {
        self.0.subscribe()
    }

    pub(super) fn set(&self, origin: &Name, warnings: Vec<String>) {
        self.0.send_if_modified(|all| {
            let place =
                all.partition_point(|file| file.origin < *origin)..all.partition_point(|file| file.origin <= *origin);
            let new = (!warnings.is_empty()).then(|| FileRemarks { origin: origin.clone(), warnings });
            let is_changed = all[place.clone()] != *new.as_slice();
            if is_changed {
                Arc::make_mut(all).splice(place, new);
            }
            is_changed
        });
    }
}

impl FileWork {
    /// Notes the warnings about the present text of the file.
    pub(super) fn note_warnings(&mut self, file: &ZoneFile) {
        let mut warnings = Vec::from_iter(file.warnings());
        warnings.sort_by_key(|warning| !warning.is_exclusion);
        let warnings: Vec<String> = warnings.iter().take(MAX_WARNINGS).map(ToString::to_string).collect();
        let path = self.path();
        let entry = self.entry_at(&path, Arrival::Written);
        if entry.warnings.as_ref() != Some(&warnings) {
            entry.warnings = Some(warnings.clone());
            if let Some(first) = warnings.first() {
                let count = warnings.len();
                tracing::warn!(zone = %self.origin, count, first, "a zone file is served, and has probable mistakes");
            }
            self.context.cache.put_warnings(&self.origin, &warnings);
            self.outcome.warnings = Some(warnings);
        }
    }

    /// Takes over the warnings of the node's last run about a file that has not changed since.
    pub(super) fn remember_warnings(&mut self) {
        let warnings = self.context.cache.warnings(&self.origin);
        if let Some(entry) = &mut self.entry {
            entry.warnings = Some(warnings.clone());
        }
        self.outcome.warnings = Some(warnings);
    }
}
