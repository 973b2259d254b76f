//! The metazone: a zone that lists the cluster's zones (RFC 9432) and replicates like any other.
//!
//! A listed zone is `g<generation>-<incarnation>.zones.<metazone> PTR <origin>`. A deleted zone leaves a stub,
//! `<hash>.deleted.ext.<metazone> TXT <origin> <generation> <serial>`, so that a zone created again continues above its
//! serial, and no old data returns. A zone created by a deployment has a `deployed.ext` property.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use grapevine_dns::zone::rdata::{self, txt};
use grapevine_dns::zone::{
    Change, Name, NameEntry, Rdata, Record, RecordKey, RecordType, RrsetBuf, Soa, Zone, ZoneContent, ZoneSet,
    is_wire_at_or_below, metazone_name,
};
use smallvec::SmallVec;

use crate::state::ZoneState;
use crate::{ActorId, IncarnationId};

/// The TTL of the metazone's records. Nobody resolves them, so it is 0 as RFC 9432 §3 recommends.
pub(super) const TTL: u32 = 0;

/// The highest generation or serial that is accepted. Neither is ever reached.
const MAX_NUMBER: u64 = 1 << 57;

/// The label of the property for zones created by a deployment.
const DEPLOYED: &[u8] = b"deployed";
/// The label of the property for zones that follow a primary outside the cluster.
const MIRRORED: &[u8] = b"mirrored";

/// A zone that the metazone lists.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ListedZone {
    /// The zone's name.
    pub origin: Name,
    /// The number of incarnations of this name so far, this one included.
    pub generation: u64,
    /// Its incarnation.
    pub incarnation: IncarnationId,
}

/// The trace of a deleted zone.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Stub {
    /// The last generation.
    pub generation: u64,
    /// The last serial.
    pub serial: u64,
}

/// A kind of facts that nodes observe and share. Each is a TXT record below `ext` (RFC 9432 §4.4), which no client can read:
/// see [`Zone::is_internal`]. Configuration is in the tables instead.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum SharedFactKind {
    /// Secondary zones whose primaries do not answer, each with the time of the last answer.
    Silent,
    /// Secondary zones that have expired.
    Expired,
    /// Zones in several consumed catalogs, each with the catalog that had it first.
    Member,
    /// The DS records that the parents of signed zones have, and since when.
    Parent,
    /// The addresses of the targets of ALIAS records.
    Alias,
    /// The imports of zone files into a cluster that no user has edited yet. See `yielding`.
    Tentative,
    /// The last download of each blocklist, and the last refresh request that was served.
    Download,
    /// The time of the last restore from a backup, in milliseconds since 1970.
    Restore,
    /// The device that last had each address which the configuration names.
    Holder,
}

impl SharedFactKind {
    pub(super) fn owner(self) -> Name {
        let label = match self {
            SharedFactKind::Silent => "silent",
            SharedFactKind::Expired => "expired",
            SharedFactKind::Member => "member",
            SharedFactKind::Parent => "parent",
            SharedFactKind::Alias => "alias",
            SharedFactKind::Tentative => "tentative",
            SharedFactKind::Download => "download",
            SharedFactKind::Restore => "restore",
            SharedFactKind::Holder => "holder",
        };
        below_ext(label)
    }
}

/// The facts of one kind in the published zones, in a fixed order.
pub fn shared_facts(zones: &ZoneSet, kind: SharedFactKind) -> Vec<String> {
    texts_at(zones, &kind.owner())
}

/// The texts of the TXT records at a name of the published metazone.
pub(super) fn texts_at(zones: &ZoneSet, owner: &Name) -> Vec<String> {
    let texts = zones.get(&metazone_name()).and_then(|metazone| metazone.rrset(owner, RecordType::TXT));
    texts.into_iter().flat_map(|rrset| rrset.rdatas()).filter_map(rdata::joined_strings).collect()
}

