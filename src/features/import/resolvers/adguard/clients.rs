//! AdGuard Home's persistent clients.

use ipnet::IpNet;

use super::options::BY_LIST;
use crate::features::import::resolvers::imported::Imported;
use crate::features::import::resolvers::option_tree::OptionTree;
use crate::features::import::resolvers::report::OptionTable;
use crate::net::{HardwareAddress, network};

const OTHERS: OptionTable =
    OptionTable { without_effect: "uid upstreams_cache_* safe_search.* blocked_services.*", reported: &[] };

/// A client that rules can name.
pub(super) struct Client {
    pub(super) name: String,
    pub(super) tags: Vec<String>,
    /// Its MAC addresses, addresses and networks.
    pub(super) ids: Vec<String>,
    /// Whether filtering is off for it.
    pub(super) is_exempt: bool,
}

impl Client {
    pub(super) fn overlaps(&self, other: IpNet) -> bool {
        self.networks().any(|own| own.contains(&other) || other.contains(&own))
    }

    fn networks(&self) -> impl Iterator<Item = IpNet> {
        self.ids.iter().filter_map(|id| network(id))
    }
}

pub(super) fn import(tree: &mut OptionTree, imported: &mut Imported) -> Vec<Client> {
    let has_services = tree.peek("filtering.blocked_services.ids").as_array().is_some_and(|ids| !ids.is_empty());
    let clients = tree.items("clients.persistent", &mut imported.report);
    let clients = Vec::from_iter(
        clients.into_iter().map(|it| client(OptionTree::new(it, "clients.persistent."), has_services, imported)),
    );
    // The most specific client applies, so one inside an unfiltered network needs a group too.
    let exempt = Vec::from_iter(clients.iter().filter(|it| it.is_exempt).flat_map(Client::networks));
    for client in clients.iter().filter(|it| !it.is_exempt && exempt.iter().any(|network| it.overlaps(*network))) {
        imported.report.begin_key("clients.persistent.ids");
        imported.group(&client.name, client.ids.clone(), false);
    }
    clients
}

fn client(mut tree: OptionTree, has_common_services: bool, imported: &mut Imported) -> Client {
    tree.rename("safesearch_enabled", "safe_search.enabled");
    tree.rename("blocked_services", "blocked_services.ids");
    let report = &mut imported.report;
    let (name, tags) = (tree.text("name", report).unwrap_or_else(|| "client".to_owned()), tree.texts("tags", report));
    let has_own = tree.switch("use_global_settings", report) == Some(false);
    for key in ["parental_enabled", "safebrowsing_enabled", "safe_search.enabled"] {
        if tree.switch(key, report) == Some(true) && has_own {
            report.note_part(format!("{key} of {name}"), BY_LIST);
        }
    }
    let has_services = tree.switch("use_global_blocked_services", report) != Some(true);
    let services = tree.texts("blocked_services.ids", report);
    if has_services && services.is_empty() && has_common_services {
        report.note_part(format!("{name} is exempt from the blocked services"), "use `grapevine allow --device`");
    } else if has_services && !services.is_empty() {
        report.note_part(format!("blocked services {} of {name}", services.join(", ")), BY_LIST);
    }
    if !tree.texts("upstreams", report).is_empty() {
        report.note_part(
            format!("the upstreams of {name}"),
            "all clients share the upstreams; filter with `grapevine blocklist add --group` instead",
        );
    }
    let is_exempt = tree.switch("filtering_enabled", report) == Some(false) && has_own;
    let is_ignored = ["ignore_querylog", "ignore_statistics"].map(|key| tree.switch(key, report)).contains(&Some(true));
    let ids = ["ip", "mac", "ids"].map(|key| tree.texts(key, report)).concat();
    let (ids, others): (Vec<_>, Vec<_>) =
        ids.into_iter().partition(|id| network(id).is_some() || id.parse::<HardwareAddress>().is_ok());
    for id in others {
        report.note_part(
            format!("the ClientID {id} of {name}"),
            "clients are identified by MAC or IP address; see `grapevine device list`",
        );
    }
    match ids.iter().find_map(|id| id.parse::<HardwareAddress>().ok()) {
        Some(hardware) => imported.device(hardware, &name),
        None if ids.is_empty() => {}
        None if ids.iter().all(|id| id.contains('/')) => imported.report.note_part(
            format!("the name {name}"),
            "a network has no name here; `grapevine group add NAME NETWORK` makes it a group",
        ),
        None => imported.report.note_part(
            format!("the name {name}"),
            "it has no MAC address; name it with `grapevine device set ADDRESS NAME`",
        ),
    }
    imported.add_to("queries.ignore-clients", ids.iter().filter(|_| is_ignored));
    if is_exempt {
        imported.group(&name, ids.clone(), true);
    }
    tree.finish(&OTHERS, &mut imported.report);
    Client { name, tags, ids, is_exempt }
}
