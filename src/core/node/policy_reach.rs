//! The local files and the other zones that a command names in the policy zone. They take rights of their own.

use std::collections::BTreeSet;

use super::{Command, ConfigChange, Declare, DirectEdit, Part};
use crate::blocking::{
    BlockingChange, Group, POLICY_ZONE, Subscription, file_of, group_origin, list_origin, zone_of_removed,
};
use crate::cluster_state::{ClusterChange, EntryChange};
use crate::tables::{PolicyRecord, Tables};
use crate::zone::{Change, Name, RecordType, Zone, rdata};

/// See the module.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct PolicyReach {
    /// The lists whose source it sets to a local file, each with that source.
    pub files: BTreeSet<(String, String)>,
    /// The lists that it subscribes to by name, and not as some of many records.
    pub subscribed: BTreeSet<String>,
    /// The zones of the groups and lists that it names.
    pub zones: BTreeSet<Name>,
    /// Whether the command only reports its changes.
    pub is_dry_run: bool,
}

impl Command {
    /// `None` if the command does not edit the policy zone.
    pub fn policy_reach(&self, tables: &Tables) -> Option<PolicyReach> {
        let policy_zone: Name = POLICY_ZONE.parse().expect("a name");
        let mut reach = PolicyReach::default();
        match self {
            Command::Commit(transaction) => {
                let mut parts = transaction.parts.iter().filter(|part| part.zone() == policy_zone).peekable();
                parts.peek()?;
                parts.for_each(|part| reach.add_part(part));
                for part in &transaction.parts {
                    if let Part::Config(ClusterChange::Entry(change)) = part {
                        reach.add_rows(change, tables);
                    }
                }
                reach.is_dry_run = transaction.dry_run;
            }
            _ if self.zone() != policy_zone => return None,
            Command::Edit(edit) => reach.add_changes(&edit.changes),
            Command::Direct(DirectEdit { edit, dry_run, .. }) => {
                reach.add_changes(&edit.changes);
                reach.is_dry_run = *dry_run;
            }
            Command::Declare(Declare { content, dry_run, .. }) | Command::Replace { content, dry_run, .. } => {
                reach.add_zone(content);
                reach.is_dry_run = *dry_run;
            }
            Command::Create { content, .. } => reach.add_zone(content),
            Command::Config(ConfigChange { change, .. }) => reach.add_decision(change),
            _ => {}
        }
        Some(reach)
    }
}

impl PolicyReach {
    fn add_part(&mut self, part: &Part) {
        match part {
            Part::Records { changes, .. } => self.add_changes(changes),
            Part::Declare(Declare { content, .. }) | Part::Create(content) | Part::Restore(content) => {
                self.add_zone(content)
            }
            Part::Config(change) => self.add_decision(change),
            Part::Delete(_) => {}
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
        }
    }
}
