//! Lists the records of a zone with their authors, paginated.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::api::{ApiError, parse_origin};
use grapevine_control::cluster::{EditIndex, blocking, edits_of};
use grapevine_dns::master::rdata_to_text;
use grapevine_dns::zone::{Block, Name, NameEntry, Rdata, RecordKey, RecordType, Rrset, Zone, canonical_cmp};
use grapevine_node::inquiry::By;
use grapevine_replication::Standing;
use grapevine_replication::migration::without_alias_addresses;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::state::{Ctx, ZonesFeature};
use super::text_search::TextSearch;

/// The number of records in a page.
const USUAL_LIMIT: usize = 100;
const MAX_LIMIT: usize = 1000;
/// The time limit for looking up authors. Those of old edits are far back in the history, and the records matter more.
const AUTHOR_TIME: Duration = Duration::from_millis(500);

/// The filter of a record listing.
#[derive(Clone, Debug, Default, Deserialize, schemars::JsonSchema)]
pub(crate) struct RecordsQuery {
    /// A substring of the name or the rdata.
    text: Option<String>,
    /// Only these types, such as `A,AAAA`.
    types: Option<String>,
    /// Only records that this user or token has written.
    by: Option<String>,
    /// `after` of the previous page: only records of names after this one.
    after: Option<String>,
    /// The number of records, up to 1000. All records of a name are in one page.
    limit: Option<usize>,
}

/// A page of a zone's records, in the order of their names.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct RecordsPage {
    /// The zone.
    origin: Name,
    /// Its serial. With `expect`, an edit is refused if there is another one.
    serial: u32,
    /// The number of all its records.
    records: usize,
    /// The number of matching records.
    found: usize,
    /// The records of this page.
    rows: Vec<RecordRow>,
    /// `after` for the next page. `null` on the last one.
    after: Option<Name>,
}

/// One record.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
struct RecordRow {
    /// Its name.
    name: Name,
    /// Its TTL in seconds.
    ttl: u32,
    /// Its type.
    rtype: String,
    /// Its data, with absolute names.
    data: String,
    /// Its author, if this node finds it in time.
    by: Option<By>,
    /// When, in milliseconds since 1970. 0 for the first content of the zone.
    written_ms: u64,
}

/// A parsed record filter.
struct Wanted {
    text: TextSearch,
    types: Vec<RecordType>,
    /// Whether the SOA record is only the placeholder of an overlay.
    omits_soa: bool,
    /// The records that the wanted author has written.
    written: Option<HashSet<RecordKey>>,
    after: Option<Name>,
    limit: usize,
}

/// The matching records, and the cursor for the next page.
struct Selected {
    found: usize,
    keys: Vec<(RecordKey, u32)>,
    after: Option<Name>,
}

impl Wanted {
    /// The matching records of a name, the SOA first.
    fn of<'z>(&self, entry: NameEntry<'z>) -> Vec<(Rrset<'z>, &'z [u8])> {
        let is_named = self.text.is_empty() || self.text.is_in_name(entry);
        let has_type = |rrset: &Rrset<'_>| {
            (self.types.is_empty() || self.types.contains(&rrset.rtype))
                && !(self.omits_soa && rrset.rtype == RecordType::SOA)
        };
        let mut rrsets: Vec<Rrset<'z>> = entry.rrsets().filter(has_type).collect();
        rrsets.sort_by_key(|rrset| (rrset.rtype != RecordType::SOA, rrset.rtype));
        let has_text = |rtype, rdata: &[u8]| is_named || self.text.is_in_data(rtype, rdata);
        let is_written = |rtype, rdata: &[u8]| {
            let key = || RecordKey { owner: entry.name(), rtype, rdata: Rdata::new(rdata) };
            self.written.as_ref().is_none_or(|written| written.contains(&key()))
        };
        let records = rrsets.into_iter().flat_map(|rrset| rrset.rdatas().map(move |rdata| (rrset, rdata)));
        records.filter(|(rrset, rdata)| has_text(rrset.rtype, rdata) && is_written(rrset.rtype, rdata)).collect()
    }

    /// The first matching records after the last page. A large zone is not sorted for that.
    fn select(&self, zone: &Zone) -> Selected {
        let (mut found, mut is_more, mut next) = (0, false, Vec::<Cow<'_, Block>>::new());
        for block in zone.unpacked_blocks().filter(|block| !zone.is_internal(block.owner())) {
            let entry = block.entry();
            let count =
                if self.is_any() { entry.rrsets().map(|rrset| rrset.count()).sum() } else { self.of(entry).len() };
            found += count;
            let is_before = |after: &Name| canonical_cmp(entry.owner(), after.as_wire()).is_le();
            if count == 0 || self.after.as_ref().is_some_and(is_before) {
                continue;
            }
            let precedes = |other: &Cow<'_, Block>| canonical_cmp(other.owner(), block.owner()).is_le();
            is_more |= next.len() == self.limit;
            // Most names are beyond the page, and cost one comparison.
            if !(is_more && next.last().is_some_and(precedes)) {
                next.insert(next.partition_point(precedes), block);
                next.truncate(self.limit);
            }
        }
        let (mut keys, mut last) = (Vec::new(), None);
        for block in next {
            let entry = block.entry();
            if keys.len() >= self.limit {
                is_more = true;
                break;
            }
            let key = |rtype, rdata: &[u8]| RecordKey { owner: entry.name(), rtype, rdata: Rdata::new(rdata) };
            keys.extend(self.of(entry).into_iter().map(|(rrset, rdata)| (key(rrset.rtype, rdata), rrset.ttl)));
            last = Some(entry.name());
        }
        Selected { found, keys, after: last.filter(|_| is_more) }
    }

    /// Whether the filter matches all records.
    fn is_any(&self) -> bool {
        self.text.is_empty() && self.types.is_empty() && self.written.is_none() && !self.omits_soa
    }
}

