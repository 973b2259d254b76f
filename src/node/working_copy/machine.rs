//! The state machine: takes events of the zone files and returns the actions that follow.

use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::master::{Diagnostic, Marker};
use grapevine_dns::zone::{Change, Name, NameMap, PrivateZones, RecordKey, Zone, ZoneSet, serial_gt};
use grapevine_membership::report::Decision;
use grapevine_replication::{EditOrigin, EditSource, FileBaseline, FoundVersion, WholeSource, is_deleted};

use super::baseline::Baseline;
use super::file::{Accepted, File, FileState};
use super::{
    Arrival, Hold, HoldReason, SavedText, SharedFile, Text, TextHash, WriteObstacle, is_replicated, marker_of,
    soa_signature, unlikely,
};
use crate::node::{Applied, Command, CommandError, Declare, Edit, NoVersion, Part};

/// How soon the command is repeated if the node accepts no edits at the moment.
pub(super) const RETRY: Duration = Duration::from_secs(1);

/// How often a version is looked up again if no reachable member knew it. A member that returns may know it.
const SEEK_LATER: Duration = Duration::from_secs(5);

/// How long a file must be missing or have errors before this node acts on it. It is longer than any tool takes that
/// removes a file and writes it anew.
const GRACE_PERIOD: Duration = Duration::from_millis(400);

/// The drift of a declared file whose zone was deleted.
pub(super) const DELETED: &str = "the zone was deleted, but this file still exists";

/// The kind of a directory of zone files.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DirectoryKind {
    /// Users edit the files, and Grapevine writes the edits of others into them.
    Edited,
    /// Another program, such as Git, owns the files. They declare the content of the zones, and Grapevine only reads
    /// them.
    Declared,
}

/// An event of a zone's file.
#[derive(Clone, Debug)]
pub enum FileEvent {
    /// The file was read and has no errors.
    Read(Box<SavedText>),
    /// The file was read and has errors.
    Faulty {
        /// Its bytes.
        hash: TextHash,
        /// The errors.
        diagnostics: Vec<Diagnostic>,
    },
    /// The file still has the text that this node accepted or wrote last.
    Unchanged,
    /// The file does not exist, though its directory can be read.
    Missing,
    /// The file cannot be read.
    Unreadable(String),
    /// The zone cannot be written into the file.
    Unwritable(WriteObstacle, String),
    /// The node has executed or refused the command of [`FileEffect::Ask`].
    Answered(Result<Applied, CommandError>),
    /// The result of [`FileEffect::Find`] for this marker.
    Found(Marker, Result<Arc<FoundVersion>, NoVersion>),
    /// The file now contains this version of the zone.
    Written {
        /// Its bytes.
        hash: TextHash,
        /// The version.
        zone: Arc<Zone>,
    },
    /// The text was copied to another file after [`FileEffect::KeepAside`].
    KeptAside,
    /// A user has decided about a held file.
    Decided(Decision),
    /// Another version of the zone is served, or none any more.
    Served {
        /// The serial of the version before, if there was one.
        before: Option<u64>,
    },
    /// Some time has passed, so an action that failed may succeed now.
    Retry,
}

/// An action for the file of a zone.
#[derive(Clone, Debug)]
pub enum FileEffect {
    /// Send the command to the node, and report the result with [`FileEvent::Answered`].
    Ask(Box<Command>),
    /// Find the version that this marker names, and report it with [`FileEvent::Found`].
    Find(Marker),
    /// Read the file again after this time.
    Reload(Duration),
    /// Report [`FileEvent::Retry`] after this time.
    Wait(Duration),
    /// The file's text is accepted.
    Accepted,
    /// The zone or the file has changed: check with [`WorkingCopy::to_write`] whether the file must be written.
    Outdated,
    /// Copy the file's text to another file, because the zone will replace it. Report with [`FileEvent::KeptAside`].
    KeepAside,
    /// The zone was deleted: move its file to another directory, and delete what is stored about it.
    MoveAside,
    /// Write the zone into the file, whatever the file contains, and keep a copy of the file's text.
    Restore,
    /// The list of held files has changed: see [`WorkingCopy::held`].
    Shown,
    /// Answer the user who decided.
    Reply(Result<String, String>),
}

