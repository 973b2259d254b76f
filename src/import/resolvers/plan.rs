//! Fits an import into the cluster's configuration: what exists stays, and each conflict is reported.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use grapevine_configuration::encryption::{without_credentials, without_secrets};
use grapevine_configuration::local::LocalRecord;
use grapevine_configuration::policy::GroupMember;
use grapevine_configuration::settings::strings;
use grapevine_configuration::validation_policy::is_private_use;
use grapevine_dns::net::network;
use grapevine_dns::text::shell_word;
use grapevine_dns::zone::{Name, Zone};
use grapevine_features::blocking::BlockingReport;
use grapevine_features::devices::DeviceReport;
use grapevine_features::history::OneChange;
use grapevine_features::settings::{ChangeSetting, SettingsReport};
use grapevine_io::resolver::UpstreamAddress;
use ipnet::IpNet;

use super::existing_rules::ExistingRules;
use super::imported::{Imported, REAL_ANSWER, ZONE, short_name};
use super::report::OptionId;
use super::rules::Scope;
use super::settings::{WantedRoute, route_key};

const UPSTREAMS: &str = "resolver.upstreams";
/// The settings that restrict clients or protect them.
const PROTECTIONS: [&str; 8] = [
    "dns.rrl.rate",
    "queries.addresses",
    "queries.keep",
    "resolver.allow-local",
    "resolver.domain-needed",
    "resolver.no-ipv6",
    "resolver.no-rebinding",
    "resolver.validate",
];

/// The smallest change that can be left out by itself, with the option that it comes from.
pub(super) type Piece = (OneChange, OptionId);

/// The cluster's configuration before the import.
pub(super) struct Existing {
    pub(super) settings: SettingsReport,
    pub(super) blocking: BlockingReport,
    pub(super) devices: Vec<DeviceReport>,
    pub(super) rules: ExistingRules,
    pub(super) local: Vec<LocalRecord>,
    /// The origins of its zones.
    pub(super) origins: BTreeSet<Name>,
    /// The policy zone of earlier imports.
    pub(super) zone: Option<Zone>,
}

impl Existing {
    /// The value of a setting in TOML, and whether the cluster has set it.
    fn setting(&self, key: &str) -> (Option<&str>, bool) {
        let setting = self.settings.settings.iter().find(|it| it.key == key);
        setting.map_or((None, false), |it| (it.value.as_deref(), it.change.is_some()))
    }

    /// Whether a group of the cluster has clients, but none of these.
    fn is_for_others(&self, group: &str, clients: &[String]) -> bool {
        let Some(group) = self.blocking.groups.iter().find(|it| it.name == group) else { return false };
        let named = self.devices.iter().filter(|it| it.group.as_ref() == Some(&group.name));
        let addresses = named.flat_map(|it| it.addresses.iter().map(ToString::to_string).chain(it.hardware.clone()));
        let own = group.clients.iter().map(ToString::to_string).chain(group.devices.clone()).chain(addresses);
        let own = BTreeSet::from_iter(own.filter_map(|it| GroupMember::read(&it)));
        !own.is_empty() && !clients.iter().filter_map(|it| GroupMember::read(it)).any(|it| own.contains(&it))
    }

    fn list(&self, key: &str) -> Vec<String> {
        strings(self.setting(key).0).collect()
    }
}

impl Imported {
    /// Converts the import to changes, dependencies first.
    pub(super) fn take_pieces(&mut self, existing: Existing) -> Vec<Piece> {
        self.separate_groups(&existing);
        let rules = self.take_rules(&existing.local.iter().map(|record| &record.name).collect());
        let local = self.take_local_names(&existing.local);
        self.settle();
        self.report_overridden(&existing);
        let has_rules = self.names.values().any(|answers| !answers.is_empty());
        self.add_to("resolver.policies", has_rules.then_some(ZONE));
        self.fit_routes(&existing);
        let upstreams = self.fit_upstreams(&existing);
        self.fit_denials(&existing);
        self.fit_protection(&existing);
        let mut pieces = self.setting_pieces(&existing);
        pieces.extend(upstreams);
        pieces.extend(self.device_pieces(&existing));
        pieces.extend(self.group_pieces(&existing));
        pieces.extend(self.list_pieces(&existing));
        pieces.extend(self.filter_pieces(&existing));
        pieces.extend(rules.into_iter().filter(|rule| !existing.rules.contradict(rule, &mut self.report)));
        pieces.extend(local.into_iter().map(|(request, option)| (OneChange::Local(request), option)));
        let edits_policy = has_rules || existing.zone.is_some() && !self.names.is_empty();
        let policy = if edits_policy { self.policy_change(existing.zone) } else { None };
        pieces
            .extend(self.zones.drain(..).map(OneChange::Declare).chain(policy).map(|zone| (zone, OptionId::default())));
        pieces
    }

