//! The observations that follow from the zones themselves: dead targets of MX and SRV records, and verdicts that no longer apply.
//!
//! A target can be in another zone than its record. So its death is recorded beside the record, whose zone gets a new version.
//! If other targets of an inherited record are dead in a view, they are recorded in its overlay.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use grapevine_configuration::cluster_state::{ClusterSnapshot, ZoneOperation};
use grapevine_dns::observation::{NameAddresses, Observation, OwnName, checked_end, replace_observations};
use grapevine_dns::zone::{Change, Name, NameEntry, RecordType, ViewName, Zone, ZoneSet, service_target};

use super::Conclusions;

/// Computes the changes that are due. It remembers the MX and SRV records of each zone, so an edit costs no scan of its zone.
#[derive(Debug, Default)]
pub struct CheckUpkeep(HashMap<Name, ServiceRecords>);

/// The owners of a zone's MX and SRV records, with their targets.
#[derive(Debug)]
struct ServiceRecords {
    zone: Arc<Zone>,
    targets: HashMap<Name, BTreeSet<Name>>,
}

/// The dead targets of each owner in one zone.
type DeadTargets = HashMap<Name, BTreeSet<Name>>;

impl CheckUpkeep {
    /// The changes for all written zones that can record observations, and for overlays that have to be created. `views` are those in
    /// which inherited records are compared.
    pub fn changes(&mut self, zones: &ClusterSnapshot, views: &[ViewName]) -> Conclusions {
        let (mut known, mut all) = (std::mem::take(&mut self.0), Conclusions::new());
        let has_checks = zones.iter().any(|zone| zone.has_checks());
        if !has_checks && !zones.iter().any(|zone| zone.has_observations()) {
            return all;
        }
        let editable = Vec::from_iter(zones.allowing(ZoneOperation::Observe));
        for zone in editable.iter().filter(|_| has_checks) {
            self.0.insert(zone.origin().clone(), ServiceRecords::of(zone, known.remove(zone.origin())));
        }
        // A view without overlays has the addresses of the base.
        let mut used = BTreeSet::from_iter(editable.iter().filter_map(|zone| zone.origin().view()));
        let mut dead = self.dead_targets(zones, &Vec::from_iter(views.iter().filter_map(|view| used.take(view))));
        let missing = dead.keys().filter(|origin| zones.get(origin).is_none());
        let missing = Vec::from_iter(missing.map(|origin| Arc::new(Zone::empty_overlay(origin.clone()))));
        for zone in editable.into_iter().chain(&missing) {
            let dead_targets = dead.remove(zone.origin()).unwrap_or_default();
            let owners: BTreeSet<&Name> = zone.observed_names().chain(dead_targets.keys()).collect();
            let change = |owner| change_at(zone, owner, dead_targets.get(owner));
            let changes: Vec<Change> = owners.into_iter().filter_map(change).collect();
            all.extend((!changes.is_empty()).then(|| (zone.origin().clone(), changes)));
        }
        all
    }

    /// The dead targets by the origin of the zone that records them.
    fn dead_targets(&self, zones: &ZoneSet, views: &[ViewName]) -> HashMap<Name, DeadTargets> {
        let (mut all, mut dead) = (HashMap::<Name, DeadTargets>::new(), HashMap::new());
        let mut lost_in = |view: Option<&ViewName>, targets: &BTreeSet<Name>| {
            let is_dead = |target: &&Name| {
                *dead.entry((view.cloned(), (*target).clone())).or_insert_with(|| is_dead(zones, view, target))
            };
            let mut lost: BTreeSet<Name> = targets.iter().filter(is_dead).cloned().collect();
            if !lost.is_empty() {
                // Otherwise a target without any address could be the only one that remains.
                lost.extend(targets.iter().filter(|target| has_no_address(zones, view, target)).cloned());
            }
            lost
        };
        let mut add =
            |origin: Name, owner: Name, lost| all.entry(origin).or_default().entry(owner).or_default().extend(lost);
        let owners = self.0.iter().flat_map(|(origin, it)| it.targets.iter().map(move |of_owner| (origin, of_owner)));
        for (origin, (owner, targets)) in owners {
            let lost = lost_in(origin.view().as_ref(), targets);
            for view in views.iter().filter(|_| !origin.has_view()).map(Some) {
                let mut in_view = lost_in(view, targets);
                if in_view != lost
                    && let (Ok(origin), Ok(owner)) = (origin.in_view(view), owner.in_view(view))
                {
                    in_view.insert(Name::root());
                    add(origin, owner, in_view);
                }
            }
            if !lost.is_empty() {
                add(origin.clone(), owner.clone(), lost);
            }
        }
        all
    }
}