/// Those that concern some zones. A fact begins with the name of its zone.
pub fn shared_facts_of(zones: &ZoneSet, kind: SharedFactKind, is_wanted: impl Fn(&Name) -> bool) -> Vec<String> {
    let concerns =
        |text: &String| text.split(' ').next().and_then(|name| name.parse().ok()).is_some_and(|zone| is_wanted(&zone));
    shared_facts(zones, kind).into_iter().filter(concerns).collect()
}

/// The zones that a version of the metazone lists.
fn listed_zones(metazone: &Zone) -> impl Iterator<Item = ListedZone> {
    let read = |entry: NameEntry<'_>| {
        ListedZone::read(&entry.name(), &Rdata::new(entry.get(RecordType::PTR)?.rdatas().next()?))
    };
    metazone.iter().filter_map(read)
}

/// The zones that the cluster has, but this node does not serve yet.
pub fn awaited_zones(zones: &ZoneSet) -> impl Iterator<Item = Name> {
    let listed = zones.get(&metazone_name()).into_iter().flat_map(|metazone| listed_zones(metazone));
    listed.map(|member| member.origin).filter(|origin| zones.get(origin).is_none())
}

/// The zones whose content comes from a primary.
pub fn following_zones(zones: &ZoneSet) -> BTreeSet<Name> {
    let Some(metazone) = zones.get(&metazone_name()) else { return BTreeSet::new() };
    let is_mirrored = |member: &ListedZone| metazone.get(member.property(MIRRORED).owner.as_wire()).is_some();
    let (mirrored, edited): (Vec<_>, Vec<_>) = listed_zones(metazone).partition(is_mirrored);
    let mut following = BTreeMap::<Name, u64>::new();
    for ListedZone { origin, generation, .. } in mirrored {
        following.entry(origin).and_modify(|newest| *newest = generation.max(*newest)).or_insert(generation);
    }
    // After a merge, an adopted incarnation is served in place of a transferred one.
    for adopted in edited {
        if following.get(&adopted.origin).is_some_and(|generation| adopted.generation > *generation) {
            following.remove(&adopted.origin);
        }
    }
    following.into_keys().collect()
}

/// The changes that remove and add facts of one kind.
pub fn change_shared_facts(kind: SharedFactKind, remove: &[String], add: &[String]) -> Vec<Change> {
    let key = |text: &String| RecordKey { owner: kind.owner(), rtype: RecordType::TXT, rdata: txt(&[text]) };
    replace_records(remove, add, key)
}

/// The changes that remove and add the records of some values. A value in both lists stays.
pub(super) fn replace_records<T: PartialEq>(remove: &[T], add: &[T], key: impl Fn(&T) -> RecordKey) -> Vec<Change> {
    let removed = remove.iter().filter(|value| !add.contains(value)).map(|value| Change::Remove(key(value)));
    removed.chain(add.iter().map(|value| Change::Add(key(value).with_ttl(TTL)))).collect()
}

/// The content of the metazone.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Metazone {
    members: BTreeMap<IncarnationId, ListedZone>,
    /// The incarnations of each name, sorted.
    by_origin: BTreeMap<Name, SmallVec<IncarnationId, 1>>,
    /// The listings of incarnations that are also listed with a later generation, as after an adoption.
    former: BTreeSet<ListedZone>,
    /// The listings of zones created by a deployment, by generation and incarnation.
    deployed: BTreeSet<(u64, IncarnationId)>,
    /// The listings of zones that follow a primary outside the cluster.
    mirrored: BTreeSet<(u64, IncarnationId)>,
    /// All stubs. If several nodes delete a zone or record its serial at the same time, each adds one.
    stubs: BTreeMap<Name, BTreeSet<Stub>>,
}

