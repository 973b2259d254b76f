//! Converts BIND's views. There the first view that matches a client applies, and here the one with the narrowest network.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_configuration::access::{AccessRule, ClientAction};
use grapevine_configuration::view::{View, Views};
use grapevine_dns::zone::{Name, ViewName};
use grapevine_features::bind_syntax::{LeftOut, LeftOutReason, Place, Statement};
use ipnet::IpNet;

use super::clients::acls_of;
use super::match_clients::{ANY, MatchClients, uniform_parts};
use super::query_clients::QueryClients;
use super::server::{BindServer, Choice, is_internet};
use super::view_reach::ViewReach;
use super::zones::{BindZone, ZoneSource};

/// One view of the configuration.
struct BindView {
    name: ViewName,
    place: Place,
    clients: MatchClients,
    server: BindServer,
}

/// Reads a configuration with all its views. The first view that matches any client becomes the base. The zones of the others have
/// qualified origins, unless they share their source with the base.
pub fn read_all_views(statements: &[Statement]) -> Result<(BindServer, Vec<View>), Choice> {
    let is_secondary =
        |zone: &BindZone| matches!(zone.source, ZoneSource::Primaries(..) | ZoneSource::UnknownPrimaries(_));
    let names = match BindServer::read(statements, None) {
        Err(Choice::Needed(names)) => names,
        // A secondary zone cannot be in a view.
        Ok(BindServer { restricted_view: Some(name), zones, .. }) if !zones.iter().any(is_secondary) => vec![name],
        single => return Ok((private_view(single?, statements), Vec::new())),
    };
    let written = Vec::from_iter(statements.iter().filter(|statement| is_internet(statement, "view")));
    let views = written.iter().map(|view| BindView::read(statements, view)).collect::<Result<Vec<_>, _>>()?;
    let for_all =
        views.iter().filter(|view| view.clients.include(IpNet::default()) && view.clients.networks.len() == ANY.len());
    if BTreeSet::from_iter(views.iter().map(|view| &view.name)).len() < views.len()
        || for_all.filter(|view| view.clients.keys.is_empty()).count() > 1
    {
        return Err(Choice::Unreachable(names));
    }
    let first_for = |network: IpNet| views.iter().find(|view| view.clients.include(network));
    let base = first_for(IpNet::default());
    let mut converted: BTreeMap<ViewName, Vec<IpNet>> =
        views.iter().map(|view| (view.name.clone(), Vec::new())).collect();
    let name =
        |view: Option<&BindView>| view.map_or_else(|| "unmatched".parse().expect("a valid name"), |it| it.name.clone());
    for network in BTreeSet::from_iter(views.iter().flat_map(|view| view.clients.networks.keys())) {
        // A network that is excluded from a wider one needs a view, even if that has no records.
        if name(first_for(*network)) != name(network.supernet().map_or(base, first_for)) {
            converted.entry(name(first_for(*network))).or_default().push(*network);
        }
    }
    converted.retain(|view, networks| *view != name(base) || !networks.is_empty());
    let converted = Vec::from_iter(converted.into_iter().map(|(name, networks)| View { name, networks }));
    let (zones, rules, left_out) = Default::default();
    let mut server =
        BindServer { zones, rules, left_out, restricted_view: None, ..BindServer::read(statements, Some(&names[0]))? };
    let reach_of = |position| ViewReach::new(statements, written[position], written[..position].to_vec());
    let mut reaches = Vec::from_iter((0..views.len()).map(reach_of));
    for (view, reach) in views.iter().zip(&mut reaches) {
        view.add_zones(base, &mut server);
        for key in view.clients.keys.keys() {
            view.leave_out(format!("queries with the key {key}"), LeftOutReason::KeyInView, &mut server);
        }
        view.add_rules(base, &views, &converted, reach, &mut server);
    }
    let known = BTreeSet::from_iter(server.rules.iter().map(AccessRule::to_string));
    // A key that a zone accepts from any address needs no further rules for some networks.
    server.rules.retain(|rule| {
        let key = rule.key().filter(|_| rule.network().is_some() && rule.view().is_none());
        key.is_none_or(|key| !known.contains(&rule.for_key(key, None).to_string()))
    });
    // Clients that match no view of BIND get the base.
    if converted.iter().any(|view| view.name == name(None)) {
        server.zones.iter_mut().for_each(|zone| zone.is_restricted |= !zone.origin.has_view());
    }
    unite_clients(&views, &mut reaches, &mut server.zones);
    server.zones.sort_by_key(|zone| zone.origin.has_view());
    Ok((server, converted))
}

