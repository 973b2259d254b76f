//! A one-sentence summary of the cluster's state, and the notices that need attention.

use std::collections::BTreeMap;

use grapevine_configuration::blocking::pause_text;
use grapevine_configuration::cluster_state::{ClusterSnapshot, ZoneKind, ZoneOperation};
use grapevine_control::api::Caller;
use grapevine_control::cluster::{
    Audience, ClusterFacts, HealthReport, Lag, LagReport, Notice, Overview, Problem, Status, differing, others,
};
use grapevine_dns::text::{plural, span};
use grapevine_dns::zone::Name;
use grapevine_io::host::wall_ms;
use grapevine_membership::swim::MemberState;
use grapevine_node::node::{MemberStatus, NodeStatus, ZoneStatus};

use super::state::StatusFeature;
use crate::alias::all_remarks;
use crate::resolver::notices::merge_resolution_failures;
use crate::resolver::{dns64_remarks, unvalidated_remarks};
use crate::service_address::handlers;

/// The summary for a caller that may not know which zone a member lacks edits of.
const A_ZONE_DIFFERS: &str = "a zone differs between the nodes";

impl StatusFeature {
    /// The overview of an otherwise complete status, and its variant for `reader`, if there is one who lacks the scope `read`.
    pub(crate) fn overview(
        &self,
        status: &Status,
        facts: ClusterFacts,
        reader: Option<&Caller>,
    ) -> (Overview, Option<Overview>) {
        let node_status = &status.node_status;
        let (unused, settings) = self.settings.other_settings(&facts);
        let of_features = self.reports.notices(status, &facts);
        let (service, clocks) = (self.service_address.addresses(node_status, &facts), facts.clocks());
        let ClusterFacts { health, lags, unreachable, .. } = facts;
        let zones = self.cluster.zones.load();
        // Members report their own problems as free text, which can name any zone.
        let has_reserved = !zones.views().names().is_empty()
            || !zones.state().private().is_empty()
            || zones.allowing(ZoneOperation::ListPublicly).count() < zones.len();
        let of_texts = if has_reserved { Audience::Read } else { Audience::Public };
        let of_machines = of_members(&health, of_texts, |report| &report.health.problems);
        let mut notices = Vec::from_iter(of_machines.into_iter().map(|notice| Notice { is_critical: true, ..notice }));
        notices.extend(lags.iter().skip(1).map(|lag| {
            let LagReport { node, zone, edits, .. } = lag.report();
            Problem::Lag { node, zone, edits }.says(lag.describe())
        }));
        let is_drained = |node: &str| {
            let mut members = node_status.members.iter().filter(|member| member.name == node);
            members.any(|member| member.report.as_ref().is_some_and(|report| report.is_drained))
        };
        notices.extend(handlers::notices(&service, is_drained));
        notices.extend(unreachable.iter().map(|node| {
            Problem::MemberUnreachable { node: node.clone() }.says(format!(
                "{node} is alive, but does not answer over TCP within a second: it is busy or distant, or a firewall \
                 blocks its gossip port"
            ))
        }));
        notices.extend(without_gossip(status).into_iter().chain(members_away(node_status)));
        notices.extend(
            node_status.zones.iter().flat_map(|zone| of_zone(zone).into_iter().map(|it| it.about(&zone.origin))),
        );
        notices.extend(Problem::Cluster.says_all(unused).map(Notice::restricted).chain(of_features));
        notices.extend(Problem::Cluster.says_all(differing(&clocks)));
        notices.extend(of_members(&health, of_texts, |report| &report.health.warnings));
        notices.extend(versions(&health));
        let held = status.held.len() + status.held_elsewhere.len();
        let is_silent = others(node_status).any(|member| !health.contains_key(&member.name));
        let is_well = notices.is_empty() && lags.is_empty() && held == 0 && node_status.initialised && !is_silent;
        let (summary, lags) =
            (summary(&zones, node_status, &health, lags.first()), lags.iter().map(Lag::report).collect());
        let upgrade_waits_for = node_status.upgrade_waits_for().map(|member| member.name.clone()).collect();
        let whole = Overview {
            upgrade_waits_for,
            summary,
            is_well,
            problems: notices,
            settings,
            health,
            lags,
            service,
            ..Overview::default()
        };
        let public = reader.map(|reader| for_reader(whole.clone(), of_texts, &zones, reader));
        (self.completed(whole, &Caller::default()), public.map(|it| self.completed(it, &Caller::public_reader())))
    }