/// The first state of every metazone. It is the same on all nodes.
pub fn metazone_genesis() -> ZoneState {
    let invalid = Rdata::new(Name::parse_to_wire(b"invalid.", None).expect("a constant name"));
    let soa = Soa {
        ttl: TTL,
        mname: invalid.clone(),
        rname: invalid.clone(),
        serial: 1,
        refresh: 60,
        retry: 60,
        expire: 2_419_200,
        minimum: 0,
    };
    let mut content = ZoneContent::new(metazone_name(), soa);
    content.add(Record { owner: metazone_name(), rtype: RecordType::NS, ttl: TTL, rdata: invalid });
    content.add(Record { owner: below("version"), rtype: RecordType::TXT, ttl: TTL, rdata: txt(&["2"]) });
    ZoneState::genesis(&Zone::from_content(&content), 1, 1)
}

impl Metazone {
    /// Reads the whole metazone.
    pub fn read(state: &ZoneState) -> Metazone {
        let mut metazone = Metazone::default();
        for block in state.live_blocks().filter(|block| Metazone::concerns_zones(block.owner())) {
            let owner = Name::from_valid_wire(block.owner());
            for (rtype, set) in state.live_in(block).iter() {
                for record in &set.records {
                    metazone.take_in(&owner, rtype, &record.rdata);
                }
            }
        }
        metazone
    }

    /// The number of listed incarnations.
    pub(super) fn len(&self) -> usize {
        self.members.len()
    }

    /// All listed zones.
    pub fn members(&self) -> impl Iterator<Item = &ListedZone> {
        self.members.values()
    }

    /// The entry of an incarnation.
    pub fn get(&self, incarnation: IncarnationId) -> Option<&ListedZone> {
        self.members.get(&incarnation)
    }

    /// Whether an incarnation is listed.
    pub fn contains(&self, incarnation: IncarnationId) -> bool {
        self.members.contains_key(&incarnation)
    }

    /// The listed incarnations of a name.
    pub fn of(&self, origin: &Name) -> impl Iterator<Item = &ListedZone> {
        self.by_origin.get(origin).into_iter().flatten().filter_map(|id| self.members.get(id))
    }

    /// All listed names with their incarnations.
    pub fn origins(&self) -> impl Iterator<Item = (&Name, impl Iterator<Item = &ListedZone>)> {
        self.by_origin.keys().map(|origin| (origin, self.of(origin)))
    }

    /// Whether an overlay of this zone is listed or was deleted.
    pub(super) fn has_had_overlay(&self, origin: &Name) -> bool {
        self.by_origin.keys().chain(self.stubs.keys()).any(|it| it.has_view() && it.without_view() == *origin)
    }

    /// The stub of a deleted zone of this name.
    pub fn stub(&self, origin: &Name) -> Option<Stub> {
        self.stubs.get(origin)?.iter().copied().reduce(Stub::and)
    }

    /// The last serial of a deleted zone of this name, unless it had no version yet.
    pub(super) fn deleted_serial(&self, origin: &Name) -> Option<u64> {
        self.stub(origin).map(|stub| stub.serial).filter(|serial| *serial > 0)
    }

    /// The changes that list a zone.
    pub fn list(member: &ListedZone) -> Vec<Change> {
        vec![Change::Add(member.listing().with_ttl(TTL))]
    }

    /// The change that records that a deployment created a zone.
    pub(super) fn list_as_deployed(member: &ListedZone) -> Change {
        Change::Add(member.property(DEPLOYED).with_ttl(TTL))
    }

    /// The change that records that a zone follows a primary outside the cluster.
    pub fn list_as_mirrored(member: &ListedZone) -> Change {
        Change::Add(member.property(MIRRORED).with_ttl(TTL))
    }

    /// Whether this incarnation follows a primary outside the cluster.
    pub fn is_mirrored(&self, incarnation: IncarnationId) -> bool {
        self.get(incarnation).is_some_and(|member| self.mirrored.contains(&(member.generation, incarnation)))
    }

    /// Whether a deployment created this incarnation.
    pub(super) fn is_deployed(&self, incarnation: IncarnationId) -> bool {
        self.get(incarnation).is_some_and(|member| self.deployed.contains(&(member.generation, incarnation)))
    }

