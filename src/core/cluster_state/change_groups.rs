//! Creates, changes and removes client groups, and pauses.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::ChangeRefused;
use super::blocking::time_text;
use super::blocking_draft::{BlockingDraft, ChangeTexts, DraftResult};
use super::change::{GroupClients, unfitting, wrong};
use super::client_index::ClientIndex;
use super::records::{EXEMPT, PolicyRecord, policy_zone, txt};
use crate::vocabulary::{GroupMember, group_origin, plural};
use crate::zone::{Name, Rdata, RecordType, rdata};

/// The longest pause, in seconds.
const MAX_PAUSE_S: u64 = 366 * 24 * 3600;
/// The most bytes of words in one record. Further ones have a record each.
const MAX_WORDS: usize = 60_000;

impl BlockingDraft {
    pub(super) fn set_group(&mut self, name: &str, clients: &GroupClients, exempt: Option<bool>) -> DraftResult {
        let name = &name.to_ascii_lowercase()[..];
        owner(PolicyRecord::Group(name))?;
        if matches!(clients, GroupClients::But { add, .. } if add.is_empty()) {
            self.known_group(name)?;
        }
        self.new_zones.extend(group_origin(name));
        let index = self.clients();
        let (existed, was_exempt) = (index.has_group(name), index.is_exempt(name));
        let (added, mut gone) = match clients {
            GroupClients::All(clients) => (index.resolve(clients)?, index.clear(name)),
            GroupClients::But { add, remove } => {
                let removed = remove.iter().map(|client| index.find(name, client)).collect::<Result<_, _>>()?;
                (index.resolve(add)?, removed)
            }
        };
        added.iter().for_each(|client| index.add(name, client));
        if let GroupClients::But { .. } = clients {
            gone.iter().for_each(|client| index.remove(name, client));
        }
        gone.retain(|client| !index.has_client(name, client));
        let count = index.client_count(name);
        if count == 0 {
            return wrong(format!("a group has a client at least; `grapevine group remove {name}` removes it"));
        }
        let mut kept = added.iter().filter(|client| index.has_client(name, client));
        if let Some((other, client)) = kept.find_map(|client| index.other_group(name, client)) {
            let client = index.shown(&client);
            return unfitting(format!(
                "the group {other} has {client} already; first run `grapevine group remove {other} {client}`"
            ));
        }
        let is_exempt = exempt.unwrap_or(was_exempt);
        index.set_exempt(name, is_exempt);
        let is_new = !existed && matches!(clients, GroupClients::But { .. });
        let has = if is_new { "is new and has" } else { "has" };
        let lost = losses(&gone, was_exempt && !is_exempt);
        let said = format!("group {name} {has} {} on all nodes\n{lost}", plural(count, "client"));
        Ok(ChangeTexts { note: format!("group {name}"), said })
    }

    /// Writes the records of the groups that have changed.
    pub(super) fn write_groups(&mut self) {
        let Some(index) = self.clients.take() else { return };
        for name in index.changed() {
            let Ok(owner) = owner(PolicyRecord::Group(name)) else { continue };
            let exempt = index.is_exempt(name).then(|| EXEMPT.to_owned());
            let words: Vec<String> = index.clients(name).map(GroupMember::to_string).chain(exempt).collect();
            self.set_words(&owner, &words);
        }
    }

    pub(super) fn remove_group(&mut self, name: &str) -> DraftResult {
        let name = &name.to_ascii_lowercase()[..];
        let pause = owner(PolicyRecord::Pause(Some(name)))?;
        if !self.has_group(name) {
            return unfitting(format!("there is no group {name}; `grapevine group list` shows all"));
        }
        let mut scopes = Vec::new();
        for list in self.lists.values_mut().filter(|list| list.groups.iter().any(|group| group == name)) {
            if let ([_], list) = (&list.groups[..], &list.name) {
                return unfitting(format!(
                    "the list {list} is only for the group {name}; first run `grapevine blocklist remove {list}`"
                ));
            }
            list.groups.retain(|group| group != name);
            scopes.push((owner(PolicyRecord::Scope(&list.name))?, list.groups.clone()));
        }
        self.clients().remove_group(name);
        self.records().clear_texts(&pause);
        scopes.iter().for_each(|(owner, groups)| self.set_words(owner, groups));
        Ok(ChangeTexts { note: format!("group {name} removed"), said: format!("group {name} removed\n") })
    }

    pub(super) fn pause(&mut self, group: Option<&str>, seconds: u64) -> DraftResult {
        let group = group.map(|group| self.known_group(group)).transpose()?;
        match seconds {
            0 => return wrong("a pause lasts a second or longer; `grapevine pause --end` ends one"),
            MAX_PAUSE_S.. => return wrong("a pause lasts a year at most"),
            _ => {}
        }
        let end = time_text(self.now_ms / 1000 + seconds);
        self.records().set(&owner(PolicyRecord::Pause(group.as_deref()))?, RecordType::TXT, txt(&[&end]));
        let said = format!("nothing is blocked{} until {end}\n", whom(group.as_deref()));
        Ok(ChangeTexts { note: "pause".to_owned(), said })
    }

