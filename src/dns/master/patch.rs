//! Changes a file's text to match another zone, touching only the lines concerned.
//!
//! First a [`Plan`] decides about each entry whose RRset differs. Then a walk over all entries tracks the origin, the
//! owner and the TTL that apply in the *new* text, and states an owner or a TTL wherever an entry would otherwise
//! inherit a wrong one.
//!
//! New records go into the main file. A shared text stays as it is: the main file excludes those of its records that differ.

mod plan;
mod shared;

use std::collections::{BTreeSet, HashSet};

use plan::{Action, Plan};

use super::entry::{Entry, EntryKind, GenerateEntry, RecordEntry};
use super::exclusion::{EXCLUDES, rrset_text};
use super::lexer::line_end;
use super::name_text::name_text;
use super::splice::{RecordLine, TextEdits};
use super::ttl::{MAX_TTL, TtlState};
use super::{Marker, ZoneFile, rdata};
use crate::zone::{Name, Rdata, Record, RecordType, Soa, Zone};

impl ZoneFile {
    /// The texts that must change so that the file has `target` under `marker`. Without a marker, an existing one is
    /// removed. All other lines stay byte for byte, and so does the serial in an included text.
    pub fn patch(&self, target: &Zone, marker: Option<Marker>) -> Vec<(String, Vec<u8>)> {
        self.patch_beside(target, marker, &BTreeSet::new(), &BTreeSet::new())
    }

    /// Like [`ZoneFile::patch`], but the texts in `shared` stay as they are, because other zones include them too. The main
    /// file excludes their records that differ. It drops its replacements of them that the `saved` texts have too.
    pub fn patch_beside(
        &self,
        target: &Zone,
        marker: Option<Marker>,
        shared: &BTreeSet<String>,
        saved: &BTreeSet<String>,
    ) -> Vec<(String, Vec<u8>)> {
        let unqualified = target.is_overlay().then(|| target.without_view());
        let target = unqualified.as_ref().unwrap_or(target);
        let mut plan = Plan::new(self, target, shared);
        plan.drop_duplicates(self, target, saved);
        let same_but_serial = self.zone.soa().is_same_but_serial(target.soa());
        // In most cases only the serial differs. Then no entry after the SOA changes.
        let only_soa = plan.changes.is_empty() && self.exclusions.is_empty() && same_but_serial && !self.soa_repeats;
        let to_soa = only_soa.then(|| self.entries_to_soa());
        let entries = to_soa.as_deref().unwrap_or_else(|| self.entries());
        let mut inlined = HashSet::new();
        // Each failed walk names one more `$INCLUDE` to replace, so the loop ends.
        let mut edits = loop {
            match PatchWalk::new(self, entries, target, &plan, shared).run(&inlined) {
                Ok(edits) => break edits,
                Err(include) => inlined.insert(include),
            };
        };
        set_marker(self, marker, &mut edits[0]);
        let changed = self.sources.iter().zip(edits);
        changed.filter_map(|(source, edits)| Some((source.path.clone(), edits.apply(&source.text)?))).collect()
    }
}

fn set_marker(file: &ZoneFile, marker: Option<Marker>, edits: &mut TextEdits) {
    let text = &file.sources[0].text;
    match (file.marker.clone(), marker) {
        (Some((old, _)), Some(new)) if old == new && old.is_private == new.is_private && !old.has_other_writer(new) => {
        }
        (Some((_, range)), None) => {
            let line_end =
                text[range.end..].iter().position(|&byte| byte == b'\n').map_or(text.len(), |n| range.end + n + 1);
            edits.replace(range.start..line_end, "");
        }
        (old, Some(new)) => {
            let (range, line) = new.placed(text, old.map(|(_, range)| range));
            edits.replace(range, line);
        }
        (None, None) => {}
    }
}

struct PatchWalk<'a> {
    file: &'a ZoneFile,
    entries: &'a [Entry],
    target: &'a Zone,
    plan: &'a Plan,
    /// The texts that other zones include too.
    shared_texts: &'a BTreeSet<String>,
    /// The edits of each text.
    edits: Vec<TextEdits>,
    origin: Name,
    owner: Option<Name>,
    ttl: TtlState,
    /// The origin and the owner to restore after each open `$INCLUDE`.
    outer: Vec<(Name, Option<Name>)>,
    /// Whether an entry of a shared text would inherit another owner or TTL than before.
    is_misread: bool,
    /// The exclusions that the main file needs.
    excluded: BTreeSet<String>,
    /// The excluded records that the zone has in another form.
    moved: Vec<Record>,
    /// The changed RRsets that already have an entry in the new text, which decides their TTL.
    begun: HashSet<(Name, RecordType)>,
}

