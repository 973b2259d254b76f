//! Selects the view that answers a query.

use std::iter::successors;
use std::net::IpAddr;
use std::sync::LazyLock;

use grapevine_configuration::access::{ClientAction, Requester};
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_dns::zone::{Name, RecordType};

use super::interface::{Context, Server};
use super::query::Query;

/// The zones for a secondary whose rule names a view that does not exist.
static NO_ZONES: LazyLock<ClusterSnapshot> = LazyLock::new(ClusterSnapshot::default);

/// The snapshot that answers a query. Without views, only transfers need it.
#[inline]
pub(super) fn select<'z>(zones: &'z ClusterSnapshot, query: &Query<'_>, context: &Context<'_>) -> &'z ClusterSnapshot {
    if matches!(query.question.rtype, RecordType::SOA | RecordType::AXFR | RecordType::IXFR)
        && let Some(zones) = of_secondary(zones, query, context).or_else(|| of_updater(zones, query, context))
    {
        return zones;
    }
    of_client(zones, query, context.server, context.client)
}

/// The snapshot for the client of an ordinary query.
pub fn client_view<'z>(
    zones: &'z ClusterSnapshot,
    query: &[u8],
    server: &Server,
    sender: IpAddr,
) -> &'z ClusterSnapshot {
    match server.is_forwarder(sender).then(|| Query::parse(query)) {
        Some(Ok(query)) => of_client(zones, &query, server, sender),
        _ => zones.of_client(sender),
    }
}

#[inline]
fn of_client<'z>(
    zones: &'z ClusterSnapshot,
    query: &Query<'_>,
    server: &Server,
    sender: IpAddr,
) -> &'z ClusterSnapshot {
    let named = query.edns.as_ref().and_then(|edns| edns.named_client(server, sender));
    let Some(named) = named.filter(|named| named.has_subnet_option) else { return zones.of_client(sender) };
    // A client that withholds its subnet must not get the view of its forwarder.
    let view = named.subnet.and_then(|subnet| zones.views().of_network(subnet.network()));
    view.and_then(|view| zones.of_views().get(view)).unwrap_or(zones)
}

/// The snapshot that a secondary's rule selects, whatever its network. `None` for the SOA query of another client.
#[cold]
fn of_secondary<'z>(
    zones: &'z ClusterSnapshot,
    query: &Query<'_>,
    context: &Context<'_>,
) -> Option<&'z ClusterSnapshot> {
    let origin = Name::from_valid_wire(query.question.name);
    let requester = Requester { key: context.key.cloned(), address: context.client };
    let rule = zones.state().configuration().access().rule_for(&requester, ClientAction::Transfer, &origin);
    let selected = zones.of_view(rule.and_then(|rule| rule.view()));
    let may_transfer =
        context.may_transfer || context.transfer_acl.is_some_and(|it| it.may_transfer(context.client, &origin));
    // The setting often lists whole networks. Their stub resolvers set the RD bit, and secondaries do not.
    let is_secondary = rule.is_some() || may_transfer && !query.header.wants_recursion();
    let is_refresh = is_secondary && selected.unwrap_or(zones).get(&origin).is_some();
    (is_refresh || query.question.rtype != RecordType::SOA).then(|| selected.unwrap_or(&NO_ZONES))
}

/// The snapshot that an update rule selects. Its client finds the zone of a name by an SOA query, wherever it is.
#[cold]
fn of_updater<'z>(zones: &'z ClusterSnapshot, query: &Query<'_>, context: &Context<'_>) -> Option<&'z ClusterSnapshot> {
    if query.edns.as_ref().and_then(|edns| edns.named_client(context.server, context.client)).is_some() {
        return None;
    }
    let (access, requester) =
        (zones.state().configuration().access(), Requester { key: context.key.cloned(), address: context.client });
    let mut origins = successors(Some(Name::from_valid_wire(query.question.name)), Name::parent);
    origins.find_map(|origin| {
        let rule = access
            .rule_for(&requester, ClientAction::Update, &origin)
            .filter(|it| it.key().is_some() || it.view().is_some())?;
        zones.of_view(rule.view()).filter(|selected| selected.get(&origin).is_some())
    })
}