/// All zone files of a directory.
#[derive(Debug)]
pub struct WorkingCopy {
    pub(super) kind: DirectoryKind,
    /// The name of this node.
    pub(super) node: Arc<str>,
    pub(super) files: NameMap<Box<File>>,
    pub(super) zones: Arc<ZoneSet>,
    pub(super) private: PrivateZones,
    /// The versions that the node had when it started.
    pub(super) stored: NameMap<Marker>,
    /// The files whose baselines could not be read at the start.
    pub(super) unread: Vec<Name>,
}

impl WorkingCopy {
    /// A working copy with the baselines and the zones that were in the node's store at the start.
    pub fn new(node: &str, kind: DirectoryKind, baselines: &[FileBaseline], stored: &ZoneSet) -> WorkingCopy {
        let (mut files, mut unread) = (NameMap::default(), Vec::new());
        for baseline in baselines.iter().filter(|_| kind == DirectoryKind::Edited) {
            let Some(read) = Baseline::read(baseline) else { continue };
            if read.is_err() {
                unread.push(baseline.zone.clone());
            }
            // Without its baseline, the file is still one that this node had. Any text in it counts as written since.
            files.insert(baseline.zone.clone(), Box::new(File::remembered(read.unwrap_or_default())));
        }
        let stored = stored.iter().filter(|zone| is_replicated(zone));
        let stored = stored.map(|zone| (zone.origin().clone(), marker_of(zone))).collect();
        WorkingCopy {
            kind,
            node: node.into(),
            files,
            stored,
            unread,
            zones: Arc::default(),
            private: PrivateZones::default(),
        }
    }

    /// The marker that this node writes into the files of a zone.
    pub fn marker(&self, zone: &Zone) -> Marker {
        Marker { is_private: self.private.contains(zone.origin()), ..marker_of(zone).written_by(&self.node) }
    }

    /// The zones whose baselines could not be read at the start.
    pub fn unread(&self) -> &[Name] {
        &self.unread
    }

    /// Records that a crash interrupted a write to the zone's file, and that nobody knows any more which parts were
    /// written.
    pub fn note_interrupted_write(&mut self, origin: &Name) {
        self.file(origin).is_half_written = true;
    }

    /// Records the content of a file that was offered to the cluster before the node had any zones.
    pub fn offer(&mut self, zone: &Zone, marker: Option<Marker>) {
        self.files.entry(zone.origin().clone()).or_default().offered = Some(Box::new((zone.clone(), marker)));
    }

    /// Records that a file had this text during the node's last run, and that it agreed with the zone then.
    pub fn remember(&mut self, origin: &Name, hash: TextHash, marker: Option<Marker>) {
        self.files.entry(origin.clone()).or_default().accepted = Some(Accepted { hash, marker });
    }

    /// The zones that exist, or that had a file when the node started.
    pub fn known(&self) -> impl Iterator<Item = &Name> {
        self.zones.iter().map(|zone| zone.origin()).chain(self.stored.keys()).chain(self.files.keys())
    }

    /// The held file of a zone.
    pub fn held(&self, origin: &Name) -> Option<&Hold> {
        self.files.get(origin)?.hold()
    }

    /// Whether a text of the file is being handled.
    pub fn is_busy(&self, origin: &Name) -> bool {
        self.files.get(origin).is_some_and(|file| !matches!(file.state, FileState::Settled | FileState::Held { .. }))
    }

    /// The text that was accepted or written last.
    pub fn accepted(&self, origin: &Name) -> Option<TextHash> {
        self.files.get(origin)?.accepted.map(|accepted| accepted.hash)
    }

    /// Whether the zone was written to its file, or offered to the cluster from it. Such a file is missed, not written anew.
    pub fn has_had_file(&self, origin: &Name) -> bool {
        self.files.get(origin).is_some_and(|file| file.was_the_zones())
    }

