//! The Prometheus exposition: counters, and gauges from the node's current status.

use std::collections::BTreeMap;
use std::fmt::{Display, Write};

use grapevine_answering::resolution::{ResolverReport, UpstreamReport};
use grapevine_configuration::dnssec::SigningPlan;
use grapevine_configuration::service_address::NodeSession;
use grapevine_control::cluster::{Gauge, LagReport, Status, Total, label};
use grapevine_dns::zone::Name;
use grapevine_io::metrics::{AnswerCounts, Metrics};
use grapevine_membership::swim::MemberState;
use grapevine_node::node::ZoneStatus;

use crate::members::word;

/// A per-zone gauge: name, help, value and total.
type ZoneGauge = (&'static str, &'static str, fn(&ZoneStatus) -> u64, Option<Total>);

const SUM: Option<Total> = Some(u64::saturating_add);
const MIN: Option<Total> = Some(u64::min);

const ZONE_GAUGES: &[ZoneGauge] = &[
    ("zone_serial", "The SOA serial as served.", |it| it.serial.into(), None),
    ("zone_records", "Records served, including the SOA.", |it| it.records as u64, SUM),
    ("zone_same_on", "Live members that serve the same content, including this node.", |it| it.same_on as u64, MIN),
    ("zone_live_members", "Live members, including this node.", |it| it.live as u64, MIN),
    ("zone_shadowed", "Records that are not served because they conflict with others.", |it| it.shadowed as u64, SUM),
    ("zone_contested", "RRsets with conflicting concurrent edits.", |it| it.contested as u64, SUM),
    ("zone_drift", "Declared records that were removed by hand since the last deployment.", |it| it.drift as u64, SUM),
    ("zone_conflicts", "Other incarnations of the zone that are kept but not served.", |it| it.conflicts as u64, SUM),
    ("zone_quarantined", "Edits of other nodes that this node cannot apply.", |it| it.quarantined as u64, SUM),
    ("zone_ambiguous_serials", "Serials that were served with two contents, since the start.", |it| it.ambiguous, SUM),
    ("zone_provisional", "1 while the zone is served from this node's file alone.", |it| it.provisional.into(), SUM),
    ("zone_stale", "1 if no member was reachable for longer than the SOA's EXPIRE.", |it| it.stale.into(), SUM),
];

/// The zones, domains and upstreams that the labels of a page may name.
#[derive(Clone, Copy)]
pub(crate) enum Names<'c> {
    /// None. Each such metric has one sample without labels, so that the same alerts work.
    Hidden,
    /// All, except for the zones that this function refuses.
    Listed(&'c dyn Fn(&Name) -> bool),
}

impl Names<'_> {
    /// The labels of a counter of a zone. A caller that may not know the lists and groups gets their sums, under `list.`
    /// and `group.`.
    fn of_zone(self, zone: String) -> String {
        let Names::Listed(may_list) = self else { return String::new() };
        let parent = zone.parse::<Name>().ok().filter(|zone| !may_list(zone)).and_then(|zone| zone.parent());
        labels("zone", parent.map_or(zone, |parent| parent.to_string()))
    }

    /// Whether the counter of a zone is on the page, under its name or in the total.
    fn may_count(self, zone: &str) -> bool {
        let Names::Listed(may_list) = self else { return true };
        zone.parse().is_ok_and(|zone| may_list(&zone))
    }

    fn gauges(self, page: &mut String, gauges: impl IntoIterator<Item = Gauge>) {
        for it in gauges {
            let it = if matches!(self, Names::Hidden) { it.without_labels() } else { it };
            gauge(page, it.name, it.help, it.samples);
        }
    }
}

