//! Describes the policy rule that matches a name.

use std::net::IpAddr;

use grapevine_configuration::blocking::PolicyZone;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::devices::ClientDevice;
use grapevine_configuration::policy::Hours;
use grapevine_dns::zone::{Name, PackedRule, RecordType};

use super::policies::Policies;
use super::policy::{Decision, MatchedRule, NamedRule, PolicyAction, find, rules_in};
use crate::querylog::{LoggedRule, PolicyMatch};

/// A rule of a policy zone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PolicyRule {
    /// The policy zone.
    pub zone: Name,
    /// A name, the name of a network of clients, or an expression.
    pub rule: String,
    /// Its effect on the name.
    pub effect: PolicyEffect,
    /// When it counts, if not always.
    pub hours: Option<Hours>,
    /// The device or network that it is for, if it is a device rule.
    pub device: Option<String>,
}

/// The effect of a rule on the answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PolicyEffect {
    /// The client gets the real answer.
    Allowed,
    /// It gets none, or that there is nothing.
    Blocked,
    /// It gets the records of the rule.
    Replaced,
    /// The name does not exist, because programs ask for it to find out whether they may use another resolver.
    Canary,
}

impl From<PolicyAction<'_>> for PolicyEffect {
    fn from(action: PolicyAction<'_>) -> PolicyEffect {
        match action {
            PolicyAction::Pass | PolicyAction::Truncate => PolicyEffect::Allowed,
            PolicyAction::NoName | PolicyAction::NoData | PolicyAction::Drop => PolicyEffect::Blocked,
            PolicyAction::Data(_) => PolicyEffect::Replaced,
            PolicyAction::Canary => PolicyEffect::Canary,
        }
    }
}

impl PolicyEffect {
    /// The effect of a zone's own rule for a name, whatever the time and the other zones.
    pub fn of(zone: &PolicyZone, zones: &ClusterSnapshot, name: &Name) -> Option<PolicyEffect> {
        let mut rules = rules_in(zones, zone.into(), name.as_wire(), None);
        rules.find(|rule| !rule.blocks_all()).map(|rule| rule.action.into())
    }
}

impl Policies {
    /// The rule that decides about a name outside the node's zones for a client. `None` if none does.
    /// The name comes with whether it is a CNAME target.
    pub fn rule(
        &self,
        zones: &ClusterSnapshot,
        (name, is_target): (&Name, bool),
        client: IpAddr,
        device: Option<&ClientDevice>,
        now_s: u64,
    ) -> Option<PolicyRule> {
        let policies = self.of(zones.state(), client, device, now_s, is_target, RecordType::A);
        find(zones, policies, name.as_wire()).map(|decision| decision.describe(name.as_wire()))
    }
}

impl Decision<'_, '_> {
    /// The same as [`Decision::describe`], for the query log.
    pub(super) fn to_match(self, name: &[u8]) -> PolicyMatch {
        let PolicyRule { zone, rule, hours, device, .. } = self.describe(name);
        let is_network = rule.ends_with(".rpz-client-ip");
        let (subject, is_for_client) = (if is_network { "*" } else { &rule }, is_network || device.is_some());
        PolicyMatch::new(&zone, Some(LoggedRule { subject, hours, is_for_client }))
    }

    /// The rule as users know it. `name` is the one that it has matched, in wire form.
    pub(super) fn describe(&self, name: &[u8]) -> PolicyRule {
        let text = |wire: &[u8]| Name::from_valid_wire(wire).to_string().trim_end_matches('.').to_owned();
        let (zone, mut device) = (self.zone.origin(), None);
        let (rule, hours) = match self.rule {
            MatchedRule::Canary => (text(name), None),
            MatchedRule::Device(own) => {
                device = Some(own.client.short_text());
                (own.subject.to_text(), own.hours)
            }
            MatchedRule::Pattern(policy, pattern) => (pattern.to_string(), policy.hours),
            MatchedRule::Named(policy, NamedRule::Packed(PackedRule { start })) => {
                (format!("{}{}", if start == 0 { "" } else { "*." }, text(&name[start..])), policy.hours)
            }
            MatchedRule::Named(policy, NamedRule::Records(entry)) => {
                let relative = &entry.owner()[..entry.owner().len() - policy.part.len() - zone.as_wire().len()];
                (text(&[relative, b"\0"].concat()).trim_end_matches(".rpz-important").to_owned(), policy.hours)
            }
        };
        PolicyRule { zone: zone.clone(), rule, effect: self.action.into(), hours, device }
    }
}
