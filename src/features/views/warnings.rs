//! Warnings about views, for `status` and after edits.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::local::has_addresses;
use grapevine_configuration::view::{ViewRefusal, fallen_serials, overlay_obstacle, preview};
use grapevine_control::api::Remedy;
use grapevine_control::cluster::{Notice, Problem};
use grapevine_control::transaction::{Diagnostic, Effect, WarningCode, ZoneEffect};
use grapevine_dns::master::{RecordWarning, record_warnings};
use grapevine_dns::zone::{
    ADDRESS_FAMILY, Change, Name, NameEntry, Record, RecordType, ViewName, Zone, ZoneSet, is_wire_occluded,
};
use grapevine_node::node::Part;

use super::state::ViewsFeature;
use crate::local::local_names;

/// The most warnings of one kind.
const MAX_WARNINGS: usize = 10;

impl ViewsFeature {
    /// The views that do not apply as written.
    pub(super) fn problems(&self) -> Vec<Notice> {
        let zones = self.cluster.zones.load();
        let overlays = Vec::from_iter(zones.overlays().filter(|zone| zone.written_count() > 0));
        let orphans = names_without_view(&zones).take(MAX_WARNINGS);
        let of_overlay = |overlay: &Name| Some(self.flaws(overlay, &*self.served_zone(overlay)?));
        let flaws = BTreeSet::from_iter(overlays.iter().filter_map(|overlay| of_overlay(overlay.origin())).flatten());
        let conflicts = zones.views().conflicts().take(MAX_WARNINGS).map(|(network, [first, other])| {
            let text = format!(
                "{network} is in the views {first} and {other}, and {first} applies; run `grapevine view remove VIEW \
                 {network}` for one"
            );
            Problem::ViewOverlap { network: network.to_string(), view: first.to_string(), other: other.to_string() }
                .says(text)
        });
        let obstacle = |overlay| overlay_obstacle(overlay, &zones, zones.views(), zones.state().secondaries());
        let unserved =
            BTreeMap::from_iter(overlays.into_iter().filter_map(|it| Some((it.origin(), obstacle(it)?.with_remedy()))));
        let unserved = unserved.into_iter().take(MAX_WARNINGS).map(|(origin, reason)| {
            let mut text = format!(
                "the records of {origin} are not served: {reason}; `grapevine zone remove {origin}` deletes them"
            );
            if let Some(base) = zones.get(&origin.without_view()).filter(|base| base.is_signed()) {
                text = format!("{text}; {}", retransfer_advice(origin, base.soa().serial));
            }
            Problem::ViewUnserved { zone: origin.clone(), reason }.says(text)
        });
        let others = Problem::Views.says_all(flaws.into_iter().take(MAX_WARNINGS).chain(orphans));
        conflicts.chain(unserved).chain(others).collect()
    }

    /// The removed views that still have records or local names, which were added concurrently.
    pub(super) fn leftovers(&self) -> BTreeSet<ViewName> {
        let zones = self.cluster.zones.load();
        let origins = zones.overlays().filter(|zone| zone.written_count() > 0).map(|zone| zone.origin());
        let views = origins.chain(local_names(zones.state().tables())).filter_map(Name::view);
        views.filter(|view| zones.views().position(view).is_none()).collect()
    }

    /// The reasons why secondaries or validating resolvers reject the whole zone of an overlay's view.
    fn flaws(&self, overlay: &Name, zone: &Zone) -> Vec<String> {
        let (all, origin) = (self.served.0.load(), overlay.without_view());
        let Some(view) = overlay.view() else { return Vec::new() };
        if let Some(base) = all.get(&origin) {
            let of_base = name_server_warnings(base);
            let own = name_server_warnings(zone).into_iter().filter(|it| !of_base.contains(it));
            return own.map(|warning| format!("in the view {view}, {warning}")).collect();
        }
        let parent = origin.parent().and_then(|name| all.of_view(Some(&view))?.find(name.as_wire()));
        let is_delegated = |parent: &Zone| {
            is_wire_occluded(parent, origin.as_wire()) || parent.rrset(&origin, RecordType::NS).is_some()
        };
        let parent = parent.filter(|it| it.signer().is_some() && !is_delegated(it)).map(|it| it.origin());
        Vec::from_iter(parent.map(|parent| {
            format!(
                "validating resolvers reject {origin}, because the signed zone {parent} does not delegate it; run \
                 `grapevine record add {parent} {origin} NS SERVER --view {view}`"
            )
        }))
    }

