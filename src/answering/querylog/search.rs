//! Finds queries in a block. The names, clients and kinds of answers are compared once; the many rows hold only their
//! indexes.

use std::borrow::Cow;
use std::ops::Range;

use grapevine_dns::zone::{Name, is_wire_at_or_below, rdata, wire_name_len};
use memchr::memmem::Finder;

use super::block::{AnswerKind, BlockContent, Column, MAX_ROWS, Numbers, Times};
use super::durations::{shown_us, step_of};
use super::query::{AnswerSource, DROPPED, KeptQuery, QuerySearch, WantedAnswers, WantedNames};

/// An answer that took this long is slow.
const SLOW_US: u64 = 100_000;
/// The response codes that are not errors: NOERROR, NXDOMAIN, and a drop by a policy.
const NO_ERRORS: [u8; 3] = [0, 3, DROPPED];

/// Whether an answer is an error.
pub(super) fn is_error(rcode: u8) -> bool {
    !NO_ERRORS.contains(&rcode)
}

/// The names, clients or kinds of a block that match, by index.
enum Among {
    All,
    These(Vec<bool>),
}

impl Among {
    /// `None` if there is none.
    fn new(includes: impl Iterator<Item = bool>) -> Option<Among> {
        let mut these: Vec<bool> = includes.collect();
        if !these.contains(&true) {
            return None;
        }
        // A damaged block can have any number in its rows.
        these.resize(MAX_ROWS, false);
        Some(Among::These(these))
    }

    #[inline]
    fn has(&self, number: usize) -> bool {
        match self {
            Among::All => true,
            Among::These(these) => these[number],
        }
    }
}

/// The rows of a block that match a search.
pub(super) struct Selection<'b> {
    /// The rows within the time of the search.
    pub(super) rows: Range<usize>,
    of_names: Among,
    of_clients: Among,
    of_kinds: Among,
    name: Numbers<'b>,
    client: Numbers<'b>,
    kind: Numbers<'b>,
    took: Cow<'b, [u8]>,
    /// The minimum latency of a matching answer.
    shortest: u8,
}