    /// Reports the rules for single names that the cluster's zones or its allow rules override.
    fn report_overridden(&mut self, existing: &Existing) {
        let rules = self.names.iter().filter(|(_, answers)| answers.iter().any(|it| it != REAL_ANSWER));
        for (name, _) in rules.filter(|(name, _)| !name.is_wildcard()) {
            let mut domains = successors(Some(name.clone()), Name::parent).filter(|it| !it.is_root());
            let reason = domains.find_map(|domain| match existing.origins.contains(&domain) {
                true => Some(format!("the zone {domain} answers for that name; change its records instead")),
                false => existing.rules.allows(&domain).then(|| {
                    format!("the cluster keeps its rule that allows {domain}; `grapevine unblock {domain}` removes it")
                }),
            });
            if let Some(reason) = reason {
                self.report.begin_key(&format!("the rule for {name}"));
                self.report.lose(reason);
            }
        }
    }

    /// Renames the groups whose names the cluster uses for other clients. Those would otherwise get the imported rules.
    fn separate_groups(&mut self, existing: &Existing) {
        for index in 0..self.groups.len() {
            let (group, option) = &self.groups[index];
            let is_taken = |name: &str| {
                name != group.name && self.groups.iter().any(|(other, _)| other.name == name)
                    || existing.is_for_others(name, &group.add)
            };
            if !is_taken(&group.name) {
                continue;
            }
            let (old, new) = (group.name.clone(), short_name(&group.name, "group", is_taken));
            let reason = format!("its name is {new} here, because the cluster has a group {old} with other clients");
            self.report.at(*option).note_part(format!("the group {old}"), reason);
            let of_lists = self.lists.iter_mut().flat_map(|(list, _)| &mut list.groups);
            let of_filters = self.filters.iter_mut().flat_map(|(filter, _)| &mut filter.group);
            let names = of_lists.chain(of_filters).chain([&mut self.groups[index].0.name]);
            names.filter(|name| **name == old).for_each(|name| name.clone_from(&new));
            let rules = self.rules.remove(&Scope::Group(old));
            self.rules.extend(rules.map(|rules| (Scope::Group(new), rules)));
        }
    }

    fn fit_routes(&mut self, existing: &Existing) {
        // Reverse names have no addresses to filter, and private-use domains no signatures.
        let domains = self.settings.routes.values().filter_map(|it| Some((it.part.parse::<Name>().ok()?, it)));
        let domains =
            domains.filter(|(_, route)| network(&route.part).is_none() && !route.part.ends_with("-addr.arpa."));
        for (domain, WantedRoute { upstreams, option, .. }) in domains {
            let mut servers = upstreams.iter().filter_map(|it| it.parse::<UpstreamAddress>().ok());
            let is_on = |key| self.settings.values.contains_key(key);
            if is_on("resolver.no-rebinding") {
                self.report.at(*option).lose(
                    "rebinding protection does not apply to routed domains; remove routes to servers that you do not trust",
                );
            }
            if is_on("resolver.validate") && !is_private_use(domain.as_wire()) && servers.any(|it| it.is_private()) {
                self.report.at(*option).lose(
                    "answers from routes to private addresses are not validated; remove routes to servers that you do not trust",
                );
            }
        }
        let routes = existing.list("resolver.routes");
        let known = BTreeMap::from_iter(
            routes.iter().filter_map(|it| it.split_once('=')).map(|(part, to)| (route_key(part), to)),
        );
        for (key, WantedRoute { part, upstreams, option }) in std::mem::take(&mut self.settings.routes) {
            let wanted = upstreams.join(",");
            self.report.at(option);
            match known.get(&key) {
                None => self.add_to("resolver.routes", [format!("{part}={wanted}")]),
                Some(same) if *same == wanted => {}
                Some(other) => self.report.lose(format!(
                    "the cluster keeps its route {part}={other}; \
                     to replace it, remove it from resolver.routes and repeat the import"
                )),
            }
        }
    }

