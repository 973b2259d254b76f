//! The columns of a block, which open and sealed blocks share.

use std::borrow::Cow;

use grapevine_dns::zone::RecordType;
use serde::{Deserialize, Serialize};

use super::query::{AnswerSource, AskingClient};

/// The maximum number of rows per block. The index of a name, a client or a kind takes two bytes.
pub(super) const MAX_ROWS: usize = 1 << 16;

/// A query type with its outcome.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct AnswerKind {
    /// The type.
    pub rtype: RecordType,
    /// The response code.
    pub rcode: u8,
    /// Where the answer came from.
    pub source: AnswerSource,
}

/// The columns, each with the index of its first part. A part has one byte of each value, the lowest first, because the upper
/// bytes of most values are equal and compress well.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Column {
    /// The names one after another, in wire form and lower case.
    Names = 0,
    /// The lower two bytes of the time since the block's first query in milliseconds.
    AtLower = 1,
    /// Its upper two bytes.
    AtUpper = 3,
    /// The index of the name.
    Name = 5,
    /// The index of the client.
    Client = 7,
    /// The index of the kind of answer.
    Kind = 9,
    /// How long the answer took, see [`super::durations::shown_us`].
    Took = 11,
    /// How many equal queries the row stands for.
    Count = 12,
}

/// The number of parts of all columns.
pub(super) const COLUMN_PARTS: usize = 14;

/// The time span and the number of the queries in a block.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct BlockSpan {
    /// The time of the first one, in milliseconds since 1970.
    pub first_ms: u64,
    /// The time of the last one.
    pub last_ms: u64,
    /// The number of rows.
    pub rows: u32,
}

/// A block whose columns can be read. Unreadable data is `None`.
pub trait BlockContent {
    /// Its time span.
    fn span(&self) -> BlockSpan;
    /// One part of a column.
    fn column(&self, part: usize) -> Option<Cow<'_, [u8]>>;
    /// The answered addresses for each entry of the names. Empty if the block has none.
    fn addresses(&self) -> Option<Cow<'_, [u8]>>;
    /// The clients.
    fn clients(&self) -> Option<Cow<'_, [AskingClient]>>;
    /// The kinds of answers.
    fn kinds(&self) -> Option<Cow<'_, [AnswerKind]>>;
}

/// The number of rows before this time.
pub fn rows_before(block: &impl BlockContent, until_ms: u64) -> usize {
    Times::read(block).map_or(0, |times| times.first_at(block.span().rows as usize, until_ms))
}

/// A column with values of two bytes.
pub(super) struct Numbers<'b>(Cow<'b, [u8]>, Cow<'b, [u8]>);

impl<'b> Numbers<'b> {
    pub(super) fn read(block: &'b impl BlockContent, column: Column) -> Option<Numbers<'b>> {
        let (low, high) = (block.column(column as usize)?, block.column(column as usize + 1)?);
        let rows = block.span().rows as usize;
        (low.len() == rows && high.len() == rows).then_some(Numbers(low, high))
    }

    #[inline]
    pub(super) fn get(&self, row: usize) -> usize {
        usize::from(self.0[row]) | usize::from(self.1[row]) << 8
    }
}

/// The column with the times.
pub(super) struct Times<'b> {
    first_ms: u64,
    lower: Numbers<'b>,
    upper: Numbers<'b>,
}

impl<'b> Times<'b> {
    pub(super) fn read(block: &'b impl BlockContent) -> Option<Times<'b>> {
        let lower = Numbers::read(block, Column::AtLower)?;
        let upper = Numbers::read(block, Column::AtUpper)?;
        Some(Times { first_ms: block.span().first_ms, lower, upper })
    }

    /// The time of a row, in milliseconds since 1970.
    #[inline]
    pub(super) fn get(&self, row: usize) -> u64 {
        self.first_ms + (self.lower.get(row) | self.upper.get(row) << 16) as u64
    }

    /// The first of these rows at this time or later.
    pub(super) fn first_at(&self, rows: usize, at_ms: u64) -> usize {
        let (mut from, mut until) = (0, rows);
        while from < until {
            let middle = from.midpoint(until);
            if self.get(middle) < at_ms { from = middle + 1 } else { until = middle }
        }
        from
    }
}