    /// The text that was handled last. There is nothing to decide while the file still contains it.
    pub fn dealt_with(&self, origin: &Name) -> Option<TextHash> {
        let file = self.files.get(origin)?;
        match &file.state {
            FileState::Settled => file.accepted.map(|accepted| accepted.hash),
            FileState::Held { hold, .. } => hold.hash,
            _ => None,
        }
    }

    /// The files that are held.
    #[cfg(any(test, feature = "testing"))]
    pub fn all_held(&self) -> impl Iterator<Item = (&Name, &Hold)> {
        self.files.iter().filter_map(|(origin, file)| Some((origin, file.hold()?)))
    }

    /// The version of the zone that must be written into its file now, if any.
    pub fn to_write(&self, origin: &Name) -> Option<Arc<Zone>> {
        let served = self.served(origin).filter(|_| self.kind == DirectoryKind::Edited && !self.is_shared(origin))?;
        let Some(file) = self.files.get(origin) else { return Some(served) };
        let is_open = match &file.state {
            FileState::Settled => false,
            FileState::Held { hold, .. } => hold.cause.protects_the_file(),
            _ => true,
        };
        if is_open || served.serial() < file.applied {
            return None;
        }
        let is_current = |it: Marker| it == marker_of(&served) && it.is_private == self.private.contains(origin);
        let is_shown = file.accepted.and_then(|accepted| accepted.marker).is_some_and(is_current) && file.agrees;
        (!is_shown).then_some(served)
    }

    /// Handles one event and returns the actions that follow, in order. `now` comes from any clock that never goes
    /// back.
    pub fn handle(&mut self, origin: &Name, event: FileEvent, now: Duration) -> Vec<FileEffect> {
        let was_held = self.held(origin).cloned();
        let mut effects = match event {
            FileEvent::Read(saved) => self.read(origin, saved),
            FileEvent::Faulty { hash, diagnostics } => {
                self.hold_after_grace(origin, Some(hash), now, |_| Hold::errors(hash, diagnostics))
            }
            FileEvent::Unchanged => self.unchanged(origin),
            FileEvent::Missing => self.missing(origin, now),
            FileEvent::Unreadable(error) => self.hold(origin, Hold::unreadable(&error), None),
            FileEvent::Unwritable(obstacle, error) => self.hold(origin, Hold::unwritable(obstacle, &error), None),
            FileEvent::Answered(result) => self.answered(origin, result),
            FileEvent::Found(marker, result) => self.found(origin, marker, result),
            FileEvent::Written { hash, zone } => self.written(origin, hash, &zone),
            FileEvent::KeptAside => self.kept_aside(origin),
            FileEvent::Decided(decision) => self.decided(origin, decision),
            FileEvent::Served { before } => self.served_anew(origin, before, now),
            FileEvent::Retry => self.retry(origin),
        };
        if self.held(origin) != was_held.as_ref() {
            effects.push(FileEffect::Shown);
        }
        effects
    }

    /// The zone as it is served, unless it is provisional.
    pub fn served(&self, origin: &Name) -> Option<Arc<Zone>> {
        self.zones.get(origin).filter(|zone| is_replicated(zone)).cloned()
    }

    pub(super) fn file(&mut self, origin: &Name) -> &mut File {
        self.files.entry(origin.clone()).or_default()
    }

    pub(super) fn hold(&mut self, origin: &Name, mut hold: Hold, saved: Option<Box<SavedText>>) -> Vec<FileEffect> {
        let is_writable =
            self.kind == DirectoryKind::Edited && !self.is_shared(origin) && self.served(origin).is_some();
        if is_writable && hold.cause.suggests_rejection() {
            hold.reason += &format!("; to restore the served version: `grapevine zone reject {origin}`");
        } else if self.kind == DirectoryKind::Declared && hold.cause == HoldReason::Missing {
            hold.reason += &format!("; to keep it: `grapevine zone reject {origin}`");
        }
        let file = self.file(origin);
        let before = std::mem::take(&mut file.state);
        // The user who waits for the result of a decision gets it.
        let decides = matches!(before, FileState::Asked { decides: true, .. });
        let reply = decides.then(|| FileEffect::Reply(Err(format!("the file is still held: {}", hold.reason))));
        file.state = FileState::Held { hold: Box::new(hold), saved };
        file.checked_again = None;
        reply.into_iter().collect()
    }