impl<'b> Selection<'b> {
    /// `None` if the block cannot be read, and `Some(None)` if nothing in it matches.
    pub(super) fn of(block: &'b impl BlockContent, search: &QuerySearch) -> Option<Option<Selection<'b>>> {
        let span = block.span();
        if span.rows == 0 || span.last_ms < search.from_ms || span.first_ms >= search.until_ms {
            return Some(None);
        }
        let of_kinds = wanted_kinds(&block.kinds()?, search.answers);
        let of_clients = match &search.clients {
            None => Some(Among::All),
            Some(wanted) => Among::new(block.clients()?.iter().map(|client| wanted.include(client))),
        };
        let of_names = match &search.names {
            _ if of_kinds.is_none() || of_clients.is_none() => None,
            None => Some(Among::All),
            Some(wanted) => wanted_names(&block.column(Column::Names as usize)?, wanted),
        };
        let (Some(of_names), Some(of_clients), Some(of_kinds)) = (of_names, of_clients, of_kinds) else {
            return Some(None);
        };
        let times = Times::read(block)?;
        let until = times.first_at(span.rows as usize, search.until_ms);
        Some(Some(Selection {
            rows: times.first_at(until, search.from_ms)..until,
            of_names,
            of_clients,
            of_kinds,
            name: Numbers::read(block, Column::Name)?,
            client: Numbers::read(block, Column::Client)?,
            kind: Numbers::read(block, Column::Kind)?,
            took: block.column(Column::Took as usize).filter(|took| took.len() == span.rows as usize)?,
            shortest: if search.answers == WantedAnswers::Slow { step_of(SLOW_US) } else { 0 },
        }))
    }

    #[inline]
    pub(super) fn has(&self, row: usize) -> bool {
        self.of_names.has(self.name.get(row))
            && self.of_clients.has(self.client.get(row))
            && self.of_kinds.has(self.kind.get(row))
            && self.took[row] >= self.shortest
    }
}

/// The newest queries in a block that match a search, the newest first. `None` if the block cannot be read.
pub fn search(block: &impl BlockContent, search: &QuerySearch) -> Option<Vec<KeptQuery>> {
    let Some(selection) = Selection::of(block, search)? else { return Some(Vec::new()) };
    let (at, mut rows) = (Times::read(block)?, Vec::new());
    for row in selection.rows.clone().rev().filter(|row| selection.has(*row)) {
        if rows.len() >= search.limit as usize && rows.last().is_none_or(|last| at.get(*last) != at.get(row)) {
            break;
        }
        rows.push(row);
    }
    if rows.is_empty() {
        return Some(Vec::new());
    }
    let (names, clients, kinds) = (block.column(Column::Names as usize)?, block.clients()?, block.kinds()?);
    let (count, addresses) = (Numbers::read(block, Column::Count)?, block.addresses()?);
    // Each entry follows its length, like a character string.
    let (names, addresses) = (Vec::from_iter(each_name(&names)), Vec::from_iter(rdata::strings(&addresses)));
    let query = |row: usize| {
        let AnswerKind { rtype, rcode, source } = kinds.get(selection.kind.get(row))?.clone();
        Some(KeptQuery {
            at_ms: at.get(row),
            count: count.get(row) as u32,
            client: *clients.get(selection.client.get(row))?,
            name: Name::from_valid_wire(names.get(selection.name.get(row))?),
            rtype,
            rcode,
            source,
            took_us: shown_us(selection.took[row]),
            addresses: addresses.get(selection.name.get(row)).map_or_default(|packed| packed.to_vec()),
        })
    };
    rows.into_iter().map(query).collect()
}

fn wanted_kinds(kinds: &[AnswerKind], answers: WantedAnswers) -> Option<Among> {
    match answers {
        WantedAnswers::All | WantedAnswers::Slow => Some(Among::All),
        WantedAnswers::Blocked => Among::new(kinds.iter().map(|kind| matches!(kind.source, AnswerSource::Blocked(_)))),
        WantedAnswers::Answered => {
            Among::new(kinds.iter().map(|it| !is_error(it.rcode) && !matches!(it.source, AnswerSource::Blocked(_))))
        }
        WantedAnswers::Errors => Among::new(kinds.iter().map(|kind| is_error(kind.rcode))),
    }
}

fn wanted_names(names: &[u8], wanted: &WantedNames) -> Option<Among> {
    let text = match wanted {
        WantedNames::Below(name) => name.as_wire(),
        WantedNames::With(text) => text,
    };
    if let (WantedNames::With(_), Ok(word)) = (wanted, str::from_utf8(text))
        && !word.is_ascii()
    {
        // Punycode has no substrings, so the labels are decoded.
        let decoded =
            |label: &[u8]| idna::punycode::decode_to_string(str::from_utf8(label.strip_prefix(b"xn--")?).ok()?);
        Finder::new(b"xn--").find(names)?;
        return Among::new(each_name(names).map(|name| labels(name).filter_map(decoded).any(|it| it.contains(word))));
    }
    let finder = Finder::new(text);
    // Most blocks do not have a rare name at all, which is seen much faster than its names one by one.
    finder.find(names)?;
    let is_wanted = |name: &[u8]| match wanted {
        WantedNames::Below(domain) => is_wire_at_or_below(name, domain.as_wire()),
        WantedNames::With(_) => labels(name).any(|label| finder.find(label).is_some()),
    };
    Among::new(each_name(names).map(is_wanted))
}

/// The names in their column.
pub(super) fn each_name(mut names: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let length = wire_name_len(names).ok()?;
        let (name, rest) = names.split_at(length);
        names = rest;
        Some(name)
    })
}

fn labels(name: &[u8]) -> impl Iterator<Item = &[u8]> {
    rdata::strings(name).take_while(|label| !label.is_empty())
}