    /// Returns the change that replaces the cluster's upstreams. Beside those, the imported ones would get few queries or none, and
    /// their filters and encryption would not apply.
    fn fit_upstreams(&mut self, existing: &Existing) -> Option<Piece> {
        let (old, new) = (existing.list(UPSTREAMS), self.settings.lists.entry(UPSTREAMS).or_default());
        match self.settings.default_upstream {
            Some((upstream, option)) if old.iter().all(|it| it == upstream) => new.push((upstream.to_owned(), option)),
            Some((upstream, option)) => self.report.at(option).note(format!(
                "the cluster keeps its upstreams; for the old default, add `{upstream}` to the setting {UPSTREAMS}"
            )),
            None => {}
        }
        let replaced =
            Vec::from_iter(old.iter().filter(|it| new.iter().all(|(other, _)| !is_same_upstream(it, other))));
        let option = new.first().map(|(_, option)| *option).filter(|_| !replaced.is_empty());
        let was_encrypted = !old.is_empty() && old.iter().all(|it| is_encrypted(it));
        let fallback = self.settings.lists.get("resolver.fallback").filter(|_| was_encrypted && option.is_none());
        for (_, option) in fallback.into_iter().flatten().filter(|(it, _)| !is_encrypted(it)) {
            self.report.at(*option).lose("queries go out in plaintext if the upstreams fail; check resolver.fallback");
        }
        let (option, new) = (option?, self.settings.lists.remove(UPSTREAMS)?);
        let new = Vec::from_iter(new.into_iter().map(|(upstream, _)| upstream));
        let is_exposed = was_encrypted && new.iter().any(|it| !is_encrypted(it));
        let replaced = Vec::from_iter(replaced.into_iter().map(|it| without_secrets(it))).join(", ");
        self.report.at(option).lose_part(
            format!("the cluster's upstreams {replaced}"),
            format!(
                "the imported ones replace them{}",
                if is_exposed { ", and queries go out in plaintext" } else { "" }
            ),
        );
        Some((OneChange::Setting(ChangeSetting { value: Some(new), ..ChangeSetting::of(UPSTREAMS) }), option))
    }

    /// The longest prefix decides, so a new allowed network would override a wider denied one.
    fn fit_denials(&mut self, existing: &Existing) {
        let old = BTreeSet::from_iter(existing.list("resolver.deny").iter().filter_map(|it| network(it)));
        let new = self.settings.lists.get("resolver.deny").into_iter().flatten();
        let new = BTreeSet::from_iter(new.filter_map(|(it, _)| network(it)));
        let known = BTreeSet::from_iter(existing.list("resolver.allow"));
        self.settings.lists.entry("resolver.allow").or_default().retain(|(text, option)| {
            let is_in =
                |denied: &BTreeSet<_>| successors(network(text), IpNet::supernet).any(|it| denied.contains(&it));
            if self.settings.broad_access.contains(option) && is_in(&new) {
                return false;
            }
            let is_denied = is_in(&old) && !known.contains(text);
            if is_denied {
                self.report.at(*option).note(format!("the cluster keeps refusing {text}; check resolver.deny"));
            }
            !is_denied
        });
    }

    /// Reports where the cluster is more open than the old server, and keeps it where it is stricter.
    fn fit_protection(&mut self, existing: &Existing) {
        let networks =
            |key| Vec::from_iter(self.settings.lists.get(key).into_iter().flatten().filter_map(|(it, _)| network(it)));
        let (allowed, denied) = (networks("resolver.allow"), networks("resolver.deny"));
        let closest =
            |list: &[IpNet], inner: &IpNet| list.iter().filter(|it| it.contains(inner)).map(IpNet::prefix_len).max();
        let is_extra = |it: IpNet| {
            !it.addr().is_loopback() && closest(&allowed, &it) <= closest(&denied, &it) && !denied.contains(&it)
        };
        let mut extra = existing.list("resolver.allow");
        extra.retain(|it| existing.setting("resolver.allow").1 && network(it).is_some_and(is_extra));
        if existing.setting("resolver.allow-local").0 == Some("true")
            && !self.settings.values.contains_key("resolver.allow-local")
        {
            extra.push("the local networks".to_owned());
        }
        if let Some(option) = self.settings.access_limit.filter(|_| !extra.is_empty()) {
            self.report
                .at(option)
                .lose(format!("the cluster also keeps answering {}; check resolver.allow", extra.join(", ")));
        }
        if existing.setting("resolver.no-rebinding").0 == Some("true")
            && existing.list("resolver.private-networks").is_empty()
        {
            for (_, option) in self.settings.lists.remove("resolver.private-networks").unwrap_or_default() {
                self.report.at(option).note(
                    "the cluster keeps filtering all private addresses; resolver.private-networks selects others",
                );
            }
        }
        if existing.setting("dns.rrl.rate").1 {
            self.settings.values.retain(|key, _| !key.starts_with("dns.rrl.") || *key == "dns.rrl.rate");
        }
    }