    fn read(&mut self, origin: &Name, mut saved: Box<SavedText>) -> Vec<FileEffect> {
        saved.text.marker = self.own_marker(origin, saved.text.marker);
        let file = self.file(origin);
        let hash = saved.text.hash;
        match &file.state {
            FileState::Asked { saved: asked, .. } => {
                file.next = asked.as_ref().is_none_or(|asked| asked.text.hash != hash).then_some(saved);
                return Vec::new();
            }
            FileState::Seeking { saved: sought, .. } if sought.text.hash == hash => return Vec::new(),
            FileState::Held { hold, .. } if hold.hash == Some(hash) => return Vec::new(),
            // Reading a text again does not change how it arrived.
            FileState::Waiting { saved: waiting } if waiting.text.hash == hash => saved.arrival = waiting.arrival,
            _ => {}
        }
        let is_accepted = file.accepted.is_some_and(|accepted| accepted.hash == hash);
        if is_accepted && self.kind == DirectoryKind::Edited && self.served(origin).is_some() {
            self.remember_shared(saved.text);
            return self.unchanged(origin).into_iter().chain(self.compare_shared(origin)).collect();
        }
        self.decide(saved, false)
    }

    /// Decides what to do with a text.
    pub(super) fn decide(&mut self, mut saved: Box<SavedText>, may_shrink: bool) -> Vec<FileEffect> {
        let origin = saved.origin().clone();
        saved.text.marker = self.own_marker(&origin, saved.text.marker);
        let file = self.file(&origin);
        (file.state, file.checked_again) = (FileState::Settled, None);
        let Some(served) = self.served(&origin) else { return self.decide_new(saved, may_shrink) };
        if served.serial() < self.file(&origin).applied {
            // The result of the last save is not known yet. Compared with the version before it, a save that takes it
            // back would contain no change.
            self.file(&origin).state = FileState::Waiting { saved };
            return vec![FileEffect::Wait(RETRY)];
        }
        if self.is_marked_but_public(&saved.text, &served) {
            return self.hold(&origin, Hold::public(&origin, saved.text.hash), Some(saved));
        }
        if self.kind == DirectoryKind::Declared {
            return self.decide_declared(saved, &served, may_shrink);
        }
        let text = &saved.text;
        let is_raised = serial_gt(text.zone.soa().serial, served.soa().serial);
        if !is_raised && served.has_same_content(&text.zone) {
            return self.accept(&saved, None, None);
        }
        // Without its baseline, as after a move to another directory, a file of this node still names the version it was made from.
        let was_stored = self.stored.contains_key(&origin);
        let is_from_before = text.marker.is_some() && was_stored;
        let file = self.file(&origin);
        if file.is_half_written && saved.arrival == Arrival::Found && !may_shrink {
            return self.hold(&origin, Hold::half_written(&origin, text.hash), Some(saved));
        }
        if !file.is_known() && !is_from_before {
            // The file was never part of the cluster's zone. The cluster's zone has precedence, except for edits that
            // were saved after the file was offered.
            // The offer counts until a text is accepted: the node may refuse this one for now.
            let offered = file.offered.as_deref().cloned();
            // The offer of a large file, or of one with includes, may not outlast a restart.
            let may_be_saved_since = offered.as_ref().is_none_or(|(zone, _)| !zone.has_same_content(&text.zone));
            // An author whose text has another marker started from another text.
            let offered = offered.filter(|(zone, marker)| *marker == text.marker && zone.has_same_content(&served));
            let is_made_from_served = text.marker == Some(marker_of(&served));
            if let Some(zone) =
                offered.map(|(zone, _)| zone).or_else(|| is_made_from_served.then(|| Zone::clone(&served)))
            {
                return match text.marker {
                    Some(_) => self.merge(saved, &zone, |_| false, may_shrink),
                    None => self.declare(saved, may_shrink),
                };
            }
            if saved.arrival == Arrival::Found && file.shared.is_some() {
                return self.accept(&saved, None, None);
            }
            if saved.arrival == Arrival::Found && was_stored && may_be_saved_since {
                return self.hold(&origin, Hold::unmarked(&origin, text.hash), Some(saved));
            }
            if saved.arrival == Arrival::Found {
                file.state = FileState::Replaced { saved };
                return vec![FileEffect::KeepAside];
            }
        }
        if soa_signature(&text.zone).or(soa_signature(&served)).is_some() {
            return self.decide_whole(saved, &served);
        }
        let (stored, ignores_marker) = (self.stored.get(&origin).copied(), self.ignores_marker(&origin));
        let file = self.file(&origin);
        // A deployment of a shared file would revert the changes that this zone has of its own. But a generator has not seen the
        // records that Grapevine wrote into the file.
        let is_edit = file.declared.is_some() || file.common_marker.is_some();
        if let Some(before) = file.shared_text().filter(|_| ignores_marker)
            && (is_edit || !served.has_same_content(&before.zone))
        {
            return self.merge(saved, &before.zone, |_| false, may_shrink);
        }
        let last = file.accepted.and_then(|accepted| accepted.marker).or(file.baseline.base()).or(stored);
        let marker = match (text.marker, last, saved.arrival) {
            (Some(marker), ..) => marker,
            // The file was written while the node did not run. Others may have deployed since.
            (None, Some(last), Arrival::Found) if last != marker_of(&served) && !may_shrink && !ignores_marker => {
                self.file(&origin).state = FileState::Seeking { saved, marker: last };
                return vec![FileEffect::Find(last)];
            }
            (None, ..) => return self.declare(saved, may_shrink),
        };
        if let Some(found) = saved.found.take().filter(|_| may_shrink) {
            return self.merge_found(saved, found, true);
        }
        // Only the history has the saves of this copy on other nodes, and very large ones.
        let needs_history = marker.writer.is_some()
            && (marker.copy_id() != self.marker(&served).copy_id() || self.file(&origin).baseline.lacks_save(marker));
        match self.recent_version(&origin, marker).filter(|_| may_shrink || !needs_history) {
            Some(version) => self.merge_recent(saved, &version, may_shrink),
            None => {
                self.file(&origin).state = FileState::Seeking { saved, marker };
                vec![FileEffect::Find(marker)]
            }
        }
    }

