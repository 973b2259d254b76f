//! The block that queries are appended to.

use std::borrow::Cow;
use std::hash::BuildHasher;

use grapevine_dns::zone::RecordType;
use hashbrown::{DefaultHashBuilder, HashMap, HashTable};

use super::block::{AnswerKind, BlockContent, BlockSpan, COLUMN_PARTS, Column, MAX_ROWS};
use super::durations::step_of;
use super::query::{AnswerSource, AskingClient};

/// How long equal queries are merged into one row, in milliseconds.
const TOGETHER_MS: u64 = 1000;
/// Threads report their answers one after another, so a query can arrive after newer ones. It then takes their
/// timestamp. Beyond this time the clock was set back, and another block begins.
const DISORDER_MS: u64 = 5000;
/// The number of recent rows that are indexed to find duplicates. A power of two.
const REMEMBERED: usize = 1 << 12;

/// A query with its answer.
#[derive(Clone, Copy, Debug)]
pub struct NewQuery<'a> {
    /// Its time, in milliseconds since 1970.
    pub at_ms: u64,
    /// The client.
    pub client: AskingClient,
    /// The name in wire form and lower case.
    pub name: &'a [u8],
    /// The type.
    pub rtype: RecordType,
    /// The response code.
    pub rcode: u8,
    /// Where the answer came from.
    pub source: &'a AnswerSource,
    /// How long the answer took, in microseconds.
    pub took_us: u64,
    /// The answered addresses, packed and sorted.
    pub addresses: &'a [u8],
}

/// A block that still accepts queries.
#[derive(Debug, Default)]
pub struct OpenBlock {
    span: BlockSpan,
    columns: [Vec<u8>; COLUMN_PARTS],
    /// The addresses of each name, after their length.
    addresses: Vec<u8>,
    /// Where each name and its addresses begin.
    starts: Vec<[u32; 2]>,
    names: HashTable<u16>,
    hasher: DefaultHashBuilder,
    clients: Vec<AskingClient>,
    client_numbers: HashMap<AskingClient, u16>,
    kinds: Vec<AnswerKind>,
    kind_numbers: HashMap<AnswerKind, u16>,
    /// The kind of the last answer. Most are of the same kind.
    last_kind: u16,
    /// The recent rows, by their content.
    recent: Vec<u32>,
}

impl OpenBlock {
    /// Adds a query. Returns false if the block accepts no more.
    pub fn add(&mut self, query: &NewQuery<'_>) -> bool {
        let rows = self.span.rows as usize;
        if rows == 0 {
            self.span = BlockSpan { first_ms: query.at_ms, last_ms: query.at_ms, rows: 0 };
            self.recent.resize(REMEMBERED, u32::MAX);
        }
        let at_ms = query.at_ms.max(self.span.last_ms);
        let since = at_ms - self.span.first_ms;
        if rows == MAX_ROWS || at_ms - query.at_ms > DISORDER_MS || since > u64::from(u32::MAX) {
            return false;
        }
        let (name, client, kind) =
            (self.name(query.name, query.addresses), self.client(query.client), self.kind(query));
        let topic = (usize::from(name) * 31 + usize::from(client) * 7 + usize::from(kind)) % REMEMBERED;
        let last = self.recent[topic] as usize;
        if last < rows && self.is_equal(last, [name, client, kind], at_ms) && self.count_once_more(last) {
            return true;
        }
        self.recent[topic] = rows as u32;
        let since = (since as u32).to_le_bytes();
        let ([n0, n1], [c0, c1], [k0, k1]) = (name.to_le_bytes(), client.to_le_bytes(), kind.to_le_bytes());
        let row = [since[0], since[1], since[2], since[3], n0, n1, c0, c1, k0, k1, step_of(query.took_us), 1, 0];
        for (column, byte) in self.columns[1..].iter_mut().zip(row) {
            column.push(byte);
        }
        self.span.rows += 1;
        self.span.last_ms = at_ms;
        true
    }

    /// Whether the block has no query.
    pub fn is_empty(&self) -> bool {
        self.span.rows == 0
    }

    /// The value of a row in a column with two parts.
    fn number(&self, column: Column, row: usize) -> u16 {
        u16::from_le_bytes([self.columns[column as usize][row], self.columns[column as usize + 1][row]])
    }

    fn is_equal(&self, row: usize, expected: [u16; 3], at_ms: u64) -> bool {
        let since = u64::from(self.number(Column::AtLower, row)) | u64::from(self.number(Column::AtUpper, row)) << 16;
        [Column::Name, Column::Client, Column::Kind].map(|column| self.number(column, row)) == expected
            && at_ms - self.span.first_ms < since + TOGETHER_MS
    }

    /// Increments the count of a row, unless it is at its maximum.
    fn count_once_more(&mut self, row: usize) -> bool {
        let Some(count) = self.number(Column::Count, row).checked_add(1) else { return false };
        let low = Column::Count as usize;
        [self.columns[low][row], self.columns[low + 1][row]] = count.to_le_bytes();
        true
    }

    fn name(&mut self, name: &[u8], answered: &[u8]) -> u16 {
        let OpenBlock { names, starts, columns, addresses, hasher, .. } = self;
        let texts = &mut columns[Column::Names as usize];
        let entry = |number: &u16| {
            let [name, length] = starts[usize::from(*number)].map(|start| start as usize);
            let end = starts.get(usize::from(*number) + 1).map_or(texts.len(), |[end, _]| *end as usize);
            (&texts[name..end], &addresses[length + 1..][..usize::from(addresses[length])])
        };
        let hash = hasher.hash_one((name, answered));
        if let Some(number) = names.find(hash, |number| entry(number) == (name, answered)) {
            return *number;
        }
        let number = starts.len() as u16;
        names.insert_unique(hash, number, |number| hasher.hash_one(entry(number)));
        starts.push([texts.len() as u32, addresses.len() as u32]);
        texts.extend_from_slice(name);
        addresses.push(answered.len() as u8);
        addresses.extend_from_slice(answered);
        number
    }

    fn client(&mut self, client: AskingClient) -> u16 {
        *self.client_numbers.entry(client).or_insert_with(|| {
            self.clients.push(client);
            (self.clients.len() - 1) as u16
        })
    }

    fn kind(&mut self, query: &NewQuery<'_>) -> u16 {
        let NewQuery { rtype, rcode, source, .. } = *query;
        let is_same = |kind: &AnswerKind| kind.rtype == rtype && kind.rcode == rcode && kind.source == *source;
        if !self.kinds.get(usize::from(self.last_kind)).is_some_and(is_same) {
            let kind = AnswerKind { rtype, rcode, source: source.clone() };
            self.last_kind = *self.kind_numbers.entry(kind).or_insert_with_key(|kind| {
                self.kinds.push(kind.clone());
                (self.kinds.len() - 1) as u16
            });
        }
        self.last_kind
    }
}

impl BlockContent for OpenBlock {
    fn span(&self) -> BlockSpan {
        self.span
    }

    fn column(&self, part: usize) -> Option<Cow<'_, [u8]>> {
        Some(Cow::Borrowed(&self.columns[part]))
    }

    fn addresses(&self) -> Option<Cow<'_, [u8]>> {
        Some(Cow::Borrowed(if self.addresses.len() > self.starts.len() { &self.addresses } else { &[] }))
    }

    fn clients(&self) -> Option<Cow<'_, [AskingClient]>> {
        Some(Cow::Borrowed(&self.clients))
    }

    fn kinds(&self) -> Option<Cow<'_, [AnswerKind]>> {
        Some(Cow::Borrowed(&self.kinds))
    }
}
