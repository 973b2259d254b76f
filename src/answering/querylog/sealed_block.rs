//! A full block, serialised: a header, then separately compressed parts, so that a search reads only the parts it
//! needs.

use std::borrow::Cow;
use std::ops::Range;

use grapevine_dns::codec::{self, DecodeError};
use grapevine_dns::zone::MAX_NAME;
use lz4_flex::block::{compress_prepend_size, decompress_size_prepended, uncompressed_size};
use serde::{Deserialize, Serialize};

use super::block::{AnswerKind, BlockContent, BlockSpan, COLUMN_PARTS, Column, MAX_ROWS, Numbers};
use super::query::AskingClient;

/// The format versions. Blocks of another version are not read.
const WITHOUT_ADDRESSES: u8 = 1;
const WITH_ADDRESSES: u8 = 2;
/// The maximum uncompressed size of a part.
const MAX_PART: usize = MAX_ROWS * MAX_NAME;
/// The parts after the columns: the clients, the kinds of answers, and the answered addresses.
const CLIENTS: usize = COLUMN_PARTS;
const KINDS: usize = CLIENTS + 1;
const ADDRESSES: usize = KINDS + 1;
/// A client that fills a block in less time floods the node.
const FLOOD_MS: u64 = 60_000;
/// The maximum size of a header.
pub const MAX_HEAD: usize = 256;

/// The header of a sealed block.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SealedHead {
    version: u8,
    /// Its time span.
    pub span: BlockSpan,
    /// The client that has filled it within a minute, if one has.
    pub flooded_by: Option<AskingClient>,
    /// The length of each part.
    parts: Vec<u32>,
}

impl SealedHead {
    /// Reads the header from the first bytes of a block. Returns its length too.
    pub fn read(bytes: &[u8]) -> Result<(SealedHead, usize), DecodeError> {
        let (head, length): (SealedHead, usize) = codec::decode_prefix(bytes)?;
        let formats = [(WITHOUT_ADDRESSES, KINDS + 1), (WITH_ADDRESSES, ADDRESSES + 1)];
        if !formats.contains(&(head.version, head.parts.len())) || head.span.rows as usize > MAX_ROWS {
            return Err(DecodeError::new("no block of queries, or one of another release"));
        }
        Ok((head, length))
    }

    /// The number of bytes after the header.
    pub fn content_len(&self) -> u64 {
        self.parts.iter().map(|length| u64::from(*length)).sum()
    }
}

/// The bytes of a block.
pub fn seal(block: &impl BlockContent) -> Option<Vec<u8>> {
    let mut parts = Vec::with_capacity(ADDRESSES + 1);
    for part in 0..COLUMN_PARTS {
        parts.push(compress_prepend_size(&block.column(part)?));
    }
    parts.push(compress_prepend_size(&codec::encode(&block.clients()?)));
    parts.push(compress_prepend_size(&codec::encode(&block.kinds()?)));
    let addresses = block.addresses()?;
    let version = if addresses.is_empty() { WITHOUT_ADDRESSES } else { WITH_ADDRESSES };
    parts.extend((version == WITH_ADDRESSES).then(|| compress_prepend_size(&addresses)));
    let lengths = parts.iter().map(|part| part.len() as u32).collect();
    let head = SealedHead { version, span: block.span(), flooded_by: flooding_client(block)?, parts: lengths };
    let mut bytes = codec::encode(&head);
    parts.iter().for_each(|part| bytes.extend_from_slice(part));
    Some(bytes)
}

/// The client that sent most of a full block, if it filled in less than a minute. The outer `None` is for blocks that
/// cannot be read.
fn flooding_client(block: &impl BlockContent) -> Option<Option<AskingClient>> {
    let BlockSpan { first_ms, last_ms, rows } = block.span();
    if (rows as usize) < MAX_ROWS || last_ms - first_ms > FLOOD_MS {
        return Some(None);
    }
    let (clients, client) = (block.clients()?, Numbers::read(block, Column::Client)?);
    let mut counts = vec![0; clients.len()];
    (0..rows as usize).for_each(|row| counts[client.get(row)] += 1);
    let busiest = counts.iter().position(|count| *count > MAX_ROWS / 10 * 9);
    Some(busiest.map(|busiest| clients[busiest]))
}

/// A sealed block, with a reader for the bytes after its header.
pub struct SealedBlock<'h, R> {
    /// The header.
    pub head: &'h SealedHead,
    /// Reads a range of these bytes.
    pub read: R,
}

impl<R: Fn(Range<u64>) -> Option<Vec<u8>>> SealedBlock<'_, R> {
    fn part(&self, part: usize) -> Option<Vec<u8>> {
        let start: u64 = self.head.parts[..part].iter().map(|length| u64::from(*length)).sum();
        let bytes = (self.read)(start..start + u64::from(self.head.parts[part]))?;
        // A damaged length must not allocate gigabytes.
        let (length, _) = uncompressed_size(&bytes).ok()?;
        if length > MAX_PART { None } else { decompress_size_prepended(&bytes).ok() }
    }
}

impl<R: Fn(Range<u64>) -> Option<Vec<u8>>> BlockContent for SealedBlock<'_, R> {
    fn span(&self) -> BlockSpan {
        self.head.span
    }

    fn column(&self, part: usize) -> Option<Cow<'_, [u8]>> {
        self.part(part).map(Cow::Owned)
    }

    fn addresses(&self) -> Option<Cow<'_, [u8]>> {
        if self.head.version == WITH_ADDRESSES { self.part(ADDRESSES).map(Cow::Owned) } else { Some(Cow::default()) }
    }

    fn clients(&self) -> Option<Cow<'_, [AskingClient]>> {
        codec::decode(&self.part(CLIENTS)?).ok().map(Cow::Owned)
    }

    fn kinds(&self) -> Option<Cow<'_, [AnswerKind]>> {
        codec::decode(&self.part(KINDS)?).ok().map(Cow::Owned)
    }
}
