//! Finds an older version of a zone, and the records added since, by walking back through the history.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{
    Cause, EditSource, HistoryEntry, HistoryError, HistoryPage, HistoryWalk, Unreachable, VersionHash,
    remove_former_alias_addresses,
};
use crate::zone::{Rdata, RecordKey, RecordType, Zone, ZoneDelta, served_serial};

/// The number of versions that a search remembers. One of them is probably a version that another member has served
/// too.
const MAX_RECENT: usize = 256;

/// The name of a version of a zone, as in the marker of a zone file.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct VersionName {
    /// The serial as served.
    pub serial: u32,
    /// The short hash of the version vector.
    pub hash: VersionHash,
}

impl VersionName {
    /// The name of a snapshot's version.
    pub fn of(zone: &Zone) -> VersionName {
        VersionName { serial: served_serial(zone.serial()), hash: zone.version() }
    }
}

/// An older version of a zone.
#[derive(Clone, PartialEq, Debug)]
pub struct FoundVersion {
    /// The zone in that version.
    pub zone: Zone,
    /// Every record that was added after that version, with the 64-bit serial of its last addition. A new TTL is not an
    /// addition. Some of them may have been removed again.
    pub added_since: BTreeMap<RecordKey, u64>,
    /// The edits that saved files have made since, the newest first.
    pub saves: Vec<(EditSource, ZoneDelta)>,
}

impl From<Zone> for FoundVersion {
    /// A version that nothing has followed.
    fn from(zone: Zone) -> FoundVersion {
        FoundVersion { zone, added_since: BTreeMap::new(), saves: Vec::new() }
    }
}

/// The version is not in this node's history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MissingVersion {
    /// Where the search ended; `None` if it reached the beginning of the zone.
    pub end: Option<Unreachable>,
    /// The latest versions seen by the search, the newest first.
    pub recent: Vec<VersionHash>,
}

/// Walks back from the served zone to the version with this hash. The serial counts for nothing: a script may have raised
/// it in the file that named the version. `history` returns the entries before the one with a number, the newest first.
pub fn find_version(
    served: Option<&Zone>,
    wanted: VersionName,
    mut history: impl FnMut(Option<u64>) -> Result<HistoryPage, HistoryError>,
) -> Result<FoundVersion, MissingVersion> {
    let mut found = find_latest(served, |name| name.hash == wanted.hash, &mut history)?;
    remove_former_alias_addresses(&mut found.zone, &[], |older_than| history(older_than).ok());
    Ok(found)
}

/// Like [`find_version`], for the newest version whose name matches.
pub(super) fn find_latest(
    served: Option<&Zone>,
    matches: impl Fn(VersionName) -> bool,
    mut history: impl FnMut(Option<u64>) -> Result<HistoryPage, HistoryError>,
) -> Result<FoundVersion, MissingVersion> {
    if let Some(zone) = served.filter(|zone| matches(VersionName::of(zone))) {
        return Ok(zone.clone().into());
    }
    let mut search = Search {
        matches,
        walk: HistoryWalk::new(served),
        added: BTreeMap::new(),
        saves: Vec::new(),
        recent: Vec::new(),
    };
    let mut older_than = None;
    let end = loop {
        let page = match history(older_than) {
            Ok(page) => page,
            Err(reason) => break Some(Unreachable::Unreadable(reason.to_string())),
        };
        for (_, entry) in &page.entries {
            match search.step(entry) {
                Ok(Some(zone)) => return Ok(FoundVersion { zone, added_since: search.added, saves: search.saves }),
                Ok(None) => {}
                Err(end) => return Err(MissingVersion { end: Some(end), recent: search.recent }),
            }
        }
        match page.entries.last() {
            Some((last, _)) if page.more => older_than = Some(*last),
            _ => break search.walk.serial().map(Unreachable::Begins),
        }
    };
    Err(MissingVersion { end, recent: search.recent })
}

struct Search<F> {
    matches: F,
    walk: HistoryWalk,
    added: BTreeMap<RecordKey, u64>,
    saves: Vec<(EditSource, ZoneDelta)>,
    recent: Vec<VersionHash>,
}

impl<F: Fn(VersionName) -> bool> Search<F> {
    /// Returns the version made by an entry if it matches, or steps back over the entry.
    fn step(&mut self, entry: &HistoryEntry) -> Result<Option<Zone>, Unreachable> {
        if !self.walk.meet(entry)? {
            return Ok(None);
        }
        if let (Some(serial), Some(zone)) = (entry.after, self.walk.zone()) {
            if (self.matches)(VersionName { serial: served_serial(serial), hash: entry.version }) {
                return Ok(Some(zone.clone()));
            }
            if self.recent.len() < MAX_RECENT {
                self.recent.push(entry.version);
            }
            match (&entry.cause, &entry.delta) {
                (Cause::Created(_), _) => records_of(zone).for_each(|key| note(&mut self.added, key, serial)),
                (cause, Some(delta)) if !entry.is_derived() => {
                    let save = cause.made().filter(|made| made.source.copy_id().is_some());
                    self.saves.extend(save.map(|made| (made.source.clone(), delta.clone())));
                    added_by(delta).for_each(|key| note(&mut self.added, key, serial))
                }
                _ => {}
            }
        }
        self.walk.back(entry)?;
        Ok(None)
    }
}

/// The search goes back in time, so an earlier note is the later addition.
fn note(added: &mut BTreeMap<RecordKey, u64>, key: RecordKey, serial: u64) {
    added.entry(key).or_insert(serial);
}

/// The records added by a change, without those that only have a new TTL.
pub(super) fn added_by(delta: &ZoneDelta) -> impl Iterator<Item = RecordKey> {
    let removed: BTreeSet<RecordKey> = delta.removed.iter().map(|record| record.key()).collect();
    delta.added.iter().map(|record| record.key()).filter(move |key| !removed.contains(key))
}

fn records_of(zone: &Zone) -> impl Iterator<Item = RecordKey> {
    zone.iter().flat_map(|node| {
        let owner = node.name();
        let rrsets = node.rrsets().filter(|rrset| rrset.rtype != RecordType::SOA);
        let records = rrsets.flat_map(|rrset| rrset.rdatas().map(move |rdata| (rrset.rtype, Rdata::new(rdata))));
        records.map(move |(rtype, rdata)| RecordKey { owner: owner.clone(), rtype, rdata })
    })
}
