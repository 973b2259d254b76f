//! The value, and how it follows the zones.

use std::net::IpAddr;
use std::sync::Arc;

use grapevine_dns::net::HardwareAddress;
use grapevine_dns::zone::{Change, Name, NameMap, PrivateZones, Zone, ZoneSet, metazone_name};
use grapevine_replication::following_zones;

use super::configuration::Configuration;
use super::zone_kind::KindIndex;
use crate::access::Revocations;
use crate::blocking::{Blocking, BlockingReader, ClientRules, PolicyZone, ZoneRules};
use crate::encryption::KeySealer;
use crate::migration::IgnoredRecord;
use crate::policy::{GroupMember, POLICY_ZONE, policy_zone};
use crate::tables::{Author, ListedRow, RowChange, Schema, TableDraft, TableError, Tables};

/// The cluster's configuration, which all nodes share.
#[derive(Clone, Debug)]
pub struct ClusterState {
    /// Opens what is sealed in the metazone.
    sealer: Arc<KeySealer>,
    configuration: Arc<Configuration>,
    /// The version of the metazone that was read last, and the generation of the cluster key.
    looked_at: (Option<[u8; 8]>, u64),
    /// The same as `configuration`, from that version. `configuration` is replaced only if its content changes.
    latest: Arc<Configuration>,
    expired: Vec<Name>,
    /// Zones that are signed, but whose keys this node lacks.
    pub(super) unsigned: Vec<Name>,
    /// See [`ZoneSet::is_incomplete`].
    is_joining: bool,
    pub(crate) reader: BlockingReader,
    blocking: Arc<Blocking>,
    /// The rules in the policy zone and in those of all lists and groups.
    zones: NameMap<Arc<ZoneRules>>,
    /// The policy zone: its parts that count in some hours, and then the whole one.
    policy_parts: Vec<PolicyZone>,
    clients: Arc<ClientRules>,
    pub(super) kinds: KindIndex,
}

impl Default for ClusterState {
    fn default() -> ClusterState {
        ClusterState::sealed_by(Arc::new(KeySealer::new(Vec::new())))
    }
}

impl ClusterState {
    /// The state of a cluster without configuration, on a node with these cluster keys.
    pub(super) fn sealed_by(sealer: Arc<KeySealer>) -> ClusterState {
        let configuration = Arc::new(Configuration::new(Arc::clone(&sealer)));
        ClusterState {
            sealer,
            latest: Arc::clone(&configuration),
            configuration,
            looked_at: (None, 0),
            expired: Vec::new(),
            unsigned: Vec::new(),
            is_joining: false,
            reader: BlockingReader::default(),
            blocking: Arc::default(),
            zones: NameMap::default(),
            policy_parts: PolicyZone::with_parts(&policy_zone(), &NameMap::default()),
            clients: Arc::default(),
            kinds: KindIndex::default(),
        }
    }

