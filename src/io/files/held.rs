//! The list of held files that users see.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use grapevine_dns::master::Diagnostic;
use grapevine_dns::zone::Name;
use grapevine_membership::report::{HeldDiagnostic, HeldFile};
use grapevine_node::working_copy::{Hold, HoldReason};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::host::wall_ms;

/// The files that are held.
#[derive(Debug, Default)]
pub(super) struct HeldFiles {
    held: BTreeMap<Name, HeldFile>,
    /// The directory itself, if it cannot be read.
    directory: Option<HeldFile>,
    /// Files that look like zone files and are not used, by path.
    ignored: BTreeMap<PathBuf, HeldFile>,
    /// Files whose last save left records in the zone that it no longer had.
    kept: BTreeMap<Name, HeldFile>,
    /// Files and directories on which work takes long, by path.
    slow: BTreeMap<PathBuf, HeldFile>,
    shown: watch::Sender<Arc<Vec<HeldFile>>>,
}

impl HeldFiles {
    /// The list, for tasks that wait for changes.
    pub(super) fn watch(&self) -> watch::Receiver<Arc<Vec<HeldFile>>> {
        self.shown.subscribe()
    }

    /// Updates the entry of a file. Returns whether a file is held now that was not held for the same reason before.
    pub(super) fn set(&mut self, origin: &Name, path: &Path, hold: Option<&Hold>) -> bool {
        let Some(hold) = hold else {
            if self.held.remove(origin).is_some() {
                self.show();
            }
            return false;
        };
        let held = HeldFile {
            origin: origin.clone(),
            path: path.to_owned(),
            reason: hold.reason.clone(),
            approvable: hold.cause.is_approvable(),
            missing: hold.cause == HoldReason::Missing,
            diagnostics: hold.diagnostics.iter().map(shown).collect(),
            since_ms: wall_ms(),
        };
        let is_same = |before: &HeldFile| *before == HeldFile { since_ms: before.since_ms, ..held.clone() };
        if self.held.get(origin).is_some_and(is_same) {
            return false;
        }
        self.held.insert(origin.clone(), held);
        self.show();
        true
    }

    /// Records that the directory cannot be read, or that it can be read again. Returns whether that has changed.
    pub(super) fn set_directory(&mut self, path: &Path, trouble: Option<String>) -> bool {
        if self.directory.as_ref().map(|held| &held.reason) == trouble.as_ref() {
            return false;
        }
        self.directory = trouble.map(|reason| about_path(path, reason));
        self.show();
        true
    }

    /// Updates the files that look like zone files and are not used, each with the reason. Returns the new ones.
    pub(super) fn set_ignored(&mut self, ignored: &BTreeMap<PathBuf, String>) -> Vec<PathBuf> {
        let gone = self.ignored.extract_if(.., |path, held| ignored.get(path) != Some(&held.reason)).count();
        let news: Vec<PathBuf> = ignored.keys().filter(|path| !self.ignored.contains_key(*path)).cloned().collect();
        for path in &news {
            self.ignored.insert(path.clone(), about_path(path, ignored[path].clone()));
        }
        if gone + news.len() > 0 {
            self.show();
        }
        news
    }

    /// Updates what the last save of a file did not remove, as text. Returns whether there is something new to tell.
    pub(super) fn set_kept(&mut self, origin: &Name, path: &Path, reason: Option<String>) -> bool {
        if self.kept.get(origin).map(|kept| &kept.reason) == reason.as_ref() {
            return false;
        }
        let is_new = match reason {
            // No save is held, so the entry does not name the zone.
            Some(reason) => self.kept.insert(origin.clone(), about_path(path, reason)).is_none(),
            None => {
                self.kept.remove(origin);
                false
            }
        };
        self.show();
        is_new
    }

    /// Updates the files and directories on which work takes long, each with its zone, the reason and the start. Returns
    /// the new ones.
    pub(super) fn set_slow(&mut self, slow: BTreeMap<PathBuf, (Name, &str, Instant)>) -> Vec<PathBuf> {
        let gone = self.slow.extract_if(.., |path, _| !slow.contains_key(path)).count();
        let news: Vec<PathBuf> = slow.keys().filter(|path| !self.slow.contains_key(*path)).cloned().collect();
        for path in &news {
            let (origin, reason, since) = &slow[path];
            let since_ms = wall_ms() - since.elapsed().as_millis() as u64;
            let held = HeldFile { origin: origin.clone(), since_ms, ..about_path(path, (*reason).to_owned()) };
            self.slow.insert(path.clone(), held);
        }
        if gone + news.len() > 0 {
            self.show();
        }
        news
    }

    /// The held file of a zone.
    pub(super) fn get(&self, origin: &Name) -> Option<&HeldFile> {
        self.held.get(origin)
    }

    /// The directory, if it cannot be read.
    pub(super) fn directory(&self) -> Option<&HeldFile> {
        self.directory.as_ref()
    }

    fn show(&self) {
        let by_zone = self.held.values().chain(self.kept.values());
        let by_path = self.ignored.values().chain(self.slow.values());
        let list = self.directory.iter().chain(by_zone).chain(by_path).cloned();
        self.shown.send_replace(Arc::new(list.collect()));
    }
}

fn about_path(path: &Path, reason: String) -> HeldFile {
    let (origin, path, approvable, missing) = (Name::root(), path.to_owned(), false, false);
    HeldFile { origin, path, reason, approvable, missing, diagnostics: Vec::new(), since_ms: wall_ms() }
}

fn shown(found: &Diagnostic) -> HeldDiagnostic {
    let Diagnostic { path, line, column, level, message, .. } = found.clone();
    HeldDiagnostic { path, line, column, level: level.to_string(), message }
}
