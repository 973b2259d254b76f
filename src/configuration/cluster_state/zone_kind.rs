//! The kinds of zones, and the table of what each operation does with each kind.
//!
//! All kinds are stored and replicated alike. Other modules ask [`ClusterState::allows`], and do not test a zone's name or content
//! to find out who may see it.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use grapevine_dns::zone::{Name, Zone, ZoneSet, metazone_name};
use grapevine_replication::{following_zones, with_members};

use super::{ClusterSnapshot, ClusterState};
use crate::blocking::{is_generated, new_policy_zone};
use crate::policy::{group_of, imported_zone, list_of, policy_zone};
use crate::secondary::SecondaryZone;

/// The purpose of a zone, and the source of its records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ZoneKind {
    /// DNS data that the cluster edits.
    Primary,
    /// DNS data that is transferred from a primary.
    Secondary,
    /// DNS data that was signed elsewhere.
    PreSigned,
    /// The records of one view in a zone.
    Overlay,
    /// The zone `rpz`, with the rules for all clients and for devices.
    Rules,
    /// The rules of a group.
    Group,
    /// The rules of a blocklist.
    List,
    /// The same as a name set.
    PackedList,
    /// Another zone in `resolver.policies`, such as `imported`.
    Policy,
    /// Such a zone that is transferred from a primary, or was signed elsewhere.
    PolicyFeed,
    /// The metazone, with its configuration.
    Metazone,
}

/// An operation whose result depends on the kind of the zone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ZoneOperation {
    /// Answer DNS clients, also at the end of a CNAME or an ALIAS. Otherwise only clients that may transfer the zone get answers.
    Answer,
    /// Show the name to callers without the scope `read`.
    ListPublicly,
    /// Show the records to them.
    ReadPublicly,
    /// List it in catalog zones for secondaries.
    Export,
    /// Resolve its aliases and run its health checks.
    Observe,
    /// Show it in the PowerDNS API.
    PowerDns,
    /// Process all its records at once, for a deployment or for signing.
    Unpack,
}

impl ZoneOperation {
    /// Whether the operation shows a zone to clients without a rule or a permission, so that it omits private zones.
    fn is_public(self) -> bool {
        matches!(self, ZoneOperation::ListPublicly | ZoneOperation::ReadPublicly | ZoneOperation::Export)
    }
}

impl ZoneKind {
    /// The table. `docs/internals/zone-kinds.md` repeats it, and a test runs every cell.
    pub fn allows(self, operation: ZoneOperation) -> bool {
        const YES: bool = true;
        const NO: bool = false;
        #[rustfmt::skip]
        let row = match self {
            //                       answer list  read  export observe PowerDNS unpack
            ZoneKind::Primary =>    [YES,   YES,  YES,  YES,   YES,    YES,     YES],
            ZoneKind::Secondary =>  [YES,   YES,  YES,  YES,   NO,     YES,     YES],
            ZoneKind::PreSigned =>  [YES,   YES,  YES,  YES,   NO,     YES,     YES],
            ZoneKind::Overlay =>    [YES,   NO,   NO,   YES,   YES,    NO,      YES],
            ZoneKind::Rules =>      [NO,    YES,  NO,   NO,    YES,    YES,     YES],
            ZoneKind::Group =>      [NO,    NO,   NO,   NO,    YES,    YES,     YES],
            ZoneKind::List =>       [NO,    NO,   NO,   NO,    NO,     YES,     YES],
            ZoneKind::PackedList => [NO,    NO,   NO,   NO,    NO,     YES,     NO],
            ZoneKind::Policy =>     [NO,    YES,  NO,   NO,    YES,    YES,     YES],
            ZoneKind::PolicyFeed => [NO,    YES,  NO,   NO,    NO,     YES,     YES],
            ZoneKind::Metazone =>    [NO,    YES,  NO,   NO,    NO,     NO,      NO],
        };
        row[operation as usize]
    }

    /// The kind that a name suggests, for a zone that no longer exists.
    pub fn of_name(origin: &Name) -> ZoneKind {
        match origin {
            _ if origin.has_view() => ZoneKind::Overlay,
            _ if list_of(origin).is_some() => ZoneKind::List,
            _ if group_of(origin).is_some() => ZoneKind::Group,
            _ if *origin == policy_zone() => ZoneKind::Rules,
            _ if *origin == imported_zone() => ZoneKind::Policy,
            _ if *origin == metazone_name() => ZoneKind::Metazone,
            _ => ZoneKind::Primary,
        }
    }

