//! The warnings about changes that do not fit the signatures of a zone, or of its parent.

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::dnssec::{SigningPlan, Unserved};
use grapevine_control::transaction::{Diagnostic, WarningCode, ZoneEffect};
use grapevine_dns::observation::OwnName;
use grapevine_dns::zone::{Name, Record, RecordType, Zone, is_wire_at_or_below};

use super::nesting;
use super::state::DnssecFeature;

impl DnssecFeature {
    pub(super) fn of_change(&self, zones: &ClusterSnapshot, edit: &ZoneEffect<'_>) -> Vec<Diagnostic> {
        let (origin, served) = (edit.zone.origin(), self.served.0.load());
        let nested = match edit.is_created {
            true => nesting::of_new_zone(zones, &served, origin),
            false => nesting::of_edit(zones, &served, edit),
        };
        let mut of_signing = edit.added().into_iter().filter(|record| record.rtype.belongs_to_signing());
        let unserved = of_signing.find_map(|record| unserved(&self.present_plan(origin).ok()??, &edit.zone, &record));
        [nested, WarningCode::NoEffect.about(origin, unserved)].concat()
    }

    /// The warnings for new zones whose signatures exclude the records of devices.
    pub(super) fn of_signed_zones(&self, zones: &ClusterSnapshot, new: &[&Name]) -> Vec<String> {
        let is_signed = |origin: &&&Name| {
            zones.get(origin).is_some_and(|it| it.is_signed())
                || self.signing.plan(zones, origin).is_ok_and(|it| it.is_some())
        };
        new.iter().filter(is_signed).filter_map(|origin| ended_device_names(zones, origin)).collect()
    }
}

/// The losses for clients if the cluster signs this zone.
pub(super) fn losses_by_signing(zones: &ClusterSnapshot, origin: &Name) -> Vec<String> {
    let has_digest = zones.get(origin).is_some_and(|zone| zone.apex().get(RecordType::ZONEMD).is_some());
    let digest =
        has_digest.then(|| format!("the ZONEMD record of {origin} is not served while the cluster signs the zone"));
    digest.into_iter().chain(ended_device_names(zones, origin)).collect()
}

/// The names of devices that the signatures of a zone exclude.
fn ended_device_names(zones: &ClusterSnapshot, origin: &Name) -> Option<String> {
    let value = zones.state().configuration().settings().usable_value("devices.domain", |_| true)?;
    let domain = value.trim_matches('"').parse::<Name>().ok()?;
    if OwnName::find(zones, origin.view().as_ref(), &domain).zone().is_some_and(|it| it.origin() == origin) {
        return Some(format!(
            "devices get no names, because {domain} is in the signed zone {origin}; change devices.domain"
        ));
    }
    let is_below = |tree: &[u8]| is_wire_at_or_below(origin.without_view().as_wire(), tree);
    (is_below(b"\x07in-addr\x04arpa\0") || is_below(b"\x03ip6\x04arpa\0"))
        .then(|| format!("devices get no PTR records in the signed zone {origin}"))
}

/// Explains why a DNSSEC record is not served, unless it is another provider's.
fn unserved(plan: &SigningPlan, zone: &Zone, record: &Record) -> Option<String> {
    let (origin, rtype) = (zone.origin(), record.rtype);
    let why = match plan.unserved(zone, &record.owner, rtype, record.rdata.as_wire())? {
        Unserved::OwnWork if rtype == RecordType::ZONEMD => {
            format!("the cluster signs {origin}, and computes no digests for such zones")
        }
        Unserved::OwnWork => format!("the cluster signs {origin}, and makes such records itself"),
        Unserved::Former => format!(
            "{origin} has signatures that another program made, so the record counts as a remainder of that; remove them with \
             `grapevine record remove {origin} @ RRSIG`"
        ),
        Unserved::OtherAlgorithm(number) => format!(
            "it is for algorithm {number}, and the cluster signs {origin} with another one; providers that sign a zone together \
             need the same (RFC 8901)"
        ),
        Unserved::NoOtherKey => format!(
            "the cluster signs {origin}, and makes such records itself; those of another provider need its DNSKEY records, too"
        ),
    };
    Some(format!("the {rtype} record is not served: {why}"))
}