    /// The state in these zones, which are a later version. The cost depends on what has changed.
    pub(super) fn after(self: &Arc<ClusterState>, zones: &ZoneSet) -> Arc<ClusterState> {
        let looked_at = (zones.get(&metazone_name()).map(|metazone| metazone.version()), self.sealer.generation());
        let is_same_metazone = looked_at == self.looked_at && *self.private().remembered() == zones.remembered_private;
        let (mut latest, mut configuration) = (Arc::clone(&self.latest), Arc::clone(&self.configuration));
        if !is_same_metazone {
            let (next, differs) = self.latest.after(zones);
            latest = Arc::new(next);
            if differs {
                configuration = Arc::clone(&latest);
            }
        }
        let mut reader = self.reader.clone();
        let policy_zone = &self.policy_zone().name;
        let blocking = Arc::clone(reader.read(zones.get(policy_zone), latest.tables()));
        let (lists, groups) =
            (blocking.lists.iter().map(|list| &list.zone), blocking.groups.iter().map(|group| &group.zone));
        let names = [policy_zone].into_iter().chain(groups).chain(lists);
        let (mut rules, mut is_same) = (NameMap::default(), true);
        let mut has_new_rules = !Arc::ptr_eq(&blocking, &self.blocking);
        for zone in names.filter_map(|name| zones.get(name)) {
            let before = self.zones.get(zone.origin());
            let of_zone = match before {
                Some(before) if Arc::ptr_eq(&before.zone, zone) => Arc::clone(before),
                _ => {
                    is_same = false;
                    let new = ZoneRules::of(zone, before.map(|rules| &**rules));
                    has_new_rules |= before.is_none_or(|before| !before.counts_same(&new));
                    Arc::new(new)
                }
            };
            rules.insert(zone.origin().clone(), of_zone);
        }
        has_new_rules |= rules.len() != self.zones.len();
        if is_same && !has_new_rules && is_same_metazone && self.is_joining == zones.is_incomplete {
            return Arc::clone(self);
        }
        let expired = if is_same_metazone { self.expired.clone() } else { expired_zones(&configuration, zones) };
        let new = || Arc::new(ClientRules::new(&blocking, &rules));
        let clients = if has_new_rules { new() } else { Arc::clone(&self.clients) };
        let policy_parts = PolicyZone::with_parts(policy_zone, &rules);
        Arc::new(ClusterState {
            sealer: Arc::clone(&self.sealer),
            configuration,
            looked_at,
            latest,
            expired,
            unsigned: Vec::new(),
            is_joining: zones.is_incomplete,
            reader,
            blocking,
            zones: rules,
            policy_parts,
            clients,
            kinds: if is_same_metazone { self.kinds.clone() } else { self.kinds.after(zones) },
        })
    }

    /// The same state with further revocations. `None` if it has all of them.
    pub(super) fn revoking(&self, revocations: &Revocations) -> Option<ClusterState> {
        let configuration = Arc::new(self.latest.revoking(revocations)?);
        Some(ClusterState { latest: Arc::clone(&configuration), configuration, ..self.clone() })
    }

    /// The revocations that apply although they are not stored.
    pub fn revoked(&self) -> &Revocations {
        &self.latest.revoked
    }

    /// The cluster's configuration.
    pub fn tables(&self) -> &Tables {
        self.latest.tables()
    }

    /// The rows of one table, without secrets.
    pub fn listing(&self, schema: &Schema) -> Vec<ListedRow> {
        match schema.is_policy() {
            true => self.tables().listing_of(schema, self.blocking.rows.fields(schema)),
            false => self.tables().listing(schema),
        }
    }

    /// The blocking configuration after these changes of rows and of records of the zone `rpz`.
    pub fn blocking_after(&self, rows: &[RowChange], records: &[Change]) -> Result<Blocking, TableError> {
        Ok(self.reader.preview(records, &self.tables_after(rows)?))
    }

    /// The tables after these changes.
    pub fn tables_after(&self, rows: &[RowChange]) -> Result<Tables, TableError> {
        let mut draft = TableDraft::new(self.tables().clone(), Author::default());
        rows.iter().try_for_each(|row| draft.change(row).map(drop))?;
        Ok(draft.tables().clone())
    }

    /// The settings, keys, rules and tokens, and the plans by which zones are signed.
    pub fn configuration(&self) -> &Arc<Configuration> {
        &self.configuration
    }

    /// The zones that answer only the clients that a rule allows.
    #[inline]
    pub fn private(&self) -> &PrivateZones {
        &self.configuration.access().private
    }

    /// The zones of other servers that were not refreshed in time. Queries about them fail.
    pub fn expired(&self) -> &[Name] {
        &self.expired
    }

    /// Whether queries about a zone fail: it has expired, or this node cannot sign it.
    #[inline]
    pub fn is_unavailable(&self, zone: &Zone) -> bool {
        let is_own = |origin: &Name| origin == zone.origin() || zone.overlay().is_some_and(|it| it.origin() == origin);
        self.expired.contains(zone.origin()) || self.unsigned.iter().any(is_own)
    }

    /// Whether the node lacks its cluster's zones or settings, and so resolves no other names.
    pub fn is_joining(&self) -> bool {
        self.is_joining
    }