pub(crate) const RECORDS: ApiRequest<(), RecordsPage> =
    get("/v1/zones/{origin}/records", "The records of the zone with their authors, paginated");

pub(crate) async fn records(
    State(shared): Ctx,
    Path(origin): Path<String>,
    Query(query): Query<RecordsQuery>,
) -> Result<Json<RecordsPage>, ApiError> {
    let origin = parse_origin(&origin)?;
    let zones = shared.cluster.zones.load().zones().clone();
    let zone = zones.get(&origin).cloned().ok_or_else(|| ApiError::no_zone(&shared.cluster.zones.load(), &origin))?;
    let bad = |message: String| ApiError::new(StatusCode::BAD_REQUEST, message);
    let types = query.types.iter().flat_map(|types| types.split(',')).map(str::trim).filter(|rtype| !rtype.is_empty());
    let types = types.map(|rtype| rtype.parse().map_err(|_| bad(format!("{rtype:?} is not a type"))));
    let by = query.by.filter(|by| !by.is_empty());
    let wanted = Wanted {
        omits_soa: zone.inherits_soa(),
        text: TextSearch::new(&query.text.unwrap_or_default()),
        types: types.collect::<Result<_, _>>()?,
        written: match by {
            Some(by) => Some(shared.records_written_by(&origin, &by).await?),
            None => None,
        },
        after: query.after.as_deref().map(parse_origin).transpose()?,
        limit: query.limit.unwrap_or(USUAL_LIMIT).clamp(1, MAX_LIMIT),
    };
    let served = Arc::clone(&zone);
    let Selected { found, keys, after } = blocking(move || {
        // The addresses of aliases change by themselves.
        wanted.select(&without_alias_addresses(&zones, &served))
    })
    .await?;
    let authors = timeout(AUTHOR_TIME, shared.authors(&origin, &keys)).await.unwrap_or_else(|_| Ok(HashMap::new()))?;
    let row = |(key, ttl): (RecordKey, u32)| {
        let (by, written_ms) = authors.get(&key).cloned().unwrap_or_default();
        let data = rdata_to_text(key.rtype, key.rdata.as_wire());
        RecordRow { name: key.owner, ttl, rtype: key.rtype.to_string(), data, by, written_ms }
    };
    let rows = keys.into_iter().map(row).collect();
    Ok(Json(RecordsPage { origin, serial: zone.soa().serial, records: zone.written_count(), found, rows, after }))
}

/// The author of each record, and the time in milliseconds since 1970.
type Authors = HashMap<RecordKey, (Option<By>, u64)>;

impl ZonesFeature {
    async fn authors_of(&self, zone: &Name, standings: &[Standing]) -> Result<Authors, ApiError> {
        let edits = EditIndex::find(&self.cluster, zone, edits_of(standings)).await?;
        let author = |standing: &Standing| {
            let blamed = edits.blame(standing);
            (standing.record.key(), (blamed.edit, blamed.written_ms))
        };
        Ok(standings.iter().map(author).collect())
    }

    /// The authors of these records.
    async fn authors(&self, zone: &Name, keys: &[(RecordKey, u32)]) -> Result<Authors, ApiError> {
        let mut owners: Vec<&Name> = keys.iter().map(|(key, _)| &key.owner).collect();
        owners.dedup();
        let mut standings = Vec::new();
        for owner in owners {
            standings.extend(self.cluster.standings(zone, Some(owner.clone())).await?);
        }
        self.authors_of(zone, &standings).await
    }

    /// The records that an author has written.
    async fn records_written_by(&self, zone: &Name, who: &str) -> Result<HashSet<RecordKey>, ApiError> {
        let standings = self.cluster.standings(zone, None).await?;
        let authors = self.authors_of(zone, &standings).await?;
        let is_wanted = |by: &By| by.who.eq_ignore_ascii_case(who);
        Ok(authors.into_iter().filter(|(_, (by, _))| by.as_ref().is_some_and(is_wanted)).map(|(key, _)| key).collect())
    }
}