    /// The changes that remove all records about an incarnation.
    pub(super) fn remove(&self, member: &ListedZone) -> Vec<Change> {
        let former = self.former.iter().filter(|former| former.incarnation == member.incarnation);
        former.chain([member]).flat_map(|listed| self.remove_listing(listed)).collect()
    }

    /// The changes that remove one listing with its properties.
    pub(super) fn remove_listing(&self, listed: &ListedZone) -> Vec<Change> {
        let properties = [(&self.deployed, DEPLOYED), (&self.mirrored, MIRRORED)].into_iter();
        let properties = properties.filter(|(all, _)| all.contains(&(listed.generation, listed.incarnation)));
        [listed.listing()]
            .into_iter()
            .chain(properties.map(|(_, label)| listed.property(label)))
            .map(Change::Remove)
            .collect()
    }

    /// The listings that lose to this one without a conflict: transfers of earlier generations, and former listings.
    pub(super) fn superseded_by<'c>(&'c self, member: &'c ListedZone) -> impl Iterator<Item = &'c ListedZone> {
        let transfers =
            self.of(&member.origin).filter(|it| it.generation < member.generation && self.is_mirrored(it.incarnation));
        transfers.chain(self.former.iter().filter(|former| former.origin == member.origin))
    }

    /// The changes that remove all incarnations of a zone and leave a stub.
    pub fn delist(&self, origin: &Name, last: Stub) -> Vec<Change> {
        let mut changes: Vec<Change> = self.of(origin).flat_map(|member| self.remove(member)).collect();
        changes.extend(self.remember(origin, last));
        changes
    }

    /// The changes that remove the stubs of a zone.
    pub(super) fn remove_stubs(&self, origin: &Name) -> Vec<Change> {
        self.stubs.get(origin).into_iter().flatten().map(|stub| Change::Remove(stub_key(origin, *stub))).collect()
    }

    /// The record of a deleted zone's stub. If there are several, it is the latest.
    pub(super) fn stub_key(&self, origin: &Name) -> Option<RecordKey> {
        Some(stub_key(origin, *self.stubs.get(origin)?.last()?))
    }

    /// Replaces all stubs by one, which has at least their numbers. An equal stub stays, because an edit that removes
    /// and adds the same record only removes it.
    fn remember(&self, origin: &Name, last: Stub) -> Vec<Change> {
        let known: Vec<Stub> = self.stubs.get(origin).into_iter().flatten().copied().collect();
        let last = known.iter().copied().fold(last, Stub::and);
        let old = known.iter().filter(|stub| **stub != last);
        let mut changes: Vec<Change> = old.map(|stub| Change::Remove(stub_key(origin, *stub))).collect();
        if !known.contains(&last) {
            changes.push(Change::Add(stub_key(origin, last).with_ttl(TTL)));
        }
        changes
    }

    /// The changes that remove one incarnation. The stub keeps the name's numbers in case other nodes remove all others
    /// at the same time.
    pub(super) fn drop_listed(&self, member: &ListedZone, serial: u64) -> Vec<Change> {
        let mut changes = self.remove(member);
        changes.extend(self.remember(&member.origin, Stub { generation: member.generation, serial }));
        changes
    }

    /// The zone that a record lists, if it lists one.
    pub(super) fn member(owner: &Name, rtype: RecordType, rdata: &Rdata) -> Option<ListedZone> {
        ListedZone::read(owner, rdata).filter(|_| rtype == RecordType::PTR)
    }

    /// Whether the records at this name, in wire form, are about a listed or a deleted zone.
    pub(super) fn concerns_zones(owner: &[u8]) -> bool {
        static ABOVE: LazyLock<[Name; 2]> = LazyLock::new(|| [below("zones"), below_ext("deleted")]);
        ABOVE.iter().any(|above| is_wire_at_or_below(owner, above.as_wire()))
    }

