//! Reconstructs older versions of a zone by walking the history back from the served one, and diffs versions.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::http::StatusCode;
use grapevine_configuration::migration::without_list_secret;
use grapevine_dns::master::record_to_text;
use grapevine_dns::zone::{Name, Record, RecordType, Zone, ZoneDelta, metazone_name, served_serial};
use grapevine_io::host::spawn_blocking;
use grapevine_io::ports::{HistoryRequest, read_history};
use grapevine_replication::migration::{remove_former_alias_addresses, without_alias_addresses};
use grapevine_replication::{HistoryEntry, HistoryPage, HistoryQuery, HistoryWalk, Unreachable};
use tokio::sync::mpsc;

use super::handle::Cluster;
use crate::api::ApiError;

/// How many entries are read at once while walking back.
const STRIDE: usize = 100;
/// The most shards of name sets that a comparison unpacks. Each has 16 to 32 names on average.
const MAX_UNPACKED_SHARDS: usize = 2000;

/// The versions with these serials, in the same order. `None` stands for the served one. They have only written records,
/// and those of the metazone lack its internal ones.
pub async fn versions<const N: usize>(
    cluster: &Cluster,
    origin: &Name,
    wanted: [Option<u32>; N],
) -> Result<[Zone; N], ApiError> {
    let zones = cluster.zones.load().zones().clone();
    let served = zones.get(origin).cloned();
    let current = served.as_ref().map(|zone| zone.soa().serial);
    let wanted: Option<Vec<u32>> = wanted.iter().map(|serial| serial.or(current)).collect();
    let wanted = wanted.ok_or_else(|| ApiError::no_zone(&cluster.zones.load(), origin))?;
    let (history, origin) = (cluster.history.clone(), origin.clone());
    blocking(move || {
        let back = Back { walk: HistoryWalk::new(served.as_deref()), found: BTreeMap::new(), seen: Vec::new() };
        let mut cleaned_up = Vec::new();
        let mut found = back.find(&origin, &wanted, |older_than| {
            page(&history, &origin, older_than).inspect(|page| cleaned_up.extend(page.removed_alias_addresses()))
        })?;
        for zone in found.iter_mut().filter(|zone| zone.has_aliases() || !cleaned_up.is_empty()) {
            *zone = Arc::unwrap_or_clone(without_alias_addresses(&zones, &Arc::new(zone.clone())));
            if current != Some(zone.soa().serial) {
                remove_former_alias_addresses(zone, &cleaned_up, |older_than| page(&history, &origin, older_than).ok());
            }
        }
        for zone in found.iter_mut().filter(|_| origin == metazone_name()) {
            zone.set_hidden(true);
            *zone = zone.disclosed();
        }
        Ok(found.try_into().expect("one version for each serial"))
    })
    .await?
}

/// Requests entries from the store, and waits for them.
fn page(history: &mpsc::Sender<HistoryRequest>, zone: &Name, older_than: Option<u64>) -> Result<HistoryPage, ApiError> {
    Ok(read_history(history, HistoryQuery { set: None, zone: Some(zone.clone()), older_than, limit: STRIDE })?)
}

/// The state of the search.
struct Back {
    walk: HistoryWalk,
    found: BTreeMap<u32, Zone>,
    seen: Vec<u32>,
}

impl Back {
    /// Goes back until all versions are found.
    fn find(
        mut self,
        origin: &Name,
        wanted: &[u32],
        mut history: impl FnMut(Option<u64>) -> Result<HistoryPage, ApiError>,
    ) -> Result<Vec<Zone>, ApiError> {
        let mut end = None;
        let mut older_than = None;
        self.look(wanted);
        while end.is_none() && !self.has(wanted) {
            let page = history(older_than)?;
            for (_, entry) in &page.entries {
                self.look_within(entry, wanted);
                end = self.walk.back(entry).err();
                if end.is_some() {
                    break;
                }
                self.look(wanted);
                if self.has(wanted) {
                    break;
                }
            }
            older_than = page.entries.last().map(|entry| entry.0);
            if !page.more || older_than.is_none() {
                break;
            }
        }
        match wanted.iter().find(|serial| !self.found.contains_key(serial)) {
            None => Ok(wanted.iter().map(|serial| self.found[serial].clone()).collect()),
            Some(missing) => Err(never_served(origin, *missing, &self.seen, end)),
        }
    }