    /// Adds the ranking of the problems, and the pauses and the remarks that a caller may read.
    fn completed(&self, mut overview: Overview, caller: &Caller) -> Overview {
        overview.ranked = merge_resolution_failures(overview.problems.clone(), overview.health.len());
        overview.ranked.sort_by_key(|notice| (!notice.is_critical, matches!(notice.problem, Problem::Drained { .. })));
        let zones = self.cluster.zones.load();
        let pauses = zones.state().blocking().active_pauses(wall_ms() / 1000);
        let pauses = pauses.filter(|(group, _)| group.is_none() || !caller.is_public_reader());
        overview.summary.extend(pauses.map(|(group, end_s)| format!("; {}", pause_text(group, end_s))));
        if let Some(resolver) = self.resolver.get().filter(|_| !caller.is_public_reader()) {
            overview.unvalidated = unvalidated_remarks(&resolver);
            overview.remarks = dns64_remarks(&resolver);
        }
        let files = self.files.remarks.borrow().clone();
        let readable = files.iter().filter(|file| caller.may_read(&zones, &file.origin));
        let remarks = &mut overview.remarks;
        remarks.extend(readable.flat_map(|file| file.warnings.clone()));
        let mut without_effect = all_remarks(&zones, caller);
        without_effect.retain(|what| !remarks.iter().any(|known| known.contains(what)));
        remarks.append(&mut without_effect);
        // The records have the addresses of clients, so only their number is shown.
        let ignored = zones.state().ignored().len();
        let have = if ignored == 1 { "has" } else { "have" };
        remarks.extend((ignored > 0).then(|| {
            format!(
                "{} of the blocking configuration {have} no effect; `grapevine blocklist list` says why",
                plural(ignored, "part")
            )
        }));
        overview
    }
}

/// The problems or the warnings that members report about themselves.
fn of_members(
    health: &BTreeMap<String, HealthReport>,
    audience: Audience,
    texts: fn(&HealthReport) -> &Vec<String>,
) -> Vec<Notice> {
    let all = health.iter().flat_map(|(node, report)| texts(report).iter().map(move |reason| (node, reason)));
    all.map(|(node, reason)| {
        let notice = Problem::OfMember { node: node.clone(), reason: reason.clone() }.says(format!("{node}: {reason}"));
        Notice { audience, ..notice }
    })
    .collect()
}

/// The overview for a caller without the scope `read`. `of_texts` is the audience of the members' own reports.
fn for_reader(mut overview: Overview, of_texts: Audience, zones: &ClusterSnapshot, reader: &Caller) -> Overview {
    // Only these are certain to name no private zone.
    let is_about_member = |problem: &Problem| {
        use Problem::{Drained, MemberDown, MemberStopped, MemberUnreachable};
        matches!(problem, MemberDown { .. } | MemberStopped { .. } | MemberUnreachable { .. } | Drained { .. })
    };
    let is_hidden = |notice: &mut Notice| match notice.audience {
        Audience::Public if zones.state().private().is_empty() || is_about_member(&notice.problem) => false,
        Audience::Public | Audience::Zone => !notice.subject.as_ref().is_some_and(|zone| reader.may_read(zones, zone)),
        Audience::Read => true,
    };
    let count = overview.problems.extract_if(.., is_hidden).count();
    let text = format!(
        "{} with members, settings, blocklists, views or zones: a token with the scope `read` shows more",
        plural(count, "problem")
    );
    overview.problems.extend((count > 0).then(|| Problem::Hidden { count }.says(text)));
    for report in overview.health.values_mut().filter(|_| of_texts != Audience::Public) {
        (report.health.problems, report.health.warnings) = Default::default();
    }
    if overview.lags.first().is_some_and(|lag| !reader.may_list(zones, &lag.zone)) {
        A_ZONE_DIFFERS.clone_into(&mut overview.summary);
    }
    overview.lags.retain(|lag| reader.may_list(zones, &lag.zone));
    Overview { settings: Vec::new(), ..overview }
}

