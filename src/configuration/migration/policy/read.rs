//! Translates the records of the zone `rpz` into rows.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use grapevine_dns::zone::{Change, Name, NameEntry, RecordType, Zone, rdata};

use super::PolicyRecord;
use super::late::apply_late_cells;
use crate::devices::Device;
use crate::encryption::{is_sealed_url, shown_url};
use crate::policy::{
    EXEMPT, Group, GroupMember, Hours, ListRefresh, Pause, Subscription, is_short_name, policy_zone, special_label,
};
use crate::tables::kind::{Fields, to_fields};
use crate::tables::{Kind, OrderedSet, RowId, Schema, Tables};

/// The labels of blocking rules with a regular expression, a client network or a schedule. They are read elsewhere.
const RULE_LABELS: [&[u8]; 4] = [b"rpz-pattern", b"rpz-client-rule", b"rpz-client-ip", b"rpz-time"];

/// The strings of each TXT record of a name.
type Texts = Vec<Vec<String>>;

/// The special records in one version of the zone `rpz`.
#[derive(Clone, Debug, Default)]
pub struct PolicyRecords {
    pub(super) zone: Option<Arc<Zone>>,
    /// By the special label and the part of the owner before it.
    texts: Arc<BTreeMap<(String, String), Texts>>,
}

/// The blocking configuration in the tables and in the records together, by key.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct PolicyRows {
    /// The subscriptions, with decrypted URLs.
    pub lists: BTreeMap<String, Subscription>,
    /// The requests to refresh them.
    pub refreshes: BTreeMap<String, ListRefresh>,
    /// The groups.
    pub groups: BTreeMap<String, Group>,
    /// The named devices.
    pub devices: BTreeMap<String, Device>,
    /// The pauses.
    pub pauses: BTreeMap<String, Pause>,
    /// The rows that have records, also if those have no effect.
    pub recorded: BTreeSet<RowId>,
    /// The zones of the lists and groups that have records.
    pub zones: BTreeSet<Name>,
    /// The records that have no effect.
    pub ignored: Vec<IgnoredRecord>,
}

/// A part of the blocking configuration that has no effect, or only a partial one.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
pub struct IgnoredRecord {
    /// Its name, such as `group kids`, or `kids.rpz-group` for a record of the policy zone.
    pub record: String,
    /// The reason.
    pub why: String,
    /// Whether the reason is a reference to a device that does not exist.
    #[serde(skip)]
    pub lacks_device: bool,
}

impl IgnoredRecord {
    pub(crate) fn new(record: String, why: String) -> IgnoredRecord {
        IgnoredRecord { record, why, lacks_device: false }
    }
}

impl PolicyRecords {
    /// Moves to another version of the zone, at a cost that depends on the difference. Returns whether the records differ.
    pub fn advance(&mut self, zone: Option<&Arc<Zone>>) -> bool {
        match (std::mem::replace(&mut self.zone, zone.cloned()), zone) {
            (Some(before), Some(after)) if Arc::ptr_eq(&before, after) => false,
            (Some(before), Some(after)) => {
                self.update(before.differing(after).filter_map(|(old, new)| Some((old.or(new)?.owner(), new))))
            }
            (None, Some(after)) => self.update(after.iter().map(|entry| (entry.owner(), Some(entry)))),
            (_, None) => !std::mem::take(&mut self.texts).is_empty(),
        }
    }