    /// The incarnation that the records at this name list, or are a property of.
    pub(super) fn incarnation_at(owner: &Name) -> Option<IncarnationId> {
        let (_, incarnation) = read_owner(owner).or_else(|| read_owner(&owner.parent()?.parent()?))?;
        Some(incarnation)
    }

    /// Adds a record of the metazone.
    pub(super) fn take_in(&mut self, owner: &Name, rtype: RecordType, rdata: &Rdata) {
        if let Some(member) = Metazone::member(owner, rtype, rdata) {
            let listed = self.by_origin.entry(member.origin.clone()).or_default();
            if let Err(at) = listed.binary_search(&member.incarnation) {
                listed.insert(at, member.incarnation);
            }
            let known = self.members.entry(member.incarnation).or_insert_with(|| member.clone());
            if *known != member {
                self.former.insert(if *known < member { std::mem::replace(known, member) } else { member });
            }
        } else if rtype == RecordType::TXT
            && let Some((origin, stub)) = read_stub(owner, rdata)
        {
            self.stubs.entry(origin).or_default().insert(stub);
        } else if rtype == RecordType::TXT {
            self.deployed.extend(read_property(owner, DEPLOYED));
            self.mirrored.extend(read_property(owner, MIRRORED));
        }
    }

    /// Removes a listing or a property. `None` if the incarnation has former listings, so that the metazone must be read again.
    pub(super) fn take_out(&mut self, RecordKey { owner, rtype, rdata }: &RecordKey) -> Option<()> {
        if let Some(ListedZone { origin, incarnation, .. }) = Metazone::member(owner, *rtype, rdata) {
            self.former.iter().all(|former| former.incarnation != incarnation).then_some(())?;
            self.members.remove(&incarnation);
            self.by_origin.get_mut(&origin)?.retain(|listed| *listed != incarnation);
        }
        for (all, label) in [(&mut self.deployed, DEPLOYED), (&mut self.mirrored, MIRRORED)] {
            if let Some(listing) = read_property(owner, label) {
                all.remove(&listing);
            }
        }
        Some(())
    }
}

impl Stub {
    /// The combination of two stubs.
    fn and(self, other: Stub) -> Stub {
        Stub { generation: self.generation.max(other.generation), serial: self.serial.max(other.serial) }
    }
}

impl ListedZone {
    /// The record that lists the zone.
    pub(super) fn listing(&self) -> RecordKey {
        RecordKey { owner: self.owner(), rtype: RecordType::PTR, rdata: Rdata::new(self.origin.as_wire()) }
    }

    /// The record of a property of the listed zone (RFC 9432 §4.4).
    fn property(&self, label: &[u8]) -> RecordKey {
        let property = self.owner().child(b"ext").and_then(|ext| ext.child(label));
        RecordKey { owner: property.expect("13 more bytes"), rtype: RecordType::TXT, rdata: txt(&["1"]) }
    }

    fn owner(&self) -> Name {
        let label = format!("g{}-{}", self.generation, self.incarnation);
        below("zones").child(label.as_bytes()).expect("at most 54 bytes")
    }

    fn read(owner: &Name, rdata: &Rdata) -> Option<ListedZone> {
        let (generation, incarnation) = read_owner(owner)?;
        Some(ListedZone { origin: Name::from_wire(rdata.as_wire()).ok()?, generation, incarnation })
    }
}

/// Whether the cluster has deleted a zone of this name, according to the published zones; `None` if they lack the
/// metazone.
pub fn is_deleted(zones: &ZoneSet, origin: &Name) -> Option<bool> {
    let metazone = zones.get(&metazone_name())?;
    Some(metazone.get(stub_owner(origin).as_wire()).is_some())
}

/// The stubs of the deleted zones in a version of the metazone. They outlast the creation of another zone with the name.
pub fn deleted_zones(metazone: &Zone) -> BTreeMap<Name, Stub> {
    let mut stubs = BTreeMap::<Name, Stub>::new();
    for entry in metazone.iter().filter(|entry| Metazone::concerns_zones(entry.owner())) {
        let texts = entry.get(RecordType::TXT).into_iter().flat_map(|rrset| rrset.rdatas());
        for (origin, stub) in texts.filter_map(|text| read_stub(&entry.name(), &Rdata::new(text))) {
            stubs.entry(origin).and_modify(|known| *known = known.and(stub)).or_insert(stub);
        }
    }
    stubs
}

