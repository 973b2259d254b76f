//! Changes the rules of single devices.

use std::collections::BTreeSet;

use grapevine_dns::zone::Name;

use super::change::refuse;
use super::change_refused::ChangeRefused;
use super::config::ListPurpose;
use super::device_rule::{DeviceRule, device_rules};
use super::draft::BlockingDraft;
use super::refusal::BlockingRefusal;
use super::subject::Subject;
use crate::policy::{GroupMember, Hours, policy_zone};

impl BlockingDraft {
    /// The client as rules name it: an address of a named device stands for that device.
    pub(super) fn rule_client(&mut self, client: &GroupMember, is_removal: bool) -> Result<GroupMember, ChangeRefused> {
        match client {
            GroupMember::New => refuse(BlockingRefusal::NotOneDevice(client.clone())),
            GroupMember::Device(name) if !is_removal && self.clients().device(name).is_none() => {
                refuse(BlockingRefusal::NoDevice(name.clone()))
            }
            _ => Ok(self.clients().as_device(client).unwrap_or_else(|| client.clone())),
        }
    }

    /// Sets a rule, or removes it. A removal without a schedule applies to all schedules. Returns whether there was one.
    pub(super) fn device_rule(
        &mut self,
        client: &GroupMember,
        subject: &Subject,
        action: Option<ListPurpose>,
        hours: Option<Hours>,
    ) -> bool {
        // After an undo or a merge, the addresses of a named device can have rules too.
        let marks = if let GroupMember::Device(name) = client { self.clients().device(name) } else { None };
        let mut had_rule = false;
        for client in &[marks.unwrap_or_default(), std::slice::from_ref(client)].concat() {
            let is_replaced = |old: DeviceRule| {
                (&old.client, &old.subject) == (client, subject)
                    && (old.hours == hours || action.is_none() && hours.is_none())
            };
            let texts = self.records_of(&policy_zone()).texts(&DeviceRule::owner(client, subject));
            let count = texts.len();
            texts.retain(|rdata| !DeviceRule::read(rdata.as_wire()).is_some_and(is_replaced));
            had_rule |= texts.len() < count;
        }
        if let Some(action) = action {
            self.add_device_rule(&DeviceRule {
                client: client.clone(),
                subject: subject.clone(),
                is_allowed: action == ListPurpose::Allow,
                hours,
            });
        }
        had_rule
    }

    /// Moves the rules of a device that gets or loses a name.
    pub(super) fn move_device_rules(&mut self, old: &[GroupMember], new: &[GroupMember]) {
        let mut moved = Vec::new();
        for owner in BTreeSet::from_iter(old.iter().flat_map(|client| std::mem::take(self.rule_owners(client)))) {
            self.records_of(&policy_zone()).texts(&owner).retain(|rdata| {
                let rule = DeviceRule::read(rdata.as_wire()).filter(|rule| old.contains(&rule.client));
                rule.map(|rule| moved.push(rule)).is_none()
            });
        }
        for (rule, client) in moved.iter().flat_map(|rule| new.iter().map(move |client| (rule, client))) {
            self.add_device_rule(&DeviceRule { client: client.clone(), ..rule.clone() });
        }
    }

    fn add_device_rule(&mut self, rule: &DeviceRule) {
        let owner = DeviceRule::owner(&rule.client, &rule.subject);
        self.records_of(&policy_zone()).texts(&owner).insert(rule.rdata());
        self.rule_owners(&rule.client).insert(owner);
    }

    /// The names that can have rules for a client.
    fn rule_owners(&mut self, client: &GroupMember) -> &mut BTreeSet<Name> {
        if self.rule_owners.is_none() {
            for DeviceRule { client, subject, .. } in
                self.records_of(&policy_zone()).base().map_or_default(device_rules)
            {
                let owner = DeviceRule::owner(&client, &subject);
                self.rule_owners.get_or_insert_default().entry(client).or_default().insert(owner);
            }
        }
        self.rule_owners.get_or_insert_default().entry(client.clone()).or_default()
    }
}