    /// Whether the author of a text expects a public zone to be private. An outdated marker alone does not count.
    fn is_marked_but_public(&self, text: &Text, served: &Zone) -> bool {
        let is_outdated = || text.marker.is_some_and(|it| it.is_private) && served.has_same_content(&text.zone);
        text.zone.is_marked_private && !self.private.contains(served.origin()) && !is_outdated()
    }

    /// Handles a text of a zone that is not served.
    fn decide_new(&mut self, saved: Box<SavedText>, is_approved: bool) -> Vec<FileEffect> {
        let origin = saved.origin().clone();
        match is_deleted(&self.zones, &origin) {
            // The node has not received the cluster's zones yet.
            None => {
                self.file(&origin).state = FileState::Waiting { saved };
                return vec![FileEffect::Wait(RETRY)];
            }
            Some(true) if is_approved => {}
            Some(true) if self.kind == DirectoryKind::Declared && saved.arrival == Arrival::Found => {
                return self.hold(&origin, Hold::drift(&origin, saved.text.hash, DELETED), Some(saved));
            }
            // The zone was in this file, or was made from it.
            Some(true) if saved.arrival == Arrival::Found && self.is_removable(&origin) => {
                return self.deleted(&origin);
            }
            Some(true) if saved.text.marker.is_some() || self.is_shared(&origin) => {
                let hold = Hold::deleted(&origin, saved.text.hash, self.is_shared(&origin));
                return self.hold(&origin, hold, Some(saved));
            }
            Some(_) => {
                if let Some(why) = unlikely(&origin).filter(|_| !is_approved) {
                    return self.hold(&origin, Hold::unlikely_name(&origin, saved.text.hash, &why), Some(saved));
                }
            }
        }
        let content = saved.text.zone.clone();
        let command = Part::Create(content).into_command(source(&saved));
        let baseline = self.file(&origin).baseline.after(&saved.text, None);
        self.ask(saved, command, baseline)
    }

