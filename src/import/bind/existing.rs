//! Compares a plan with the cluster's rules and settings. An import changes no setting, because each applies to all zones.

use std::collections::{BTreeMap, HashSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use grapevine_configuration::access::AccessRule;
use grapevine_configuration::blocking::new_policy_zone;
use grapevine_configuration::settings::strings;
use grapevine_control::cli::{CommandFailure, ControlArgs};
use grapevine_control::cluster::{STATUS, ZONES};
use grapevine_dns::master::render;
use grapevine_dns::net::{allowed_networks, is_public, network};
use grapevine_dns::text::text_of;
use grapevine_dns::zone::{Name, metazone_name};
use grapevine_features::access::RULES;
use grapevine_features::history::{COMMIT_SET, ChangeSet, DeclareOne, OneChange};
use grapevine_features::settings::SETTINGS;
use grapevine_io::resolver::UpstreamAddress;
use ipnet::IpNet;

use super::plan::Plan;
use crate::named_conf::{BindOptions, BindRecursion};

/// The most zones in one dry run.
const ZONES_AT_ONCE: usize = 1000;

/// The cluster before the import. The default stands for a new one.
#[derive(Default)]
pub(super) struct ExistingCluster {
    rules: Vec<String>,
    /// The values in TOML.
    settings: BTreeMap<String, String>,
    /// The addresses at which the nodes answer.
    listeners: Vec<SocketAddr>,
}

impl ExistingCluster {
    pub(super) fn fetch(control: &ControlArgs) -> Result<ExistingCluster, CommandFailure> {
        let (rules, status) = (control.ask(RULES)?, control.ask(STATUS)?);
        let settings = control.ask(SETTINGS)?.settings.into_iter().filter_map(|it| Some((it.key, it.value?))).collect();
        let of_members = status.overview.health.into_values().flat_map(|report| report.health.dns);
        Ok(ExistingCluster { rules, settings, listeners: of_members.chain(status.process.service).collect() })
    }

    /// Adds the differences from BIND to a plan.
    pub(super) fn compare(&self, options: &BindOptions, plan: &mut Plan) {
        plan.losses.extend(self.other_rights(plan));
        let is_exposed = self.listeners.iter().any(|it| it.ip().is_unspecified() || is_public(it.ip()));
        if options.is_internal && is_exposed && plan.has_public_zone() {
            plan.losses.push(
                "listen-on: BIND listens only on private addresses, and nodes may be reachable from the Internet; \
                 `grapevine zone set ZONE private` restricts a zone"
                    .to_owned(),
            );
        }
        if plan.has_public_zone() && self.networks("dns.allow-transfer").iter().any(is_localhost) {
            plan.minor.push(
                "the setting dns.allow-transfer lets programs on the nodes transfer the public zones, without views"
                    .to_owned(),
            );
        }
        plan.losses.extend(self.rate_limit(options));
        // A server that is only authoritative often has recursion just because that is the default.
        let list = if options.recursion.is_configured { &mut plan.losses } else { &mut plan.minor };
        list.extend(self.recursion(&options.recursion));
    }

    /// The rights that the cluster gives in the imported zones, and BIND does not.
    fn other_rights(&self, plan: &Plan) -> Vec<String> {
        let imported = plan.imported_zones();
        if imported.is_empty() {
            return Vec::new();
        }
        let planned = HashSet::<String>::from_iter(plan.rules.iter().map(ToString::to_string));
        let applies = |rule: AccessRule| rule.zone().is_none_or(|zone| imported.contains(zone));
        let rules = self.rules.iter().filter(|rule| !planned.contains(*rule) && rule.parse().is_ok_and(applies));
        let mut found = Vec::from_iter(rules.map(|rule| {
            format!("the cluster keeps a rule that BIND lacks; `grapevine access remove {rule}` removes it")
        }));
        let transfers = remote(&self.networks("dns.allow-transfer"));
        if !transfers.is_empty() {
            found.push(format!("the setting dns.allow-transfer lets {} transfer these zones too", words(&transfers)));
        }
        found
    }

    fn rate_limit(&self, BindOptions { rate, exempt, .. }: &BindOptions) -> Option<String> {
        let own = self.settings.get("dns.rrl.rate").and_then(|it| it.parse::<u32>().ok()).filter(|own| *own > 0);
        let rate = rate.filter(|rate| own.is_none_or(|own| own > *rate))?;
        let exempt = (!exempt.is_empty()).then(|| format!("dns.rrl.exempt {}", exempt.join(" ")));
        let settings = commands(exempt.into_iter().chain([format!("dns.rrl.rate {rate}")]));
        Some(format!("rate-limit: the cluster permits more responses; {settings} limits all its zones"))
    }

    /// The difference between the two resolvers, if BIND has one for other machines.
    fn recursion(&self, bind: &BindRecursion) -> Option<String> {
        let wanted = remote(&bind.clients);
        if wanted.is_empty() && !bind.has_local_clients {
            return None;
        }
        let mut settings = Vec::new();
        if remote(&allowed_networks(&self.networks("resolver.allow"), &self.networks("resolver.deny"))) != wanted {
            // The advice never makes an open resolver.
            let is_open = wanted.iter().any(|it| !it.addr().is_loopback() && it.prefix_len() < 7);
            let networks = if is_open { "NETWORK…".to_owned() } else { words(&wanted) };
            settings.push(format!("resolver.allow 127.0.0.0/8 ::1 {networks}").trim_end().to_owned());
        }
        if self.settings.get("resolver.allow-local").is_some_and(|it| it == "true") != bind.has_local_clients {
            settings.push(format!("resolver.allow-local {}", bind.has_local_clients));
        }
        let upstreams = self.list("resolver.upstreams");
        let parsed = |list: &[String]| Vec::from_iter(list.iter().map(|it| it.parse::<UpstreamAddress>().ok()));
        if bind.forwarders.is_empty() && upstreams.is_empty() {
            settings.push("resolver.upstreams root".to_owned());
        } else if !bind.forwarders.is_empty() && parsed(&upstreams) != parsed(&bind.forwarders) {
            settings.push(format!("resolver.upstreams {}", bind.forwarders.join(" ")));
        }
        let difference = if upstreams.is_empty() { "no resolver" } else { "other clients or upstreams" };
        (!settings.is_empty()).then(|| {
            format!("recursion: BIND resolves other names, and the cluster has {difference}; {}", commands(settings))
        })
    }

    fn list(&self, key: &str) -> Vec<String> {
        strings(self.settings.get(key).map(String::as_str)).collect()
    }

    fn networks(&self, key: &str) -> Vec<IpNet> {
        self.list(key).iter().filter_map(|it| network(it)).collect()
    }
}

/// The names of the cluster that the new zones would hide. A dry run finds them with empty zones in their place.
pub(super) fn hidden_names(control: &ControlArgs, plan: &Plan) -> Result<Vec<String>, CommandFailure> {
    let known = HashSet::<Name>::from_iter(control.ask(ZONES)?.into_iter().map(|zone| zone.origin));
    let new =
        plan.steps.iter().filter(|(origin, step)| step.is_import() && !origin.has_view() && !known.contains(origin));
    let placeholder = |(zone, _): &(Name, _)| {
        OneChange::Declare(DeclareOne::generated(zone.clone(), text_of(&render(&new_policy_zone(zone), None))))
    };
    let mut found = Vec::new();
    for changes in Vec::from_iter(new.map(placeholder)).chunks(ZONES_AT_ONCE) {
        let request = ChangeSet { changes: changes.to_vec(), dry_run: true, ..ChangeSet::default() };
        found.extend(control.ask(COMMIT_SET.with(&request))?.into_zone(&metazone_name()).questions());
    }
    Ok(found)
}

/// The networks, aggregated, without those of the machine itself.
fn remote(networks: &[IpNet]) -> Vec<IpNet> {
    IpNet::aggregate(&networks.iter().copied().filter(|it| !is_localhost(it)).collect())
}

fn is_localhost(network: &IpNet) -> bool {
    let hosts = [IpAddr::from(Ipv4Addr::LOCALHOST), IpAddr::from(Ipv6Addr::LOCALHOST)];
    network.addr().is_loopback() && hosts.iter().any(|host| network.contains(host))
}

fn words(networks: &[IpNet]) -> String {
    Vec::from_iter(networks.iter().map(ToString::to_string)).join(" ")
}

/// The commands for settings that are given as `KEY VALUE`.
fn commands(settings: impl IntoIterator<Item = String>) -> String {
    Vec::from_iter(settings.into_iter().map(|it| format!("`grapevine settings set {it}`"))).join(", then ")
}
