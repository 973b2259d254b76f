//! Which rule of the policy zones decides about a name, for people.

use std::net::IpAddr;

use super::name_buf::NameBuf;
use super::policies::{Consulted, Policies};
use super::policy::{NamedRule, PolicyAction, consulted, find, named_rule, rule_for_name};
use crate::blocking::{Hours, PatternAction, PolicyZone};
use crate::cluster_state::ClusterSnapshot;
use crate::devices::ClientDevice;
use crate::zone::{Name, PackedRule};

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

impl PolicyZone {
    /// The effect of this zone's own rule for a name, whatever the time and the other zones.
    pub fn effect_on(&self, zones: &ClusterSnapshot, name: &Name) -> Option<PolicyEffect> {
        let name = NameBuf::of_question(name.as_wire());
        let by_pattern = || match self.expressions.as_ref()?.find(name.lower())?.action {
            PatternAction::Allow => Some(PolicyEffect::Allowed),
            _ => Some(PolicyEffect::Blocked),
        };
        let by_name = rule_for_name(zones.get(&self.name)?, &self.part, name.lower());
        by_name.map(|rule| rule.action().into()).or_else(by_pattern)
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
        let (asked, policies) = (name, self.of(zones.state(), client, device, now_s).for_target(is_target));
        let name = NameBuf::of_question(asked.as_wire());
        let (zone, decided) = find(zones, policies, name.lower(), client)?;
        let effect = decided.into();
        let origin = zone.origin();
        if effect == PolicyEffect::Canary {
            let rule = asked.to_string().trim_end_matches('.').to_owned();
            return Some(PolicyRule { zone: origin.clone(), rule, effect, hours: None, device: None });
        }
        if let Some(own) = policies.device_rule(name.lower()) {
            let (rule, device) = (own.subject.to_text(), Some(own.client.short_text()));
            return Some(PolicyRule { zone: origin.clone(), rule, effect, hours: own.hours, device });
        }
        let by_name = |policy: &Consulted<'_>| {
            let found = named_rule(zone, policy, name.lower(), client)
                .filter(|it| PolicyEffect::from(it.action()) == effect)?;
            let entry = match found {
                NamedRule::Records(entry) => entry,
                NamedRule::Packed(PackedRule { start }) => {
                    let domain = Name::from_valid_wire(&name.lower()[start..]).to_string();
                    return Some(format!("{}{}", if start == 0 { "" } else { "*." }, domain.trim_end_matches('.')));
                }
            };
            let suffix = Name::from_wire(&[policy.part, origin.as_wire()].concat()).ok()?;
            let owner = entry.name().to_string();
            Some(owner.strip_suffix(&format!(".{suffix}")).unwrap_or(&owner).to_owned())
        };
        let by_pattern = |policy: &Consulted<'_>| Some(policy.expressions?.find(name.lower())?.to_string());
        let lists = policies.lists().map(|list| consulted(zones, list, name.lower(), is_target));
        policies.zones().chain(lists).filter(|policy| policy.name == origin).find_map(|policy| {
            let rule = by_name(&policy).or_else(|| by_pattern(&policy))?;
            Some(PolicyRule { zone: origin.clone(), rule, effect, hours: policy.hours, device: None })
        })
    }
}
