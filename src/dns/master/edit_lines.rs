//! Edits written as lines: records as in a master file, to be added, replaced or deleted.
//!
//! A line has an owner, and TTL, class, type and rdata as far as they are needed. A deletion may be for a record, an
//! RRset (no rdata) or all records of an owner (no type). In a batch, each line begins with its action:
//!
//! ```text
//! add     www 300 A 192.0.2.7
//! replace mail A 192.0.2.25
//! delete  old
//! ```

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::header::{RecordHeader, header};
use super::lexer::{Extent, Lexer, Token};
use super::parser::name;
use super::rdata::{self, TextError};
use super::stray_text::explained;
use super::view_comment::misplaced_overlay;
use super::{Diagnostic, Level, MAX_TTL, parse_ttl};
use crate::zone::rdata::{Field, shape};
use crate::zone::{Change, Name, Rdata, Record, RecordKey, RecordType, Soa, ViewName, receivable};

/// The number of errors after which reading stops.
const MAX_REPORTED: usize = 100;

/// The most bytes of one string in a record (RFC 1035 §3.3).
const MAX_STRING: usize = 255;

/// The action for the records of a line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verb {
    /// Add the record to its RRset.
    Add,
    /// Replace the RRset by the records of all its lines.
    Replace,
    /// Delete a record, an RRset or all records of an owner.
    Delete,
}

/// An edit in lines.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct EditLines {
    /// The changes in order.
    pub changes: Vec<Change>,
    /// The serial, if the SOA is replaced.
    pub serial: Option<u32>,
    /// The RRsets that `replace` states as a whole.
    pub replaced: BTreeSet<(Name, RecordType)>,
}

impl EditLines {
    /// Reads the lines of an edit of the zone `origin`. Without a `verb`, each line begins with its own. `path` names
    /// the text in diagnostics, and `ttl` is for records without a TTL. All errors are returned at once.
    pub fn parse(
        path: &str,
        text: &[u8],
        origin: &Name,
        verb: Option<Verb>,
        ttl: Option<u32>,
    ) -> Result<EditLines, Vec<Diagnostic>> {
        let (view, origin) = (origin.view(), &origin.without_view());
        if let Some(refusal) = misplaced_overlay(path, text).filter(|_| view.is_none() && verb != Some(Verb::Delete)) {
            return Err(vec![refusal]);
        }
        let mut reader = EditLineReader {
            view,
            zone: origin,
            origin: origin.clone(),
            verb,
            ttl,
            owner: None,
            edit: EditLines::default(),
        };
        let (mut lexer, mut tokens, mut found) = (Lexer::new(text), Vec::new(), Vec::new());
        while let Some(entry) = lexer.next_entry(&mut tokens) {
            let failed = match entry {
                Err(error) => {
                    let start = text[..error.at].iter().rposition(|&byte| byte == b'\n').map_or(0, |n| n + 1);
                    Some((start, error.line, error.at, error.message.into()))
                }
                Ok(extent) => reader
                    .line(extent, &tokens)
                    .map_err(|error| explained(error, &tokens))
                    .err()
                    .map(|error| (extent.start, extent.line, error.at.unwrap_or(tokens[0].at), error.message)),
            };
            if let Some((start, line, at, message)) = failed {
                found.push(Diagnostic::new(path, text, (start, line), at, Level::Error, message.into_owned()));
            }
            if found.len() >= MAX_REPORTED {
                break;
            }
        }
        if found.is_empty() { Ok(reader.edit) } else { Err(found) }
    }
}

struct EditLineReader<'z> {
    zone: &'z Name,
    /// The view that qualifies the owners.
    view: Option<ViewName>,
    /// The origin for relative names.
    origin: Name,
    verb: Option<Verb>,
    ttl: Option<u32>,
    /// The last stated owner, for lines that begin with a blank.
    owner: Option<Name>,
    edit: EditLines,
}