impl ServiceRecords {
    fn of(zone: &Arc<Zone>, earlier: Option<ServiceRecords>) -> ServiceRecords {
        let with_targets = |entry: NameEntry<'_>| {
            let rrsets = [RecordType::MX, RecordType::SRV].into_iter().filter_map(|rtype| entry.get(rtype));
            let targets = rrsets.flat_map(|rrset| rrset.rdatas().filter_map(move |it| service_target(rrset.rtype, it)));
            Some(targets.collect::<BTreeSet<Name>>()).filter(|it| !it.is_empty()).map(|targets| (entry.name(), targets))
        };
        let Some(ServiceRecords { zone: before, mut targets }) = earlier else {
            return ServiceRecords { zone: Arc::clone(zone), targets: zone.iter().filter_map(with_targets).collect() };
        };
        if !Arc::ptr_eq(&before, zone) {
            for (old, new) in before.differing(zone) {
                old.map(|old| targets.remove(&old.name()));
                targets.extend(new.and_then(with_targets));
            }
        }
        ServiceRecords { zone: Arc::clone(zone), targets }
    }
}

/// Whether a name leads to a checked one without a working address.
fn is_dead(zones: &ZoneSet, view: Option<&ViewName>, name: &Name) -> bool {
    checked_end(zones, view, name).is_some_and(|(zone, entry)| !NameAddresses::of(zone, entry).has_working())
}

/// Whether a name, or the end of its CNAMEs and DNAMEs, is in the cluster's zones and has no address.
fn has_no_address(zones: &ZoneSet, view: Option<&ViewName>, name: &Name) -> bool {
    match OwnName::follow(zones, view, name, |entry| entry.get(RecordType::CNAME).is_some()) {
        Some(OwnName::Found(zone, entry)) => NameAddresses::of(zone, entry).all().is_empty(),
        end => !matches!(end, Some(OwnName::Outside)),
    }
}

/// The change that gives a name these dead targets, and removes its verdicts on addresses that are no longer probed that way.
fn change_at(zone: &Zone, owner: &Name, dead: Option<&BTreeSet<Name>>) -> Option<Change> {
    let addresses = zone.get(owner.as_wire()).map(|entry| NameAddresses::of(zone, entry));
    let probe = addresses.as_ref().and_then(|it| Some(it.check.as_ref()?.probe.as_ref()?.fingerprint()));
    let (probed, mut missing) = (addresses.map_or_default(|it| it.all()), dead.cloned().unwrap_or_default());
    let is_stale = |observation: &Observation| match observation {
        Observation::Alias(_) | Observation::UnknownIpv6(_) | Observation::HasViews | Observation::ComputedDigest => {
            false
        }
        Observation::Verdict(it) => Some(it.probe) != probe || !probed.contains(&it.address),
        Observation::DeadTarget(target) => !missing.remove(target),
    };
    let stale: Vec<Observation> = zone.observations(owner).filter(is_stale).collect();
    (!stale.is_empty() || !missing.is_empty())
        .then(|| replace_observations(owner, stale, missing.into_iter().map(Observation::DeadTarget)))
}