    /// Whether a file goes with its zone: the zone was in it, or was made from it, and no other zone needs it.
    fn is_removable(&self, origin: &Name) -> bool {
        self.files.get(origin).is_some_and(|file| file.was_the_zones() && !file.is_needed_by_others())
    }

    /// Handles a new version of a zone that another program makes as a whole.
    pub(super) fn decide_whole(&mut self, saved: Box<SavedText>, served: &Zone) -> Vec<FileEffect> {
        let origin = saved.origin().clone();
        let signature = soa_signature(&saved.text.zone);
        if signature.is_some() && signature == soa_signature(served) {
            // The zone was signed once and has been changed by hand since.
            let reason = CommandError::Whole(origin.clone()).to_string();
            return self.hold(&origin, Hold::new(HoldReason::Refused, Some(saved.text.hash), reason), Some(saved));
        }
        let content = saved.text.zone.clone();
        let command =
            Command::Replace { content, from: WholeSource::Signer, dry_run: false, wait: None, source: source(&saved) };
        let baseline = self.file(&origin).baseline.after(&saved.text, None);
        self.ask(saved, command, baseline)
    }

    /// Handles a text that declares the content of the zone.
    pub(super) fn declare(&mut self, saved: Box<SavedText>, may_shrink: bool) -> Vec<FileEffect> {
        let content = saved.text.zone.clone();
        // A file that was written while the node did not run was compared with this version, and must not be applied to
        // a later one.
        let is_late = saved.arrival == Arrival::Found && !may_shrink;
        let served = self.served(saved.origin());
        let compared_with = served.as_ref().filter(|_| is_late).map(|served| served.edited_version());
        let previous = saved.offset.as_ref().ok().and_then(|offset| offset.previous.clone());
        let declare = Declare { previous, may_shrink, compared_with, source: source(&saved), ..Declare::of(content) };
        let command = Command::Declare(declare);
        let served = served.map(|served| marker_of(&served));
        let baseline = self.file(saved.origin()).baseline.after_deployment(&saved.text, served);
        self.ask(saved, command, baseline)
    }

    /// Accepts a declaration that was written while the node did not run, unless it lacks records that others have
    /// added since.
    fn declare_late(&mut self, saved: Box<SavedText>, last: &FoundVersion) -> Vec<FileEffect> {
        let origin = saved.origin().clone();
        let Some(served) = self.served(&origin) else { return self.decide(saved, false) };
        // The zone may have changed after the version was found.
        let is_news = |key: &RecordKey| last.added_since.contains_key(key) || !last.zone.has(key);
        let is_lost = |change: &Change| matches!(change, Change::Remove(key) if is_news(key));
        match served.diff(&saved.text.zone).iter().any(is_lost) {
            true => self.hold(&origin, Hold::late(&origin, saved.text.hash), Some(saved)),
            false => self.declare(saved, false),
        }
    }

    /// Changes the zone to exactly the content of the text.
    pub(super) fn revert(&mut self, saved: Box<SavedText>) -> Vec<FileEffect> {
        let origin = saved.origin().clone();
        let Some(served) = self.served(&origin) else { return self.decide(saved, true) };
        let baseline = self.file(&origin).baseline.after(&saved.text, None);
        let edit = Edit { zone: origin, changes: served.diff(&saved.text.zone), serial: None, source: source(&saved) };
        // The switch to an earlier release is a deployment, not a manual change.
        let command = if saved.arrival == Arrival::Switched { Command::Amend(edit) } else { Command::Edit(edit) };
        self.ask(saved, command, baseline)
    }

