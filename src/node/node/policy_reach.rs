//! The sources of lists and the other zones that a transaction names in the policy zone. They need permissions of their own.

use std::collections::BTreeSet;

use grapevine_configuration::blocking::{BlockingChange, file_of, filter_url, zone_of_removed};
use grapevine_configuration::cluster_state::{ClusterChange, EntryChange};
use grapevine_configuration::migration::PolicyRecord;
use grapevine_configuration::policy::{Group, Subscription, group_origin, list_origin, policy_zone};
use grapevine_configuration::tables::Tables;
use grapevine_dns::zone::{Change, Name, RecordType, Zone, rdata};

use super::{Declare, Part, Transaction};

/// See the module.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct PolicyReach {
    /// The lists whose source it sets to a local file, each with that source.
    pub files: BTreeSet<(String, String)>,
    /// The same for URLs, apart from those of content filters, which a setting decides.
    pub urls: BTreeSet<(String, String)>,
    /// The lists that it subscribes to by name, and not as some of many records.
    pub subscribed: BTreeSet<String>,
    /// The zones of the groups and lists that it names.
    pub zones: BTreeSet<Name>,
}

impl Transaction {
    /// `None` if it does not edit the policy zone.
    pub fn policy_reach(&self, tables: &Tables) -> Option<PolicyReach> {
        let is_edit = |part: &&Part| part.zone() == policy_zone() && !matches!(part, Part::Delete(_));
        let mut parts = self.parts.iter().filter(is_edit).peekable();
        parts.peek()?;
        let mut reach = PolicyReach::default();
        parts.for_each(|part| reach.add_part(part));
        self.parts.iter().filter_map(Part::entry_change).for_each(|change| reach.add_rows(change, tables));
        Some(reach)
    }
}

impl PolicyReach {
    fn add_part(&mut self, part: &Part) {
        match part {
            Part::Records { changes, .. } => self.add_changes(changes),
            Part::Update(update) => self.add_changes(&update.changes),
            Part::Declare(Declare { content, .. }) | Part::Create(content) | Part::Restore(content) => {
                self.add_zone(content)
            }
            Part::Config(change) => self.add_decision(change),
            Part::Delete(_) | Part::Annotations { .. } | Part::Unmirror(_) => {}
        }
    }

    fn add_decision(&mut self, change: &ClusterChange) {
        let ClusterChange::Blocking(change) = change else { return };
        self.zones.extend(zone_of_removed(change));
        match change {
            BlockingChange::SetList { name, source, .. } => {
                self.subscribed.insert(name.to_ascii_lowercase());
                self.add_list(&name.to_ascii_lowercase(), source);
            }
            BlockingChange::SetGroup { name, .. } => self.zones.extend(group_origin(&name.to_ascii_lowercase())),
            _ => {}
        }
    }

    fn add_rows(&mut self, change: &EntryChange, tables: &Tables) {
        let rows = match change {
            EntryChange::Rows(rows) => rows.clone(),
            // The node refuses an undo without an inverse.
            EntryChange::Undo { rows, .. } => rows.inverse(tables).into_iter().flatten().map(|it| it.change).collect(),
            _ => return,
        };
        for row in rows {
            row.written().into_iter().for_each(|Subscription { name, source, .. }| self.add_list(&name, &source));
            self.zones.extend(row.written().and_then(|Group { name, .. }| group_origin(&name)));
        }
    }

    fn add_changes(&mut self, changes: &[Change]) {
        for change in changes {
            match change {
                Change::Add(record) => self.add_record(record.owner.as_wire(), record.rtype, record.rdata.as_wire()),
                Change::AddDefault(key) => self.add_record(key.owner.as_wire(), key.rtype, key.rdata.as_wire()),
                _ => {}
            }
        }
    }

    fn add_zone(&mut self, zone: &Zone) {
        for entry in zone.iter() {
            for rrset in entry.rrsets() {
                rrset.rdatas().for_each(|rdata| self.add_record(entry.owner(), rrset.rtype, rdata));
            }
        }
    }

    fn add_record(&mut self, owner: &[u8], rtype: RecordType, rdata: &[u8]) {
        match PolicyRecord::at(owner) {
            Some(PolicyRecord::Source(list)) if rtype == RecordType::TXT => {
                self.add_list(list, &rdata::joined_strings(rdata).unwrap_or_default());
            }
            record => self.zones.extend(record.and_then(PolicyRecord::zone)),
        }
    }

    fn add_list(&mut self, list: &str, source: &str) {
        self.zones.extend(list_origin(list));
        if file_of(source).is_some() {
            self.files.insert((list.to_owned(), source.to_owned()));
        } else if filter_url(list, source, "").is_none() {
            self.urls.insert((list.to_owned(), source.to_owned()));
        }
    }
}