    fn update<'z>(&mut self, names: impl Iterator<Item = (&'z [u8], Option<NameEntry<'z>>)>) -> bool {
        let (origin, mut has_changed) = (policy_zone(), false);
        for (key, entry) in names.filter_map(|(owner, entry)| Some((key_of(owner, &origin)?, entry))) {
            let texts = Arc::make_mut(&mut self.texts);
            match entry.filter(|entry| entry.rrsets().next().is_some()) {
                Some(entry) => {
                    let records = entry.get(RecordType::TXT).into_iter().flat_map(|rrset| rrset.rdatas());
                    texts.insert(key, records.map(strings).collect())
                }
                None => texts.remove(&key),
            };
            has_changed = true;
        }
        has_changed
    }

    /// The rows that these tables would have with these changes of single records.
    pub fn rows_after(&self, changes: &[Change], tables: &Tables) -> PolicyRows {
        let (mut texts, origin) = (BTreeMap::clone(&self.texts), policy_zone());
        for change in changes.iter().filter(|change| change.rtype() == Some(RecordType::TXT)) {
            let (owner, rdata, is_added) = match change {
                Change::Add(record) => (&record.owner, &record.rdata, true),
                Change::Remove(key) => (&key.owner, &key.rdata, false),
                _ => continue,
            };
            let Some(key) = key_of(owner.as_wire(), &origin) else { continue };
            let (records, text) = (texts.entry(key.clone()).or_default(), strings(rdata.as_wire()));
            records.retain(|known| *known != text);
            records.extend(is_added.then_some(text));
            if records.is_empty() {
                texts.remove(&key);
            }
        }
        PolicyRecords { zone: None, texts: Arc::new(texts) }.rows(tables)
    }

    /// The rows of these tables, with what the records add to them.
    pub fn rows(&self, tables: &Tables) -> PolicyRows {
        let mut rows = PolicyRows {
            lists: all(tables),
            refreshes: all(tables),
            groups: all(tables),
            devices: all(tables),
            pauses: all(tables),
            ..PolicyRows::default()
        };
        rows.lists.values_mut().filter(|list| list.is_for_all).for_each(|list| list.groups.clear());
        // In this order, the source of a list precedes its other records.
        for (record, texts) in self.known(&mut rows) {
            rows.recorded.insert(record.row());
            let problems = match record {
                PolicyRecord::Source(name) => rows.read_source(name, texts, tables),
                PolicyRecord::Allows(name) | PolicyRecord::Scope(name) | PolicyRecord::Hours(name) => {
                    match rows.lists.get_mut(name) {
                        Some(list) => read_list_field(list, record, texts),
                        None => vec![format!("there is no list {name}")],
                    }
                }
                PolicyRecord::Wanted(name) => rows.read_refresh(name, texts),
                PolicyRecord::Group(name) => rows.read_group(name, texts),
                PolicyRecord::Device(name) => rows.read_device(name, texts),
                PolicyRecord::Pause(group) => rows.read_pause(group, texts),
            };
            rows.ignored.extend(problems.into_iter().map(|why| IgnoredRecord::new(record.to_string(), why)));
        }
        apply_late_cells(&mut rows.lists, tables);
        apply_late_cells(&mut rows.refreshes, tables);
        apply_late_cells(&mut rows.groups, tables);
        apply_late_cells(&mut rows.devices, tables);
        apply_late_cells(&mut rows.pauses, tables);
        rows
    }

    /// The records that this release reads. It reports the others in `rows`.
    fn known(&self, rows: &mut PolicyRows) -> BTreeMap<PolicyRecord<'_>, &Texts> {
        let (mut known, mut unknown) = (BTreeMap::new(), BTreeMap::<&str, usize>::new());
        for ((label, name), texts) in &*self.texts {
            let Some(record) = PolicyRecord::of(label, (!name.is_empty()).then_some(&name[..])) else {
                *unknown.entry(label).or_default() += 1;
                continue;
            };
            // A name with several labels is no group or list, and must not hide the zone of that name.
            rows.zones.extend(record.zone().filter(|zone| zone.label_count() == 2));
            let why = if texts.is_empty() {
                "only TXT records count here"
            } else if record != PolicyRecord::Pause(None) && !is_short_name(name) {
                "lists, groups and devices have names of letters, digits and hyphens"
            } else {
                known.insert(record, texts);
                continue;
            };
            rows.ignored.push(IgnoredRecord::new(record.to_string(), why.to_owned()));
        }
        for (label, count) in unknown {
            let why = match label {
                "rpz-ip" | "rpz-nsdname" | "rpz-nsip" => "no answer is blocked by its addresses or its name servers",
                _ => "this release does not know such records; a later one may",
            };
            let names = if count == 1 { String::new() } else { format!(" ({count} names)") };
            rows.ignored.push(IgnoredRecord::new(format!("{label}{names}"), why.to_owned()));
        }
        known
    }
}

