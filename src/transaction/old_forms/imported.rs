//! The local names as records of the zone `imported`.

use std::collections::BTreeSet;

use super::{Translation, listed};
use crate::admin::Caller;
use crate::blocking::{IMPORTED_ZONE, imported_zone};
use crate::cluster_state::{ClusterSnapshot, EntryChange};
use crate::local::{LocalEdit, LocalRecord};
use crate::master::record_to_text;
use crate::node::Declare;
use crate::tables::{Kind, Tables};
use crate::transaction::{Diagnostic, WarningCode};
use crate::zone::{Change, Name, Record, RecordKey, RecordType, Zone};

/// Takes the changes of local names out of an edit. A name that still has records in the zone is left to those. Without the zone, which an
/// import of local names alone does not create, every name is a local one.
pub(super) fn edit(zones: &ClusterSnapshot, changes: &mut Vec<Change>) -> Translation {
    let origin = imported_zone();
    let zone = zones.get(&origin);
    let local = BTreeSet::from_iter(zones.state().tables().all::<LocalRecord>().map(|row| &row.value.name));
    let local_name = |change: &Change| {
        let name: Name = change.owner()?.to_string().strip_suffix(IMPORTED_ZONE)?.parse().ok()?;
        (local.contains(&name) || zone.is_none() && !name.is_root()).then_some(name)
    };
    let is_stored =
        |owner: &Name| zone.and_then(|zone| zone.get(owner.as_wire())).is_some_and(|it| it.rrsets().next().is_some());
    let is_moved = |change: &mut Change| {
        local_name(change).is_some() && !change.owner().is_some_and(is_stored) && !is_rule(change)
    };
    let written = Vec::from_iter(changes.extract_if(.., is_moved));
    let deciding = listed(changes.iter().filter_map(local_name));
    let deciding = deciding.map(|names| format!("the local name {names} still decides; see `grapevine local list`"));
    let mut warnings =
        Vec::from_iter(WarningCode::Overridden.about(&origin, deciding).into_iter().map(Diagnostic::restricted));
    let text = listed(written.iter().filter_map(local_name))
        .map(|names| format!("the edit applies to the local name {names}"));
    warnings.extend(WarningCode::Translated.about(&origin, text));
    let records = written.iter().filter_map(|change| with_owner(local_name(change)?, change.clone())).collect();
    let edit = (!written.is_empty()).then(|| EntryChange::Local(LocalEdit { records, ..LocalEdit::default() }).into());
    Translation { written, changes: Vec::from_iter(edit), warnings }
}

/// Takes the RRsets of local names out of a deployment. They replace those of the local names.
pub(super) fn deployment(zones: &ClusterSnapshot, declare: &mut Declare) -> Translation {
    if zones.get(&imported_zone()).is_none() || declare.is_signed() {
        return Translation::default();
    }
    let mut content = declare.content.to_content();
    let records = content.records().filter(|it| !is_rule(&Change::Add(it.clone())));
    let rrsets = BTreeSet::from_iter(records.map(|it| (it.owner, it.rtype)));
    let mut changes = Vec::from_iter(rrsets.into_iter().map(|(owner, rtype)| Change::RemoveRrset { owner, rtype }));
    changes.extend(content.records().map(Change::Add));
    let translation = edit(zones, &mut changes);
    for change in &translation.written {
        if let Change::Add(record) = change {
            content.remove(record.key());
        }
    }
    *declare.content = Zone::from_content(&content);
    translation
}

/// The local names without a view.
pub(super) fn lines(caller: &Caller, tables: &Tables) -> Vec<String> {
    let rows = tables.all::<LocalRecord>().filter(|row| caller.has(LocalRecord::READ_BY) && !row.value.name.has_view());
    let in_zone =
        |record: Record| Some(Record { owner: format!("{}{IMPORTED_ZONE}", record.owner).parse().ok()?, ..record });
    rows.filter_map(|row| in_zone(row.value.record()?)).map(|record| format!("{}\n", record_to_text(&record))).collect()
}

/// Whether a change adds a rule that blocks or allows its name: a CNAME to the root, to `*.` or to an `rpz-` label.
fn is_rule(change: &Change) -> bool {
    let (Change::Add(Record { rtype, rdata, .. }) | Change::AddDefault(RecordKey { rtype, rdata, .. })) = change else {
        return false;
    };
    let target = Name::from_wire(rdata.as_wire()).ok().filter(|_| *rtype == RecordType::CNAME);
    target
        .is_some_and(|it| it.label_count() <= 1 && it.labels().all(|label| label == b"*" || label.starts_with(b"rpz-")))
}

fn with_owner(owner: Name, change: Change) -> Option<Change> {
    Some(match change {
        Change::Add(record) => Change::Add(Record { owner, ..record }),
        Change::AddDefault(key) => Change::AddDefault(RecordKey { owner, ..key }),
        Change::Remove(key) => Change::Remove(RecordKey { owner, ..key }),
        Change::RemoveRrset { rtype, .. } => Change::RemoveRrset { owner, rtype },
        Change::RemoveOwner { .. } => Change::RemoveOwner { owner },
        Change::Ttl { rtype, ttl, .. } => Change::Ttl { owner, rtype, ttl },
        _ => return None,
    })
}
