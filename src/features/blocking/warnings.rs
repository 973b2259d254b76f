//! The warnings about rules and pauses that are accepted, although something else still decides.

use std::collections::BTreeSet;
use std::slice;
use std::sync::Arc;

use grapevine_answering::answer::PolicyEffect;
use grapevine_configuration::blocking::{
    BlockingChange, ClientGroup, DeviceRule, ListPurpose, PASSTHRU, PolicyZone, RuleScope, Subject, is_generated,
    rule_count,
};
use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange, ZoneKind};
use grapevine_configuration::local::{LocalRecord, LocalSettings};
use grapevine_configuration::migration::{dropped_old_form, is_old_form, is_screened};
use grapevine_configuration::policy::{GroupMember, Hours, group_of, policy_zone};
use grapevine_configuration::settings::strings;
use grapevine_control::transaction::{Diagnostic, Effect, WarningCode, ZoneEffect, pauses_message};
use grapevine_dns::text::shell_word;
use grapevine_dns::zone::{Name, Record, Zone};
use grapevine_io::host::unix_time;
use grapevine_node::node::{Declare, Part};

use super::messages::broken_warning;
use super::state::BlockingFeature;
use crate::local::{answered_owner, local_matches};

/// The most overriding rules that an outcome names.
pub(super) const MAX_WARNINGS: usize = 10;

/// The most lookups of new rules in the rules of groups and devices. Further names are not compared, so that the node does not stall.
const MAX_LOOKUPS: usize = 1_000_000;

impl BlockingFeature {
    pub(super) fn overridden(&self, Effect { parts, zones, .. }: &Effect<'_>) -> Vec<Diagnostic> {
        let (mut rules, mut unused, mut paused) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        for change in parts.iter().filter_map(Part::blocking_change) {
            match change {
                BlockingChange::Names { place, names, action, hours } => {
                    // A user who removes a rule expects the name to resolve.
                    let (is_allowed, hours) = (*action != Some(ListPurpose::Block), *hours);
                    rules.extend(names.iter().map(|subject| NewRule { place, subject, is_allowed, hours }));
                    let group =
                        if let RuleScope::Group(group) = place { Some(group.to_ascii_lowercase()) } else { None };
                    paused.extend((*action == Some(ListPurpose::Block)).then_some(group));
                    let is_for_all = action.is_some() && matches!(place, RuleScope::Everybody | RuleScope::Zone(_));
                    unused
                        .extend(Some(change.zone()).filter(|it| is_for_all && !self.answers.is_configured_policy(it)));
                }
                BlockingChange::Resume(group) => drop(paused.insert(group.as_deref().map(str::to_ascii_lowercase))),
                _ => {}
            }
        }
        let unused = unused.iter().flat_map(|zone| {
            let text =
                format!("the setting resolver.policies of this node does not have {zone}, so that has no effect");
            // Another zone is usually filled before it is used.
            if *zone == policy_zone() { WarningCode::NoEffect } else { WarningCode::Pending }.about(zone, [text])
        });
        if rules.is_empty() && paused.is_empty() {
            return unused.collect();
        }
        let local = self.answers.server_without_devices().local;
        let overriding =
            [of_devices(zones, &rules), of_zones(zones, &rules), unblockable(zones, &local, &rules)].concat();
        unused
            .chain(WarningCode::Overridden.about(&policy_zone(), [overriding, pauses(zones, &paused)].concat()))
            .collect()
    }
}

/// A rule that a change sets.
struct NewRule<'a> {
    place: &'a RuleScope,
    subject: &'a Subject,
    is_allowed: bool,
    hours: Option<Hours>,
}

/// Whether two schedules have a minute in common. `None` means always.
fn overlap(one: Option<Hours>, other: Option<Hours>) -> bool {
    one.zip(other).is_none_or(|(one, other)| one.overlaps(other))
}

/// The first of a client's rules that decides against this effect at some time of the schedule.
fn opposing(rules: Vec<&DeviceRule>, is_allowed: bool, hours: Option<Hours>) -> Option<&DeviceRule> {
    let mut decided = BTreeSet::new();
    // `*` yields to every rule that allows a name.
    let rules = rules.into_iter().filter(|it| it.is_allowed || !it.subject.is_all());
    let mut earlier = rules.take_while(|it| it.is_allowed != is_allowed || it.hours.is_some() && it.hours != hours);
    earlier.find(|it| decided.insert(it.hours) && it.is_allowed != is_allowed && overlap(it.hours, hours))
}