/// The one-sentence summary for a caller that may know no zone.
pub(super) fn summary_without_zones(zones: &ClusterSnapshot, status: &Status) -> String {
    match status.overview.lags.is_empty() {
        true => summary(zones, &status.node_status, &status.overview.health, None),
        false => A_ZONE_DIFFERS.to_owned(),
    }
}

/// The one-sentence summary of the cluster.
fn summary(
    zones: &ClusterSnapshot,
    node_status: &NodeStatus,
    health: &BTreeMap<String, HealthReport>,
    lag: Option<&Lag>,
) -> String {
    if !node_status.initialised {
        return format!(
            "{} is not in its cluster yet: it answers from its own files, and accepts no edits until it reaches a member",
            node_status.name
        );
    }
    let live = node_status.members.iter().filter(|member| member.state.is_active());
    let (here, silent): (Vec<_>, Vec<_>) = live.partition(|member| health.contains_key(&member.name));
    let away: Vec<&MemberStatus> = silent.into_iter().chain(node_status.missing()).collect();
    let what = |member: &MemberStatus| match member.state {
        MemberState::Down => "is down",
        MemberState::Left => "was stopped",
        MemberState::Alive | MemberState::Suspect => "does not answer",
    };
    let missing = match &away[..] {
        [] => String::new(),
        [only] => format!("; {} {}", only.name, what(only)),
        [first, rest @ ..] => format!("; {} and {} more are down or do not answer", first.name, rest.len()),
    };
    if let Some(lag) = lag {
        return lag.describe() + &missing;
    }
    let zones = node_status.zones.iter().filter(|zone| is_own_zone(zones, &zone.origin)).count();
    let counted = match zones {
        0 if here.len() == 1 && away.is_empty() => return "there are no zones yet".to_owned(),
        0 => {
            return format!(
                "there are no zones yet; {} of {} nodes are up{missing}",
                here.len(),
                here.len() + away.len()
            );
        }
        1 => "zone".to_owned(),
        count => format!("{count} zones"),
    };
    match (here.len(), away.len()) {
        (1, 0) if zones == 1 => "1 node serves 1 zone".to_owned(),
        (1, 0) => format!("1 node serves {counted}"),
        (live, away) => format!("{live} of {} nodes serve the same {counted}{missing}", live + away),
    }
}

/// Whether users count a zone as one of theirs. They know the others as rules, lists, groups and views.
pub(super) fn is_own_zone(zones: &ClusterSnapshot, origin: &Name) -> bool {
    let kind = zones.kind_of(origin);
    !kind.is_managed() && kind != ZoneKind::Overlay
}

/// The notice of a node that had other members, and now has no gossip port.
fn without_gossip(status: &Status) -> Option<Notice> {
    let (node_status, node) = (&status.node_status, status.node_status.name.clone());
    let reason = "it has no gossip port, so its members cannot reach it; restart it with --key-file or --gossip";
    let text = format!("{node}: {reason}");
    let is_cut_off =
        status.process.is_standalone && (!node_status.initialised || node_status.missing().next().is_some());
    is_cut_off.then(|| Problem::OfMember { node, reason: reason.to_owned() }.says(text))
}

