//! Health checks in `status`, in the metrics and in the warnings of edits. None of them sends a request to members.

use std::collections::BTreeSet;
use std::time::Duration;

use super::report::{AddressHealth, CheckReport, CheckedAddress};
use super::state::ChecksFeature;
use crate::admin::Caller;
use crate::checks::Probers;
use crate::cluster::{Gauge, Notice, Problem};
use crate::node::NodeStatus;
use crate::text::{plural, span};
use crate::zone::{Name, Record, RecordType, Zone};

/// The most notices in `status`, and the most warnings about one edit.
const MAX_NOTICES: usize = 20;

impl ChecksFeature {
    /// The problems of all checks, the most serious first.
    pub(super) fn problems(&self, status: &NodeStatus) -> Vec<Notice> {
        let (mut checks, probers) = (self.reports(&Caller::public_reader(), |_| true), Probers::of(status));
        checks.sort_by_key(|check| !check.is_down);
        let old_member = status.without_observations.as_ref().filter(|_| !checks.is_empty());
        let old_member = old_member.map(|it| format!("{it} runs a release that ignores health checks; upgrade it"));
        let lacks_quorum = probers.live.len() < probers.quorum() && checks.iter().any(|it| !it.probes.is_empty());
        let without_quorum = lacks_quorum.then(|| {
            "health checks cannot find addresses dead, because that takes two live members; start another member, or \
             remove those that will not return"
                .to_owned()
        });
        let addresses = checks
            .iter()
            .flat_map(|check| check.addresses.iter().filter_map(|it| dead_address(check, it, status.at_ms)));
        let mut all = (Problem::Checks
            .says_all(without_quorum.into_iter().chain(old_member))
            .chain(checks.iter().filter_map(dead_name)))
        .chain(addresses)
        .chain(Problem::Checks.says_all(checks.iter().flat_map(|check| check.warnings.iter().cloned())));
        let mut notices: Vec<Notice> = all.by_ref().take(MAX_NOTICES).collect();
        if let more @ 1.. = all.count() {
            let text = format!("{} with health checks: see `grapevine check list`", plural(more, "more problem"));
            notices.push(Problem::Checks.says(text));
        }
        notices
    }

    /// Warnings about the checks and addresses that an edit has added, and that are not probed.
    pub(crate) fn unprobed(&self, zone: &Zone, added: &[Record]) -> Vec<String> {
        let types = [RecordType::A, RecordType::AAAA, RecordType::ALIAS, RecordType::CHECK];
        let added = added.iter().filter(|record| zone.has_checks() && types.contains(&record.rtype));
        let names: BTreeSet<&Name> = added.map(|record| &record.owner).collect();
        let checks = self.reports_in(zone, zone.checked_names().filter(|name| names.contains(name)), &BTreeSet::new());
        checks.iter().filter_map(CheckReport::unlisted_warning).take(MAX_NOTICES).collect()
    }

    pub(super) fn check_gauges(&self) -> Vec<Gauge> {
        let mut names = Gauge::new("check_name_up", "0 if no address of the checked name works, not even a backup.");
        let mut up = Gauge::new("check_address_up", "0 if the probed address was found dead, otherwise 1.");
        let mut down = Gauge::new(
            "check_address_down_timestamp_seconds",
            "When the address was found dead, as Unix time, with the reason and the nodes that saw it.",
        );
        let mut maintenance = Gauge::new("check_address_maintenance", "1 for each address in maintenance.");
        let mut unprobed = Gauge::new("check_address_unprobed", "1 for each address that its check does not probe.");
        for check in self.reports(&Caller::public_reader(), |_| true) {
            let of_name = [("zone", check.zone.to_string()), ("name", check.name.to_string())];
            // A name whose addresses are all in maintenance is expected to be down.
            let is_expected = check.is_down && check.addresses.iter().all(|it| it.is_in_maintenance);
            if check.is_applied && !is_expected {
                names.add(&of_name, u64::from(!check.is_down && !check.addresses.is_empty()));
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
                        down.add(&[&labels[..], &cause].concat(), it.since_ms.unwrap_or_default() / 1000);
                    }
                }
                if it.is_in_maintenance {
                    maintenance.add(&labels, 1);
                }
            }
        }
        vec![names, up, down, maintenance, unprobed]
    }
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

/// An address in maintenance is expected to be down.
fn dead_address(check: &CheckReport, it: &CheckedAddress, now_ms: u64) -> Option<Notice> {
    let reason = it.reason.as_ref().filter(|_| it.state == AddressHealth::Down && !it.is_in_maintenance)?;
    let since_ms = it.since_ms.unwrap_or(now_ms);
    let time = span(Duration::from_millis(now_ms.saturating_sub(since_ms)));
    let (address, name, nodes) = (it.address, &check.name, it.nodes.join(" and "));
    let text = format!("{address} of {name} has failed its health check for {time}: {reason}, seen by {nodes}");
    Some(Problem::AddressDown { name: name.clone(), address, since_ms, reason: reason.clone() }.says(text))
}
