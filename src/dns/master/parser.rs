//! Reads the entries of a master file and of the files it includes (RFC 1035 §5.1).

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt::Display;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use super::entry::{Entry, EntryKind, RecordEntry, SourceText};
use super::exclusion::{EXCLUDES, Exclusions, exclusions, record_text, rrset_text};
use super::foreign::foreign_form;
use super::generate::MAX_GENERATED_BYTES;
use super::header::{RecordHeader, header};
use super::lexer::{BOM, Extent, Lexer, Token};
use super::marker::is_marked_private;
use super::rdata::{self, TextError};
use super::stray_text::explained;
use super::ttl::{MAX_TTL, TtlState};
use super::view_comment::misplaced_overlay;
use super::{Diagnostic, Level, Marker, ZoneFile, check};
use crate::zone::{
    Name, NameError, Rdata, RecordType, Soa, ViewName, Zone, ZoneBuilder, is_wire_at_or_below, serial_gt,
};

/// The number of errors after which reading stops, and the most warnings that are kept. It is enough to repair a file,
/// and limits the work for binary data.
const MAX_REPORTED: usize = 1000;

/// After how many records to ask whether to go on. They take about a millisecond.
const ASK_AFTER: usize = 1024;

/// The state of reading one zone.
pub(super) struct Parser<'i> {
    /// The zone's apex.
    pub(super) origin: Name,
    /// The view, if the text is an overlay. It needs neither SOA nor NS records then.
    pub(super) view: Option<ViewName>,
    pub(super) include: &'i mut dyn FnMut(&str) -> Result<Vec<u8>, String>,
    /// Whether to go on after this many records. See [`ZoneFile::parse_while`].
    pub(super) goes_on: &'i dyn Fn(usize) -> bool,
    /// The number of records and directives that were read, repeated ones included.
    read: usize,
    /// Whether reading was stopped before the end.
    is_stopped: bool,
    pub(super) sources: Vec<SourceText>,
    /// The texts being read, the innermost last.
    pub(super) open: Vec<u32>,
    /// All entries, if they are wanted. For a large file they take far more memory than the zone.
    pub(super) entries: Option<Vec<Entry>>,
    /// The entries of the main file that cover several lines.
    long_entries: Vec<Range<usize>>,
    /// The end of the last entry in the main file that is a directive or the SOA, or covers several lines.
    pub(super) plain_from: usize,
    /// Whether a carriage return without a line feed has ended a line.
    has_bare_return: bool,
    pub(super) ttl: TtlState,
    /// The number of records created by `$GENERATE`.
    pub(super) generated: usize,
    /// The length of their text, and its limit.
    pub(super) generated_bytes: usize,
    pub(super) max_generated_bytes: usize,
    /// Whether an owner that is too long counts as outside the zone, and not as an error.
    pub(super) skips_long_owners: bool,
    /// The number of bytes that `$INCLUDE`s have read.
    pub(super) included: usize,
    pub(super) records: ZoneBuilder,
    pub(super) soa: Option<Soa>,
    /// The owner of an SOA that is outside the zone, so the text is probably that of another one.
    pub(super) other_apex: Option<Name>,
    /// The records of included texts that are left out, once one of those texts is read.
    exclusions: Option<Exclusions>,
    /// Those of them that an included text has.
    excluded: HashSet<String>,
    /// Whether the SOA is in an included text.
    is_soa_included: bool,
    /// Whether the SOA appears more than once.
    soa_repeats: bool,
    /// Whether to read only up to the SOA.
    only_to_soa: bool,
    /// The data of the current record. Its memory is reused.
    rdata: Vec<u8>,
    pub(super) diagnostics: Vec<Diagnostic>,
    pub(super) errors: usize,
    warnings: usize,
}

/// The state of reading one text.
pub(super) struct ReadState {
    pub(super) source: u32,
    pub(super) text: Arc<[u8]>,
    pub(super) origin: Name,
    pub(super) owner: StatedOwner,
}

/// The owner for entries that do not state one.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum StatedOwner {
    /// No entry has stated an owner.
    None,
    /// The last stated owner was invalid and was reported.
    Unusable,
    /// The last stated owner, in wire form.
    Known(Vec<u8>),
}