impl EditLineReader<'_> {
    fn line(&mut self, extent: Extent, tokens: &[Token<'_>]) -> Result<(), TextError> {
        if !tokens[0].quoted && tokens[0].text.starts_with(b"$") {
            return self.directive(tokens);
        }
        let no_verb = || TextError::new("a line of a batch begins with add, set or remove").or_at(tokens[0].at);
        let (verb, rest) = match self.verb {
            Some(verb) => (verb, tokens),
            None => (Verb::of_word(tokens[0].text).ok_or_else(no_verb)?, &tokens[1..]),
        };
        let (owner, rest) = match (rest.split_first(), &self.owner) {
            (_, Some(owner)) if extent.indented && self.verb.is_some() => (owner.clone(), rest),
            (Some((first, rest)), _) => (self.in_zone(first)?, rest),
            (None, _) => return Err(TextError::new("the owner is missing").or_at(tokens[0].end())),
        };
        self.owner = Some(owner.clone());
        if verb == Verb::Delete && rest.is_empty() {
            self.edit.changes.push(Change::RemoveOwner { owner });
            return Ok(());
        }
        let header = header(rest, tokens)?;
        let type_at = rest[header.used - 1].at;
        let data = &rest[header.used..];
        let change = match (verb, header.rtype) {
            (Verb::Replace, RecordType::SOA) if !data.is_empty() => {
                self.soa(&owner, &header, data).map_err(|error| error.or_at(type_at))?
            }
            (Verb::Delete, RecordType::SOA) if self.view.is_some() && owner.without_view() == *self.zone => {
                Change::Soa(Soa::inherited())
            }
            (_, RecordType::SOA) => {
                let message = "a zone has one SOA: `replace` changes its fields, nothing adds or deletes it";
                return Err(TextError::new(message).or_at(type_at));
            }
            (Verb::Delete, rtype) if data.is_empty() => Change::RemoveRrset { owner, rtype },
            (Verb::Delete, rtype) => Change::Remove(self.record(owner, rtype, data, type_at)?),
            (Verb::Add | Verb::Replace, rtype) => {
                let key = self.record(owner, rtype, data, type_at)?;
                if let Some(why) = receivable::refusal(rtype, key.rdata.as_wire()) {
                    let message = format!("{why}; some secondaries refuse a zone with it");
                    return Err(TextError::new(message).or_at(data[0].at));
                }
                if verb == Verb::Replace && self.edit.replaced.insert((key.owner.clone(), rtype)) {
                    self.edit.changes.push(Change::RemoveRrset { owner: key.owner.clone(), rtype });
                }
                match self.stated(&header, type_at)? {
                    Some(ttl) => Change::Add(Record { owner: key.owner, rtype, ttl, rdata: key.rdata }),
                    None => Change::AddDefault(key),
                }
            }
        };
        self.edit.changes.push(change);
        Ok(())
    }

    fn directive(&mut self, tokens: &[Token<'_>]) -> Result<(), TextError> {
        match (tokens[0].text.to_ascii_uppercase().as_slice(), &tokens[1..]) {
            (b"$ORIGIN", [value]) => self.origin = name(value, &self.origin)?,
            (b"$TTL", [value]) => {
                let ttl = parse_ttl(value.text).filter(|ttl| *ttl <= MAX_TTL);
                let wrong = || TextError::new("a TTL is a number of seconds, or like 1h30m").or_at(value.at);
                self.ttl = Some(ttl.ok_or_else(wrong)?);
            }
            _ => return Err(TextError::new("an edit takes $ORIGIN NAME and $TTL TIME, and no other directive")),
        }
        Ok(())
    }

    /// Whether a word without a final dot is a whole name of the zone. Users write `www.example.org` in an edit of the
    /// zone example.org, and never mean www.example.org.example.org.
    fn is_absolute(&self, token: &Token<'_>) -> bool {
        let is_below = |name: Name| !self.zone.is_root() && name.is_at_or_below(self.zone);
        !token.text.ends_with(b".") && Name::parse(token.text, Some(&Name::root())).is_ok_and(is_below)
    }

    fn in_zone(&self, token: &Token<'_>) -> Result<Name, TextError> {
        let qualified = name(token, &Name::root()).ok().filter(|name| self.view.is_some() && name.view() == self.view);
        let origin = if self.is_absolute(token) { &Name::root() } else { &self.origin };
        let owner = qualified.map_or_else(|| name(token, origin), |name| Ok(name.without_view()))?;
        if !owner.is_at_or_below(self.zone) {
            return Err(TextError::new(format!("{owner} is not in the zone {}", self.zone)).or_at(token.at));
        }
        owner
            .in_view(self.view.as_ref())
            .map_err(|error| TextError::new(format!("with its view, a {error}")).or_at(token.at))
    }

    fn record(&self, owner: Name, rtype: RecordType, data: &[Token<'_>], at: usize) -> Result<RecordKey, TextError> {
        if data.is_empty() && rtype == RecordType::HIDE {
            return match owner.has_view() {
                true => Ok(RecordKey { owner, rtype, rdata: Rdata::new([]) }),
                false => Err(TextError::new("HIDE has no effect outside a view").or_at(at)),
            };
        }
        if data.is_empty() {
            return Err(TextError::new(format!("the data of the {rtype} record is missing")).or_at(at));
        }
        // All names in the data are relative to the same origin.
        let is_name = |field: &Field| matches!(field, Field::Name | Field::CompressibleName);
        let mut names = data.iter().zip(shape(rtype)).filter(|(_, field)| is_name(field)).map(|(token, _)| token);
        let origin = if names.any(|name| self.is_absolute(name)) { &Name::root() } else { &self.origin };
        let takes_strings = shape(rtype).contains(&Field::CharStrings);
        let data = if takes_strings { Cow::Owned(short_strings(data)) } else { Cow::Borrowed(data) };
        let rdata = rdata::read(rtype, &data, origin).map_err(|error| error.or_at(data[0].at))?;
        Ok(RecordKey { owner, rtype, rdata })
    }

    fn stated(&self, header: &RecordHeader, at: usize) -> Result<Option<u32>, TextError> {
        if header.ttl.is_some_and(|ttl| ttl > MAX_TTL) {
            return Err(TextError::new(format!("a TTL is at most {MAX_TTL} seconds")).or_at(at));
        }
        Ok(header.ttl.or(self.ttl))
    }

    /// The whole SOA is replaced. Its serial counts if it is newer than the zone's, as in a zone file.
    fn soa(&mut self, owner: &Name, header: &RecordHeader, data: &[Token<'_>]) -> Result<Change, TextError> {
        if owner.without_view() != *self.zone {
            let message = format!("the SOA is at {owner}, not at the zone's apex {}", self.zone);
            return Err(TextError::new(message));
        }
        let Some(ttl) = self.stated(header, data.first().map_or(0, |first| first.at))? else {
            return Err(TextError::new("state the TTL of the SOA; it is the one that new records get"));
        };
        let rdata = rdata::read(RecordType::SOA, data, &self.origin)?;
        let soa = Soa::from_rdata(ttl, rdata.as_wire()).ok_or_else(|| TextError::new("malformed SOA data"))?;
        self.edit.serial = Some(soa.serial);
        Ok(Change::Soa(soa))
    }
}

/// Cuts long strings into parts that fit into a record. Programs join them again, so keys for DKIM are copied whole (RFC 6376
/// §3.6.2.2). In a zone file such a string is an error, because other servers refuse the file.
fn short_strings<'t>(data: &[Token<'t>]) -> Vec<Token<'t>> {
    let mut parts = Vec::with_capacity(data.len());
    for token in data {
        let (mut start, mut at, mut bytes) = (0, 0, 0);
        while at < token.text.len() {
            if bytes == MAX_STRING {
                parts.push(Token { text: &token.text[start..at], ..*token });
                (start, bytes) = (at, 0);
            }
            at += match &token.text[at..] {
                [b'\\', b'0'..=b'9', ..] => 4,
                [b'\\', ..] => 2,
                _ => 1,
            };
            at = at.min(token.text.len());
            bytes += 1;
        }
        parts.push(Token { text: &token.text[start..], ..*token });
    }
    parts
}