    /// Whether users know it as rules, a group or a list, and not as a zone.
    pub fn is_managed(self) -> bool {
        matches!(self, ZoneKind::Rules | ZoneKind::Group | ZoneKind::List | ZoneKind::PackedList)
    }

    /// Whether the zone's records are rules about the names of other zones.
    pub fn is_policy(self) -> bool {
        self.is_managed() || matches!(self, ZoneKind::Policy | ZoneKind::PolicyFeed)
    }

    /// Whether the zone is not the metazone.
    pub fn is_zone(self) -> bool {
        self != ZoneKind::Metazone
    }

    /// The kind of the same zone if it is transferred from a primary.
    fn as_secondary(self) -> ZoneKind {
        match self {
            ZoneKind::Primary | ZoneKind::PreSigned => ZoneKind::Secondary,
            ZoneKind::Policy | ZoneKind::Rules => ZoneKind::PolicyFeed,
            other => other,
        }
    }
}

/// Whether a zone can be deleted with its list or its group: a user has not written it.
pub fn is_disposable(zone: &Zone) -> bool {
    is_generated(zone) || list_of(zone.origin()).is_some()
}

/// The facts that decide the kinds, besides the zones themselves and the blocking configuration.
#[derive(Clone, Debug, Default)]
pub(super) struct KindIndex {
    /// The zones in `resolver.policies`, except `rpz`.
    pub(super) policies: Vec<Name>,
    /// The metazone, and the secondary zones in it. They need a scan, which happens at most once for each version.
    secondaries: Arc<(ZoneSet, OnceLock<BTreeSet<Name>>)>,
}

impl KindIndex {
    /// The index for another version of the metazone.
    pub(super) fn after(&self, zones: &ZoneSet) -> KindIndex {
        let metazone = ZoneSet::new(zones.get(&metazone_name()).cloned());
        KindIndex { policies: self.policies.clone(), secondaries: Arc::new((metazone, OnceLock::new())) }
    }
}

impl ClusterState {
    /// The kind of a zone.
    pub fn kind(&self, zone: &Zone) -> ZoneKind {
        let kind = self.kind_by_content(zone);
        if self.secondaries().contains(zone.origin()) { kind.as_secondary() } else { kind }
    }

    /// Whether an operation applies to a zone.
    pub fn allows(&self, zone: &Zone, operation: ZoneOperation) -> bool {
        self.has_kind(zone, |kind| kind.allows(operation)) && !self.withholds(zone.origin(), operation)
    }

    fn withholds(&self, origin: &Name, operation: ZoneOperation) -> bool {
        operation.is_public() && self.private().contains(origin)
    }

    /// Scans the metazone only if the result depends on it. Queries must not wait for that.
    fn has_kind(&self, zone: &Zone, is_wanted: impl Fn(ZoneKind) -> bool) -> bool {
        let kind = self.kind_by_content(zone);
        let result = is_wanted(kind);
        if result == is_wanted(kind.as_secondary()) { result } else { is_wanted(self.kind(zone)) }
    }

    /// The origins of the secondary zones.
    pub fn secondaries(&self) -> &BTreeSet<Name> {
        let (metazone, origins) = &*self.kinds.secondaries;
        origins.get_or_init(|| following_zones(metazone))
    }

    /// Whether a name in wire form and lower case can be in a policy zone. Every query pays for this test, and for no other.
    #[inline]
    pub fn may_be_in_policy_zone(&self, name: &[u8]) -> bool {
        name.ends_with(b"\x03rpz\0")
            || name.ends_with(b"\x04list\0")
            || name.ends_with(b"\x05group\0")
            || name.ends_with(b"\x08imported\0")
            || self.kinds.policies.iter().any(|origin| name.ends_with(origin.as_wire()))
    }

    /// Whether `rpz`, a list or a group has this origin, whether or not the zone exists.
    pub fn is_managed(&self, origin: &Name) -> bool {
        *origin == self.policy_zone().name || self.blocking().has_zone(origin)
    }

