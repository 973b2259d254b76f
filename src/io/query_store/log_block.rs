//! A block that takes no further queries, in memory or in a file.

use std::error::Error;
use std::fs::{self, File};
use std::io::Read;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use grapevine_answering::querylog::{
    AskingClient, KeptQuery, MAX_HEAD, NewQuery, OpenBlock, QuerySearch, SealedBlock, SealedHead, seal, search,
};

/// The block.
#[derive(Debug)]
pub(super) struct LogBlock {
    pub(super) number: u64,
    pub(super) head: SealedHead,
    pub(super) bytes: u64,
    /// The length of its header.
    content_at: usize,
    place: BlockPlace,
}

#[derive(Debug)]
enum BlockPlace {
    Memory(Box<[u8]>),
    File(PathBuf),
}

/// Reads a part of a block's content.
type ReadPart<'b> = Box<dyn Fn(Range<u64>) -> Option<Vec<u8>> + 'b>;

impl LogBlock {
    /// The queries of a block that has grown enough.
    pub(super) fn new(open: &OpenBlock, number: u64) -> LogBlock {
        let bytes = seal(open).expect("a block in memory can be read");
        let (head, content_at) = SealedHead::read(&bytes).expect("it was just written");
        LogBlock { number, head, bytes: bytes.len() as u64, content_at, place: BlockPlace::Memory(bytes.into()) }
    }

    /// Reads the header of a block on disk.
    pub(super) fn of_file(number: u64, path: &Path) -> Result<LogBlock, Box<dyn Error>> {
        let (file, mut first) = (File::open(path)?, Vec::with_capacity(MAX_HEAD));
        let bytes = file.metadata()?.len();
        file.take(MAX_HEAD as u64).read_to_end(&mut first)?;
        let (head, content_at) = SealedHead::read(&first)?;
        if content_at as u64 + head.content_len() != bytes {
            return Err("it was cut off".into());
        }
        Ok(LogBlock { number, head, bytes, content_at, place: BlockPlace::File(path.to_owned()) })
    }

    /// The same block after it was written to this file.
    pub(super) fn in_file(&self, path: PathBuf) -> LogBlock {
        LogBlock { head: self.head.clone(), place: BlockPlace::File(path), ..*self }
    }

    /// Its bytes, unless it is on disk.
    pub(super) fn in_memory(&self) -> Option<&[u8]> {
        if let BlockPlace::Memory(bytes) = &self.place { Some(bytes) } else { None }
    }

    pub(super) fn is_in_memory(&self) -> bool {
        self.in_memory().is_some()
    }

    /// Removes its file, if it has one.
    pub(super) fn remove_file(&self) {
        if let BlockPlace::File(path) = &self.place {
            remove(path);
        }
    }

    /// The block's content. `None` if it is not there any more.
    pub(super) fn content(&self) -> Option<SealedBlock<'_, ReadPart<'_>>> {
        let read: ReadPart<'_> = match &self.place {
            BlockPlace::Memory(block) => Box::new(move |range| {
                Some(block[self.content_at..].get(range.start as usize..range.end as usize)?.to_vec())
            }),
            BlockPlace::File(path) => {
                let file = File::open(path).ok()?;
                Box::new(move |range| {
                    let mut bytes = vec![0; usize::try_from(range.end - range.start).ok()?];
                    file.read_exact_at(&mut bytes, self.content_at as u64 + range.start).ok().map(|()| bytes)
                })
            }
        };
        Some(SealedBlock { head: &self.head, read })
    }

    /// The block without the queries of one client. `None` if there are no others.
    pub(super) fn without(&self, client: AskingClient) -> Option<LogBlock> {
        let all = QuerySearch { until_ms: u64::MAX, limit: u32::MAX, ..QuerySearch::default() };
        let mut queries = search(&self.content()?, &all)?;
        queries.retain(|query| query.client != client);
        let mut others = OpenBlock::default();
        for KeptQuery { at_ms, count, client, name, rtype, rcode, source, took_us, addresses } in queries.iter().rev() {
            let (at_ms, client, rtype, rcode, took_us) = (*at_ms, *client, *rtype, *rcode, *took_us);
            let query = NewQuery { at_ms, client, name: name.as_wire(), rtype, rcode, source, took_us, addresses };
            for _ in 0..*count {
                others.add(&query);
            }
        }
        (!others.is_empty()).then(|| LogBlock::new(&others, self.number))
    }
}

/// Removes the file of a block.
pub(super) fn remove(path: &Path) {
    if let Err(error) = fs::remove_file(path) {
        tracing::warn!(file = %path.display(), %error, "queries that should go cannot be removed");
    }
}
