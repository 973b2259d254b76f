//! Creates, changes and removes client groups, and pauses.

use std::collections::BTreeSet;

use grapevine_dns::text::plural;

use super::change::{ChangeOutcome, GroupClients, refuse, short_name};
use super::change_refused::ChangeRefused;
use super::client_index::ClientIndex;
use super::config::pause_text;
use super::draft::{BlockingDraft, ChangeTexts, DraftResult};
use super::listed_names::listed_names;
use super::refusal::{BlockingRefusal, whom};
use crate::policy::{GroupMember, Pause, group_origin};

/// The longest pause, in seconds.
const MAX_PAUSE_S: u64 = 366 * 24 * 3600;

impl BlockingDraft {
    pub(super) fn set_group(
        &mut self,
        name: &str,
        clients: &GroupClients,
        exempt: Option<bool>,
        moves_clients: bool,
    ) -> DraftResult {
        let name = &short_name(name)?[..];
        if matches!(clients, GroupClients::But { add, remove } if add.is_empty() && (!remove.is_empty() || exempt.is_some()))
        {
            self.known_group(name)?;
        }
        if !self.has_group(name) {
            // An earlier group with this name can have left a pause.
            self.pauses.insert(name.to_owned(), None);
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
        let mut moved = String::new();
        for client in &added {
            while let Some((other, member)) = index.other_group(name, client).filter(|_| index.has_client(name, client))
            {
                let (group, client) = (other.clone(), index.shown(&member));
                if !moves_clients {
                    return refuse(BlockingRefusal::InOtherGroup { group, client });
                }
                index.remove(&group, &member);
                moved += &format!("{client} has left the group {group}\n");
            }
        }
        let is_exempt = exempt.unwrap_or(was_exempt);
        index.set_exempt(name, is_exempt);
        let is_new = !existed && matches!(clients, GroupClients::But { .. });
        let has = if is_new { "is new and has" } else { "has" };
        let sentence = format!("group {name} {has} {}", plural(count, "client"));
        let mut said = moved + &losses(&gone, was_exempt && !is_exempt);
        if existed && is_exempt && !was_exempt {
            said += "it is exempt now, so the rules for all clients do not apply to it\n";
        }
        let zone = group_origin(name).filter(|_| !existed);
        let rules = zone.and_then(|zone| self.zones.get(&zone)).map_or(0, |zone| listed_names(zone).count());
        let mut texts = ChangeTexts::applied(format!("group {name}"), sentence, said);
        texts.said.extend((rules > 0).then(|| ChangeOutcome::KeptRules(name.to_owned(), rules)));
        Ok(texts)
    }

    pub(super) fn remove_group(&mut self, name: &str) -> DraftResult {
        let name = &short_name(name)?[..];
        if !self.has_group(name) {
            return refuse(BlockingRefusal::NoGroupToRemove(name.to_owned()));
        }
        let lists: Vec<_> =
            self.all_lists().filter(|list| list.groups.iter().any(|group| group == name)).cloned().collect();
        for mut list in lists {
            if let ([_], list) = (&list.groups[..], &list.name) {
                return refuse(BlockingRefusal::GroupInUse { list: list.clone(), group: name.to_owned() });
            }
            list.groups.retain(|group| group != name);
            self.update_list(list)?;
        }
        self.clients().remove_group(name);
        self.pauses.insert(name.to_owned(), None);
        Ok(ChangeTexts::done(format!("group {name} removed"), format!("group {name} removed\n")))
    }

    pub(super) fn pause(&mut self, group: Option<&str>, seconds: u64) -> DraftResult {
        let group = group.map(|group| self.paused_clients(group)).transpose()?;
        match seconds {
            0 => return refuse(BlockingRefusal::PauseTooShort),
            MAX_PAUSE_S.. => return refuse(BlockingRefusal::PauseTooLong),
            _ => {}
        }
        let until_s = self.now_ms / 1000 + seconds;
        self.set_pause(group.as_deref(), until_s);
        let said = pause_text(group.as_deref(), until_s) + "\n";
        Ok(ChangeTexts::done(format!("pause{}", whom(group.as_deref())), said))
    }

    pub(super) fn resume(&mut self, group: Option<&str>) -> DraftResult {
        let group = group.map(|group| self.paused_clients(group)).transpose()?;
        let end_s =
            self.before.rows.pauses.get(group.as_deref().unwrap_or(Pause::ALL_CLIENTS)).map(|pause| pause.until_s);
        if end_s.is_some() {
            self.set_pause(group.as_deref(), 0);
        }
        let now_s = self.now_ms / 1000;
        let said = if end_s > Some(now_s) {
            ChangeOutcome::Done(format!("names are blocked again{}\n", whom(group.as_deref())))
        } else {
            let others = self.before.active_pauses(now_s);
            ChangeOutcome::NotPaused(others.map(|(group, end_s)| (group.map(str::to_owned), end_s)).collect())
        };
        Ok(ChangeTexts { note: format!("pause{} ended", whom(group.as_deref())), said: vec![said] })
    }

    fn paused_clients(&self, group: &str) -> Result<String, ChangeRefused> {
        if group == Pause::UNGROUPED { Ok(group.to_owned()) } else { self.known_group(group) }
    }

    fn set_pause(&mut self, group: Option<&str>, until_s: u64) {
        let group = group.unwrap_or(Pause::ALL_CLIENTS).to_owned();
        self.pauses.insert(group.clone(), Some(Pause { group, until_s }));
    }

    /// The name of a group in lower case. The group must exist.
    pub(super) fn known_group(&self, name: &str) -> Result<String, ChangeRefused> {
        let name = short_name(name)?;
        if !self.has_group(&name) {
            return refuse(BlockingRefusal::NoGroup(name));
        }
        Ok(name)
    }
}

impl ClientIndex {
    /// The clients as groups list them: an address of a named device stands for that device.
    fn resolve(&self, clients: &[GroupMember]) -> Result<Vec<GroupMember>, ChangeRefused> {
        let resolve = |client: &GroupMember| match client {
            GroupMember::Device(name) if self.device(name).is_none() => refuse(BlockingRefusal::NoDevice(name.clone())),
            _ => Ok(self.as_device(client).unwrap_or_else(|| client.clone())),
        };
        clients.iter().map(resolve).collect()
    }

    /// The group member that this client refers to.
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
        refuse(match around {
            Some(network) => {
                BlockingRefusal::OnlyInNetwork { client, group: group.to_owned(), network: network.clone() }
            }
            None => BlockingRefusal::NotInGroup { client, group: group.to_owned() },
        })
    }
}

/// Reports the clients and the exemption that a group has lost, which the user may not have intended.
fn losses(gone: &[GroupMember], is_exemption_lost: bool) -> String {
    let mut seen = BTreeSet::new();
    let gone: Vec<String> = gone.iter().filter(|client| seen.insert(*client)).map(GroupMember::to_string).collect();
    let left = if gone.is_empty() { String::new() } else { format!("it no longer has {}\n", gone.join(", ")) };
    left + if is_exemption_lost { "it is no longer exempt; --exempt keeps that\n" } else { "" }
}