    fn has(&self, wanted: &[u32]) -> bool {
        wanted.iter().all(|serial| self.found.contains_key(serial))
    }

    /// Successive observations are joined into one entry. All versions that they made have the same written records.
    fn look_within(&mut self, entry: &HistoryEntry, wanted: &[u32]) {
        let is_next = entry.is_observation() && entry.after == self.walk.serial();
        let (Some(zone), Some(before)) = (self.walk.zone().filter(|_| is_next), entry.before) else { return };
        for wanted in wanted {
            let serial = zone.serial().saturating_sub(zone.soa().serial.wrapping_sub(*wanted).into());
            if serial > before && !self.found.contains_key(wanted) {
                self.found.entry(*wanted).or_insert(zone.clone()).set_soa(zone.soa().clone(), serial);
            }
        }
    }

    fn look(&mut self, wanted: &[u32]) {
        let (Some(serial), Some(zone)) = (self.walk.serial().map(served_serial), self.walk.zone()) else {
            return;
        };
        self.seen.push(serial);
        if wanted.contains(&serial) && !self.found.contains_key(&serial) {
            self.found.insert(serial, zone.clone());
        }
    }
}

fn never_served(origin: &Name, missing: u32, seen: &[u32], end: Option<Unreachable>) -> ApiError {
    let near = |serial: &&u32| serial.abs_diff(missing);
    let below = seen.iter().filter(|serial| **serial < missing).min_by_key(near);
    let above = seen.iter().filter(|serial| **serial > missing).min_by_key(near);
    let nearest: Vec<String> = below.into_iter().chain(above).map(u32::to_string).collect();
    let cause = end.map_or_default(|end| format!(": {end}"));
    let advice = match nearest.is_empty() {
        true => "`grapevine zone log` lists what it has".to_owned(),
        false => format!("the nearest that it can show: {}", nearest.join(" and ")),
    };
    let message = format!("this node has no version of {origin} under serial {missing}{cause}; {advice}");
    ApiError::new(StatusCode::NOT_FOUND, message)
}

/// Runs work that may take long for a large zone on a blocking thread.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, ApiError> {
    spawn_blocking(work).await.map_err(|error| {
        ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, format!("an error in the program, please report it: {error}"))
    })
}

/// The differences between two versions as lines.
pub fn difference(old: &Zone, new: &Zone) -> Result<Vec<String>, ApiError> {
    let differing = old.differing(new).flat_map(|(old, new)| old.into_iter().chain(new));
    if differing.filter(|entry| entry.get(RecordType::NAME_SET).is_some()).count() > MAX_UNPACKED_SHARDS {
        let origin = old.origin();
        let message = format!(
            "the comparison would have to unpack a large blocklist; `grapevine zone show {origin} --at SERIAL` prints a version"
        );
        return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
    }
    Ok(delta_lines(old.origin(), &old.unpacked_beside(new).delta(&new.unpacked_beside(old)), usize::MAX).0)
}

/// The first lines of an entry of the history, and their total number.
pub fn delta_lines(origin: &Name, delta: &ZoneDelta, most: usize) -> (Vec<String>, u64) {
    let mut lines: Vec<(Record, char)> = Vec::new();
    if delta.changes_soa() {
        let written = [(&delta.before, '-'), (&delta.after, '+')].into_iter().filter(|(soa, _)| !soa.is_inherited());
        lines.extend(written.map(|(soa, sign)| (soa.to_record(origin), sign)));
    }
    let mut records: Vec<(&Record, char)> = delta.removed.iter().map(|record| (record, '-')).collect();
    records.extend(delta.added.iter().map(|record| (record, '+')));
    records.retain(|(record, _)| record.rtype != RecordType::NAME_SET);
    // `-` before `+` within an RRset.
    records.sort_by_key(|(record, sign)| (record.owner.clone(), record.rtype, *sign == '+', record.rdata.clone()));
    let count = (lines.len() + records.len()) as u64;
    let shown = |record: &Record| without_list_secret(record).unwrap_or_else(|| record.clone());
    lines.extend(records.into_iter().map(|(record, sign)| (shown(record), sign)).take(most));
    lines.truncate(most);
    (lines.iter().map(|(record, sign)| format!("{sign}{}", record_to_text(record))).collect(), count)
}