    fn setting_pieces(&mut self, existing: &Existing) -> Vec<Piece> {
        let mut pieces = Vec::new();
        for (key, (value, option)) in std::mem::take(&mut self.settings.values) {
            match existing.setting(key) {
                // Other nodes need the value even if this one has it in its file, unless it is the default.
                (Some(old), is_shared)
                    if old.trim_matches('"') == value && (is_shared || matches!(&*value, "off" | "nxdomain")) => {}
                (Some(old), true) => {
                    let reason = format!(
                        "the cluster keeps {key} = {old}; `grapevine settings set {key} {}` changes it",
                        shell_word(&value)
                    );
                    let report = self.report.at(option);
                    if PROTECTIONS.contains(&key) { report.lose(reason) } else { report.note(reason) }
                }
                _ => pieces.push((
                    ChangeSetting { value: Some(vec![value]), accept_loss: true, ..ChangeSetting::of(key) },
                    option,
                )),
            }
        }
        for (key, elements) in std::mem::take(&mut self.settings.lists) {
            let mut seen = BTreeSet::new();
            // Denied clients are meant to lose access.
            let change = ChangeSetting { accept_loss: key == "resolver.deny", ..ChangeSetting::of(key) };
            let distinct = elements.into_iter().filter(|(element, _)| seen.insert(element.clone()));
            pieces.extend(
                distinct.map(|(element, option)| (ChangeSetting { add: vec![element], ..change.clone() }, option)),
            );
        }
        pieces.into_iter().map(|(change, option)| (OneChange::Setting(change), option)).collect()
    }

    /// A device keeps its name, and two devices never get the same one: that would join them.
    fn device_pieces(&mut self, existing: &Existing) -> Vec<Piece> {
        let named = existing.devices.iter().filter(|device| device.is_named);
        let mut names = BTreeSet::from_iter(named.clone().filter_map(|device| device.name.clone()));
        let mut addresses = BTreeSet::from_iter(named.clone().flat_map(|device| device.hardware.clone()));
        addresses.extend(named.flat_map(|device| &device.addresses).map(ToString::to_string));
        let mut pieces = Vec::new();
        for (mut device, option) in self.devices.drain(..).filter(|(it, _)| addresses.insert(it.device.clone())) {
            device.name = short_name(&device.name, "device", |name| names.contains(name));
            names.insert(device.name.clone());
            pieces.push((OneChange::Device(device), option));
        }
        pieces
    }

    fn group_pieces(&mut self, existing: &Existing) -> Vec<Piece> {
        let mut pieces = Vec::new();
        for (mut group, option) in std::mem::take(&mut self.groups) {
            if let Some(known) =
                existing.blocking.groups.iter().find(|it| it.name == group.name && Some(it.exempt) != group.exempt)
            {
                let state = if known.exempt { "exempt from" } else { "subject to" };
                self.report.at(option).lose(format!(
                    "the existing group {} stays {state} the rules for all clients; see `grapevine group set --help`",
                    group.name
                ));
                group.exempt = None;
            }
            for client in std::mem::take(&mut group.add) {
                group.add = vec![client];
                pieces.push((OneChange::Group(group.clone()), option));
            }
        }
        pieces
    }

    /// A filter that the cluster has for the same clients keeps its schedules.
    fn filter_pieces(&mut self, existing: &Existing) -> Vec<Piece> {
        let mut pieces = Vec::new();
        for (filter, option) in self.filters.drain(..) {
            let lists = existing.blocking.lists.iter().filter(|list| {
                list.filter.as_ref() == Some(&filter.name)
                    && filter.group.as_ref().map_or(list.groups.is_empty(), |group| list.groups.contains(group))
            });
            let schedules = BTreeSet::from_iter(lists.clone().filter_map(|list| list.schedule.as_ref()?.read().ok()));
            if lists.clone().next().is_none() {
                pieces.push((OneChange::Filter(filter), option));
            } else if schedules != filter.schedules.iter().flat_map(|it| it.read()).collect() {
                let reason = "the cluster keeps its schedule for this filter; see `grapevine filter list`";
                self.report.at(option).lose_part(filter.name, reason);
            }
        }
        pieces
    }

    fn list_pieces(&mut self, existing: &Existing) -> Vec<Piece> {
        let (known, mut pieces) = (&existing.blocking.lists, Vec::new());
        let mut names = BTreeSet::from_iter(known.iter().map(|list| list.name.clone()));
        for (mut list, option) in self.lists.drain(..) {
            let source = without_credentials(&list.source);
            let covers = |groups: &[String]| {
                groups.is_empty() == list.groups.is_empty() && list.groups.iter().all(|it| groups.contains(it))
            };
            if !known.iter().any(|it| it.source == source && it.allow == list.allow && covers(&it.groups)) {
                list.name = short_name(&list.name, "list", |name| names.contains(name));
                names.insert(list.name.clone());
                pieces.push((OneChange::List(list), option));
            }
        }
        pieces
    }
}

/// Whether two texts are the same upstream. One can lack the default port.
fn is_same_upstream(one: &str, other: &str) -> bool {
    one == other || one.parse::<UpstreamAddress>().is_ok_and(|one| other.parse() == Ok(one))
}

fn is_encrypted(upstream: &str) -> bool {
    upstream.parse().is_ok_and(|it: UpstreamAddress| it.is_encrypted())
}