    /// The warnings about the overlays that a change edits, or leaves without their base.
    pub(super) fn of_change(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        let mut found = Vec::new();
        for edit in effect.edits.iter().filter(|edit| edit.zone.is_overlay()) {
            let (origin, zones) = (edit.zone.origin(), &effect.zones);
            let obstacle = overlay_obstacle(&edit.zone, zones, zones.views(), zones.state().secondaries());
            if let Some(reason) = obstacle.filter(|_| edit.zone.written_count() > 0) {
                let text = format!("the records of {origin} are not served: {}", reason.with_remedy());
                let can_follow = matches!(reason, ViewRefusal::NoSuchView(_) | ViewRefusal::NoBase(_));
                found.extend(
                    if can_follow { WarningCode::Pending } else { WarningCode::NoEffect }.about(origin, [text]),
                );
                continue;
            }
            let previewed = || Some(preview(zones.get(&origin.without_view()), &edit.zone));
            let Some(served) = (if effect.dry_run { previewed() } else { self.served_zone(origin) }) else { continue };
            found.extend(WarningCode::ViewMismatch.about_records(origin, self.mismatches(zones, edit, &served)));
        }
        let changed =
            BTreeSet::from_iter(effect.edits.iter().filter(|it| !it.changes.is_empty()).map(|it| it.zone.origin()));
        for part in effect.parts {
            if let Part::Records { zone, changes, .. } = part
                && zone.has_view()
                && !changed.contains(zone)
            {
                found.extend(WarningCode::NoEffect.about(zone, self.still_inherited(zone, changes)));
            }
        }
        if effect.undoes_rows() {
            let known = BTreeSet::from_iter(names_without_view(effect.before));
            let restored = names_without_view(&effect.zones).filter(|it| !known.contains(it)).take(MAX_WARNINGS);
            found.extend(WarningCode::Pending.all(restored).into_iter().map(Diagnostic::restricted));
        }
        found.extend(serial_warnings(effect));
        found.extend(effect.edits.iter().flat_map(|edit| outdated_checks(effect, edit)));
        found.extend(effect.edits.iter().flat_map(|edit| hidden_overlays(effect, edit)));
        let orphans = |zone| WarningCode::Pending.about(zone, remaining_overlays(&effect.zones, zone));
        found.into_iter().chain(effect.deleted().flat_map(orphans).map(Diagnostic::restricted)).collect()
    }

    /// Likely mistakes in records that were added to an overlay, judged by the view's whole zone.
    fn mismatches(&self, zones: &ZoneSet, edit: &ZoneEffect<'_>, served: &Zone) -> Vec<RecordWarning> {
        let (overlay, added) = (&*edit.zone, &edit.added());
        let mut found = BTreeSet::from_iter(self.flaws(overlay.origin(), served));
        let base = zones.get(served.origin());
        for Record { owner, rtype, .. } in added {
            let (name, own) = (owner.without_view(), overlay.get(owner.as_wire()));
            let in_base = base.and_then(|base| base.get(name.as_wire()));
            let is_unchecked =
                in_base.is_some_and(|it| it.check().is_some()) && own.is_none_or(|it| it.check().is_none());
            found.extend(match *rtype {
                RecordType::CHECK => own.and_then(|own| Some(own.check_flaws().first()?.to_string())),
                RecordType::HIDE if in_base.is_none() => Some(format!("the base has no records at {name} to hide")),
                RecordType::DNAME if in_base.is_some_and(NameEntry::has_children) => {
                    Some(format!("the DNAME hides the base's names below {name}"))
                }
                _ if *rtype != RecordType::HIDE
                    && in_base.is_some_and(|it| it.get(RecordType::CNAME).is_some())
                    && !own.is_some_and(has_addresses) =>
                {
                    Some(format!("the record replaces the base's CNAME, so {name} has no address"))
                }
                _ if is_unchecked && ADDRESS_FAMILY.contains(rtype) => Some(format!(
                    "the health check of {name} covers only the base's addresses; `grapevine check add {owner}` \
                     checks these"
                )),
                _ => None,
            });
        }
        let added = Vec::from_iter(added.iter().map(|it| Record { owner: it.owner.without_view(), ..it.clone() }));
        let found = found.into_iter().take(MAX_WARNINGS).map(|text| RecordWarning { text, is_void: false });
        found.chain(record_warnings(served, &Vec::from_iter(&added))).collect()
    }

    /// A warning if a removal from an overlay had no effect because the records are in the base.
    fn still_inherited(&self, origin: &Name, changes: &[Change]) -> Option<String> {
        let served = self.served_zone(origin).or_else(|| self.served_zone(&origin.without_view()))?;
        changes.iter().filter(|it| !matches!(it, Change::Add(_) | Change::AddDefault(_))).find_map(|change| {
            let owner = change.owner()?;
            let (name, own) = (owner.without_view(), served.overlay().and_then(|it| it.get(owner.as_wire())));
            let mut types = served.get(name.as_wire())?.rrsets().map(|rrset| rrset.rtype);
            types.find(|it| {
                change.rtype().is_none_or(|rtype| rtype == *it) && own.is_none_or(|own| !own.displaces(*it))
            })?;
            let rtype = change.rtype().map_or_default(|rtype| format!(" {rtype}"));
            let remedy = format!("`grapevine record add {origin} '{name}' HIDE{rtype}` hides it");
            Some(format!("the view inherits {name}{rtype} from the base; {remedy}"))
        })
    }
}

