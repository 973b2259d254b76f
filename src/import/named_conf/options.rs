//! The options that apply to the whole server and have settings as their counterparts: recursion, the rate limit, and the listeners.

use std::net::{IpAddr, SocketAddr};

use grapevine_dns::net::is_public;
use grapevine_features::bind_syntax::{Statement, inherited, is_yes, last, value};
use ipnet::IpNet;

use super::clients::{acls_of, clients, network};
use super::match_clients::{MatchClients, common, first_matched};
use super::server::is_internet;
use super::view_reach::ViewReach;

/// The lists that a client must be in for recursion. Without any of them, BIND resolves for its local networks.
const RECURSION_LISTS: [&str; 3] = ["allow-recursion", "allow-query-cache", "allow-query"];

/// See the module. Each field covers all views.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct BindOptions {
    /// The recursive resolver.
    pub recursion: BindRecursion,
    /// The lowest limit in `rate-limit`, in responses per second.
    pub rate: Option<u32>,
    /// The networks that are exempt from it.
    pub exempt: Vec<String>,
    /// Whether `listen-on` has no public address.
    pub is_internal: bool,
}

/// The recursive resolver of a BIND server. It is off if it has no clients.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct BindRecursion {
    /// The networks of its clients.
    pub clients: Vec<IpNet>,
    /// Whether the networks of the machine's interfaces are clients too.
    pub has_local_clients: bool,
    /// The forwarders, in the syntax of `resolver.upstreams`.
    pub forwarders: Vec<String>,
    /// Whether a statement mentions recursion. Otherwise it is only BIND's default.
    pub is_configured: bool,
}

impl BindOptions {
    /// Reads the options and the views of a configuration.
    pub fn read(statements: &[Statement]) -> BindOptions {
        let mut found = BindOptions::default();
        let options = last(statements, &["options"]).map(Statement::block);
        let views = Vec::from_iter(statements.iter().filter(|it| is_internet(it, "view")));
        for (position, view) in views.iter().enumerate() {
            let mut reach = ViewReach::new(statements, view, views[..position].to_vec());
            found.add_view(statements, [view.block(), options.unwrap_or_default()], reach.networks(None));
        }
        let Some(options) = options else { return found };
        if views.is_empty() {
            found.add_view(statements, [&[], options], &first_matched(&MatchClients::all(), &[]));
        }
        let lists = options.iter().filter(|it| matches!(it.name(), "listen-on" | "listen-on-v6"));
        let listeners = lists.flat_map(|list| clients(list.block(), &acls_of(statements, &[])).allowed);
        let mut listeners = listeners.filter_map(|it| network(&it));
        found.is_internal =
            last(options, &["listen-on"]).is_some() && listeners.all(|it| it.prefix_len() > 0 && !is_public(it.addr()));
        found
    }

    /// `settings` are the statements of the view and of the server. `reach` has the view's clients.
    fn add_view(&mut self, statements: &[Statement], settings: [&[Statement]; 2], reach: &[IpNet]) {
        let acls = acls_of(statements, settings[0]);
        let limits = inherited(&settings, "rate-limit").map(Statement::block);
        if let Some(limits) = limits.filter(|it| !value(it, "log-only").is_some_and(is_yes)) {
            let rate = |name| value(limits, name)?.parse::<u32>().ok().filter(|rate| *rate > 0);
            let names = limits.iter().map(Statement::name).filter(|name| name.ends_with("-per-second"));
            let own = rate("responses-per-second").or_else(|| names.filter_map(rate).min());
            self.rate = self.rate.into_iter().chain(own).min();
            let exempt = last(limits, &["exempt-clients"]).map(|list| clients(list.block(), &acls).allowed);
            self.exempt.extend(exempt.into_iter().flatten().filter(|it| network(it).is_some()));
            self.exempt.sort();
            self.exempt.dedup();
        }
        if inherited(&settings, "recursion").and_then(|it| it.word(1)).is_some_and(|it| !is_yes(it)) {
            return;
        }
        let lists = RECURSION_LISTS.iter().filter_map(|name| inherited(&settings, name));
        let lists = lists.map(|list| MatchClients::at_least(list.block(), &acls, None));
        let lists = Vec::from_iter(lists.map(|(list, unknown)| (first_matched(&list, &[]), !unknown.is_empty())));
        if reach.is_empty() || lists.iter().any(|(networks, has_unknown)| networks.is_empty() && !has_unknown) {
            return;
        }
        let recursion = &mut self.recursion;
        recursion.has_local_clients |= lists.is_empty() || lists.iter().any(|(_, has_unknown)| *has_unknown);
        let allowed = lists.into_iter().map(|(networks, _)| networks).reduce(|all, next| common(&all, &next));
        recursion.clients.extend(common(&allowed.unwrap_or_default(), reach));
        recursion.clients = IpNet::aggregate(&recursion.clients);
        let mentions = ["recursion", "allow-recursion", "allow-query-cache", "forwarders"];
        recursion.is_configured |= mentions.iter().any(|name| inherited(&settings, name).is_some());
        if let Some(list) = inherited(&settings, "forwarders").filter(|_| recursion.forwarders.is_empty()) {
            recursion.forwarders = list.block().iter().filter_map(|server| upstream(list, server)).collect();
        }
    }
}

/// A forwarder with the port and the transport that it or its list has.
fn upstream(list: &Statement, server: &Statement) -> Option<String> {
    let address: IpAddr = server.name().parse().ok()?;
    let option = |name| server.after(name).or(list.after(name));
    let scheme = if option("tls").is_some_and(|tls| tls != "none") { "tls://" } else { "" };
    Some(match option("port").and_then(|port| port.parse().ok()) {
        Some(port) => format!("{scheme}{}", SocketAddr::new(address, port)),
        None => format!("{scheme}{address}"),
    })
}
