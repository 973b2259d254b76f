//! Health checks in `status`, in the metrics and in the warnings of edits. None of them sends a request to members.

use std::collections::BTreeSet;

use grapevine_control::api::Caller;
use grapevine_control::cluster::{Audience, Gauge, Notice, Problem};
use grapevine_control::transaction::ZoneEffect;
use grapevine_dns::text::{plural, span};
use grapevine_dns::zone::{CheckRecord, Record, RecordType};
use grapevine_node::node::NodeStatus;

use super::report::{AddressHealth, CheckReport, CheckedAddress};
use super::state::ChecksFeature;

/// The most notices in `status`, and the most warnings about one edit.
const MAX_NOTICES: usize = 20;

impl ChecksFeature {
    /// Adds the problems of all checks.
    pub(super) fn add_problems(&self, status: &NodeStatus, notices: &mut Vec<Notice>) {
        let checks = self.reports(&Caller::default(), |_| true);
        let cut_off = self.monitor.lock().is_cut_off().then(|| {
            "health checks find no address dead, because this node reaches neither another member nor a checked server; \
             check its network, or remove the members that will not return"
                .to_owned()
        });
        notices.extend(Problem::Checks.says_all(cut_off));
        let (public, hidden) = self.split_by_reader(checks, &Caller::public_reader());
        notices.extend(problems(&public, status.at_ms));
        for of_zone in hidden.chunk_by(|one, other| one.zone == other.zone) {
            let for_readers =
                |notice| Notice { subject: Some(of_zone[0].zone.clone()), audience: Audience::Zone, ..notice };
            notices.extend(problems(of_zone, status.at_ms).into_iter().map(for_readers));
        }
    }

    /// The checks that a caller may read, and the others.
    fn split_by_reader(&self, checks: Vec<CheckReport>, caller: &Caller) -> (Vec<CheckReport>, Vec<CheckReport>) {
        let zones = self.cluster.zones.load();
        checks.into_iter().partition(|check| caller.may_read(&zones, &check.zone))
    }

    /// Warnings about the checks and addresses that a change has added, and that are not probed.
    pub(super) fn unprobed(&self, edit: &ZoneEffect<'_>) -> Vec<String> {
        let types = [RecordType::A, RecordType::AAAA, RecordType::ALIAS, RecordType::CHECK];
        // A maintenance or its end must not wait for a confirmation about the probes.
        let is_maintenance =
            |it: &Record| it.rtype == RecordType::CHECK && CheckRecord::is_maintenance(it.rdata.as_wire());
        let added = edit.added().into_iter().filter(|it| types.contains(&it.rtype) && !is_maintenance(it));
        let (zone, names) = (&*edit.zone, BTreeSet::from_iter(added.map(|record| record.owner)));
        let checks = self.reports_in(
            zone,
            zone.checked_names().filter(|name| edit.is_created || names.contains(name)),
            &BTreeSet::new(),
        );
        checks.into_iter().filter_map(|check| check.unlisted).take(MAX_NOTICES).collect()
    }