    fn kind_by_content(&self, zone: &Zone) -> ZoneKind {
        let origin = zone.origin();
        if zone.is_hidden() {
            return ZoneKind::Metazone;
        }
        if self.may_be_in_policy_zone(origin.as_wire()) {
            // `list` and `group` are top-level domains too. The zone of a removed list or group can stay, as after an undo.
            let is_own = self.is_managed(origin) || is_generated(zone);
            let is_imported = || zone.soa().rname == new_policy_zone(origin).soa().rname;
            match ZoneKind::of_name(origin) {
                ZoneKind::List if zone.has_name_set() => return ZoneKind::PackedList,
                kind if kind.is_managed() && is_own => return kind,
                kind if self.kinds.policies.contains(origin) || kind == ZoneKind::Policy && is_imported() => {
                    return if zone.is_signed() { ZoneKind::PolicyFeed } else { ZoneKind::Policy };
                }
                _ => {}
            }
        }
        match zone.is_overlay() {
            true => ZoneKind::Overlay,
            false if zone.is_signed() => ZoneKind::PreSigned,
            false => ZoneKind::Primary,
        }
    }
}

impl ClusterSnapshot {
    /// The kind of the zone with this origin, also after its deletion.
    pub fn kind_of(&self, origin: &Name) -> ZoneKind {
        match self.get(origin) {
            Some(zone) => self.state().kind(zone),
            None if self.state().kinds.policies.contains(origin) => ZoneKind::Policy,
            None => ZoneKind::of_name(origin),
        }
    }

    /// Whether an operation applies to the zone with this origin, also after its deletion.
    pub fn allows(&self, origin: &Name, operation: ZoneOperation) -> bool {
        match self.get(origin) {
            Some(zone) => self.state().allows(zone, operation),
            None => self.kind_of(origin).allows(operation) && !self.state().withholds(origin, operation),
        }
    }

    /// The zones that an operation applies to, in no particular order.
    pub fn allowing(&self, operation: ZoneOperation) -> impl Iterator<Item = &Arc<Zone>> {
        self.iter().filter(move |zone| self.state().allows(zone, operation))
    }

    /// The zones of some kinds, in no particular order. Outside the core, zones can be listed only by kind or by operation.
    pub fn of_kinds(&self, is_wanted: impl Fn(ZoneKind) -> bool) -> impl Iterator<Item = &Arc<Zone>> {
        self.iter().filter(move |zone| self.state().has_kind(zone, &is_wanted))
    }

    /// The zones with aliases, checks, digests or observations, as far as they can record observations.
    pub fn observable(&self, has: fn(&Zone) -> bool) -> impl Iterator<Item = &Arc<Zone>> {
        let zones = self.iter().take_while(|_| self.zones().may_observe());
        zones.filter(move |zone| has(zone) && self.state().allows(zone, ZoneOperation::Observe))
    }

    /// The overlays of all views.
    pub fn overlays(&self) -> impl Iterator<Item = &Arc<Zone>> {
        self.iter().filter(|zone| zone.is_overlay())
    }

    /// The metazone for the secondaries that get this snapshot. It lists the zones that they are meant to serve.
    pub fn exported_metazone(&self, metazone: &Zone) -> Zone {
        with_members(metazone, |member| {
            let origin = member.without_view();
            let is_listed = member.view().is_none_or(|view| {
                self.view() == Some(&view) && self.get(&origin).is_some() && self.base().get(&origin).is_none()
            });
            (is_listed && self.allows(&origin, ZoneOperation::Export)).then_some(origin)
        })
    }

    /// The origins of the zones that hold DNS data, not configuration.
    pub fn ordinary_origins(&self) -> Vec<&Name> {
        self.allowing(ZoneOperation::Answer).map(|zone| zone.origin()).collect()
    }

    /// Whether a name has neither a zone, nor a secondary zone that awaits its first transfer.
    pub fn is_vacant(&self, origin: &Name) -> bool {
        self.get(origin).is_none() && self.state().tables().get::<SecondaryZone>(&origin.to_string()).is_none()
    }

    /// The overlays of a zone in the existing views.
    pub fn overlays_of(&self, origin: &Name) -> impl Iterator<Item = &Arc<Zone>> {
        let views = self.views().names().iter().filter(|_| !origin.has_view());
        views.filter_map(|view| self.get(&origin.in_view(Some(view)).ok()?))
    }
}