impl<'a> PatchWalk<'a> {
    fn new(
        file: &'a ZoneFile,
        entries: &'a [Entry],
        target: &'a Zone,
        plan: &'a Plan,
        shared_texts: &'a BTreeSet<String>,
    ) -> PatchWalk<'a> {
        PatchWalk {
            file,
            entries,
            target,
            plan,
            shared_texts,
            edits: file.sources.iter().map(|_| TextEdits::default()).collect(),
            origin: file.zone.origin().clone(),
            owner: None,
            ttl: TtlState::default(),
            outer: Vec::new(),
            is_misread: false,
            excluded: BTreeSet::new(),
            moved: Vec::new(),
            begun: HashSet::new(),
        }
    }

    /// Replaces the `$INCLUDE` entries in `inlined` by their records. Fails with the index of another one that has to be replaced.
    fn run(mut self, inlined: &HashSet<usize>) -> Result<Vec<TextEdits>, usize> {
        // The entries of the outermost shared text, from its `$INCLUDE` to its end.
        let mut shared = 0..0;
        for (index, entry) in self.entries.iter().enumerate() {
            let is_shared = shared.contains(&index);
            match &entry.kind {
                _ if is_shared && inlined.contains(&shared.start) => {}
                EntryKind::Include { end, .. } if inlined.contains(&index) => {
                    shared = index..*end as usize + 1;
                    self.inline(shared.clone());
                }
                EntryKind::OutOfZone { stated_ttl } => stated_ttl.iter().for_each(|&ttl| self.ttl.stated(ttl)),
                EntryKind::Origin(origin) => self.origin = origin.clone(),
                EntryKind::Ttl(ttl) => self.ttl.set_default(*ttl),
                EntryKind::Include { origin, included, end } => {
                    self.outer.push((self.origin.clone(), self.owner.clone()));
                    self.origin = origin.clone();
                    if !is_shared && self.file.sources[*included as usize].is_shared(self.shared_texts) {
                        shared = index..*end as usize + 1;
                    }
                }
                EntryKind::IncludeEnd => {
                    (self.origin, self.owner) = self.outer.pop().expect("every include that ends has begun");
                }
                EntryKind::Excluded(it) if self.plan.restores(&it.owner, it.rtype, &it.rdata) => {
                    self.shared_record(it, Action::Keep)
                }
                EntryKind::Excluded(record) => self.shared_record(record, Action::Remove),
                EntryKind::Record(record) if is_shared => self.shared_record(record, self.action(index, entry, record)),
                EntryKind::Record(record) => self.record(entry, record, &self.action(index, entry, record)),
                EntryKind::Generate(generate) if is_shared || !generate.excluded.is_empty() => {
                    self.shared_generate(generate)
                }
                EntryKind::Generate(generate) => self.generate(entry, generate),
            }
            if std::mem::take(&mut self.is_misread) && is_shared {
                return Err(shared.start);
            }
            if let Some(records) = self.plan.after.get(&index) {
                self.insert_after(entry, records);
            }
        }
        self.append();
        Ok(self.edits)
    }

    /// The action for a record. A new serial is no reason to change an included text: another zone can include it at any time.
    fn action(&self, index: usize, entry: &Entry, record: &RecordEntry) -> Action {
        match record.rtype {
            RecordType::SOA if entry.source > 0 && self.file.zone.soa().is_same_but_serial(self.target.soa()) => {
                Action::Keep
            }
            RecordType::SOA if !self.plan.actions.contains_key(&index) => self.plan.soa_action(self.target, record),
            _ => self.plan.actions.get(&index).cloned().unwrap_or(Action::Keep),
        }
    }

    fn record(&mut self, entry: &Entry, record: &RecordEntry, action: &Action) {
        if matches!(action, Action::Remove) {
            return self.edits[entry.source as usize].replace(entry.range(), "");
        }
        if entry.source == 0 && self.keeps_rrset_excluded(&record.owner, record.rtype) {
            self.excluded.insert(rrset_text(&record.owner, record.rtype));
        }
        let ttl = self.wanted_ttl(record);
        let state_owner = !record.owner_stated && self.owner.as_ref() != Some(&record.owner);
        let minimum = (record.rtype == RecordType::SOA).then_some(self.target.soa().minimum);
        let in_text = if record.ttl_stated { record.ttl } else { self.ttl.implied(minimum) };
        let state_ttl = in_text != ttl;
        if record.ttl_stated || state_ttl {
            self.ttl.stated(ttl);
        }
        self.owner = Some(record.owner.clone());
        if state_owner || state_ttl || !matches!(action, Action::Keep) {
            self.edit(entry, record, action, state_owner, state_ttl.then_some(ttl));
        }
    }

    /// The TTL that an entry should have. In a changed RRset the first entry decides, and the others follow if the TTL
    /// changes.
    fn wanted_ttl(&mut self, record: &RecordEntry) -> u32 {
        if record.rtype == RecordType::SOA {
            // A repeated SOA may have another TTL. It has no effect, so it stays.
            let stays = self.target.soa().ttl == self.file.zone.soa().ttl;
            return if stays { record.ttl } else { self.target.soa().ttl.min(MAX_TTL) };
        }
        self.wanted_ttl_of(&record.owner, record.rtype, record.ttl)
    }

    fn wanted_ttl_of(&mut self, owner: &Name, rtype: RecordType, ttl: u32) -> u32 {
        let key = (owner.clone(), rtype);
        let Some(change) = self.plan.changes.get(&key) else { return ttl };
        let first = self.begun.insert(key);
        if first || change.ttl_differs { change.ttl } else { ttl }
    }

    /// Changes the line of a record, or writes a new one if parentheses prevent that.
    fn edit(&mut self, entry: &Entry, record: &RecordEntry, action: &Action, state_owner: bool, ttl: Option<u32>) {
        let text = &self.file.sources[entry.source as usize].text;
        let edits = &mut self.edits[entry.source as usize];
        let Some(line) = RecordLine::of(text, entry.range(), record.owner_stated) else { return };
        let owner = name_text(record.owner.as_wire(), Some(&self.origin));
        if let Action::Replace(new) = action {
            let mut rdata_text = String::new();
            rdata::write(record.rtype, new.as_wire(), Some(&self.origin), &mut rdata_text);
            let done = match (record.rtype, Soa::from_rdata(0, new.as_wire())) {
                (RecordType::SOA, Some(soa)) if line.rdata.len() == 7 => {
                    edit_soa(&line, text, record, &soa, &self.origin, edits);
                    true
                }
                _ => line.set_rdata(&rdata_text, edits),
            };
            if !done {
                let stated = ttl.or(record.ttl_stated.then_some(record.ttl));
                let owner = (record.owner_stated || state_owner).then_some(owner.as_str());
                let end = if text[entry.range()].ends_with(b"\n") { line_end(text) } else { "" };
                let new = line.alike(owner, stated, &record.rtype.to_string(), &rdata_text);
                edits.replace(entry.range(), format!("{new}{end}"));
                return;
            }
        }
        if state_owner {
            line.set_owner(&owner, edits);
        }
        if let Some(ttl) = ttl {
            line.set_ttl(ttl, edits);
        }
    }

    /// Keeps a `$GENERATE` line, or replaces it by the records that remain.
    fn generate(&mut self, entry: &Entry, generate: &GenerateEntry) {
        let stays = |record: &&(Name, Rdata)| self.plan.keeps(&record.0, generate.rtype, &record.1);
        let kept: Vec<&(Name, Rdata)> = generate.records.iter().filter(stays).collect();
        let wanted: Vec<u32> =
            kept.iter().map(|record| self.wanted_ttl_of(&record.0, generate.rtype, generate.ttl)).collect();
        let before = self.ttl;
        let in_text = if generate.ttl_stated { generate.ttl } else { self.ttl.implied(None) };
        let unchanged = kept.len() == generate.records.len() && generate.repeats.iter().all(|record| stays(&record));
        if unchanged && wanted.iter().all(|&ttl| ttl == in_text) {
            if generate.ttl_stated {
                self.ttl.stated(generate.ttl);
            }
            return;
        }
        self.ttl = before;
        let text = &self.file.sources[entry.source as usize].text;
        let end = line_end(text);
        let mut lines = String::new();
        for ((owner, rdata), ttl) in kept.into_iter().zip(wanted) {
            let new = Record { owner: owner.clone(), rtype: generate.rtype, ttl, rdata: rdata.clone() };
            lines.push_str(&self.line(None, &new));
            lines.push_str(end);
        }
        self.edits[entry.source as usize].replace(entry.range(), lines);
    }

    fn insert_after(&mut self, entry: &Entry, records: &[Record]) {
        let text = &self.file.sources[entry.source as usize].text;
        let style = match &entry.kind {
            EntryKind::Record(record) => RecordLine::of(text, entry.range(), record.owner_stated),
            _ => None,
        };
        let end = line_end(text);
        let at_end = entry.end as usize == text.len();
        let broken = at_end && !self.edits[entry.source as usize].end_with_line(text);
        let mut lines = if broken { end.to_owned() } else { String::new() };
        lines.extend(records.iter().map(|record| self.line(style.as_ref(), record) + end));
        self.edits[entry.source as usize].insert(entry.end as usize, lines);
    }

    /// Removes the exclusions that have ended. Appends the new ones, and the records without a related entry, to the main file.
    fn append(&mut self) {
        for (_, line) in self.file.exclusions.iter().filter(|(text, _)| !self.excluded.remove(*text)) {
            self.edits[0].replace(line.clone(), "");
        }
        if self.plan.at_end.is_empty() && self.excluded.is_empty() && self.moved.is_empty() {
            return;
        }
        let source = &self.file.sources[0];
        let model = self.entries.iter().rev().find_map(|entry| match &entry.kind {
            EntryKind::Record(record)
                if entry.source == 0 && record.owner_stated && record.rtype != RecordType::SOA =>
            {
                RecordLine::of(&source.text, entry.range(), true)
            }
            _ => None,
        });
        let end = line_end(&source.text);
        let mut lines = if self.edits[0].end_with_line(&source.text) { String::new() } else { end.to_owned() };
        lines.extend(self.excluded.iter().flat_map(|record| [EXCLUDES, record.as_str(), end]));
        for record in std::mem::take(&mut self.moved).iter().chain(&self.plan.at_end) {
            lines.push_str(&self.line(model.as_ref(), record));
            lines.push_str(end);
        }
        self.edits[0].insert(source.text.len(), lines);
    }

    /// A line for a new record in the layout of `style`, correct for the origin, owner and TTL that apply here.
    fn line(&mut self, style: Option<&RecordLine<'_>>, record: &Record) -> String {
        let ttl = record.ttl.min(MAX_TTL);
        let state_ttl = self.ttl.implied(None) != ttl || style.is_some_and(|style| style.ttl.is_some());
        if state_ttl {
            self.ttl.stated(ttl);
        }
        let inherits = style.is_some_and(|style| style.owner.is_none()) && self.owner.as_ref() == Some(&record.owner);
        self.owner = Some(record.owner.clone());
        let owner = (!inherits).then(|| name_text(record.owner.as_wire(), Some(&self.origin)));
        let (mut rdata_text, rtype) = (String::new(), record.rtype.to_string());
        rdata::write(record.rtype, record.rdata.as_wire(), Some(&self.origin), &mut rdata_text);
        let ttl = state_ttl.then_some(ttl);
        match style {
            Some(style) => style.alike(owner.as_deref(), ttl, &rtype, &rdata_text),
            None => {
                let ttl = ttl.map_or_else(String::new, |ttl| format!("{ttl} "));
                format!("{} {ttl}IN {rtype} {rdata_text}", owner.unwrap_or_default())
            }
        }
    }
}

/// Replaces the fields of an SOA that differ, and keeps their columns.
fn edit_soa(line: &RecordLine<'_>, text: &[u8], record: &RecordEntry, new: &Soa, origin: &Name, edits: &mut TextEdits) {
    let Some(old) = Soa::from_rdata(0, record.rdata.as_wire()) else { return };
    let names = [(&old.mname, &new.mname), (&old.rname, &new.rname)];
    for (token, (old, new)) in line.rdata.iter().zip(names) {
        if old != new {
            edits.replace_in_column(text, token, &name_text(new.as_wire(), Some(origin)));
        }
    }
    let numbers = |soa: &Soa| [soa.serial, soa.refresh, soa.retry, soa.expire, soa.minimum];
    for ((token, old), new) in line.rdata[2..].iter().zip(numbers(&old)).zip(numbers(new)) {
        if old != new {
            edits.replace_in_column(text, token, &new.to_string());
        }
    }
}

#[cfg(test)]
mod tests;
