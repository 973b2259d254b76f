//! Finds the service addresses that clients would lose through a change of site limits or covering prefixes.

use std::collections::BTreeSet;
use std::net::IpAddr;

use futures_util::future::BoxFuture;
use grapevine_configuration::service_address::{RouterState, ServicePlan, SiteLimit};
use grapevine_configuration::settings::{ClusterSetting, strings};
use grapevine_control::cluster::Refresh;
use grapevine_membership::report::NodeReport;
use ipnet::IpNet;

use super::state::ServiceAddressFeature;
use crate::settings::{SERVICE, SettingValidator, addresses};

/// The settings with the site limits and the covering prefixes.
pub(super) const SITES: &str = "dns.service-sites";
pub(super) const PREFIXES: &str = "bgp.prefixes";

impl SettingValidator for ServiceAddressFeature {
    fn losses<'a>(&'a self, key: &'a str, value: &'a str) -> BoxFuture<'a, Vec<String>> {
        Box::pin(self.service_losses(key, value))
    }

    fn refusal<'a>(
        &'a self,
        ClusterSetting { key, value, before, .. }: &'a ClusterSetting,
    ) -> BoxFuture<'a, Option<String>> {
        Box::pin(async move {
            let old = (key == SERVICE).then(|| addresses(before.as_deref()))?;
            let new = addresses(value.as_deref()).into_iter().filter(|address| !old.contains(address)).collect();
            self.try_service_addresses(new).await.err().map(|error| error.to_string())
        })
    }
}

impl ServiceAddressFeature {
    /// The losses that a new value of any setting would cause.
    async fn service_losses(&self, key: &str, value: &str) -> Vec<String> {
        let old = self.service.plan.borrow().clone();
        let texts = strings(Some(value));
        let new = match key {
            SITES => ServicePlan { limits: texts.filter_map(|it| SiteLimit::parse(&it)).collect(), ..old.clone() },
            PREFIXES => ServicePlan { prefixes: texts.filter_map(|it| it.parse().ok()).collect(), ..old.clone() },
            _ => return Vec::new(),
        };
        let node_status = self.cluster.node_status().await;
        let facts = self.reports.cluster_facts(&node_status, Refresh::Differing).await;
        let reports: Vec<&NodeReport> = facts.reports.values().map(|report| &**report).collect();
        let sites: BTreeSet<&str> = node_status.members.iter().map(|member| member.site.as_str()).collect();
        let named = new.limits.iter().filter(|limit| !old.limits.contains(limit)).flat_map(|limit| &limit.sites);
        let unknown: BTreeSet<&String> =
            named.filter(|site| !sites.iter().any(|it| it.eq_ignore_ascii_case(site))).collect();
        let shown = Vec::from_iter(sites.iter().copied()).join(", ");
        let unknown = unknown.into_iter().map(|site| format!("no node is at the site {site} (sites: {shown})"));
        let carried: BTreeSet<IpNet> =
            reports.iter().flat_map(|it| routers(it)).flat_map(|it| it.prefixes.clone()).collect();
        let removed = old.prefixes.iter().filter(|prefix| !new.prefixes.contains(prefix) && carried.contains(prefix));
        let removed =
            removed.map(|prefix| format!("routers that accept only {prefix} lose the route to its addresses"));
        unknown.chain(removed).chain(old.addresses.iter().filter_map(|it| loss_of(*it, &old, &new, &reports))).collect()
    }
}

fn loss_of(address: IpAddr, old: &ServicePlan, new: &ServicePlan, reports: &[&NodeReport]) -> Option<String> {
    let is_held = reports.iter().any(|report| report.held.contains(&address));
    if let Some(prefix) = new.prefix(address).filter(|_| is_held) {
        return Some(format!("{address} stops being a virtual IP in its LAN, because {prefix} is announced by BGP"));
    }
    let is_announced = reports.iter().any(|report| report.announced.contains(&address));
    if let Some(prefix) =
        new.prefix(address).filter(|new| is_announced && *new != old.prefix(address).unwrap_or(address.into()))
    {
        return Some(format!("routers that do not accept {prefix} lose the route to {address}"));
    }
    let can_serve = |report: &&NodeReport| match is_held {
        _ if report.is_drained || !new.allows(address, &report.site) => false,
        true => report.in_lan.contains(&address),
        false => routers(report).iter().any(|router| router.session.since_ms.is_some()),
    };
    let is_served = is_held || is_announced;
    (is_served && old.sites(address) != new.sites(address) && !reports.iter().any(can_serve))
        .then(|| format!("no node of the new sites can serve {address} now"))
}

fn routers(report: &NodeReport) -> &[RouterState] {
    report.details.as_ref().map_or(&[], |details| &details.routers)
}