    pub(super) fn ask(&mut self, saved: Box<SavedText>, command: Command, baseline: Baseline) -> Vec<FileEffect> {
        let origin = saved.origin().clone();
        let command = match self.kind {
            DirectoryKind::Edited => {
                Command::FromFile { command: Box::new(command), baseline: baseline.to_file_baseline(&origin) }
            }
            // A declared file is declared again whenever it is written, which is harmless.
            DirectoryKind::Declared => command,
        };
        let file = self.file(&origin);
        (file.state, file.has_news) =
            (FileState::Asked { saved: Some(saved), baseline: Box::new(baseline), decides: false }, false);
        vec![FileEffect::Ask(Box::new(command))]
    }

    /// Records that the text is part of the zone, either by a command that the node has executed or because it
    /// contains no change.
    pub(super) fn accept(
        &mut self,
        saved: &SavedText,
        applied: Option<&Applied>,
        version: Option<&Zone>,
    ) -> Vec<FileEffect> {
        let (kind, served) = (self.kind, self.served(saved.origin()));
        let file = self.file(saved.origin());
        let text = &saved.text;
        file.accepted = Some(Accepted { hash: text.hash, marker: text.marker });
        file.applied = file.applied.max(applied.map_or(0, |applied| applied.serial));
        (file.agrees, file.offered, file.state) = (false, None, FileState::Settled);
        file.is_half_written = false;
        let kept = saved.offset.as_ref().map_or_default(|offset| offset.kept.clone());
        let is_kept_changed = std::mem::replace(&mut file.taken_out, kept) != file.taken_out;
        if kind == DirectoryKind::Declared || file.shared.is_some() {
            file.declared = Some(Box::new(text.clone()));
        }
        let version = version.map(|zone| Arc::new(zone.clone())).or(served);
        version.iter().filter(|zone| text.marker == Some(marker_of(zone))).for_each(|zone| file.shows(zone));
        let shown = is_kept_changed.then_some(FileEffect::Shown);
        // A text that only drops the line of a private zone makes no new version, which would show its drift.
        let origin = saved.origin();
        let compared =
            if self.private.contains(origin) { self.look_for_drift(origin) } else { self.compare_shared(origin) };
        [FileEffect::Accepted, FileEffect::Outdated].into_iter().chain(shown).chain(compared).collect()
    }

    fn unchanged(&mut self, origin: &Name) -> Vec<FileEffect> {
        let file = self.file(origin);
        match &file.state {
            FileState::Asked { .. } | FileState::Seeking { .. } => return Vec::new(),
            // The file was read again, which does not mean that it can be written now.
            FileState::Held { hold, .. } if matches!(hold.cause, HoldReason::Unwritable | HoldReason::Drift) => {}
            _ => file.state = FileState::Settled,
        }
        vec![FileEffect::Outdated]
    }

    /// Holds a file that has been missing or faulty for a while. Before that, a program may still be writing it.
    fn hold_after_grace(
        &mut self,
        origin: &Name,
        hash: Option<TextHash>,
        now: Duration,
        hold: impl FnOnce(&Name) -> Hold,
    ) -> Vec<FileEffect> {
        let file = self.file(origin);
        let since = match &file.state {
            FileState::Asked { .. } => return vec![FileEffect::Reload(GRACE_PERIOD)],
            FileState::Held { hold, .. }
                if hold.hash == hash && matches!(hold.cause, HoldReason::Errors | HoldReason::Missing) =>
            {
                return Vec::new();
            }
            FileState::Suspect { since, hash: suspect } if *suspect == hash => *since,
            _ => {
                file.state = FileState::Suspect { since: now, hash };
                return vec![FileEffect::Reload(GRACE_PERIOD)];
            }
        };
        match now.saturating_sub(since) >= GRACE_PERIOD {
            true => self.hold(origin, hold(origin), None),
            false => vec![FileEffect::Reload(GRACE_PERIOD.saturating_sub(now.saturating_sub(since)))],
        }
    }