/// Each `read_` method adds the records of one owner, and returns the reasons why parts of them are ignored.
impl PolicyRows {
    /// The rows of one table, by key.
    pub(crate) fn fields(&self, schema: &Schema) -> Vec<(&String, Fields)> {
        fn of<'r, K: Kind>(rows: &'r BTreeMap<String, K>, schema: &Schema) -> Vec<(&'r String, Fields)> {
            rows.iter().take_while(|_| schema.is::<K>()).map(|(key, row)| (key, to_fields(row))).collect()
        }
        let PolicyRows { lists, refreshes, groups, devices, pauses, .. } = self;
        [of(lists, schema), of(refreshes, schema), of(groups, schema), of(devices, schema), of(pauses, schema)].concat()
    }

    /// The rows that have records, unless their tables would refuse them. A URL that no cluster key decrypts stays as it is.
    pub fn convertible(&self) -> impl Iterator<Item = &RowId> {
        fn is_valid<K: Kind>(rows: &BTreeMap<String, K>, id: &RowId) -> bool {
            rows.get(&id.key).filter(|_| id.is::<K>()).is_none_or(|row| row.check().is_ok())
        }
        self.recorded.iter().filter(|id| {
            let list = self.lists.get(&id.key).filter(|_| id.is::<Subscription>());
            list.is_none_or(|list| !is_sealed_url(&list.source))
                && is_valid(&self.lists, id)
                && is_valid(&self.devices, id)
                && is_valid(&self.pauses, id)
        })
    }

    /// Whether a row is the same in another configuration.
    pub(crate) fn has_same(&self, other: &PolicyRows, id: &RowId) -> bool {
        fn is_same<K: Kind + PartialEq>(one: &BTreeMap<String, K>, other: &BTreeMap<String, K>, id: &RowId) -> bool {
            !id.is::<K>() || one.get(&id.key).is_some_and(|row| other.get(&id.key) == Some(row))
        }
        is_same(&self.lists, &other.lists, id)
            && is_same(&self.refreshes, &other.refreshes, id)
            && is_same(&self.groups, &other.groups, id)
            && is_same(&self.devices, &other.devices, id)
            && is_same(&self.pauses, &other.pauses, id)
    }

    /// Reports a part of a row that has no effect. `record` is its place if the row has records.
    pub fn ignore(&self, record: PolicyRecord<'_>, why: String) -> IgnoredRecord {
        let row = record.row();
        IgnoredRecord::new(if self.recorded.contains(&row) { record.to_string() } else { row.to_string() }, why)
    }

    fn read_source(&mut self, name: &str, texts: &Texts, tables: &Tables) -> Vec<String> {
        let mut sources = texts.iter().map(|text| tables.open_url(&text.concat()));
        let list = self.lists.entry(name.to_owned()).or_insert_with(|| Subscription {
            name: name.to_owned(),
            source: String::new(),
            is_allowlist: false,
            is_for_all: true,
            groups: Vec::new(),
            hours: None,
            is_off: false,
        });
        list.source = sources.next().unwrap_or_default();
        let shown = shown_url(&list.source);
        sources.map(|other| format!("the list comes from {shown}, and not from {}", shown_url(&other))).collect()
    }

    fn read_refresh(&mut self, name: &str, texts: &Texts) -> Vec<String> {
        let known = self.refreshes.remove(name).map(|refresh| refresh.requested);
        let requested = texts.iter().map(|text| text.concat()).chain(known).max().unwrap_or_default();
        self.refreshes.insert(name.to_owned(), ListRefresh { list: name.to_owned(), requested });
        Vec::new()
    }

    fn read_group(&mut self, name: &str, texts: &Texts) -> Vec<String> {
        let new = || Group { name: name.to_owned(), clients: Vec::new(), is_exempt: false };
        let (group, mut problems) = (self.groups.entry(name.to_owned()).or_insert_with(new), Vec::new());
        for word in words(texts) {
            match GroupMember::read(&word) {
                _ if word == EXEMPT => group.is_exempt = true,
                Some(client) => group.clients.push(client),
                None => problems.push(format!("{word:?} is no address, no network and no device")),
            }
        }
        deduplicate(&mut group.clients);
        problems
    }

    fn read_device(&mut self, name: &str, texts: &Texts) -> Vec<String> {
        let new = || Device { name: name.to_owned(), addresses: Vec::new() };
        let (device, mut problems) = (self.devices.entry(name.to_owned()).or_insert_with(new), Vec::new());
        for word in words(texts) {
            match GroupMember::read(&word).filter(GroupMember::is_single) {
                Some(address) => device.addresses.push(address),
                None => problems.push(format!("{word:?} is no address of a device")),
            }
        }
        deduplicate(&mut device.addresses);
        problems
    }

    fn read_pause(&mut self, group: Option<&str>, texts: &Texts) -> Vec<String> {
        let key = group.unwrap_or(Pause::ALL_CLIENTS);
        let pause = self.pauses.entry(key.to_owned()).or_insert_with(|| Pause { group: key.to_owned(), until_s: 0 });
        let missing = group.filter(|group| !self.groups.contains_key(*group));
        let mut problems = Vec::from_iter(missing.map(|group| format!("there is no group {group}")));
        for end in words(texts) {
            let time = humantime::parse_rfc3339(&end.to_ascii_uppercase()).ok();
            match time.and_then(|time| time.duration_since(UNIX_EPOCH).ok()) {
                Some(end) => pause.until_s = pause.until_s.max(end.as_secs()),
                None => problems.push(format!("{end:?} is no time such as 2026-01-31T18:00:00Z")),
            }
        }
        problems
    }
}

