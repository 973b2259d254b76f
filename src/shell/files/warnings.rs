//! Warnings about zone files that are served all the same, for people who ask for the state of the node.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::sync::watch;

use super::directory::ZoneFiles;
use super::work::FileWork;
use crate::master::ZoneFile;
use crate::working_copy::{Arrival, FileRemarks};
use crate::zone::Name;

/// The most warnings that are kept about one file.
const MAX_WARNINGS: usize = 20;

/// The warnings about all files of a directory.
#[derive(Debug)]
pub(super) struct Remarks {
    known: BTreeMap<Name, Vec<String>>,
    shown: watch::Sender<Arc<Vec<FileRemarks>>>,
}

impl Remarks {
    pub(super) fn new() -> Remarks {
        Remarks { known: BTreeMap::new(), shown: watch::Sender::new(Arc::default()) }
    }

    /// The list, for tasks that wait for changes.
    pub(super) fn watch(&self) -> watch::Receiver<Arc<Vec<FileRemarks>>> {
        self.shown.subscribe()
    }

    fn set(&mut self, origin: &Name, warnings: Vec<String>) {
        let before = match warnings.is_empty() {
            true => self.known.remove(origin),
            false => self.known.insert(origin.clone(), warnings),
        };
        if before.as_ref() != self.known.get(origin) {
            let file = |(origin, warnings): (&Name, &Vec<String>)| FileRemarks {
                origin: origin.clone(),
                warnings: warnings.clone(),
            };
            self.shown.send_replace(Arc::new(self.known.iter().map(file).collect()));
        }
    }
}

impl ZoneFiles {
    /// Shows the warnings about a file, if they may have changed.
    pub(super) fn remark(&mut self, origin: &Name, warnings: Option<Vec<String>>) {
        if let Some(warnings) = warnings {
            self.remarks.set(origin, warnings);
        }
    }
}

impl FileWork {
    /// Notes the warnings about the present text of the file.
    pub(super) fn remark(&mut self, file: &ZoneFile) {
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