/// A zone is private in all views or in none. So if one view restricts it, its rules need the clients of every view.
fn unite_clients(views: &[BindView], reaches: &mut [ViewReach<'_>], zones: &mut [BindZone]) {
    let all = views.iter().flat_map(|view| &view.server.zones).chain(&*zones);
    let restricted =
        all.filter(|zone| zone.is_restricted).map(|zone| (zone.origin.without_view(), QueryClients::default()));
    let mut clients = BTreeMap::from_iter(restricted);
    for (view, reach) in views.iter().zip(reaches) {
        for zone in &view.server.zones {
            if let Some(all) = clients.get_mut(&zone.origin) {
                all.extend(zone.clients.clone().among_views(reach));
            }
        }
    }
    for zone in zones {
        if let Some(all) = clients.get(&zone.origin.without_view()) {
            (zone.is_restricted, zone.clients) = (true, all.clone());
        }
    }
}

/// Reads a configuration with at most one view, or the named view, whose zones are then meant for all clients.
pub fn read_one_view(statements: &[Statement], view: Option<&str>) -> Result<BindServer, Choice> {
    let server = BindServer::read(statements, view)?;
    Ok(if view.is_some() {
        within_view(server, statements).for_all_clients()
    } else {
        private_view(server, statements)
    })
}

/// The statement of the view that the zones come from, if it is not for all clients.
fn restricted_view<'s>(server: &BindServer, statements: &'s [Statement]) -> Option<&'s Statement> {
    statements.iter().find(|it| is_internet(it, "view") && it.word(1) == server.restricted_view.as_deref())
}

/// Restricts the zones and the access rules to the clients of their view, which is not imported.
fn private_view(mut server: BindServer, statements: &[Statement]) -> BindServer {
    let Some(view) = restricted_view(&server, statements) else { return server };
    let clients = MatchClients::of_view(view.block(), &acls_of(statements, view.block()));
    let mut reach = ViewReach::new(statements, view, Vec::new());
    for zone in &mut server.zones {
        zone.is_restricted = true;
        zone.clients = match &clients {
            Ok(clients) => std::mem::take(&mut zone.clients).within(&mut reach, clients.included_keys()),
            Err(_) => QueryClients::unknown("the clients of its view"),
        };
    }
    within_view(server, statements)
}

/// Keeps the access rules of a single view to the clients in its `match-clients`.
fn within_view(mut server: BindServer, statements: &[Statement]) -> BindServer {
    let Some(view) = restricted_view(&server, statements) else { return server };
    let clients = MatchClients::of_view(view.block(), &acls_of(statements, view.block())).unwrap_or_default();
    let mut reach = ViewReach::new(statements, view, Vec::new());
    for rule in std::mem::take(&mut server.rules) {
        let mut rules = reach.restrict(&rule, rule.key());
        // A key can let in a client of a network that the view does not list.
        if rule.key().is_none() && rules != [rule.clone()] {
            rules.extend(clients.included_keys().flat_map(|key| reach.restrict(&rule, Some(key))));
        }
        if rules.is_empty() {
            let (place, what) = (view.place.clone(), format!("the rule `{rule}`"));
            server.left_out.push(LeftOut { place, what, zones: Vec::new(), reason: LeftOutReason::OutsideView });
        }
        server.rules.extend(rules);
    }
    server
}

impl BindView {
    fn read(statements: &[Statement], view: &Statement) -> Result<BindView, Choice> {
        let written = view.word(1).unwrap_or_default();
        let unsupported = |what: String| Choice::Unsupported { view: written.to_owned(), what };
        let clients = MatchClients::of_view(view.block(), &acls_of(statements, view.block())).map_err(unsupported)?;
        let name = written.replace(['.', ' '], "-").parse().map_err(|_| unsupported("an unusual name".to_owned()))?;
        let mut server = BindServer::read(statements, Some(written))?;
        server
            .left_out
            .retain(|it| !matches!(it.reason, LeftOutReason::OtherView(_)) && !it.what.starts_with("match-"));
        Ok(BindView { name, place: view.place.clone(), clients, server })
    }

    fn source_of(&self, origin: &Name) -> Option<&ZoneSource> {
        self.server.zones.iter().find(|zone| zone.origin == *origin).map(|zone| &zone.source)
    }

    fn leave_out(&self, what: String, reason: LeftOutReason, server: &mut BindServer) {
        let what = format!("{what} in the view {}", self.name);
        server.left_out.push(LeftOut { place: self.place.clone(), what, zones: Vec::new(), reason });
    }

    fn add_zones(&self, base: Option<&BindView>, server: &mut BindServer) {
        let new = Vec::from_iter(self.server.left_out.iter().filter(|it| !server.left_out.contains(it)).cloned());
        server.left_out.extend(new);
        if base.is_some_and(|base| base.name == self.name) {
            return server.zones.extend(self.server.zones.iter().cloned());
        }
        for zone in &self.server.zones {
            let of_base = base.and_then(|base| base.source_of(&zone.origin));
            match (&zone.source, of_base, zone.origin.in_view(Some(&self.name))) {
                (own, Some(shared), _) if own == shared => {}
                (ZoneSource::Nothing(_), ..) => server.zones.push(zone.clone()),
                (ZoneSource::File(_), None | Some(ZoneSource::File(_) | ZoneSource::Nothing(_)), Ok(origin)) => {
                    server.zones.push(BindZone { origin, ..zone.clone() })
                }
                _ => self.leave_out(format!("the zone {}", zone.origin), LeftOutReason::SecondaryInView, server),
            }
        }
        let served =
            base.iter().flat_map(|base| &base.server.zones).filter(|it| !matches!(it.source, ZoneSource::Nothing(_)));
        let absent = served.filter(|zone| matches!(self.source_of(&zone.origin), None | Some(ZoneSource::Nothing(_))));
        let zones = Vec::from_iter(absent.map(|zone| zone.origin.clone()));
        if !zones.is_empty() {
            let (place, what) = (self.place.clone(), format!("in the view {}, the absence", self.name));
            server.left_out.push(LeftOut { place, what, zones, reason: LeftOutReason::InheritedZone });
        }
    }