/// A version of the metazone in which each member has the name that `rename` gives it, or is left out.
pub fn with_members(metazone: &Zone, rename: impl Fn(&Name) -> Option<Name>) -> Zone {
    let mut public = metazone.clone();
    for member in listed_zones(metazone) {
        match rename(&member.origin) {
            Some(origin) if origin == member.origin => {}
            Some(origin) => {
                public.set(&member.owner(), vec![RrsetBuf::new(RecordType::PTR, TTL, [&Rdata::new(origin.as_wire())])]);
            }
            None => {
                for owner in [member.owner(), member.property(DEPLOYED).owner, member.property(MIRRORED).owner] {
                    public.set(&owner, Vec::new());
                }
            }
        }
    }
    public
}

/// The generation and the incarnation in the owner name of a listed zone.
fn read_owner(owner: &Name) -> Option<(u64, IncarnationId)> {
    if owner.parent()? != below("zones") {
        return None;
    }
    let label = std::str::from_utf8(owner.labels().next()?).ok()?;
    let (generation, incarnation) = label.strip_prefix('g')?.split_once('-')?;
    let bytes = data_encoding::HEXLOWER.decode(incarnation.as_bytes()).ok()?;
    Some((number(generation)?, IncarnationId(bytes.try_into().ok()?)))
}

/// The same for a [`ListedZone::property`].
fn read_property(owner: &Name, label: &[u8]) -> Option<(u64, IncarnationId)> {
    let property = owner.labels().take(2).eq([label, b"ext"]);
    let member = owner.parent()?.parent()?;
    read_owner(&member).filter(|_| property)
}

pub(super) fn below_ext(label: &str) -> Name {
    below("ext").child(label.as_bytes()).expect("constant names")
}

fn below(label: &str) -> Name {
    metazone_name().child(label.as_bytes()).expect("constant names")
}

fn stub_key(origin: &Name, stub: Stub) -> RecordKey {
    let rdata = txt(&[origin.to_string(), stub.generation.to_string(), stub.serial.to_string()]);
    RecordKey { owner: stub_owner(origin), rtype: RecordType::TXT, rdata }
}

/// The name in the metazone that keeps the last serial of a deleted zone.
pub fn stub_owner(origin: &Name) -> Name {
    below_ext("deleted").child(zone_label(origin).as_bytes()).expect("32 more bytes")
}

/// The label that stands for a zone in names of the metazone.
pub fn zone_label(origin: &Name) -> String {
    ActorId(*blake3::hash(origin.as_wire()).as_bytes().first_chunk().expect("32 bytes have 16")).to_string()
}

fn read_stub(owner: &Name, rdata: &Rdata) -> Option<(Name, Stub)> {
    let strings: Vec<&str> =
        rdata::strings(rdata.as_wire()).map(|it| str::from_utf8(it).ok()).collect::<Option<_>>()?;
    let [origin @ .., generation, serial] = &strings[..] else { return None };
    let origin: Name = origin.concat().parse().ok()?;
    let stub = Stub { generation: number(generation)?, serial: number(serial)? };
    (*owner == stub_owner(&origin)).then_some((origin, stub))
}