fn read_list_field(list: &mut Subscription, record: PolicyRecord<'_>, texts: &Texts) -> Vec<String> {
    let mut problems = Vec::new();
    match record {
        PolicyRecord::Scope(_) => {
            list.groups.extend(words(texts));
            deduplicate(&mut list.groups);
            list.is_for_all = list.groups.is_empty();
        }
        PolicyRecord::Hours(_) => {
            let mut hours = None;
            for word in BTreeSet::from_iter(words(texts)) {
                match Hours::of_label(&word) {
                    Some(read) if hours.is_none() => hours = Some(read),
                    Some(_) => problems.push(format!("of several hours, {word} does not count")),
                    None => problems.push(format!("{word:?} is no period such as 2000-0700")),
                }
            }
            list.hours = hours.or(list.hours);
        }
        _ => list.is_allowlist = true,
    }
    problems
}

fn all<K: Kind>(tables: &Tables) -> BTreeMap<String, K> {
    tables.all::<K>().map(|row| (row.key(), row.value.clone())).collect()
}

fn key_of(owner: &[u8], origin: &Name) -> Option<(String, String)> {
    let (name, label) = special_label(owner, origin).filter(|(_, label)| !RULE_LABELS.contains(label))?;
    let name = Name::from_valid_wire(&[name, &[0]].concat()).to_string();
    Some((String::from_utf8_lossy(label).into_owned(), name.trim_end_matches('.').to_owned()))
}

fn strings(rdata: &[u8]) -> Vec<String> {
    rdata::strings(rdata).map(|string| String::from_utf8_lossy(string).into_owned()).collect()
}

/// The distinct words of all records of a name. Each side of a partition can have written one record.
fn words(texts: &Texts) -> Vec<String> {
    let words = texts.iter().flatten().filter(|word| !word.is_empty());
    OrderedSet::from_iter(words.map(|word| word.to_ascii_lowercase())).into_vec()
}

fn deduplicate<T: Ord>(items: &mut Vec<T>) {
    *items = OrderedSet::from_iter(items.drain(..)).into_vec();
}