    /// Adds the view's access rules, for those of their clients that BIND sends to this view.
    fn add_rules(
        &self,
        base: Option<&BindView>,
        all: &[BindView],
        converted: &[View],
        reach: &mut ViewReach<'_>,
        server: &mut BindServer,
    ) {
        let (is_base, index) = (base.is_some_and(|base| base.name == self.name), Views::new(converted));
        let networks = BTreeSet::from_iter(converted.iter().flat_map(|view| &view.networks).copied());
        let is_own =
            |network: &IpNet| index.of_network(*network).map_or(is_base, |view| index.names()[view] == self.name);
        let selectors = BTreeSet::from_iter(all.iter().flat_map(|view| view.clients.keys.keys()));
        let selects = |key: &Name| view_of_key(key, all, base).is_some_and(|view| view.name == self.name);
        let mut rules = Vec::new();
        for rule in &self.server.rules {
            let is_transfer = rule.action() == ClientAction::Transfer;
            let is_shared =
                rule.zone().is_some_and(|zone| base.and_then(|base| base.source_of(zone)) == self.source_of(zone));
            let view = (!is_base && (!is_shared || is_transfer)).then_some(&self.name);
            let source = rule.zone().and_then(|zone| self.source_of(zone));
            if matches!(source, Some(ZoneSource::Nothing(_))) {
                continue;
            }
            let with_rule = all.iter().filter(|it| it.name != self.name && it.server.rules.contains(rule));
            let others = with_rule.map(|it| it.source_of(rule.zone()?));
            if view.is_some() && !is_transfer && others.clone().any(|it| it == source) {
                self.leave_out(format!("the shared zone of the rule `{rule}`"), LeftOutReason::SharedZone, server);
            }
            let own = match (rule.key(), rule.network()) {
                (Some(key), _) if selectors.contains(key) && (is_transfer || !is_shadowed(key, all, base)) => {
                    Some(if selects(key) { reach.restrict(rule, Some(key)) } else { Vec::new() })
                }
                // With the base's rule alone, internal updates would become public.
                (Some(_), _)
                    if (view.is_some() || !is_transfer && others.clone().any(|it| it != source))
                        && others.count() > 0 =>
                {
                    None
                }
                // The base is for any address.
                (_, None) if is_base => Some(vec![rule.clone()]),
                (key, None) => Some(reach.restrict(rule, key)),
                (_, Some(allowed)) => {
                    // One client can reach several views, with a key for each.
                    let keys = selectors.iter().copied().filter(|key| {
                        selects(key)
                            && (is_transfer || rule.action() == ClientAction::Update && !is_shadowed(key, all, base))
                    });
                    let signed = Vec::from_iter(keys.flat_map(|key| reach.restrict(rule, Some(key))));
                    // The base's transfer rule may stay wide, because the narrower ones of views win.
                    let mut own = Vec::from_iter(uniform_parts(allowed, &networks).into_iter().filter(is_own));
                    if is_base && is_transfer && !own.is_empty() {
                        own = vec![allowed];
                    }
                    Some(
                        signed
                            .into_iter()
                            .chain(own.into_iter().filter_map(|it| rule.for_view(Some(it), None)))
                            .collect(),
                    )
                }
            };
            match own {
                Some(own) => rules.extend(own.iter().filter_map(|rule| rule.for_view(None, view))),
                None => self.leave_out(format!("the rule `{rule}`"), LeftOutReason::RuleInView, server),
            }
        }
        let mut known = BTreeSet::from_iter(server.rules.iter().map(AccessRule::to_string));
        server.rules.extend(rules.into_iter().filter(|rule| known.insert(rule.to_string())));
    }
}

/// The view that a key in `match-clients` selects. One that views only exclude selects the base.
fn view_of_key<'v>(key: &Name, all: &'v [BindView], base: Option<&'v BindView>) -> Option<&'v BindView> {
    all.iter().find(|view| view.clients.keys.get(key) == Some(&true)).or(base)
}

/// Whether an earlier view takes some holders of such a key by their address.
fn is_shadowed(key: &Name, all: &[BindView], base: Option<&BindView>) -> bool {
    let selected = view_of_key(key, all, base).map(|view| &view.name);
    let mut earlier = all.iter().take_while(|view| Some(&view.name) != selected).map(|view| &view.clients);
    earlier.any(|it| !it.keys.contains_key(key) && it.networks.values().any(|(_, is_included)| *is_included))
}