/// Notices about members that are down or were stopped.
fn members_away(node_status: &NodeStatus) -> impl Iterator<Item = Notice> {
    node_status.missing().map(|member| {
        let (node, since_ms) = (member.name.clone(), member.since_ms);
        let since = span(node_status.at_ms.saturating_sub(since_ms) / 1000);
        let (problem, what) = match member.state {
            MemberState::Left => (Problem::MemberStopped { node, since_ms }, format!("was stopped {since} ago")),
            _ => (Problem::MemberDown { node, since_ms }, format!("has been down for {since}")),
        };
        problem.says(format!("{0} {what}; if it will not return: `grapevine member remove {0}`", member.name))
    })
}

/// The notices about a zone.
fn of_zone(status: &ZoneStatus) -> Vec<Notice> {
    let (origin, mut notices) = (&status.origin, Vec::new());
    let zone = || origin.clone();
    if status.conflicts + status.shadowed > 0 {
        let text = format!("{origin} has conflicting edits: `grapevine conflict list` shows both sides");
        notices.push(Problem::Conflicts { zone: zone() }.says(text));
    }
    if status.contested > 0 {
        let names = if status.contested == 1 { "a name".to_owned() } else { format!("{} names", status.contested) };
        notices.push(Problem::Conflicts { zone: zone() }.says(format!(
            "{origin} has {names} with different records from concurrent edits, and both are served: `grapevine \
             conflict list` shows them"
        )));
    }
    if let records @ 1.. = status.drift {
        let lost = if records == 1 { "a declared record".to_owned() } else { format!("{records} declared records") };
        notices.push(Problem::Drift { zone: zone(), records }.says(format!(
            "{origin} lacks {lost} after a manual removal; to revert that, deploy the same file again: \
                `grapevine apply FILE`"
        )));
    }
    if let edits @ 1.. = status.quarantined {
        let text = format!("{origin} is out of date here: {edits} edits of other nodes cannot be applied, see the log");
        notices.push(Problem::Quarantined { zone: zone(), edits }.says(text));
    }
    if status.stale {
        let text = format!("{origin} may be out of date: no member was reachable for longer than its EXPIRE");
        notices.push(Problem::Stale { zone: zone() }.says(text));
    }
    notices
}

