//! The messages about rules that decide an answer, and about parts of the configuration that have no effect.

use grapevine_answering::answer::{PolicyEffect, PolicyRule};
use grapevine_configuration::blocking::Blocklist;
use grapevine_configuration::migration::IgnoredRecord;
use grapevine_configuration::policy::{POLICY_ZONE, group_of, list_of};
use grapevine_dns::zone::Name;

/// Adds the remedy to the reason why a record has no effect.
pub(super) fn with_remedy(mut ignored: IgnoredRecord) -> IgnoredRecord {
    if ignored.lacks_device {
        ignored.why += "; `grapevine device list` lists them";
    }
    ignored
}

/// The warning for a part of the configuration that has no effect.
pub(crate) fn broken_warning(ignored: &IgnoredRecord) -> String {
    let IgnoredRecord { record, why, .. } = with_remedy(ignored.clone());
    format!("{record}: {why}")
}

/// The warning for a list whose rules an undo does not restore.
pub(crate) fn stale_warning(Blocklist { name, .. }: &Blocklist) -> String {
    format!("the list {name} keeps its present rules until its next download; `grapevine blocklist list` shows that")
}

/// The reason for a decision about a name, and the remedy if it is blocked.
pub(crate) fn reason(name: &Name, rule: &PolicyRule) -> String {
    let PolicyRule { zone, rule, effect, hours, device } = rule;
    let shown = hours.map_or_else(|| rule.clone(), |hours| format!("{rule} {hours}"));
    let (list, group) = (list_of(zone), group_of(zone));
    let who = match (device, &list, &group) {
        (Some(device), ..) => format!("a rule for the device {device}"),
        (None, Some(list), _) => format!("the blocklist {list}"),
        (None, None, Some(group)) => format!("the group {group}"),
        (None, None, None) => format!("the policy zone {zone}"),
    };
    let is_about_clients = rule.ends_with(".rpz-client-ip");
    let place = match (device, group) {
        (Some(device), _) => format!(" --device {device}"),
        (None, Some(group)) => format!(" --group {group}"),
        (None, None) if zone.to_string() == POLICY_ZONE => String::new(),
        (None, None) => format!(" --zone {zone}"),
    };
    let name = name.to_string();
    let name = name.trim_end_matches('.');
    match effect {
        PolicyEffect::Allowed => format!("{who} allows it: {shown}"),
        PolicyEffect::Canary => {
            let place = if list.is_some() { "" } else { &place };
            format!(
                "{who} blocks names: applications query {rule} to find out whether they may bypass this server, and \
                 may not if it does not exist; `grapevine allow {rule}{place}` lets them"
            )
        }
        PolicyEffect::Replaced => format!("{who} has another answer: {shown}"),
        PolicyEffect::Blocked if is_about_clients => format!("{who} blocks everything for this client: {rule}"),
        PolicyEffect::Blocked if rule == "*" && list.is_none() => {
            format!("{who} blocks all names{}; `grapevine allow {name}{place}` excepts this one", &shown[1..])
        }
        PolicyEffect::Blocked if list.is_some() => {
            format!("{who} blocks it: {shown}; `grapevine allow {name}` overrides that")
        }
        PolicyEffect::Blocked => {
            let blocked = rule.trim_start_matches("*.");
            let is_name = blocked.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
            let blocked = if is_name { blocked.to_owned() } else { format!("'{blocked}'") };
            format!("{who} blocks it: {shown}; `grapevine unblock {blocked}{place}` ends that")
        }
    }
}