    /// The lists, the groups and the pauses.
    pub fn blocking(&self) -> &Arc<Blocking> {
        &self.blocking
    }

    /// Whether a device rule names exactly this client.
    pub fn has_device_rules(&self, client: &GroupMember) -> bool {
        self.zones.get(&self.policy_zone().name).is_some_and(|rules| rules.rule_clients().any(|it| it == client))
    }

    /// The policy zones that count for each client.
    pub fn clients(&self) -> &ClientRules {
        &self.clients
    }

    /// The cluster's policy zone, which users edit.
    pub fn policy_zone(&self) -> &PolicyZone {
        self.policy_parts.last().expect("the whole zone is the last part")
    }

    /// The same with the parts that count in some hours, which come first.
    pub fn policy_parts(&self) -> &[PolicyZone] {
        &self.policy_parts
    }

    /// The address of a client of this group. Its networks can have smaller ones within, which are in other groups.
    /// `addresses_of` knows those that a device has now.
    pub fn client_of(&self, group: &str, addresses_of: impl Fn(HardwareAddress) -> Vec<IpAddr>) -> Option<IpAddr> {
        let group = self.blocking.group(group)?;
        let marks = group.clients.iter().flat_map(|client| self.blocking.marks_of(client));
        let mut addresses = marks.flat_map(|mark| match mark {
            GroupMember::Network(network) => vec![network.network(), network.broadcast()],
            GroupMember::Hardware(hardware) => addresses_of(hardware),
            GroupMember::Device(_) | GroupMember::New => Vec::new(),
        });
        let is_in_group = |address: &IpAddr| {
            let own = &self.clients.of(*address, None).own;
            own.is_empty() || own.iter().any(|zone| zone.name == group.zone)
        };
        addresses.find(is_in_group)
    }

    /// The lines of lists for all clients that disable rules, also those of other lists. They are sorted.
    pub fn disabling(&self) -> Vec<String> {
        let common = self.blocking.lists.iter().filter(|list| list.groups.is_empty() && !list.is_off);
        let rules = common.filter_map(|list| self.zones.get(&list.zone));
        let mut lines: Vec<String> = rules.flat_map(|rules| rules.disabling.iter().cloned()).collect();
        lines.sort_unstable();
        lines.dedup();
        lines
    }

    /// The records about blocking that have no effect, with the reasons.
    pub fn ignored(&self) -> Vec<IgnoredRecord> {
        let mut ignored = self.blocking.ignored.clone();
        let mut zones: Vec<&Arc<ZoneRules>> = self.zones.values().collect();
        zones.sort_by_key(|rules| rules.zone.origin());
        for rules in zones {
            let origin = rules.zone.origin().to_string();
            let place = if origin == POLICY_ZONE { String::new() } else { format!(" in {origin}") };
            let wrong = rules.wrong().map(|(rule, why)| {
                IgnoredRecord::new(
                    format!("/{}/{place}", rule.expression),
                    why.lines().last().unwrap_or_default().trim_start_matches("error: ").to_owned(),
                )
            });
            ignored.extend(wrong);
            let orphans = rules.rule_clients().filter(|client| self.blocking.marks_of(client).is_empty());
            ignored.extend(
                orphans.map(|it| IgnoredRecord::new(format!("the rules for {it}"), format!("there is no device {it}"))),
            );
            let why = "this release does not know the form of the rule; a later one may".to_owned();
            let unknown = IgnoredRecord::new(format!("{} of rpz-pattern{place}", rules.unknown), why);
            ignored.extend((rules.unknown > 0).then_some(unknown));
        }
        ignored
    }
}

/// Those that follow a primary. One that was deleted may exist anew without one.
fn expired_zones(configuration: &Configuration, zones: &ZoneSet) -> Vec<Name> {
    if configuration.expired().is_empty() {
        return Vec::new();
    }
    let following = following_zones(zones);
    configuration.expired().iter().filter(|origin| following.contains(*origin)).cloned().collect()
}