/// A generation or serial, if there is enough room above it.
fn number(text: &str) -> Option<u64> {
    text.parse().ok().filter(|&number| number <= MAX_NUMBER)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn take(metazone: &mut Metazone, changes: Vec<Change>) {
        for change in changes {
            if let Change::Add(record) = change {
                metazone.take_in(&record.owner, record.rtype, &record.rdata);
            }
        }
    }

    #[test]
    fn members_and_stubs_are_read_back() {
        let origin: Name = "corp.example.".parse().expect("a name");
        let member = ListedZone { origin: origin.clone(), generation: 3, incarnation: IncarnationId([7; 16]) };
        let mut metazone = Metazone::default();
        take(&mut metazone, Metazone::list(&member));
        assert_eq!(metazone.of(&origin).collect::<Vec<_>>(), [&member]);
        let stub = Stub { generation: 3, serial: 2_026_000_000 };
        let gone = metazone.delist(&origin, stub);
        assert_matches!(&gone[0], Change::Remove(key) if key.owner == member.owner());
        take(&mut metazone, gone);
        assert_eq!(metazone.stub(&origin), Some(stub));
    }

    #[test]
    fn what_is_remembered_of_a_deleted_zone_never_gets_less() {
        let origin: Name = "corp.example.".parse().expect("a name");
        let stub = |generation, serial| Stub { generation, serial };
        let added = |changes: Vec<Change>| -> Vec<RecordKey> {
            let add = |change| if let Change::Add(record) = change { Some(record.key()) } else { None };
            changes.into_iter().filter_map(add).collect()
        };
        let mut metazone = Metazone::default();
        metazone.stubs.entry(origin.clone()).or_default().insert(stub(1, 14));
        assert_eq!(metazone.delist(&origin, stub(1, 14)), [], "it stays, rather than being removed and added");
        assert_eq!(metazone.delist(&origin, stub(1, 13)), []);
        // Two nodes deleted it at once.
        metazone.stubs.entry(origin.clone()).or_default().insert(stub(2, 9));
        assert_eq!(metazone.stub(&origin), Some(stub(2, 14)));
        let changes = metazone.delist(&origin, stub(2, 10));
        assert_eq!(changes.len(), 3, "one stub takes the place of both");
        assert_eq!(added(changes), [stub_key(&origin, stub(2, 14))]);
    }

    #[test]
    fn what_a_deployment_created_is_told_until_the_zone_is_deleted() {
        let origin: Name = "corp.example.".parse().expect("a name");
        let member = ListedZone { origin: origin.clone(), generation: 3, incarnation: IncarnationId([7; 16]) };
        let mut metazone = Metazone::default();
        take(&mut metazone, Metazone::list(&member));
        assert!(!metazone.is_deployed(member.incarnation));
        take(&mut metazone, vec![Metazone::list_as_deployed(&member)]);
        assert!(metazone.is_deployed(member.incarnation) && metazone.members().count() == 1);
        let removed = |change: &Change| matches!(change, Change::Remove(key) if *key == member.property(DEPLOYED));
        assert!(metazone.delist(&origin, Stub::default()).iter().any(removed));
    }

    #[test]
    fn numbers_that_cannot_be_counted_on_from_are_not_believed() {
        let origin: Name = "corp.example.".parse().expect("a name");
        let mut metazone = Metazone::default();
        let stub = Stub { generation: u64::MAX, serial: u64::MAX };
        let member = ListedZone { origin: origin.clone(), generation: u64::MAX, incarnation: IncarnationId([7; 16]) };
        for change in metazone.clone().delist(&origin, stub).into_iter().chain(Metazone::list(&member)) {
            if let Change::Add(record) = change {
                metazone.take_in(&record.owner, record.rtype, &record.rdata);
            }
        }
        assert_eq!((metazone.stub(&origin), metazone.of(&origin).count()), (None, 0));
    }

    #[test]
    fn the_longest_origin_fits_a_stub() {
        let label = r"\000".repeat(63);
        let origin: Name = format!("{label}.{label}.{label}.").parse().expect("a name");
        let mut metazone = Metazone::default();
        for change in metazone.clone().delist(&origin, Stub { generation: 1, serial: 2 }) {
            if let Change::Add(record) = change {
                metazone.take_in(&record.owner, record.rtype, &record.rdata);
            }
        }
        assert_eq!(metazone.stub(&origin), Some(Stub { generation: 1, serial: 2 }));
    }
}