impl Verb {
    /// The verb that this word stands for at the start of a line.
    pub fn of_word(word: &[u8]) -> Option<Verb> {
        match word.to_ascii_lowercase().as_slice() {
            b"add" => Some(Verb::Add),
            b"set" | b"replace" => Some(Verb::Replace),
            b"remove" | b"delete" | b"del" => Some(Verb::Delete),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn parse(text: &str, verb: Option<Verb>) -> Result<EditLines, Vec<Diagnostic>> {
        EditLines::parse("-", text.as_bytes(), &"corp.example.".parse().expect("a name"), verb, None)
    }

    fn steps(text: &str, verb: Option<Verb>) -> Vec<String> {
        let edit = parse(text, verb).unwrap_or_else(|found| panic!("{text}: {found:?}"));
        edit.changes.iter().map(step).collect()
    }

    fn step(change: &Change) -> String {
        match change {
            Change::Add(record) => format!("+ {} {} {}", record.owner, record.ttl, record.rtype),
            Change::AddDefault(key) => format!("+ {} {}", key.owner, key.rtype),
            Change::Remove(key) => format!("- {} {} {:?}", key.owner, key.rtype, key.rdata),
            Change::RemoveRrset { owner, rtype } => format!("- {owner} {rtype}"),
            Change::RemoveOwner { owner } => format!("- {owner}"),
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn a_line_says_as_much_as_its_verb_needs() {
        assert_eq!(steps("www 300 IN A 192.0.2.7", Some(Verb::Add)), ["+ www.corp.example. 300 A"]);
        assert_eq!(steps("@ MX 10 mail\n  TXT x\n", Some(Verb::Add)), ["+ corp.example. MX", "+ corp.example. TXT"]);
        assert_eq!(steps("www", Some(Verb::Delete)), ["- www.corp.example."]);
        assert_eq!(steps("www AAAA", Some(Verb::Delete)), ["- www.corp.example. AAAA"]);
        assert_eq!(steps("www 5 A 192.0.2.7", Some(Verb::Delete)), ["- www.corp.example. A c0000207"]);
        assert_eq!(steps("$ORIGIN a\n$TTL 1m\nb A 192.0.2.7", Some(Verb::Add)), ["+ b.a.corp.example. 60 A"]);
    }

    #[test]
    fn a_whole_name_needs_no_final_dot() {
        assert_eq!(steps("www.Corp.example A 192.0.2.7", Some(Verb::Add)), ["+ www.corp.example. A"]);
        assert_eq!(steps("corp.example", Some(Verb::Delete)), ["- corp.example."]);
        assert_eq!(steps("corp A 192.0.2.7", Some(Verb::Add)), ["+ corp.corp.example. A"]);
        let target = |text: &str| steps(text, Some(Verb::Delete)).remove(0);
        assert_eq!(target("a CNAME www.corp.example"), target("a CNAME www"));
        assert_eq!(target("a MX 10 mail.corp.example"), target("a MX 10 mail.corp.example."));
        assert_ne!(target("a TXT www.corp.example"), target("a TXT www"));
    }

    #[test]
    fn a_long_string_is_cut_where_a_record_needs_it() {
        let strings = |text: &str| -> Vec<usize> {
            let edit = parse(&format!("k TXT {text}"), Some(Verb::Add)).expect("it is right");
            let Change::AddDefault(key) = &edit.changes[0] else { panic!("it adds a record") };
            crate::zone::rdata::strings(key.rdata.as_wire()).map(<[u8]>::len).collect()
        };
        let key = format!("\"v=DKIM1; k=rsa; p={}\"", "A".repeat(392));
        assert_eq!(strings(&key), [255, 155]);
        assert_eq!(strings(&format!("{key} \"\" b")), [255, 155, 0, 1]);
        assert_eq!(strings(&"a".repeat(255)), [255]);
        assert_eq!(strings(&r"\065\;".repeat(200)), [255, 145], "an escaped byte is one");
    }

    #[test]
    fn replacing_empties_each_rrset_once() {
        let text = "a A 192.0.2.1\nb A 192.0.2.2\na 5 A 192.0.2.3\n";
        let expected = [
            "- a.corp.example. A",
            "+ a.corp.example. A",
            "- b.corp.example. A",
            "+ b.corp.example. A",
            "+ a.corp.example. 5 A",
        ];
        assert_eq!(steps(text, Some(Verb::Replace)), expected);
    }

    #[test]
    fn a_batch_mixes_verbs() {
        let text = "; move it\ndelete old\nAdd new 60 A 192.0.2.1\nreplace add A 192.0.2.2\n";
        let expected =
            ["- old.corp.example.", "+ new.corp.example. 60 A", "- add.corp.example. A", "+ add.corp.example. A"];
        assert_eq!(steps(text, None), expected);
    }

    #[test]
    fn a_soa_is_replaced_with_its_serial() {
        let edit = parse("@ 60 SOA ns hm 9 2 3 4 5", Some(Verb::Replace)).expect("it is legal");
        assert_eq!(edit.serial, Some(9));
        assert_matches!(&edit.changes[..], [Change::Soa(soa)] if soa.minimum == 5 && soa.ttl == 60);
    }

    #[test]
    fn every_error_is_told_with_its_place() {
        for (text, verb, place, part) in [
            ("www 300 A 192.0.2", Some(Verb::Add), (1, 11), "address"),
            ("www 192.0.2.1", Some(Verb::Add), (1, 5), "type is missing: write A before 192.0.2.1"),
            ("www IN 300 2001:db8::1", Some(Verb::Add), (1, 12), "write AAAA before"),
            ("www mail.example.net.", Some(Verb::Add), (1, 5), "such as CNAME, before"),
            ("# a remark", Some(Verb::Add), (1, 1), "comments begin with `;`"),
            ("h HTTPS 1 . no-default-alpn", Some(Verb::Add), (1, 9), "needs alpn"),
            ("h SSHFP \\# 3 040200", Some(Verb::Add), (1, 9), "has 32"),
            ("# a remark", None, (1, 1), "comments begin with `;`"),
            ("<<<<<<< HEAD", Some(Verb::Add), (1, 1), "both versions"),
            ("=======", Some(Verb::Add), (1, 1), "both versions"),
            ("www A 192.0.2.1 # office", Some(Verb::Add), (1, 17), "comments begin with `;`"),
            ("\nwww A", Some(Verb::Add), (2, 5), "missing"),
            ("www", Some(Verb::Add), (1, 4), "type is missing"),
            ("a.test. A 192.0.2.1", Some(Verb::Add), (1, 1), "not in the zone"),
            ("www A 192.0.2.1", None, (1, 1), "begins with add"),
            ("add", None, (1, 4), "owner is missing"),
            ("@ SOA", Some(Verb::Delete), (1, 3), "one SOA"),
            ("@ SOA a b 1 2 3 4 5", Some(Verb::Replace), (1, 3), "TTL"),
            ("www ANY", Some(Verb::Delete), (1, 5), "ANY"),
            ("$INCLUDE x", Some(Verb::Add), (1, 1), "$ORIGIN"),
            ("www TXT \"a", Some(Verb::Add), (1, 9), "quot"),
        ] {
            let found = parse(text, verb).expect_err(text);
            assert_eq!((found[0].line, found[0].column), place, "{text}: {}", found[0]);
            assert!(found[0].message.contains(part), "{text}: {}", found[0]);
        }
        assert_eq!(parse("a A x\nb A y\nc A 192.0.2.1\n", Some(Verb::Add)).expect_err("two errors").len(), 2);
    }
}