/// The rules of devices that override new ones.
fn of_devices(zones: &ClusterSnapshot, rules: &[NewRule<'_>]) -> Vec<String> {
    let (clients, blocking) = (zones.state().clients(), zones.state().blocking());
    let (index, candidates) = (&clients.device_rules, clients.device_rules.candidates());
    let pairs = rules.iter().flat_map(|new| candidates(new.subject).into_iter().map(move |mark| (new, mark)));
    let comparisons = pairs.take(MAX_LOOKUPS).flat_map(|(new, mark)| {
        let (members, group) = match new.place {
            RuleScope::Everybody => (slice::from_ref(mark), None),
            RuleScope::Zone(_) => (&[][..], None),
            RuleScope::Device(client) => (slice::from_ref(client), None),
            RuleScope::Group(name) => {
                blocking.group(&name.to_ascii_lowercase()).map_or((&[][..], None), |it| (&it.clients[..], Some(it)))
            }
        };
        members.iter().flat_map(|member| blocking.marks_of(member)).map(move |own| (new, group, own, mark))
    });
    let overriding = comparisons.take(MAX_LOOKUPS).filter_map(|(new, group, own, mark)| {
        let common = own.intersection(mark)?;
        // A smaller network can belong to another group.
        let is_taken = *common != own && group.is_some_and(|group| is_in_other_group(zones, common, group));
        opposing(index.of_mark(common, new.subject), new.is_allowed, new.hours).filter(|_| !is_taken)
    });
    let mut seen = BTreeSet::new();
    let distinct = overriding.filter(|rule| seen.insert((&rule.client, rule.subject.to_text())));
    let warnings = distinct.take(MAX_WARNINGS).map(|rule| {
        let (device, name) = (rule.client.short_text(), rule.subject.to_text());
        let word = shell_word(&name);
        format!("the rule of {device} for {name} comes first; `grapevine unblock {word} --device {device}` removes it")
    });
    BTreeSet::from_iter(warnings).into_iter().collect()
}

fn is_in_other_group(zones: &ClusterSnapshot, member: &GroupMember, group: &ClientGroup) -> bool {
    let GroupMember::Network(network) = member else { return false };
    zones.state().clients().of(network.addr(), None).own.iter().any(|it| it.name != group.zone)
}

/// The zones of the groups and of all clients, and their scheduled parts.
fn edited_zones(zones: &ClusterSnapshot) -> impl Iterator<Item = &PolicyZone> {
    // A schedule stays registered after its last rule is removed.
    zones.state().clients().group_zones().chain(zones.state().policy_parts()).filter(|it| {
        zones.get(&it.name).is_some_and(|zone| zone.get(&[&it.part[..], it.name.as_wire()].concat()).is_some())
    })
}

/// The rules of groups and the scheduled rules that override new ones.
fn of_zones(zones: &ClusterSnapshot, rules: &[NewRule<'_>]) -> Vec<String> {
    let all = Vec::from_iter(edited_zones(zones).map(|it| (it, group_of(&it.name))));
    let overriding = |new: &NewRule<'_>, (zone, group): &(&PolicyZone, Option<String>)| {
        let Subject::Domain(name) = new.subject else { return None };
        let is_own = match (new.place, group) {
            (RuleScope::Group(own), Some(group)) => own.eq_ignore_ascii_case(group),
            (place, group) => *place == RuleScope::Everybody && group.is_none(),
        };
        let stronger = match (zone.hours, new.hours) {
            _ if !overlap(zone.hours, new.hours) => return None,
            _ if *new.place == RuleScope::Everybody && group.is_some() => "its own rules",
            (Some(_), None) if is_own => "scheduled rules",
            (Some(old), Some(new)) if is_own && old < new => "earlier schedules",
            _ => return None,
        };
        PolicyEffect::of(zone, zones, name).filter(|effect| (*effect == PolicyEffect::Allowed) != new.is_allowed)?;
        let (verb, command) = if new.is_allowed { ("blocks", "allow") } else { ("allows", "block") };
        let owner = group.as_ref().map_or("a rule".to_owned(), |group| format!("the group {group}"));
        let (name, when) = (new.subject.to_text(), zone.hours.map_or_default(|hours| format!(" {hours}")));
        let mut options = String::from_iter(group.iter().map(|group| format!(" --group {group}")));
        if let Some(schedule) = zone.hours.map(Hours::to_schedule) {
            options += &format!(" --from {} --to {}", schedule.from, schedule.to);
            options.extend(schedule.days.map(|days| format!(" --days {days}")));
        }
        Some(format!(
            "{owner} still {verb} {name}{when}, because {stronger} come first; `grapevine {command} {name}{options}` changes that"
        ))
    };
    let pairs = rules.iter().flat_map(|rule| all.iter().map(move |zone| (rule, zone))).take(MAX_LOOKUPS);
    pairs.filter_map(|(rule, zone)| overriding(rule, zone)).take(MAX_WARNINGS).collect()
}

/// The local names, to which no rule applies, and the exempt groups, to which new block rules do not apply.
fn unblockable(zones: &ClusterSnapshot, settings: &LocalSettings, rules: &[NewRule<'_>]) -> Vec<String> {
    let state = zones.state();
    let local = rules.iter().filter_map(|rule| {
        let Subject::Domain(name) = rule.subject else { return None };
        if let Some(owner) = answered_owner(zones, settings, name).map(|it| it.to_string()) {
            let word = shell_word(&owner);
            return Some(format!(
                "the local name {owner} is still answered; `grapevine local remove {word}` removes it"
            ));
        }
        let mut found = local_matches(zones, settings, name);
        (!rule.is_allowed && found.any(|(_, it)| it.records.is_none() && it.only_from != Some(0))).then(|| {
            format!("{name} has local names below it, and local names come first; `grapevine local list` shows them")
        })
    });
    let is_for_all = rules.iter().any(|rule| !rule.is_allowed && *rule.place == RuleScope::Everybody);
    let exempt = state.blocking().groups.iter().filter(|group| is_for_all && group.is_exempt);
    let exempt = exempt.map(|group| format!("the group {} is exempt from the rules for all clients", group.name));
    local.chain(exempt).take(MAX_WARNINGS).collect()
}

/// The block rules for local names, if one of the two is new. The local name comes first.
pub(super) fn of_local_names(Effect { parts, before, zones, edits, .. }: &Effect<'_>) -> Vec<Diagnostic> {
    let owners = |change: &EntryChange| match change {
        EntryChange::Local(edit) => Vec::from_iter(edit.added_owners().map(Name::without_view)),
        EntryChange::Undo { rows, .. } => {
            Vec::from_iter(rows.removed(zones.state().tables()).all::<LocalRecord>().map(|it| it.name.without_view()))
        }
        _ => Vec::new(),
    };
    let names = BTreeSet::from_iter(parts.iter().filter_map(Part::entry_change).flat_map(owners));
    let mut blocked = blocked_among(zones, &names);
    // An undo or a deployment has records in place of rules.
    if parts.iter().any(|part| has_rules(part) && part.blocking_change().is_none()) {
        let all = zones.state().tables().all::<LocalRecord>().map(|it| it.name.without_view()).collect();
        let now = blocked_among(zones, &all);
        blocked.extend(&now - &blocked_among(before, &now));
    }
    if parts.iter().all(|part| part.blocking_change().is_none())
        && zones.state().tables().all::<LocalRecord>().next().is_some()
    {
        blocked.extend(edits.iter().flat_map(added_rules).take(MAX_LOOKUPS));
    }
    // Routes only limit wildcards, and most of these names have records of their own.
    let settings = LocalSettings::default();
    let answered = blocked.iter().filter_map(|name| answered_owner(zones, &settings, name));
    let texts = BTreeSet::from_iter(answered).into_iter().take(MAX_WARNINGS).map(|name| precedence_of(&name));
    WarningCode::Overridden.about(&policy_zone(), texts).into_iter().map(Diagnostic::restricted).collect()
}

/// The names that new records of the zones `rpz` and `imported` block. They can be below a local wildcard, where
/// `blocked_among` does not look.
fn added_rules(edit: &ZoneEffect<'_>) -> Vec<Name> {
    let origin = edit.zone.origin();
    let added = if is_screened(origin) { edit.added() } else { Vec::new() };
    let blocks = |it: &Record| !is_old_form(&edit.zone, &it.owner) && it.rdata.as_wire() != PASSTHRU;
    let name = |it: Record| it.owner.to_string().strip_suffix(&origin.to_string())?.parse().ok();
    added.into_iter().filter(blocks).filter_map(name).collect()
}

pub(super) fn precedence_of(name: &Name) -> String {
    format!("the local name {name} takes precedence over the rule that blocks it")
}

/// The names that a rule blocks for all clients, a group or a device.
fn blocked_among(zones: &ClusterSnapshot, names: &BTreeSet<Name>) -> BTreeSet<Name> {
    // Most changes have no local names.
    let all = if names.is_empty() { return BTreeSet::new() } else { Vec::from_iter(edited_zones(zones)) };
    let pairs = names.iter().flat_map(|name| all.iter().map(move |zone| (name, zone))).take(MAX_LOOKUPS);
    let blocked =
        pairs.filter(|(name, zone)| PolicyEffect::of(zone, zones, name).is_some_and(|it| it != PolicyEffect::Allowed));
    let index = &zones.state().clients().device_rules;
    let candidates = index.candidates();
    let pairs = names.iter().flat_map(|name| {
        let subject = Subject::Domain(name.clone());
        candidates(&subject).into_iter().map(move |mark| (name, index.of_mark(mark, &subject)))
    });
    let of_devices = pairs.take(MAX_LOOKUPS).filter_map(|(name, rules)| opposing(rules, true, None).map(|_| name));
    blocked.map(|(name, _)| name).chain(of_devices).cloned().collect()
}

fn has_rules(part: &Part) -> bool {
    matches!(ZoneKind::of_name(&part.zone()), ZoneKind::Rules | ZoneKind::Group)
}

/// The rules, groups, devices and lists that have no effect after a change of any kind, unless they had none before it.
pub(super) fn newly_ineffective(Effect { parts, before, zones, .. }: &Effect<'_>) -> Vec<Diagnostic> {
    if Arc::ptr_eq(before.state().blocking(), zones.state().blocking()) && !parts.iter().any(has_rules) {
        return Vec::new();
    }
    let ineffective = |zones: &ClusterSnapshot| {
        BTreeSet::from_iter(zones.state().ignored().iter().map(broken_warning).chain(without_group(zones)))
    };
    let texts = (&ineffective(zones) - &ineffective(before)).into_iter().take(MAX_WARNINGS);
    WarningCode::NoEffect.about(&policy_zone(), texts).into_iter().map(Diagnostic::restricted).collect()
}

/// The zones whose rules have no effect, because their group does not exist.
pub(super) fn without_group(zones: &ClusterSnapshot) -> impl Iterator<Item = String> {
    let orphan = |zone: &Arc<Zone>| {
        let group = group_of(zone.origin()).filter(|it| zones.state().blocking().group(it).is_none())?;
        (is_generated(zone) && rule_count(zone) > 0).then(|| {
            format!(
                "the rules of the group {group} have no effect, because it does not exist; `grapevine group add {group}` uses \
                 them again, and `grapevine zone remove {}` removes them",
                zone.origin()
            )
        })
    };
    zones.of_kinds(|it| it == ZoneKind::Group).filter_map(orphan)
}

/// The pauses that still apply to these groups. `None` stands for all clients.
fn pauses(zones: &ClusterSnapshot, groups: &BTreeSet<Option<String>>) -> Vec<String> {
    let applies = |group: Option<&str>| match group {
        None => !groups.is_empty(),
        Some(group) => groups.contains(&None) || groups.contains(&Some(group.to_owned())),
    };
    let active = zones.state().blocking().active_pauses(unix_time().as_secs()).filter(|(group, _)| applies(*group));
    active.take(MAX_WARNINGS).map(|pause| pauses_message([pause].into_iter()).trim_end().to_owned()).collect()
}

/// The warning about a value of `resolver.policies` that ends the blocking.
pub(super) fn ended_blocking(effect: &Effect<'_>) -> Vec<Diagnostic> {
    let (zones, origin) = (&effect.zones, policy_zone());
    let applies = |value: &Option<String>| {
        value.is_none() || strings(value.as_deref()).any(|it| it.parse::<Name>().is_ok_and(|it| it == origin))
    };
    let is_dropped =
        effect.changed_setting("resolver.policies").is_some_and(|[old, new]| applies(&old) && !applies(&new));
    let blocks =
        || zones.get(&origin).is_some_and(|it| rule_count(it) > 0) || !zones.state().blocking().lists.is_empty();
    let text = || format!("the rules and blocklists stop applying if resolver.policies lacks {origin}");
    WarningCode::Loss.all((is_dropped && blocks()).then(text))
}

/// A warning for each deployed file that repeats rows as records. Its author could expect that their removal has an effect.
pub(super) fn of_repeated_rows(Effect { parts, zones, .. }: &Effect<'_>) -> Vec<Diagnostic> {
    let warning = |part: &Part| {
        let Part::Declare(Declare { content, .. }) = part else { return None };
        let owner = dropped_old_form(content, zones.get(content.origin())?)?;
        let text = format!(
            "records such as {owner} have no effect any more, and neither has their removal; delete them from the file, and use \
             `grapevine group`, `device`, `blocklist`, `pause` or `local`"
        );
        Some(WarningCode::IgnoredInput.about(content.origin(), [text]))
    };
    parts.iter().filter_map(warning).flatten().collect()
}