    pub(super) fn resume(&mut self, group: Option<&str>) -> DraftResult {
        let group = group.map(|group| self.known_group(group)).transpose()?;
        let end_s = match &group {
            Some(group) => self.before.group(group).map_or(0, |group| group.paused_until_s),
            None => self.before.paused_until_s,
        };
        self.records().clear_texts(&owner(PolicyRecord::Pause(group.as_deref()))?);
        let now_s = self.now_ms / 1000;
        let said = if end_s > now_s {
            format!("names are blocked again{}\n", whom(group.as_deref()))
        } else {
            self.before.told_pauses(now_s)
        };
        Ok(ChangeTexts { note: "pause".to_owned(), said })
    }

    pub(super) fn separate_words(&mut self) -> DraftResult {
        let before = Arc::clone(&self.before);
        let groups = before.groups.iter().map(|group| PolicyRecord::Group(&group.name));
        for record in groups.chain(before.lists.iter().map(|list| PolicyRecord::Scope(&list.name))) {
            let texts = self.records().texts(&owner(record)?);
            let words = texts.iter().flat_map(|text| rdata::strings(text.as_wire())).filter(|word| !word.is_empty());
            *texts = words.map(|word| Rdata::new([&[word.len() as u8], word].concat())).collect();
        }
        Ok(ChangeTexts { note: "a record for each client of a group".to_owned(), said: String::new() })
    }

    /// The name of a group in lower case. The group must exist.
    pub(super) fn known_group(&self, name: &str) -> Result<String, ChangeRefused> {
        let name = name.to_ascii_lowercase();
        owner(PolicyRecord::Group(&name))?;
        if !self.has_group(&name) {
            return unfitting(format!(
                "there is no group {name}; make it with `grapevine group set {name} ADDRESS...`"
            ));
        }
        Ok(name)
    }

    /// Gives a name these words, in any order. Nodes of earlier releases read one record, so it has all words. If there
    /// are several records, each word has its own: then concurrent additions and removals merge word by word.
    pub(super) fn set_words(&mut self, owner: &Name, words: &[String]) {
        let texts = self.records().texts(owner);
        let bytes: usize = words.iter().map(|word| word.len() + 1).sum();
        *texts = match words {
            [] => BTreeSet::new(),
            _ if texts.len() > 1 || bytes > MAX_WORDS => words.iter().map(|word| txt(&[word])).collect(),
            _ => BTreeSet::from([txt(words)]),
        };
    }
}

impl ClientIndex {
    /// The clients as groups list them: an address of a named device stands for that device.
    fn resolve(&self, clients: &[GroupMember]) -> Result<Vec<GroupMember>, ChangeRefused> {
        let resolve = |client: &GroupMember| match client {
            GroupMember::Device(name) if self.device(name).is_none() => {
                unfitting(format!("there is no device {name}; `grapevine device` lists all"))
            }
            _ => Ok(self.as_device(client).unwrap_or_else(|| client.clone())),
        };
        clients.iter().map(resolve).collect()
    }

    /// The member of a group that a user means by this client.
    fn find(&self, group: &str, client: &GroupMember) -> Result<GroupMember, ChangeRefused> {
        let mut forms = [Some(client.clone()), self.as_device(client)].into_iter().flatten();
        if let Some(member) = forms.find(|member| self.has_client(group, member)) {
            return Ok(member);
        }
        let around = self.clients(group).find(|member| match (member, client) {
            (GroupMember::Network(network), GroupMember::Network(client)) => network.contains(client),
            _ => false,
        });
        let client = self.shown(client);
        unfitting(match around {
            Some(network) => format!("{client} is in the group {group} only as a part of {network}"),
            None => format!("{client} is not in the group {group}"),
        })
    }
}

pub(super) fn owner(record: PolicyRecord<'_>) -> Result<Name, ChangeRefused> {
    let problem = || wrong("use up to 63 letters, digits and hyphens for the names of groups, lists and devices");
    record.owner(&policy_zone()).map_or_else(problem, Ok)
}

fn whom(group: Option<&str>) -> String {
    group.map_or(String::new(), |group| format!(" for the group {group}"))
}

/// Reports the clients and the exemption that a group has lost, which the user may not have intended.
fn losses(gone: &[GroupMember], is_exemption_lost: bool) -> String {
    let mut seen = BTreeSet::new();
    let gone: Vec<String> = gone.iter().filter(|client| seen.insert(*client)).map(GroupMember::to_string).collect();
    let left = if gone.is_empty() { String::new() } else { format!("it no longer has {}\n", gone.join(", ")) };
    left + if is_exemption_lost { "it is no longer exempt; --exempt keeps that\n" } else { "" }
}