/// Renders the metrics in the text exposition format, version 0.0.4.
pub(crate) fn render(
    metrics: &Metrics,
    status: &Status,
    signed: &[SigningPlan],
    resolver: Option<&ResolverReport>,
    of_features: Vec<Gauge>,
    names: Names<'_>,
) -> String {
    let mut page = String::new();
    counters(&mut page, metrics);
    answers(&mut page, &metrics.answers, names);
    let mut blocked = BTreeMap::<String, u64>::new();
    for (zone, count) in metrics.blocked.by_zone() {
        *blocked.entry(names.of_zone(zone)).or_default() += count;
    }
    if !blocked.is_empty() {
        head(&mut page, "blocked_total", "Answers blocked by a policy zone or a blocklist, by zone.", "counter");
        samples(&mut page, "blocked_total", blocked);
    }
    let version = labels("version", &status.process.version);
    gauge(&mut page, "build_info", "Always 1. The label contains the version.", [(version, 1)]);
    gauge(&mut page, "cluster_level", "The cluster level.", [(String::new(), status.node_status.level)]);
    gauge(&mut page, "uptime_seconds", "The uptime of the process.", [(String::new(), status.uptime_ms / 1000)]);
    let initialised = u64::from(status.node_status.initialised);
    gauge(&mut page, "initialised", "1 once the node has a cluster's zones.", [(String::new(), initialised)]);
    let members = [MemberState::Alive, MemberState::Suspect, MemberState::Down, MemberState::Left].map(|state| {
        let count = status.node_status.members.iter().filter(|member| member.state == state).count();
        (labels("state", word(state)), count)
    });
    gauge(&mut page, "members", "Known members by state, including this node.", members);
    let live = status.node_status.members.iter().filter(|member| member.state.is_active());
    let up = live
        .chain(status.node_status.missing())
        .map(|member| (labels("member", &member.name), u64::from(member.state.is_active())));
    gauge(&mut page, "member_up", "1 if this node finds the member alive, 0 if it is down or stopped.", up);
    let help = "Lifeguard's local health score, from 0 to 8. Above 0 this node has missed answers of members.";
    gauge(&mut page, "local_health_score", help, [(String::new(), status.node_status.health_score)]);
    let health = status.overview.health.iter();
    let offsets = health.filter_map(|(node, it)| Some((labels("member", node), it.clock_offset_ms? as f64 / 1000.0)));
    gauge(&mut page, "member_clock_offset_seconds", "How far the member's clock is ahead of this node's.", offsets);
    gauge(&mut page, "files_held_now", "Zone files held at the moment.", [(String::new(), status.held.len() as u64)]);
    names.gauges(&mut page, zone_gauges(&status.node_status.zones, signed));
    lags(&mut page, status);
    let held = status.overview.service.iter().map(|address| {
        let is_here = address.holders.iter().any(|holder| holder.node == status.node_status.name);
        (labels("address", address.address), u64::from(is_here))
    });
    gauge(&mut page, "service_address_held", "1 if this node holds the service address.", held);
    let others = status.overview.service.iter();
    let others = others.map(|it| (labels("address", it.address), it.others.len() as u64));
    let help = "Machines outside the cluster that have the service address too.";
    gauge(&mut page, "service_address_other_machines", help, others);
    // The sessions are the same for each address.
    let sessions = status.overview.service.first().into_iter().flat_map(|address| &address.routers);
    let own = sessions.filter(|it| it.node == status.node_status.name);
    let of = |it: &NodeSession| labels("router", it.router());
    let established = own.clone().map(|it| (of(it), u64::from(it.session.since_ms.is_some())));
    gauge(&mut page, "router_session_established", "1 if the BGP session with the router is established.", established);
    let announced = own.clone().map(|it| (of(it), it.session.announced.len() as u64));
    gauge(&mut page, "router_session_announced", "Service addresses announced to the router.", announced);
    let has_bfd = own.map(|it| (of(it), u64::from(it.session.has_bfd)));
    gauge(&mut page, "router_bfd_up", "1 if the BFD session with the router is up.", has_bfd);
    if let Some(resolver) = resolver {
        resolver_gauges(&mut page, resolver, names);
    }
    names.gauges(&mut page, of_features);
    page
}

fn zone_gauges(zones: &[ZoneStatus], signed: &[SigningPlan]) -> impl Iterator<Item = Gauge> {
    let help = "The earliest signature expiry of a zone that the cluster signs, as Unix time.";
    let mut expiry = Gauge::new("zone_signatures_expire_timestamp_seconds", help).with_total(u64::min);
    signed.iter().for_each(|plan| expiry.add(&[("zone", plan.origin.to_string())], plan.expiration_s().into()));
    let of_zones = ZONE_GAUGES.iter().map(|(name, help, value, total)| {
        let mut gauge = total.iter().copied().fold(Gauge::new(name, help), Gauge::with_total);
        zones.iter().for_each(|zone| gauge.add(&[("zone", zone.origin.to_string())], value(zone)));
        gauge
    });
    of_zones.chain([expiry])
}

/// Counters that form one metric with a label: their name prefix, the metric, the label, and the help text.
const GROUPS: [(&str, &str, &str, &str); 2] = [
    ("queries_", "queries_total", "transport", "DNS queries received, by transport."),
    ("resolved_", "resolved_total", "by", "Recursive queries, by how they were answered."),
];
/// A counter that has a group's prefix but does not belong to it.
const UNGROUPED: &str = "queries_dropped";

fn counters(page: &mut String, metrics: &Metrics) {
    let mut last_group = String::new();
    for (name, help, value) in metrics.read() {
        let group = GROUPS.iter().find(|(begin, ..)| name != UNGROUPED && name.starts_with(begin));
        let (metric, help, sample) = match group {
            Some((begin, metric, label, help)) => {
                let kind = name[begin.len()..].trim_start_matches("from_").trim_start_matches("by_");
                ((*metric).to_owned(), *help, format!("{metric}{{{label}=\"{kind}\"}}"))
            }
            None => (format!("{name}_total"), help, format!("{name}_total")),
        };
        if last_group != metric {
            head(page, &metric, help, "counter");
        }
        let _ = writeln!(page, "grapevine_{sample} {value}");
        last_group = metric;
    }
}

