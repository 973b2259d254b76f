//! AdGuard Home's persistent clients.

use std::net::IpAddr;

use grapevine_dns::net::{HardwareAddress, network};
use ipnet::IpNet;

use super::content_filters::Filters;
use super::options::BY_LIST;
use crate::resolvers::imported::Imported;
use crate::resolvers::option_tree::OptionTree;
use crate::resolvers::report::OptionTable;

const OTHERS: OptionTable =
    OptionTable { without_effect: "uid upstreams_cache_* safe_search.* blocked_services.*", reported: &[], losses: "" };

/// A client that rules can name.
pub(super) struct Client {
    pub(super) name: String,
    pub(super) tags: Vec<String>,
    /// Its MAC addresses, addresses and networks.
    pub(super) ids: Vec<String>,
    /// Whether filtering is off for it.
    pub(super) is_exempt: bool,
    /// Whether the client has a group for its own content filters.
    has_group: bool,
}

impl Client {
    pub(super) fn overlaps(&self, other: IpNet) -> bool {
        self.networks().any(|own| own.contains(&other) || other.contains(&own))
    }

    fn networks(&self) -> impl Iterator<Item = IpNet> {
        self.ids.iter().filter_map(|id| network(id))
    }
}

pub(super) fn import(tree: &mut OptionTree, common: &Filters, imported: &mut Imported) -> Vec<Client> {
    let clients = tree.items("clients.persistent", &mut imported.report);
    let clients = Vec::from_iter(
        clients.into_iter().map(|it| client(OptionTree::new(it, "clients.persistent."), common, imported)),
    );
    // The most specific client applies, so one inside a network with other settings needs a group too.
    let special = Vec::from_iter(clients.iter().filter(|it| it.has_group).flat_map(Client::networks));
    for client in clients.iter().filter(|it| !it.has_group && special.iter().any(|network| it.overlaps(*network))) {
        imported.report.begin_key("clients.persistent.ids");
        imported.group(&client.name, client.ids.clone(), false);
    }
    clients
}

fn client(mut tree: OptionTree, common: &Filters, imported: &mut Imported) -> Client {
    tree.rename("safesearch_enabled", "safe_search.enabled");
    tree.rename("blocked_services", "blocked_services.ids");
    let mut own = Filters::read(&mut tree, "", imported);
    let report = &mut imported.report;
    let (name, tags) = (tree.text("name", report).unwrap_or_else(|| "client".to_owned()), tree.texts("tags", report));
    let has_own = tree.switch("use_global_settings", report) == Some(false);
    for key in ["parental_enabled", "safebrowsing_enabled"] {
        if tree.switch(key, report) == Some(true) && has_own {
            report.lose_part(format!("{key} of {name}"), BY_LIST);
        }
    }
    let has_services = tree.switch("use_global_blocked_services", report) != Some(true);
    own.searches.retain(|_| has_own);
    own.services.retain(|_| has_services);
    if !tree.texts("upstreams", report).is_empty() {
        report.lose_part(
            format!("the upstreams of {name}"),
            "all clients share the upstreams; filter with `grapevine blocklist add --group` instead",
        );
    }
    let is_exempt = tree.switch("filtering_enabled", report) == Some(false) && has_own;
    for (is_own, common, own) in
        [(has_own, &common.searches, &own.searches), (has_services, &common.services, &own.services)]
    {
        for filter in common.iter().filter(|it| is_own && !is_exempt && !own.contains(it)) {
            report.note_part(
                format!("{name} is exempt from {}, or has another schedule", filter.name),
                "a filter for all clients applies to every group here; enable it for groups instead",
            );
        }
    }
    let is_ignored = ["ignore_querylog", "ignore_statistics"].map(|key| tree.switch(key, report)).contains(&Some(true));
    let ids = ["ip", "mac", "ids"].map(|key| tree.texts(key, report)).concat();
    let (ids, others): (Vec<_>, Vec<_>) =
        ids.into_iter().partition(|id| network(id).is_some() || id.parse::<HardwareAddress>().is_ok());
    for id in others {
        report.lose_part(
            format!("the ClientID {id} of {name}"),
            "clients are identified by MAC or IP address; see `grapevine device list`",
        );
    }
    let hardware = ids.iter().find_map(|id| id.parse::<HardwareAddress>().ok());
    match (hardware, &Vec::from_iter(ids.iter().flat_map(|id| id.parse::<IpAddr>()))[..]) {
        (Some(hardware), _) => imported.device(&hardware, &name),
        (None, [address, others @ ..]) => {
            imported.device(address, &name);
            for other in others {
                let remedy = "only its first address gets the name; see `grapevine device set ADDRESS NAME`";
                imported.report.note_part(format!("the name {name} for {other}"), remedy);
            }
        }
        (None, []) if ids.is_empty() => {}
        (None, []) => imported.report.note_part(
            format!("the name {name}"),
            "a network has no name here; `grapevine group add NAME NETWORK` makes it a group",
        ),
    }
    if is_ignored && ids.iter().filter_map(|id| network(id)).any(|it| it.prefix_len() < it.max_prefix_len()) {
        let reason = "all clients in that network are omitted, even those with settings of their own; see queries.ignore-clients";
        imported.report.lose_part(format!("the query log omits {name}"), reason);
    }
    imported.add_to("queries.ignore-clients", ids.iter().filter(|_| is_ignored));
    // Services and safe search do not depend on `filtering_enabled` there.
    own.services.extend(common.services.iter().filter(|_| is_exempt && !has_services).cloned());
    own.searches.retain(|it| is_exempt || !common.searches.contains(it));
    own.services.retain(|it| is_exempt || !common.services.contains(it));
    let has_group = is_exempt || !(own.searches.is_empty() && own.services.is_empty() || ids.is_empty());
    if has_group {
        let group = imported.group(&name, ids.clone(), is_exempt);
        if !ids.is_empty() {
            own.add(Some(&group), imported);
        }
    }
    tree.finish(&OTHERS, &mut imported.report);
    Client { name, tags, ids, is_exempt, has_group }
}
