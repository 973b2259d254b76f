//! Finds an older version of a zone, and the records added since, by walking back through the history.

use std::collections::BTreeMap;

use grapevine_dns::zone::{Rdata, RecordKey, RecordType, Zone, ZoneDelta, served_serial};
use serde::{Deserialize, Serialize};

use crate::migration::remove_former_alias_addresses;
use crate::{Cause, EditSource, HistoryError, HistoryPage, HistoryWalk, Unreachable, VersionHash};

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
    history: impl FnMut(Option<u64>) -> Result<HistoryPage, HistoryError>,
) -> Result<FoundVersion, MissingVersion> {
    if let Some(zone) = served.filter(|zone| matches(VersionName::of(zone))) {
        return Ok(zone.clone().into());
    }
    let mut recent = Vec::new();
    search(HistoryWalk::new(served), matches, history, &mut recent).map_err(|end| MissingVersion { end, recent })
}

/// Walks back to a version that matches, and adds those that it passes to `recent`. The error is [`MissingVersion::end`].
fn search(
    mut walk: HistoryWalk,
    matches: impl Fn(VersionName) -> bool,
    mut history: impl FnMut(Option<u64>) -> Result<HistoryPage, HistoryError>,
    recent: &mut Vec<VersionHash>,
) -> Result<FoundVersion, Option<Unreachable>> {
    let (mut added_since, mut saves, mut older_than) = (BTreeMap::new(), Vec::new(), None);
    loop {
        let page = history(older_than).map_err(|reason| Unreachable::Unreadable(reason.to_string()))?;
        for (_, entry) in &page.entries {
            if !walk.meet(entry)? {
                continue;
            }
            if let (Some(serial), Some(zone)) = (entry.after, walk.zone()) {
                if matches(VersionName { serial: served_serial(serial), hash: entry.version }) {
                    return Ok(FoundVersion { zone: zone.clone(), added_since, saves });
                }
                if recent.len() < MAX_RECENT {
                    recent.push(entry.version);
                }
                // The search goes back in time, so an earlier note is the later addition.
                let note = |key| _ = added_since.entry(key).or_insert(serial);
                match (&entry.cause, &entry.delta) {
                    (Cause::Created(_), _) => records_of(zone).for_each(note),
                    (cause, Some(delta)) if !entry.is_derived() => {
                        let save = cause.made().filter(|made| made.source.copy_id().is_some());
                        saves.extend(save.map(|made| (made.source.clone(), delta.clone())));
                        delta.new_records().for_each(note);
                    }
                    _ => {}
                }
            }
            walk.back(entry)?;
        }
        match page.entries.last() {
            Some((last, _)) if page.more => older_than = Some(*last),
            _ => return Err(walk.serial().map(Unreachable::Begins)),
        }
    }
}

fn records_of(zone: &Zone) -> impl Iterator<Item = RecordKey> {
    zone.iter().flat_map(|node| {
        let owner = node.name();
        let rrsets = node.rrsets().filter(|rrset| rrset.rtype != RecordType::SOA);
        let records = rrsets.flat_map(|rrset| rrset.rdatas().map(move |rdata| (rrset.rtype, Rdata::new(rdata))));
        records.map(move |(rtype, rdata)| RecordKey { owner: owner.clone(), rtype, rdata })
    })
}