/// The counts of `metrics.answers`. While that is off, there are none.
fn answers(page: &mut String, counts: &AnswerCounts, names: Names<'_>) {
    let by_type = counts.by_type();
    if by_type.is_empty() {
        return;
    }
    head(page, "answers_total", "Answers by type and response code.", "counter");
    for (rtype, rcode, count) in by_type {
        let _ = writeln!(page, "grapevine_answers_total{{type=\"{rtype}\",rcode=\"{rcode}\"}} {count}");
    }
    head(page, "zone_answers_total", "Answers by zone, estimated from one in 64.", "counter");
    let mut by_zone = BTreeMap::<String, u64>::new();
    for (zone, count) in counts.by_zone().into_iter().filter(|(zone, _)| names.may_count(zone)) {
        *by_zone.entry(names.of_zone(zone)).or_default() += count;
    }
    samples(page, "zone_answers_total", by_zone);
    let times = counts.times();
    let name = "answer_seconds";
    head(page, name, "The response latency of UDP queries, sampled one in 64.", "histogram");
    for (end, count) in &times.buckets {
        let end = if end.is_finite() { end.to_string() } else { "+Inf".to_owned() };
        let _ = writeln!(page, "grapevine_{name}_bucket{{le=\"{end}\"}} {count}");
    }
    let count = times.buckets.last().map_or(0, |(_, count)| *count);
    let _ = writeln!(page, "grapevine_{name}_sum {}\ngrapevine_{name}_count {count}", times.sum);
}

/// The lag of each live member, in the zone where it is furthest behind.
fn lags(page: &mut String, status: &Status) {
    let overview = &status.overview;
    let most = |node: &String, value: fn(&LagReport) -> u64| {
        overview.lags.iter().filter(|lag| lag.node == *node).map(value).max().unwrap_or(0)
    };
    let each = |value: fn(&LagReport) -> u64| {
        overview.health.keys().map(move |node| (labels("member", node), most(node, value)))
    };
    gauge(page, "member_lag_edits", "Edits of one zone that a live member lacks.", each(|lag| lag.edits.into()));
    gauge(page, "member_lag_seconds", "The age of the first edit that a live member lacks.", each(|lag| lag.seconds));
}

fn resolver_gauges(page: &mut String, resolver: &ResolverReport, names: Names<'_>) {
    gauge(page, "cache_answers", "Answers in the resolver cache.", [(String::new(), resolver.answers)]);
    gauge(page, "cache_bytes", "The memory size of the cache.", [(String::new(), resolver.bytes)]);
    // An address can be both an upstream and a fallback. A series must be unique, so it has the sum of both.
    let mut upstreams = BTreeMap::<String, UpstreamReport>::new();
    for upstream in &resolver.upstreams {
        let labels = match names {
            Names::Hidden => String::new(),
            Names::Listed(_) => format!("{{upstream={},domain={}}}", label(&upstream.address), label(&upstream.domain)),
        };
        let sum = upstreams.entry(labels).or_insert_with(|| UpstreamReport { asked: 0, failed: 0, ..upstream.clone() });
        (sum.asked, sum.failed) = (sum.asked + upstream.asked, sum.failed + upstream.failed);
        sum.latency_ms = sum.latency_ms.max(upstream.latency_ms);
    }
    let each =
        |value: fn(&UpstreamReport) -> f64| upstreams.iter().map(move |(labels, sum)| (labels.clone(), value(sum)));
    let latency = each(|upstream| f64::from(upstream.latency_ms.unwrap_or(0)) / 1000.0);
    gauge(page, "upstream_latency_seconds", "The average latency of each upstream.", latency);
    gauge(page, "upstream_asked", "Queries to each upstream resolver since the start.", each(|up| up.asked as f64));
    gauge(page, "upstream_failed", "Upstream queries that failed.", each(|up| up.failed as f64));
}

/// The label set of a sample that has one label.
fn labels(name: &str, value: impl Display) -> String {
    format!("{{{name}={}}}", label(&value.to_string()))
}

fn gauge<T: Display>(page: &mut String, name: &str, help: &str, values: impl IntoIterator<Item = (String, T)>) {
    head(page, name, help, "gauge");
    samples(page, name, values);
}

fn samples<T: Display>(page: &mut String, name: &str, samples: impl IntoIterator<Item = (String, T)>) {
    for (labels, value) in samples {
        let _ = writeln!(page, "grapevine_{name}{labels} {value}");
    }
}

fn head(page: &mut String, name: &str, help: &str, kind: &str) {
    let _ = writeln!(page, "# HELP grapevine_{name} {help}\n# TYPE grapevine_{name} {kind}");
}
