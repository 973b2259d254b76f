//! The block and allow rules that the cluster has before an import. They stay, and each opposite rule is reported.

use std::collections::BTreeMap;

use grapevine_configuration::blocking::RuleEffect;
use grapevine_configuration::policy::{GroupMember, group_origin, policy_zone};
use grapevine_control::client::{ClientError, ControlClient};
use grapevine_dns::text::shell_word;
use grapevine_dns::zone::Name;
use grapevine_features::blocking::BlockingReport;
use grapevine_features::blocking::report::POLICY_NAMES;
use grapevine_features::devices::DeviceReport;
use grapevine_features::history::{NamesFor, OneChange};

use super::plan::Piece;
use super::report::Report;
use super::rules::Scope;

/// Whether the cluster allows a subject, for the rules without a schedule.
#[derive(Default)]
pub(super) struct ExistingRules(BTreeMap<(Scope, String), bool>);

impl ExistingRules {
    /// Fetches the rules for all clients, for these groups, and for all devices.
    pub(super) async fn fetch<'s>(
        client: &ControlClient,
        scopes: impl Iterator<Item = &'s Scope>,
        (blocking, devices): (&BlockingReport, &[DeviceReport]),
    ) -> Result<ExistingRules, ClientError> {
        let mut rules = BTreeMap::new();
        for scope in scopes.filter(|it| **it != Scope::All).chain([&Scope::All]) {
            let zone = match scope {
                Scope::All => Some(policy_zone()),
                Scope::Group(name) if blocking.groups.iter().any(|it| it.name == *name) => group_origin(name),
                _ => None,
            };
            let Some(zone) = zone else { continue };
            let listed = client.send(POLICY_NAMES.of(&zone)).await?;
            let permanent = listed.into_iter().map(|it| it.rule).filter(|it| it.schedule.is_none());
            rules.extend(permanent.map(|it| (key(scope.clone(), &it.name), it.effect == RuleEffect::Allowed)));
        }
        let named = BTreeMap::from_iter(devices.iter().filter_map(|it| Some((it.name.as_ref()?, it))));
        for rule in blocking.device_rules.iter().filter(|rule| rule.schedule.is_none()) {
            // An import gives a named device by one of its addresses.
            let addresses = named.get(&rule.device).into_iter().flat_map(|device| {
                device.hardware.iter().cloned().chain(device.addresses.iter().map(ToString::to_string))
            });
            let clients = addresses.chain([rule.device.clone()]);
            rules.extend(clients.map(|client| (key(Scope::Device(client), &rule.name), rule.allow)));
        }
        Ok(ExistingRules(rules))
    }

    /// Whether a rule allows this name for all clients.
    pub(super) fn allows(&self, name: &Name) -> bool {
        self.0.get(&key(Scope::All, &name.to_string())) == Some(&true)
    }

    /// Whether a rule would replace its opposite. That is reported.
    pub(super) fn contradict(&self, (change, option): &Piece, report: &mut Report) -> bool {
        let (NamesFor { group, device, names, .. }, allows) = match change {
            OneChange::Allow(names) => (names, true),
            OneChange::Block(names) => (names, false),
            _ => return false,
        };
        let (scope, flag) = match (group, device) {
            (Some(group), _) => (Scope::Group(group.clone()), format!(" --group {group}")),
            (_, Some(device)) => (Scope::Device(device.clone()), format!(" --device {}", shell_word(device))),
            _ => (Scope::All, String::new()),
        };
        let Some(name) = names.iter().find(|name| self.0.get(&key(scope.clone(), name)) == Some(&!allows)) else {
            return false;
        };
        let (verb, name) = (if allows { "allow" } else { "block" }, shell_word(name));
        report
            .at(*option)
            .lose(format!("the cluster keeps its opposite rule; `grapevine {verb}{flag} {name}` replaces it"));
        true
    }
}

fn key(scope: Scope, subject: &str) -> (Scope, String) {
    let scope = match scope {
        Scope::Device(client) => Scope::Device(GroupMember::read(&client).map_or(client, |it| it.short_text())),
        other => other,
    };
    (scope, subject.trim_end_matches('.').to_owned())
}
