//! Names devices, so that groups can contain them regardless of their addresses.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::change::{refuse, short_name};
use super::client_index::ClientIndex;
use super::device_rule::DeviceRule;
use super::draft::{BlockingDraft, ChangeTexts, DraftResult};
use super::references::{Holder, LateChanges, Reference};
use super::refusal::BlockingRefusal;
use crate::policy::{EXEMPT, GroupMember, policy_zone};

/// The maximum number of MAC addresses per device. Some phones generate a new one each day.
const MAX_MARKS: usize = 64;

impl BlockingDraft {
    pub(super) fn name_device(&mut self, mark: &GroupMember, addresses: &[IpAddr], name: &str) -> DraftResult {
        let name = &short_name(name)?[..];
        if !mark.is_single() {
            return refuse(BlockingRefusal::NotOneDevice(mark.clone()));
        }
        if !matches!(GroupMember::read(name), Some(GroupMember::Device(_))) || name == EXEMPT {
            return refuse(BlockingRefusal::ReservedDeviceName(name.to_owned()));
        }
        // Concurrent changes can have given it several names. The choice of one renames the next other one.
        let rows = self
            .before
            .rows
            .devices
            .iter()
            .take_while(|_| !self.before.ignored.is_empty())
            .filter(|(_, row)| row.addresses.contains(mark));
        let mut names = Vec::from_iter(rows.map(|(name, _)| name.clone()));
        let index = self.clients();
        names.retain(|known| index.device(known).is_some());
        let rival = names.iter().find(|other| *other != name && names.iter().any(|own| own == name));
        let (before, shown) = (rival.or(index.device_name(mark)).cloned(), index.shown(mark));
        let (mut marks, sentence) = match (&before, index.device(name)) {
            (Some(before), Some(known)) if rival.is_some() => {
                ([known, index.device(before).unwrap_or_default()].concat(), format!("{before} is {name} now"))
            }
            (Some(before), _) if before == name => {
                return Ok(ChangeTexts::done(String::new(), format!("{name} has that name already\n")));
            }
            (Some(before), Some(_)) => {
                return refuse(BlockingRefusal::OtherDevice {
                    mark: mark.clone(),
                    before: before.clone(),
                    name: name.to_owned(),
                });
            }
            (Some(before), None) => {
                (index.device(before).unwrap_or_default().to_vec(), format!("{before} is {name} now"))
            }
            (None, Some(known)) => {
                ([known, std::slice::from_ref(mark)].concat(), format!("{name} is also {shown} now"))
            }
            (None, None) => (vec![mark.clone()], format!("{shown} is {name}")),
        };
        // The first ones are the oldest.
        marks.drain(..marks.len().saturating_sub(MAX_MARKS));

        // A group that lists the device by an address or by its former name lists it by its new name.
        let addresses = addresses.iter().map(|address| GroupMember::Network((*address).into()));
        let old: Vec<GroupMember> =
            marks.iter().cloned().chain(addresses).chain(before.clone().map(GroupMember::Device)).collect();
        let groups = index.replace_members(&old, &[GroupMember::Device(name.to_owned())]);
        before.iter().for_each(|before| index.remove_device(before));
        let condition = match marks.iter().any(|mark| matches!(mark, GroupMember::Hardware(_))) {
            true => "whatever address it gets",
            false => "but only at this address, because its MAC address is unknown",
        };
        index.set_device(name, marks);
        self.move_device_rules(&old, &[GroupMember::Device(name.to_owned())]);

        let stays = format!("it stays in the group {}, {condition}\n", groups.join(", "));
        let lines = if groups.is_empty() { String::new() } else { stays };
        Ok(ChangeTexts::applied(format!("device {name}"), sentence, lines))
    }

    pub(super) fn forget_device(&mut self, name: &str) -> DraftResult {
        let name = &short_name(name)?[..];
        let index = self.clients();
        let Some(marks) = index.device(name).map(<[GroupMember]>::to_vec) else {
            return refuse(BlockingRefusal::NoDeviceToForget(name.to_owned()));
        };
        let groups = index.replace_members(&[GroupMember::Device(name.to_owned())], &marks);
        index.remove_device(name);
        self.move_device_rules(&[GroupMember::Device(name.to_owned())], &marks);

        let mut said = format!("{name} has no name any more\n");
        if !groups.is_empty() {
            let marks: Vec<String> = marks.iter().map(GroupMember::short_text).collect();
            said.push_str(&format!("it stays in the group {} as {}\n", groups.join(", "), marks.join(", ")));
        }
        Ok(ChangeTexts::done(format!("device {name} forgotten"), said))
    }

    pub(super) fn follow_renames(&mut self, LateChanges { removed, added }: &LateChanges) -> ChangeTexts {
        let all = removed.iter().map(|it| (it, false)).chain(added.iter().map(|it| (it, true)));
        for (Reference { holder, client }, is_added) in all {
            let index = self.clients();
            match (holder, client) {
                (Holder::Group(group), _) if index.has_group(group) => {
                    // The index lacks the names without a device, so this also writes the group without them.
                    index.set_exempt(group, index.is_exempt(group));
                    if is_added { index.add(group, client) } else { index.remove(group, client) }
                }
                (Holder::Address(address), GroupMember::Device(name))
                    if is_added && index.device_name(address).is_none() =>
                {
                    let known = index.device(name).unwrap_or_default();
                    index.set_device(name, [known, std::slice::from_ref(address)].concat());
                }
                (Holder::Rule(rule), _) => {
                    let rule = DeviceRule { client: client.clone(), ..rule.clone() };
                    let texts = self.records_of(&policy_zone()).texts(&DeviceRule::owner(client, &rule.subject));
                    if is_added {
                        texts.insert(rule.rdata())
                    } else {
                        texts.remove(&rule.rdata())
                    };
                }
                _ => {}
            }
        }
        ChangeTexts::default()
    }
}

impl ClientIndex {
    /// Replaces members in all groups that list one of them. Returns these groups.
    fn replace_members(&mut self, old: &[GroupMember], new: &[GroupMember]) -> Vec<String> {
        let groups: BTreeSet<String> = old.iter().flat_map(|member| self.groups_with(member)).cloned().collect();
        for group in &groups {
            old.iter().for_each(|member| self.remove(group, member));
            new.iter().for_each(|member| self.add(group, member));
        }
        groups.into_iter().collect()
    }
}