/// The members whose version differs from the majority's.
fn versions(health: &BTreeMap<String, HealthReport>) -> Option<Notice> {
    let mut by_version = BTreeMap::<&str, Vec<&str>>::new();
    for (node, report) in health {
        by_version.entry(&report.health.version).or_default().push(node);
    }
    let (newest, _) = by_version.pop_last()?;
    let (old, nodes) = by_version.pop_first()?;
    let text = format!("{newest} does not run everywhere yet: {old} on {}", nodes.join(", "));
    Some(
        Problem::MixedVersions { newest: newest.to_owned(), nodes: nodes.into_iter().map(str::to_owned).collect() }
            .says(text),
    )
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn node_status(states: &[MemberState], zones: usize) -> NodeStatus {
        let member = |(index, &state): (usize, &MemberState)| MemberStatus {
            this_node: index == 0,
            in_sync: true,
            ..MemberStatus::new(format!("ns{}", index + 1), ([127, 0, 0, 1], 7946).into(), state, 0)
        };
        let zone = |index: usize| ZoneStatus {
            origin: format!("z{index}.example.").parse().expect("a name"),
            serial: 1,
            records: 2,
            digest: String::new(),
            version: String::new(),
            incarnation: String::new(),
            same_on: 1,
            live: 1,
            shadowed: 0,
            contested: 0,
            drift: 0,
            conflicts: 0,
            quarantined: 0,
            ambiguous: 0,
            signed: false,
            mirrored: false,
            private: false,
            provisional: false,
            stale: false,
        };
        NodeStatus {
            name: "ns1".to_owned(),
            cluster: "home".to_owned(),
            gossip: ([127, 0, 0, 1], 7946).into(),
            generation: 1,
            actor: None,
            initialised: true,
            readiness: Default::default(),
            synced: true,
            rejoining: false,
            problems: Vec::new(),
            warnings: Vec::new(),
            disk_fault: None,
            level: grapevine_configuration::system_tables::LEVEL,
            health_score: 0,
            at_ms: 65_000,
            members: states.iter().enumerate().map(member).collect(),
            zones: (0..zones).map(zone).collect(),
        }
    }

    fn health(names: &[&str]) -> BTreeMap<String, HealthReport> {
        names.iter().map(|name| ((*name).to_owned(), HealthReport::default())).collect()
    }

    #[test]
    fn one_sentence_tells_how_the_cluster_is() {
        use MemberState::{Alive, Down, Left, Suspect};
        let all = health(&["ns1", "ns2", "ns3"]);
        let say = |states: &[MemberState], zones, health: &_, lag: Option<&Lag>| {
            summary(&ClusterSnapshot::default(), &node_status(states, zones), health, lag)
        };
        assert_eq!(say(&[Alive], 1, &all, None), "1 node serves 1 zone");
        assert_eq!(say(&[Alive, Alive, Alive], 312, &all, None), "3 of 3 nodes serve the same 312 zones");
        assert_eq!(say(&[Alive, Alive, Left], 2, &all, None), "2 of 2 nodes serve the same 2 zones");
        assert_eq!(say(&[Alive, Alive, Down], 2, &all, None), "2 of 3 nodes serve the same 2 zones; ns3 is down");
        let mut with_lists = node_status(&[Alive], 3);
        with_lists.zones[0].origin = "ads.list.".parse().expect("a name");
        with_lists.zones[1].origin = grapevine_configuration::policy::policy_zone();
        assert_eq!(summary(&ClusterSnapshot::default(), &with_lists, &health(&["ns1"]), None), "1 node serves 1 zone");
        let some = health(&["ns1"]);
        let silent = "1 of 3 nodes serve the same 2 zones; ns2 and 1 more are down or do not answer";
        assert_eq!(say(&[Alive, Suspect, Alive], 2, &some, None), silent);
        let lag = Lag {
            node: "ns2".to_owned(),
            zone: "corp.example.".parse().expect("a name"),
            edits: 2,
            age: Some(Duration::from_secs(8)),
            measured: tokio::time::Instant::now(),
            cause: Some("its disk is full"),
        };
        let late = "ns2 lacks 2 edits of corp.example., for 8s: its disk is full; ns3 is down";
        assert_eq!(say(&[Alive, Alive, Down], 2, &all, Some(&lag)), late);
    }

    #[test]
    fn a_member_that_is_down_can_be_forgotten() {
        let away: Vec<String> =
            members_away(&node_status(&[MemberState::Alive, MemberState::Down], 1)).map(|it| it.text).collect();
        assert_eq!(away, ["ns2 has been down for 1m 5s; if it will not return: `grapevine member remove ns2`"]);
    }

    #[test]
    fn a_member_that_was_stopped_is_missed_until_it_returns_or_is_forgotten() {
        let mut node_status = node_status(&[MemberState::Alive, MemberState::Left], 1);
        let notices = |node_status: &NodeStatus| members_away(node_status).map(|it| it.text).collect::<Vec<_>>();
        assert_eq!(notices(&node_status), [""; 0], "forgotten");
        node_status.members[1].since_ms = 5_000;
        assert_eq!(
            notices(&node_status),
            ["ns2 was stopped 1m ago; if it will not return: `grapevine member remove ns2`"]
        );
        assert_eq!(
            summary(&ClusterSnapshot::default(), &node_status, &health(&["ns1"]), None),
            "1 of 2 nodes serve the same zone; ns2 was stopped"
        );
        let elsewhere = MemberStatus { state: MemberState::Alive, ..node_status.members[1].clone() };
        node_status.members.push(elsewhere);
        assert_eq!(notices(&node_status), [""; 0], "it returned at another address");
    }
}
