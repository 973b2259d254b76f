//! A one-sentence summary of the cluster's state, and the notices that need attention.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::state::StatusFeature;
use crate::admin::Caller;
use crate::blocking::{group_of, list_of};
use crate::cluster::{ClusterFacts, HealthReport, Lag, Overview, Status, differing, others};
use crate::features::alias::all_remarks;
use crate::features::service_address::handlers;
use crate::membership::MemberState;
use crate::node::{MemberStatus, NodeStatus, ZoneStatus};
use crate::text::{plural, span};
use crate::wall_clock::wall_ms;
use crate::zone::ViewName;

impl StatusFeature {
    /// The overview of an otherwise complete status, and its variant for callers without the scope `read`.
    pub(crate) fn overview(&self, status: &Status, facts: ClusterFacts) -> (Overview, Overview) {
        let node_status = &status.node_status;
        let (unused, settings) = self.settings.other_settings(node_status, &facts);
        let of_features = self.reports.notices(status, &facts);
        let (service, clocks) = (self.service_address.addresses(node_status, &facts), facts.clocks());
        let ClusterFacts { health, lags, unreachable, .. } = facts;
        let mut reserved: BTreeSet<String> = unused.iter().chain(&of_features.restricted).cloned().collect();
        let mut notices = Vec::new();
        for (node, report) in &health {
            notices.extend(report.health.problems.iter().map(|problem| format!("{node}: {problem}")));
        }
        notices.extend(lags.iter().skip(1).map(Lag::describe));
        notices.extend(handlers::notices(&service));
        notices.extend(unreachable.iter().map(|node| {
            format!("{node} is alive, but does not answer over TCP within a second: it is busy or distant, or a firewall blocks its gossip port")
        }));
        notices.extend(members_away(node_status));
        notices.extend(node_status.zones.iter().flat_map(of_zone));
        notices.extend([unused, of_features.public, of_features.restricted].concat());
        notices.extend(differing(&clocks));
        for (node, report) in &health {
            notices.extend(report.health.warnings.iter().map(|warning| format!("{node}: {warning}")));
        }
        notices.extend(versions(&health));
        reserved.extend(notices.iter().filter(|notice| ViewName::is_mentioned_in(notice)).cloned());
        let held = status.held.len() + status.held_elsewhere.len();
        let is_silent = others(node_status).any(|member| !health.contains_key(&member.name));
        let is_well = notices.is_empty() && lags.is_empty() && held == 0 && node_status.initialised && !is_silent;
        let (summary, lags) = (summary(node_status, &health, lags.first()), lags.iter().map(Lag::report).collect());
        let upgrade_waits_for = self.table_conflicts.upgrade_waits_for(node_status);
        let whole = Overview {
            upgrade_waits_for,
            summary,
            is_well,
            notices,
            remarks: Vec::new(),
            settings,
            health,
            lags,
            service,
        };
        let mut public = without_views(Overview { settings: Vec::new(), ..whole.clone() });
        public.notices.retain(|notice| !reserved.contains(notice));
        if !reserved.is_empty() {
            let count = plural(reserved.len(), "problem");
            public
                .notices
                .push(format!("{count} with settings or blocklists: a token with the scope `read` shows more"));
        }
        (self.with_blocking(whole, &Caller::default()), self.with_blocking(public, &Caller::public_reader()))
    }

    /// Adds the pauses and the remarks that a caller may read.
    fn with_blocking(&self, mut overview: Overview, caller: &Caller) -> Overview {
        let zones = self.cluster.zones.load();
        let pauses = zones.state().blocking().pauses(wall_ms() / 1000);
        let pauses = pauses.filter(|(_, group)| group.is_none() || !caller.is_public_reader());
        overview.summary.extend(pauses.map(|(pause, _)| format!("; {pause}")));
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
                "{} about blocking {have} no effect; `grapevine blocklist list` says why",
                plural(ignored, "record")
            )
        }));
        overview
    }
}

/// Removes the reports of members that concern an overlay.
fn without_views(mut overview: Overview) -> Overview {
    for report in overview.health.values_mut() {
        for messages in [&mut report.health.problems, &mut report.health.warnings] {
            messages.retain(|message| !ViewName::is_mentioned_in(message));
        }
    }
    overview.lags.retain(|lag| !lag.zone.has_view());
    if ViewName::is_mentioned_in(&overview.summary) {
        "a zone differs between the nodes".clone_into(&mut overview.summary);
    }
    overview
}

/// The one-sentence summary of the cluster.
fn summary(node_status: &NodeStatus, health: &BTreeMap<String, HealthReport>, lag: Option<&Lag>) -> String {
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
    // Blocklists and groups of clients are zones too, but users do not know them as such.
    let is_own = |zone: &&ZoneStatus| {
        list_of(&zone.origin).is_none() && group_of(&zone.origin).is_none() && !zone.origin.has_view()
    };
    let zones = node_status.zones.iter().filter(is_own).count();
    let counted = match zones {
        0 => return format!("there are no zones yet{missing}"),
        1 => "zone".to_owned(),
        count => format!("{count} zones"),
    };
    match (here.len(), away.len()) {
        (1, 0) if zones == 1 => "1 node serves 1 zone".to_owned(),
        (1, 0) => format!("1 node serves {counted}"),
        (live, away) => format!("{live} of {} nodes serve the same {counted}{missing}", live + away),
    }
}