    /// The checks that the caller may not read are only counted.
    pub(super) fn check_gauges(&self, caller: &Caller) -> Vec<Gauge> {
        let mut names = Gauge::new("check_name_up", "0 if no address of the checked name works, not even a backup.")
            .with_total(u64::min);
        let mut up =
            Gauge::new("check_address_up", "0 if the probed address was found dead, otherwise 1.").with_total(u64::min);
        let mut down = Gauge::new(
            "check_address_down_timestamp_seconds",
            "When the address was found dead, as Unix time, with the reason and the nodes that saw it.",
        )
        .with_total(u64::min);
        let mut maintenance = Gauge::new("check_address_maintenance", "1 for each address in maintenance.");
        let mut unprobed = Gauge::new("check_address_unprobed", "1 for each address that its check does not probe.");
        let (readable, hidden) = self.split_by_reader(self.reports(&Caller::default(), |_| true), caller);
        let mut hidden_names =
            Gauge::new("check_hidden_names_down", "Names without a working address that the caller may not see.");
        hidden_names.add(&[], hidden.iter().filter(|check| is_name_up(check) == Some(false)).count() as u64);
        let mut hidden_addresses = Gauge::new(
            "check_hidden_addresses_down",
            "Dead addresses outside maintenance that the caller may not see.",
        );
        let of_hidden = hidden.iter().flat_map(|check| &check.addresses);
        hidden_addresses.add(&[], of_hidden.filter(|it| is_unexpectedly_down(it)).count() as u64);
        for check in readable {
            let of_name = [("zone", check.zone.to_string()), ("name", check.name.to_string())];
            if let Some(is_up) = is_name_up(&check) {
                names.add(&of_name, u64::from(is_up));
            }
            for it in check.addresses {
                let labels = [&of_name[..], &[("address", it.address.to_string())]].concat();
                match it.state {
                    AddressHealth::NotProbed if check.probes.is_empty() => {}
                    AddressHealth::NotProbed => unprobed.add(&labels, 1),
                    AddressHealth::Up | AddressHealth::Unknown => up.add(&labels, 1),
                    AddressHealth::Down => {
                        up.add(&labels, 0);
                        let cause = [("reason", it.reason.unwrap_or_default()), ("nodes", it.nodes.join(","))];
                        // Without labels, an alert cannot exclude the addresses in maintenance.
                        if !(it.is_in_maintenance && caller.sees_only_totals()) {
                            down.add(&[&labels[..], &cause].concat(), it.since_ms.unwrap_or_default() / 1000);
                        }
                    }
                }
                if it.is_in_maintenance {
                    maintenance.add(&labels, 1);
                }
            }
        }
        vec![names, up, down, maintenance, unprobed, hidden_names, hidden_addresses]
    }
}

/// The problems of these checks, the most serious first.
fn problems(checks: &[CheckReport], now_ms: u64) -> Vec<Notice> {
    let mut checks = Vec::from_iter(checks);
    checks.sort_by_key(|check| !check.is_down);
    let addresses =
        checks.iter().flat_map(|check| check.addresses.iter().filter_map(|it| dead_address(check, it, now_ms)));
    let warnings = Problem::Checks.says_all(checks.iter().flat_map(|check| check.warnings.iter().cloned()));
    let mut all = checks.iter().copied().filter_map(dead_name).chain(addresses).chain(warnings);
    let mut notices: Vec<Notice> = all.by_ref().take(MAX_NOTICES).collect();
    if let more @ 1.. = all.count() {
        let text = format!("{} with health checks: see `grapevine check list`", plural(more, "more problem"));
        notices.push(Problem::Checks.says(text));
    }
    notices
}

/// `None` if the check has no effect, or if all addresses are in maintenance, so that the name is expected to be down.
fn is_name_up(check: &CheckReport) -> Option<bool> {
    let is_expected = check.is_down && check.addresses.iter().all(|it| it.is_in_maintenance);
    (check.is_applied && !is_expected).then_some(!check.is_down && !check.addresses.is_empty())
}

fn is_unexpectedly_down(address: &CheckedAddress) -> bool {
    address.state == AddressHealth::Down && !address.is_in_maintenance
}

fn dead_name(check: &CheckReport) -> Option<Notice> {
    let is_on_backup = check.addresses.iter().any(|it| it.is_backup && it.is_answered);
    let problem = match (check.is_down, is_on_backup) {
        (true, true) => "has no working address, and is answered with its backup, which does not work either",
        (true, false) => "has no working address, and is answered with addresses that are down or in maintenance",
        (false, true) => "is answered with its backup",
        (false, false) => return None,
    };
    let text = format!("{} {problem}; see `grapevine check list`", check.name);
    Some(Problem::NameDown { name: check.name.clone(), is_down: check.is_down }.says(text))
}

fn dead_address(check: &CheckReport, it: &CheckedAddress, now_ms: u64) -> Option<Notice> {
    let reason = it.reason.as_ref().filter(|_| is_unexpectedly_down(it))?;
    let since_ms = it.since_ms.unwrap_or(now_ms);
    let time = span(now_ms.saturating_sub(since_ms) / 1000);
    let (address, name, nodes) = (it.address, &check.name, it.nodes.join(" and "));
    let text = format!("{address} of {name} has failed its health check for {time}: {reason}, seen by {nodes}");
    Some(Problem::AddressDown { name: name.clone(), address, since_ms, reason: reason.clone() }.says(text))
}