impl<'i> Parser<'i> {
    pub(super) fn new(origin: Name, include: &'i mut dyn FnMut(&str) -> Result<Vec<u8>, String>) -> Parser<'i> {
        Parser {
            origin: origin.without_view(),
            view: origin.view(),
            include,
            goes_on: &|_| true,
            read: 0,
            is_stopped: false,
            sources: Vec::new(),
            open: Vec::new(),
            entries: None,
            long_entries: Vec::new(),
            plain_from: 0,
            has_bare_return: false,
            ttl: TtlState::default(),
            generated: 0,
            generated_bytes: 0,
            max_generated_bytes: MAX_GENERATED_BYTES,
            skips_long_owners: false,
            included: 0,
            records: ZoneBuilder::default(),
            soa: None,
            other_apex: None,
            exclusions: None,
            excluded: HashSet::new(),
            is_soa_included: false,
            soa_repeats: false,
            only_to_soa: false,
            rdata: Vec::new(),
            diagnostics: Vec::new(),
            errors: 0,
            warnings: 0,
        }
    }

    /// `None` if reading was stopped.
    pub(super) fn run(mut self, path: &str, text: Arc<[u8]>) -> Option<Result<ZoneFile, Vec<Diagnostic>>> {
        if text.starts_with(BOM) {
            let message = "the file starts with a byte order mark, which other servers refuse".to_owned();
            self.keep(Diagnostic::new(path, &text, (0, 1), 0, Level::Warning, message));
        }
        self.read(path, text);
        if self.is_stopped {
            return None;
        }
        let mut public = self.sources.iter().filter(|_| self.view.is_none());
        if let Some(refusal) = public.find_map(|source| misplaced_overlay(&source.path, &source.text)) {
            return Some(Err(vec![refusal]));
        }
        let soa = self.soa.clone().unwrap_or_else(Soa::inherited);
        let mut zone = std::mem::take(&mut self.records).finish(self.origin.clone(), soa);
        zone.is_marked_private = is_marked_private(&self.sources[0].text);
        // The serial in an included text is never written, so the marker has the zone's.
        if self.is_soa_included
            && !zone.is_signed()
            && let Some((Marker { serial, .. }, _)) = Marker::find(&self.sources[0].text)
            && serial_gt(serial, zone.soa().serial)
        {
            zone.set_soa(Soa { serial, ..zone.soa().clone() }, serial.into());
        }
        // The checks read the text again to locate their findings, with the default limit.
        if self.generated_bytes <= self.max_generated_bytes {
            check::check(&mut self, &zone);
        }
        let diagnostics = self.sorted();
        if self.soa.is_none() && self.view.is_none() || self.errors > 0 {
            let text = &self.sources[0].text;
            // One cause explains all other errors.
            return Some(Err(match foreign_form(text) {
                Some(why) => vec![Diagnostic::new(path, text, (0, 1), 0, Level::Error, why)],
                None => diagnostics,
            }));
        }
        let overlay = self.view.as_ref().map(|view| zone.in_view(view)).transpose().map_err(|name| {
            let message = format!("{name} is too long for this view; with the view's name, it may have 255 bytes");
            vec![Diagnostic::new(path, &self.sources[0].text, (0, 1), 0, Level::Error, message)]
        });
        Some(overlay.map(|overlay| ZoneFile { overlay: overlay.map(Box::new), ..self.finish(zone, diagnostics) }))
    }

    /// The file with its texts, its zone and the warnings.
    pub(super) fn finish(self, zone: Zone, warnings: Vec<Diagnostic>) -> ZoneFile {
        let plain_from = (warnings.is_empty() && self.is_plain()).then_some(self.plain_from);
        // A comment inside an entry belongs to the entry and cannot be the marker.
        let inside = |at: usize| self.long_entries.iter().any(|range| range.contains(&at));
        let marker = Marker::find(&self.sources[0].text).filter(|(_, range)| !inside(range.start));
        let exclusions = self
            .exclusions
            .or_else(|| (self.sources.len() > 1).then(|| exclusions(&self.sources[0].text)))
            .unwrap_or_default();
        let unused_exclusions = exclusions.keys().filter(|text| !self.excluded.contains(*text)).cloned().collect();
        ZoneFile {
            sources: self.sources,
            entries: OnceLock::new(),
            zone,
            overlay: None,
            warnings,
            marker,
            soa_repeats: self.soa_repeats,
            plain_from,
            exclusions,
            unused_exclusions,
        }
    }

    /// Whether every line after [`Parser::plain_from`] is one record, and its meaning depends on no other line except
    /// for the owner.
    pub(super) fn is_plain(&self) -> bool {
        self.sources.len() == 1
            && self.view.is_none()
            && self.generated == 0
            && !self.soa_repeats
            && !self.has_bare_return
            && self.ttl.in_force().is_some()
    }

    fn read(&mut self, path: &str, text: Arc<[u8]>) {
        if !self.only_to_soa {
            // Most records take one line, and their wire form is rarely longer than the line.
            self.records.reserve(memchr::memchr_iter(b'\n', &text).count(), text.len());
        }
        self.sources.push(SourceText { path: path.to_owned(), text, uses: 1 });
        self.read_source(0, self.origin.clone(), StatedOwner::None);
    }

    /// The entries of texts that were read before. `only_to_soa` omits those after the SOA.
    pub(super) fn entries_of(sources: &[SourceText], origin: &Name, only_to_soa: bool) -> Vec<Entry> {
        let mut include = |path: &str| known_text(sources, path);
        let mut parser = Parser::new(origin.clone(), &mut include);
        parser.entries = Some(Vec::new());
        parser.only_to_soa = only_to_soa;
        parser.read(&sources[0].path, Arc::clone(&sources[0].text));
        parser.entries.unwrap_or_default()
    }

    /// The records of texts that were read before, with others in the place of some included ones. Errors are ignored.
    pub(super) fn zone_of(sources: &[SourceText], origin: &Name, others: &BTreeMap<&str, Vec<u8>>) -> Zone {
        let mut include = |path: &str| others.get(path).cloned().map_or_else(|| known_text(sources, path), Ok);
        let mut parser = Parser::new(origin.clone(), &mut include);
        parser.read(&sources[0].path, Arc::clone(&sources[0].text));
        parser.records.finish(parser.origin, parser.soa.unwrap_or_else(Soa::inherited))
    }

    pub(super) fn read_source(&mut self, source: u32, origin: Name, owner: StatedOwner) {
        let text = Arc::clone(&self.sources[source as usize].text);
        let mut place = ReadState { source, text: Arc::clone(&text), origin, owner };
        self.open.push(source);
        self.read_entries(&mut place, Lexer::new(&text));
        self.open.pop();
    }

    /// Counts one more record. Returns whether to go on.
    pub(super) fn count(&mut self) -> bool {
        self.read += 1;
        if self.read.is_multiple_of(ASK_AFTER) && !(self.goes_on)(self.read) {
            self.is_stopped = true;
        }
        !self.is_stopped
    }

    /// Reads the entries of one text.
    pub(super) fn read_entries(&mut self, place: &mut ReadState, mut lexer: Lexer<'_>) {
        let text = Arc::clone(&place.text);
        let mut tokens = Vec::new();
        while let Some(entry) = lexer.next_entry(&mut tokens) {
            match entry {
                Ok(extent) => self.entry(place, extent, &tokens),
                Err(error) => {
                    let line_start = text[..error.at].iter().rposition(|&byte| byte == b'\n').map_or(0, |n| n + 1);
                    self.report(place, (line_start, error.line), error.at, Level::Error, error.message.to_owned());
                }
            }
            if self.errors >= MAX_REPORTED || (self.only_to_soa && self.soa.is_some()) || !self.count() {
                break;
            }
        }
        self.has_bare_return |= lexer.has_bare_return;
        if let Some((at, line)) = lexer.hidden {
            let line_start = text[..at].iter().rposition(|&byte| byte == b'\n').map_or(0, |n| n + 1);
            let message =
                "a carriage return before this, without a line feed: it belongs to the comment and is not read";
            self.report(place, (line_start, line), at, Level::Warning, message.to_owned());
        }
    }

    fn entry(&mut self, place: &mut ReadState, extent: Extent, tokens: &[Token<'_>]) {
        let first = &tokens[0];
        let result = if !extent.indented && !first.quoted && first.text.starts_with(b"$") {
            self.plain_from = extent.end;
            self.directive(place, extent, tokens)
        } else {
            self.record(place, extent, tokens)
        };
        if let Err(error) = result {
            let error = explained(error, tokens);
            let at = error.at.unwrap_or(first.at);
            self.report(place, (extent.start, extent.line), at, Level::Error, error.message.into_owned());
        }
    }

    fn record(&mut self, place: &mut ReadState, extent: Extent, tokens: &[Token<'_>]) -> Result<(), TextError> {
        let rest = if extent.indented { tokens } else { &tokens[1..] };
        if !extent.indented {
            let before = place.text[..tokens[0].at].last();
            if tokens[0].at > extent.start && before.is_some_and(|byte| !b"\r\n".contains(byte)) {
                return Err(TextError::new("the owner must be at the start of its line, before any parenthesis"));
            }
            let mut owner = match std::mem::replace(&mut place.owner, StatedOwner::Unusable) {
                StatedOwner::Known(before) => before,
                StatedOwner::None | StatedOwner::Unusable => Vec::new(),
            };
            if let Err(error) = read_owner(&tokens[0], &place.origin, &mut owner) {
                if !self.skips_long_owners
                    || Name::parse(tokens[0].text, Some(&place.origin)) != Err(NameError::NameTooLong)
                {
                    return Err(error);
                }
                self.report_out_of_zone(place, (extent.start, extent.line), tokens[0].at, &error.message);
                return Ok(());
            }
            place.owner = StatedOwner::Known(owner);
        }
        let mut rdata = std::mem::take(&mut self.rdata);
        let result = self.record_of_owner(place, extent, tokens, rest, &mut rdata);
        self.rdata = rdata;
        result
    }

    /// Reads the rest of a record after its owner.
    fn record_of_owner(
        &mut self,
        place: &ReadState,
        extent: Extent,
        tokens: &[Token<'_>],
        rest: &[Token<'_>],
        rdata: &mut Vec<u8>,
    ) -> Result<(), TextError> {
        let owner = match &place.owner {
            StatedOwner::Known(owner) => &owner[..],
            StatedOwner::Unusable => return Ok(()),
            StatedOwner::None => return Err(TextError::new("the first record of a file must state its owner")),
        };
        let in_zone = is_wire_at_or_below(owner, self.origin.as_wire());
        if !in_zone && !extent.indented {
            let owner = Name::from_valid_wire(owner);
            self.report_out_of_zone(place, (extent.start, extent.line), tokens[0].at, &owner);
        }
        let header = header(rest, tokens)?;
        let rtype = header.rtype;
        rdata::read_into(rtype, &rest[header.used..], &place.origin, rdata)
            .map_err(|error| error.or_at(rest.get(header.used).or(tokens.last()).map_or(extent.start, |t| t.at)))?;
        if let (RecordType::TXT | RecordType::SPF | RecordType::CAA, Some(last)) = (rtype, tokens.last())
            && !last.quoted
            && place.text.get(last.end()) == Some(&b';')
            && !check::ends_in_comment(rdata)
        {
            let message = "the text ends at the semicolon, which begins a comment; put the whole text in quotes";
            self.report(place, (extent.start, extent.line), last.at, Level::Warning, message.to_owned());
        }
        if matches!(rtype, RecordType::TXT | RecordType::SPF)
            && !rdata.is_ascii()
            && let Some(token) = tokens.iter().find(|token| std::str::from_utf8(token.text).is_err())
        {
            let message =
                "the text has letters that are not in UTF-8, in which programs expect them; save the file as UTF-8";
            self.report(place, (extent.start, extent.line), token.at, Level::Warning, message.to_owned());
        }
        if !in_zone {
            if rtype == RecordType::SOA {
                self.other_apex.get_or_insert_with(|| Name::from_valid_wire(owner));
            }
            let stated_ttl = header.ttl.map(|ttl| self.legal_ttl(ttl, place, extent, tokens[0].at));
            stated_ttl.iter().for_each(|&ttl| self.ttl.stated(ttl));
            self.push(place, extent, || EntryKind::OutOfZone { stated_ttl });
            return Ok(());
        }
        let soa = (rtype == RecordType::SOA).then(|| Soa::from_rdata(0, rdata)).flatten();
        let at = rest[header.used - 1].at;
        let ttl = self.ttl_of(&header, soa.as_ref(), place, extent, at);
        let is_excluded = self.excludes(place, extent, owner, rtype, rdata);
        let repeats = match soa {
            _ if is_excluded => None,
            Some(soa) => {
                (self.plain_from, self.is_soa_included) = (extent.end, place.source > 0);
                let again = self.add_soa(owner, Soa { ttl, ..soa }).map_err(|error| error.or_at(at))?;
                again.then(|| Rdata::new(&rdata[..]))
            }
            None => self.add(place, (extent.start, extent.line), at, owner, (rtype, ttl), rdata),
        };
        let (owner_stated, ttl_stated) = (!extent.indented, header.ttl.is_some());
        self.push(place, extent, || {
            let (owner, rdata) = (Name::from_valid_wire(owner), Rdata::new(&rdata[..]));
            let record = RecordEntry { owner, rtype, ttl, rdata, owner_stated, ttl_stated, repeats };
            if is_excluded { EntryKind::Excluded(record) } else { EntryKind::Record(record) }
        });
        Ok(())
    }

    /// Whether the main file excludes this record of an included text. That is a warning.
    pub(super) fn excludes(
        &mut self,
        place: &ReadState,
        extent: Extent,
        owner: &[u8],
        rtype: RecordType,
        rdata: &[u8],
    ) -> bool {
        if place.source == 0 {
            return false;
        }
        let excluded = self.exclusions.get_or_insert_with(|| exclusions(&self.sources[0].text));
        let owner = (!excluded.is_empty()).then(|| Name::from_valid_wire(owner));
        let mut texts = owner.iter().flat_map(|owner| [record_text(owner, rtype, rdata), rrset_text(owner, rtype)]);
        let Some(text) = texts.find(|text| excluded.contains_key(text)) else { return false };
        let message = format!(
            "the zone differs from this shared file; to use this record again, delete the line `{EXCLUDES}{text}` from {}",
            self.sources[0].path
        );
        let reported = self.diagnostics.len();
        self.report(place, (extent.start, extent.line), extent.start, Level::Warning, message);
        self.diagnostics[reported..].iter_mut().for_each(|warning| warning.is_exclusion = true);
        self.excluded.insert(text);
        true
    }

    /// The stated or implied TTL of a record. `at` is the position for diagnostics.
    pub(super) fn ttl_of(
        &mut self,
        header: &RecordHeader,
        soa: Option<&Soa>,
        place: &ReadState,
        extent: Extent,
        at: usize,
    ) -> u32 {
        let entry = (extent.start, extent.line);
        if let Some(ttl) = header.ttl {
            let ttl = self.legal_ttl(ttl, place, extent, at);
            self.ttl.stated(ttl);
            return ttl;
        }
        let was_known = self.ttl.is_known();
        let implied = self.ttl.implied(soa.map(|soa| soa.minimum));
        if !was_known {
            let source = if soa.is_some() { ", the minimum of the SOA," } else { "" };
            let message = format!("no TTL is stated; {implied}{source} is used. Put a $TTL line first");
            self.report(place, entry, at, Level::Warning, message);
        }
        implied
    }

    /// Treats a TTL with the highest bit set as zero (RFC 2181 §8), and reports it at `at`.
    pub(super) fn legal_ttl(&mut self, ttl: u32, place: &ReadState, extent: Extent, at: usize) -> u32 {
        if ttl <= MAX_TTL {
            return ttl;
        }
        let message = format!("a TTL is at most {MAX_TTL} seconds; a larger one counts as 0 (RFC 2181 section 8)");
        self.report(place, (extent.start, extent.line), at, Level::Warning, message);
        0
    }

    /// Adds the SOA. Returns whether it is repeated.
    fn add_soa(&mut self, owner: &[u8], soa: Soa) -> Result<bool, TextError> {
        if *owner != *self.origin.as_wire() {
            let owner = Name::from_valid_wire(owner);
            let is_doubled = owner.is_at_or_below(&self.origin);
            let advice = if is_doubled {
                ": begin its line with @, and end whole names, also in `$ORIGIN`, with a dot"
            } else {
                ""
            };
            let message = format!("the SOA is at {owner}, not at the zone's apex {}{advice}", self.origin);
            return Err(TextError::new(message));
        }
        match &self.soa {
            Some(known) if known.to_rdata() == soa.to_rdata() => {
                self.soa_repeats = true;
                Ok(true)
            }
            Some(_) => Err(TextError::new("a second SOA; a zone has one")),
            None => {
                self.soa = Some(soa);
                Ok(false)
            }
        }
    }

    /// Adds a record, or returns the data of the record that it repeats. `entry` is the start of its entry, `at` the
    /// position for diagnostics.
    pub(super) fn add(
        &mut self,
        place: &ReadState,
        entry: (usize, u32),
        at: usize,
        owner: &[u8],
        (rtype, ttl): (RecordType, u32),
        rdata: &[u8],
    ) -> Option<Rdata> {
        let added = self.records.add(owner, rtype, ttl, rdata);
        let (prior, known) = (added.ttl, added.repeats.map(Rdata::new));
        if known.is_some() {
            let owner = Name::from_valid_wire(owner);
            self.report(place, entry, at, Level::Warning, format!("{owner} {rtype} appears here a second time"));
        }
        // Signatures have the TTLs of the records that they sign, so the TTLs of RRSIGs may differ (RFC 4034 §3).
        if prior != ttl && rtype != RecordType::RRSIG {
            let message = format!("the TTL {ttl} differs from the {prior} of the records before it; {prior} is used");
            self.report(place, entry, at, Level::Warning, message);
        }
        known
    }

    /// Notes an entry, with its content if that is wanted.
    pub(super) fn push(&mut self, place: &ReadState, extent: Extent, kind: impl FnOnce() -> EntryKind) {
        if place.source == 0 && place.text[extent.start..extent.end].trim_ascii_end().contains(&b'\n') {
            self.long_entries.push(extent.start..extent.end);
            self.plain_from = extent.end;
        }
        if let Some(entries) = &mut self.entries {
            let (start, end) = (extent.start as u32, extent.end as u32);
            entries.push(Entry { source: place.source, start, end, line: extent.line, kind: kind() });
        }
    }

    pub(super) fn report(&mut self, place: &ReadState, entry: (usize, u32), at: usize, level: Level, message: String) {
        let path = &self.sources[place.source as usize].path;
        let known = if level == Level::Error { self.errors } else { self.warnings };
        if known < MAX_REPORTED {
            self.keep(Diagnostic::new(path, &place.text, entry, at, level, message));
        }
    }

    /// Warns that a record is skipped because its owner is not in the zone.
    pub(super) fn report_out_of_zone(
        &mut self,
        place: &ReadState,
        entry: (usize, u32),
        at: usize,
        owner: &dyn Display,
    ) {
        if self.warnings < MAX_REPORTED {
            let path = &self.sources[place.source as usize].path;
            let message = format!("{owner} is not in the zone {} and is left out", self.origin);
            let warning = Diagnostic::new(path, &place.text, entry, at, Level::Warning, message);
            self.keep(Diagnostic { is_out_of_zone: true, ..warning });
        }
    }

    /// Adds a diagnostic and counts it.
    pub(super) fn keep(&mut self, diagnostic: Diagnostic) {
        let count = if diagnostic.level == Level::Error { &mut self.errors } else { &mut self.warnings };
        *count += 1;
        self.diagnostics.push(diagnostic);
    }

    /// The diagnostics in the order of the text, with the main file first.
    fn sorted(&mut self) -> Vec<Diagnostic> {
        let order: HashMap<&str, usize> =
            self.sources.iter().enumerate().map(|(index, source)| (source.path.as_str(), index)).collect();
        let mut sorted = std::mem::take(&mut self.diagnostics);
        sorted.sort_by_key(|found| (order.get(found.path.as_str()).copied(), found.line, found.column));
        sorted
    }
}

fn known_text(sources: &[SourceText], path: &str) -> Result<Vec<u8>, String> {
    let known = sources.iter().find(|source| source.path == path);
    known.map(|source| source.text.to_vec()).ok_or_else(|| "it could not be read before".to_owned())
}

/// Writes an owner in lower-cased wire form into `wire`, completed by the origin.
pub(super) fn read_owner(token: &Token<'_>, origin: &Name, wire: &mut Vec<u8>) -> Result<(), TextError> {
    wire.clear();
    let result = Name::parse_onto(token.text, Some(origin.as_wire()), wire);
    result.map_err(|error| TextError::new(error.to_string()).or_at(token.at))?;
    // Length bytes are below 64, so they do not change.
    wire.make_ascii_lowercase();
    Ok(())
}

/// A name completed by the origin.
pub(super) fn name(token: &Token<'_>, origin: &Name) -> Result<Name, TextError> {
    let result = Name::parse(token.text, Some(origin));
    result.map_err(|error| TextError::new(error.to_string()).or_at(token.at))
}