/// The warnings about the views in which a new zone has a lower serial than before.
fn serial_warnings(Effect { before, zones, edits, .. }: &Effect<'_>) -> Vec<Diagnostic> {
    let with_own_serial = edits.iter().filter(|it| it.is_created);
    let bases = BTreeSet::from_iter(with_own_serial.map(|it| it.zone.origin().without_view()));
    if bases.is_empty() || zones.views().names().is_empty() {
        return Vec::new();
    }
    let mut fallen = fallen_serials(before, zones, &bases);
    fallen.retain(|overlay, _| overlay.view().is_some_and(|view| zones.views().position(&view).is_some()));
    let warning =
        |(overlay, serial)| WarningCode::AffectsClients.about(&overlay, [retransfer_advice(&overlay, serial)]);
    fallen.into_iter().take(MAX_WARNINGS).flat_map(warning).map(Diagnostic::restricted).collect()
}

/// The warnings about the overlays that have a health check which an edit has changed in their base, such as a copy by a
/// dynamic update. A user can have written the same record there, so it does not follow the base.
fn outdated_checks(Effect { before, zones, .. }: &Effect<'_>, edit: &ZoneEffect<'_>) -> Vec<Diagnostic> {
    let check = |zone: &Zone, name: &Name| zone.get(name.as_wire())?.check();
    let changed = edit.changes.iter().filter(|it| it.rtype() == Some(RecordType::CHECK)).filter_map(Change::owner);
    let (origin, changed) = (edit.zone.origin(), BTreeSet::from_iter(changed));
    let warning = |name: &Name, overlay: &Zone| {
        let (view, former) = (overlay.origin().view()?, check(before.get(origin)?, name)?);
        let own = check(overlay, &name.in_view(Some(&view)).ok()?)?;
        (own == former && check(&edit.zone, name) != Some(own)).then(|| {
            format!("the view {view} keeps the former health check of {name}; repeat the change with `--view {view}`")
        })
    };
    let all = changed.into_iter().flat_map(|name| zones.overlays_of(origin).filter_map(move |it| warning(name, it)));
    WarningCode::ViewMismatch.about(origin, all.take(MAX_WARNINGS)).into_iter().map(Diagnostic::restricted).collect()
}

/// The warnings about the records of views that a new zone or a new delegation in their base hides.
fn hidden_overlays(Effect { before, zones, .. }: &Effect<'_>, edit: &ZoneEffect<'_>) -> Vec<Diagnostic> {
    let origin = edit.zone.origin();
    let delegated = edit.added().into_iter().filter(|it| it.rtype == RecordType::NS).map(|it| it.owner);
    let cuts =
        BTreeSet::from_iter(delegated.chain(edit.is_created.then(|| origin.clone())).filter(|it| !it.has_view()));
    let warning = |cut: &Name| {
        // The apex of an existing zone, or a delegation that exists, hides nothing new.
        let parent = before.find(cut.as_wire()).filter(|it| it.origin() != cut && !it.is_delegated(cut))?;
        let has_records = |overlay: &&Arc<Zone>| {
            cut.in_view(overlay.origin().view().as_ref()).is_ok_and(|name| overlay.get(name.as_wire()).is_some())
        };
        let overlay = zones.overlays_of(parent.origin()).find(has_records)?.origin();
        Some(format!("{cut} hides the records that {overlay} has at and below that name; move or remove them"))
    };
    let texts = cuts.iter().filter_map(warning).take(MAX_WARNINGS);
    WarningCode::Loss.about(origin, texts).into_iter().map(Diagnostic::restricted).collect()
}

fn retransfer_advice(overlay: &Name, serial: u32) -> String {
    format!(
        "secondaries of {overlay} can have a higher serial than its current one, {serial}, and then keep their old \
         zone; force a full transfer there (`rndc retransfer`)"
    )
}

/// A warning for each local name whose view does not exist.
fn names_without_view(zones: &ClusterSnapshot) -> impl Iterator<Item = String> {
    local_names(zones.state().tables())
        .filter(|name| name.view().is_some_and(|view| zones.views().position(&view).is_none()))
        .map(|name| format!("the view of the local name {name} does not exist; add the view, or remove the name"))
}

/// A warning if the deletion of a base zone leaves overlays.
fn remaining_overlays(zones: &ClusterSnapshot, origin: &Name) -> Option<String> {
    let overlays = zones.overlays_of(origin);
    let names =
        Vec::from_iter(overlays.filter(|it| it.written_count() > 0).map(|it| it.origin().to_string())).join(", ");
    (!names.is_empty())
        .then(|| format!("the records of {names} are kept, and are served only if they include an SOA record"))
}

fn name_server_warnings(zone: &Zone) -> Vec<String> {
    let records = Vec::from_iter(zone.apex().get(RecordType::NS).into_iter().flat_map(|it| it.records(zone.origin())));
    record_warnings(zone, &Vec::from_iter(&records)).into_iter().map(|warning| warning.text).collect()
}