/// Notices about members that are down or were stopped.
fn members_away(node_status: &NodeStatus) -> impl Iterator<Item = String> {
    node_status.missing().map(|member| {
        let (name, since) =
            (&member.name, span(Duration::from_millis(node_status.at_ms.saturating_sub(member.since_ms))));
        let what = if member.state == MemberState::Left { "was stopped" } else { "has been down for" };
        let since = if member.state == MemberState::Left { format!("{since} ago") } else { since };
        format!("{name} {what} {since}; if it will not return: `grapevine member remove {name}`")
    })
}

/// The notices about a zone.
fn of_zone(zone: &ZoneStatus) -> Vec<String> {
    let origin = &zone.origin;
    let mut notices = Vec::new();
    if zone.conflicts + zone.shadowed > 0 {
        notices.push(format!("{origin} has conflicting edits: `grapevine conflict list` shows both sides"));
    }
    if zone.contested > 0 {
        let names = match zone.contested {
            1 => "a name".to_owned(),
            count => format!("{count} names"),
        };
        notices.push(format!(
            "{origin} has {names} with different records from concurrent edits, and both are served: `grapevine \
             conflict list` shows them"
        ));
    }
    if zone.drift > 0 {
        let records =
            if zone.drift == 1 { "a declared record".to_owned() } else { format!("{} declared records", zone.drift) };
        notices.push(format!(
            "{origin} lacks {records} after a manual removal; to revert that, deploy the same file again: \
                `grapevine apply FILE`"
        ));
    }
    if zone.quarantined > 0 {
        let count = zone.quarantined;
        notices
            .push(format!("{origin} is out of date here: {count} edits of other nodes cannot be applied, see the log"));
    }
    if zone.stale {
        notices.push(format!("{origin} may be out of date: no member was reachable for longer than its EXPIRE"));
    }
    notices
}

/// The members whose version differs from the majority's.
fn versions(health: &BTreeMap<String, HealthReport>) -> Option<String> {
    let mut by_version = BTreeMap::<&str, Vec<&str>>::new();
    for (node, report) in health {
        by_version.entry(&report.health.version).or_default().push(node);
    }
    let (newest, _) = by_version.pop_last()?;
    let (old, nodes) = by_version.pop_first()?;
    // An old version does not tell its number.
    let old = if old.is_empty() { "another version" } else { old };
    Some(format!("{newest} does not run everywhere yet: {} on {}", old, nodes.join(", ")))
}

#[cfg(test)]
mod tests {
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
            synced: true,
            rejoining: false,
            problems: Vec::new(),
            warnings: Vec::new(),
            disk_fault: None,
            without_observations: None,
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
            summary(&node_status(states, zones), health, lag)
        };
        assert_eq!(say(&[Alive], 1, &all, None), "1 node serves 1 zone");
        assert_eq!(say(&[Alive, Alive, Alive], 312, &all, None), "3 of 3 nodes serve the same 312 zones");
        assert_eq!(say(&[Alive, Alive, Left], 2, &all, None), "2 of 2 nodes serve the same 2 zones");
        assert_eq!(say(&[Alive, Alive, Down], 2, &all, None), "2 of 3 nodes serve the same 2 zones; ns3 is down");
        let mut with_lists = node_status(&[Alive], 2);
        with_lists.zones[0].origin = "ads.list.".parse().expect("a name");
        assert_eq!(summary(&with_lists, &health(&["ns1"]), None), "1 node serves 1 zone");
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
        let away: Vec<String> = members_away(&node_status(&[MemberState::Alive, MemberState::Down], 1)).collect();
        assert_eq!(away, ["ns2 has been down for 1m 5s; if it will not return: `grapevine member remove ns2`"]);
    }

    #[test]
    fn a_member_that_was_stopped_is_missed_until_it_returns_or_is_forgotten() {
        let mut node_status = node_status(&[MemberState::Alive, MemberState::Left], 1);
        let notices = |node_status: &NodeStatus| members_away(node_status).collect::<Vec<_>>();
        assert_eq!(notices(&node_status), [""; 0], "forgotten");
        node_status.members[1].since_ms = 5_000;
        assert_eq!(
            notices(&node_status),
            ["ns2 was stopped 1m ago; if it will not return: `grapevine member remove ns2`"]
        );
        assert_eq!(summary(&node_status, &health(&["ns1"]), None), "1 of 2 nodes serve the same zone; ns2 was stopped");
        let elsewhere = MemberStatus { state: MemberState::Alive, ..node_status.members[1].clone() };
        node_status.members.push(elsewhere);
        assert_eq!(notices(&node_status), [""; 0], "it returned at another address");
    }
}
