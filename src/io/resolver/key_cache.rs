//! Fetches the links of chains of trust from one upstream, and caches them. Concurrent validations share the queries.

use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::validation::{Chain, Delegation, Failure, Link, Problem, Response, TrustAnchors};
use grapevine_dns::zone::{MAX_NAME, Name, RecordType};
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::transport::UpstreamTransport;
use super::upstream_query::UpstreamQuery;
use crate::host::unix_time_s;

/// The size of the cache: about 10,000 zones.
const MAX_BYTES: u64 = 8 << 20;
/// The most links that one validation fetches. A name below `ip6.arpa` has 35 labels, and a long chain of aliases 16 zones.
const MAX_FETCHES: u32 = 64;
/// The limits on the time for which a link is used. A TTL of 0 must not make concurrent validations wait for each other.
const MIN_TIME: Duration = Duration::from_secs(1);
const MAX_TIME: Duration = Duration::from_hours(24);
/// How long a bogus link is remembered, and the least time between the queries that forged answers can cause.
const BOGUS_TIME: Duration = Duration::from_secs(5);

/// The links by their names.
#[derive(Debug)]
pub(super) struct KeyCache {
    upstream: UpstreamTransport,
    slots: Cache<Name, Slot, SlotSize>,
}

/// Its lock is held during the queries for the link.
#[derive(Clone, Debug, Default)]
struct Slot {
    entry: Arc<Mutex<Option<Entry>>>,
    link_bytes: usize,
}

#[derive(Debug)]
struct Entry {
    link: Result<Link, Failure>,
    /// The last time that the upstream was queried for it.
    asked: Instant,
    end: Instant,
}

#[derive(Clone, Debug)]
struct SlotSize;

impl Weighter<Name, Slot> for SlotSize {
    fn weight(&self, _: &Name, slot: &Slot) -> u64 {
        (MAX_NAME + size_of::<Entry>() + slot.link_bytes) as u64
    }
}

impl KeyCache {
    pub(super) fn new(upstream: UpstreamTransport) -> KeyCache {
        // The estimate is low, because each of many routes can have a cache, which grows when it is used.
        KeyCache { upstream, slots: Cache::with_weighter(16, MAX_BYTES, SlotSize) }
    }

    /// The link at a name. `above` is the chain down to its parent, unless the name has an anchor.
    async fn fetch(&self, name: &Name, above: Option<&Chain>, anchors: &TrustAnchors) -> Result<Link, Failure> {
        let delegation = match above {
            None => Delegation::of_anchor(anchors, name),
            Some(chain) => chain.delegation(name, &self.ask(name, RecordType::DS).await?, unix_time_s())?,
        };
        match delegation {
            Delegation::Complete(link) => Ok(link),
            Delegation::Signed(ds) => ds.link(&self.ask(name, RecordType::DNSKEY).await?, unix_time_s()),
        }
    }

    async fn ask(&self, name: &Name, rtype: RecordType) -> Result<Response, Failure> {
        let message = self.upstream.ask(&UpstreamQuery::unchecked(name.as_wire(), rtype)).await;
        message.ok().and_then(|message| Response::read(message.as_slice())).ok_or_else(|| Problem::Unavailable.of(name))
    }
}

impl Entry {
    fn new(link: Result<Link, Failure>) -> Entry {
        let time = match &link {
            Ok(link) if link.period.inception_s > unix_time_s() => BOGUS_TIME,
            Ok(link) => Duration::from_secs(link.ttl.into()).clamp(MIN_TIME, MAX_TIME),
            Err(failure) if failure.problem == Problem::Unavailable => MIN_TIME,
            Err(_) => BOGUS_TIME,
        };
        let asked = Instant::now();
        Entry { link, asked, end: asked + time }
    }

    /// The wall clock can jump beyond the expiration of a signature.
    fn is_valid(&self) -> bool {
        let has_expired = self.link.as_ref().is_ok_and(|link| link.period.expiration_s < unix_time_s());
        Instant::now() < self.end && !has_expired
    }
}

/// The use of the cache by one validation.
pub(super) struct Walk<'c> {
    cache: &'c KeyCache,
    anchors: &'c TrustAnchors,
    fetches_left: u32,
    has_used_old_link: bool,
    trusts_old_links: bool,
}

impl<'c> Walk<'c> {
    pub(super) fn new(cache: &'c KeyCache, anchors: &'c TrustAnchors) -> Walk<'c> {
        Walk { cache, anchors, fetches_left: MAX_FETCHES, has_used_old_link: false, trusts_old_links: true }
    }

    /// From now on, links are fetched again unless that was done a moment ago. Returns whether that can change a result.
    pub(super) fn distrust_old_links(&mut self) -> bool {
        self.trusts_old_links = false;
        self.has_used_old_link
    }

    /// The chain from the closest anchor down to a name, or to the unsigned zone above it.
    pub(super) async fn chain(&mut self, name: &Name) -> Result<Chain, Failure> {
        let mut chain = Chain::default();
        let Some(anchor) = self.anchors.closest(name) else { return Ok(chain) };
        chain.extend(&self.link(anchor, None).await?);
        for name in Vec::from_iter(name.ancestors().take_while(|name| name != anchor)).iter().rev() {
            if !chain.is_secure() {
                break;
            }
            let link = self.link(name, Some(&chain)).await?;
            chain.extend(&link);
        }
        Ok(chain)
    }

    async fn link(&mut self, name: &Name, above: Option<&Chain>) -> Result<Link, Failure> {
        let Ok(slot) = self.cache.slots.get_or_insert_with(name, || Ok::<_, !>(Slot::default()));
        let mut entry = slot.entry.lock().await;
        if let Some(entry) = entry.as_ref().filter(|entry| entry.is_valid()) {
            let is_old = entry.asked.elapsed() >= BOGUS_TIME;
            self.has_used_old_link |= is_old;
            if !is_old || self.trusts_old_links {
                return entry.link.clone();
            }
        }
        self.fetches_left = self.fetches_left.checked_sub(1).ok_or_else(|| Problem::TooMuchWork.of(name))?;
        let link = self.cache.fetch(name, above, self.anchors).await;
        // One lost or forged response must not replace keys that are still valid.
        if let Some(old) = entry.as_mut().filter(|old| link.is_err() && old.is_valid()) {
            old.asked = Instant::now();
            return old.link.clone();
        }
        self.cache.slots.insert(name.clone(), Slot { link_bytes: link.as_ref().map_or(0, Link::size), ..slot.clone() });
        entry.insert(Entry::new(link)).link.clone()
    }
}