    fn missing(&mut self, origin: &Name, now: Duration) -> Vec<FileEffect> {
        let is_served = self.served(origin).is_some();
        // A file from which the served zone was offered is missed like any other, also before it has a marker.
        let file = self.file(origin);
        if !(file.is_known() || is_served && file.was_the_zones()) {
            if is_served && self.held(origin).is_some_and(|hold| hold.cause == HoldReason::Unwritable) {
                return vec![FileEffect::Outdated];
            }
            // The file appeared and disappeared, or was never written. If there is a zone, it gets a file.
            // A tool may be replacing it. Its next text is an edit of the one that was offered.
            let File { offered, shared, .. } = *self.files.remove(origin).unwrap_or_default();
            if offered.is_some() {
                self.file(origin).offered = offered;
            }
            // A link is gone with the file, but other zones would still read a new file at a shared path.
            self.share(origin, shared.filter(|it| !it.is_link).map(|it| SharedFile { exists: false, ..it }));
            return if is_served { vec![FileEffect::Outdated] } else { vec![FileEffect::Shown] };
        }
        match is_served {
            true => self.hold_after_grace(origin, None, now, Hold::missing),
            // The file has followed its deleted zone. A later zone with that name is not from this directory.
            false if self.kind == DirectoryKind::Declared && self.held(origin).is_some() => {
                self.files.remove(origin);
                vec![FileEffect::Shown]
            }
            false => Vec::new(),
        }
    }

    fn found(
        &mut self,
        origin: &Name,
        marker: Marker,
        result: Result<Arc<FoundVersion>, NoVersion>,
    ) -> Vec<FileEffect> {
        let saved = match &self.file(origin).state {
            FileState::Seeking { saved, marker: sought } if *sought == marker => saved.clone(),
            FileState::Held { hold, saved: Some(saved) }
                if hold.cause == HoldReason::UnknownVersion && saved.text.marker == Some(marker) =>
            {
                saved.clone()
            }
            // The file was saved again since the search began.
            _ => return Vec::new(),
        };
        match result {
            Ok(found) if saved.text.marker.is_none() => self.declare_late(saved, &found),
            Ok(found) => self.merge_found(saved, found, false),
            Err(why) => {
                if let Some(version) = saved.text.marker.and_then(|marker| self.recent_version(origin, marker)) {
                    return self.merge_recent(saved, &version, false);
                }
                // The marker of a shared file is never renewed, so its version leaves the history.
                let before = self.file(origin).shared_text().filter(|_| saved.text.marker.is_some());
                if let Some(before) = before {
                    let text = Text { marker: None, ..saved.text.clone() };
                    return self.merge(Box::new(SavedText { text, ..*saved }), &before.zone, |_| false, false);
                }
                let hold = Hold::unknown_version(origin, saved.text.hash, &why.to_string());
                let mut effects = self.hold(origin, hold, Some(saved));
                effects.push(FileEffect::Wait(SEEK_LATER));
                effects
            }
        }
    }

    fn written(&mut self, origin: &Name, hash: TextHash, zone: &Arc<Zone>) -> Vec<FileEffect> {
        let marker = Marker { is_private: self.private.contains(origin), ..marker_of(zone) };
        let file = self.file(origin);
        file.accepted = Some(Accepted { hash, marker: Some(marker) });
        (file.agrees, file.is_half_written, file.offered) = (true, false, None);
        file.shows(zone);
        if matches!(file.state, FileState::Held { .. } | FileState::Suspect { .. }) {
            file.state = FileState::Settled;
        }
        Vec::new()
    }

    fn kept_aside(&mut self, origin: &Name) -> Vec<FileEffect> {
        match std::mem::take(&mut self.file(origin).state) {
            FileState::Replaced { saved } => self.accept(&saved, None, None),
            other => {
                self.file(origin).state = other;
                Vec::new()
            }
        }
    }
}

/// The source of an edit, for the zone's history.
pub(super) fn source(saved: &SavedText) -> EditSource {
    EditSource { note: saved.file.clone(), who: saved.who.clone(), ..EditSource::new(EditOrigin::File) }
}
