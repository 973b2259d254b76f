//! The warnings about rules and pauses that are accepted, although something else still decides.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::sync::Arc;

use super::messages::broken_warning;
use super::state::BlockingFeature;
use crate::answer::PolicyEffect;
use crate::blocking::{
    BlockingChange, DeviceRule, Hours, ListPurpose, PolicyZone, RuleScope, Subject, device_rules, group_of,
    is_generated, policy_zone, rule_count,
};
use crate::cluster_state::{ClusterSnapshot, EntryChange, ZoneKind};
use crate::features::local::answered_owner;
use crate::host::unix_time;
use crate::local::LocalRecord;
use crate::node::Part;
use crate::text::shell_word;
use crate::transaction::{Diagnostic, Effect, WarningCode, pauses_message};
use crate::zone::{Name, Zone};

/// The most overriding rules that an outcome names.
pub(super) const MAX_WARNINGS: usize = 10;

/// The most lookups of new rules in the zones of groups. Further names are not compared, so that the node does not stall.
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
                    let is_for_all = matches!(place, RuleScope::Everybody | RuleScope::Zone(_));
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
            WarningCode::NoEffect.about(zone, [text])
        });
        if rules.is_empty() && paused.is_empty() {
            return unused.collect();
        }
        let overriding = [of_devices(zones, &rules), of_zones(zones, &rules), unblockable(zones, &rules)].concat();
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

impl NewRule<'_> {
    /// Whether a rule for the same clients takes precedence with this schedule, even if its domain is less specific.
    fn yields_to(&self, hours: Option<Hours>) -> bool {
        self.hours.is_none() && hours.is_some()
    }
}

/// The rules of devices, by their subjects.
struct DeviceRules(BTreeMap<String, Vec<DeviceRule>>);

impl DeviceRules {
    fn of(zones: &ClusterSnapshot) -> DeviceRules {
        let zone = zones.get(&policy_zone()).filter(|_| !zones.state().clients().device_rules.is_empty());
        let mut by_subject = BTreeMap::<String, Vec<DeviceRule>>::new();
        for rule in zone.into_iter().flat_map(|zone| device_rules(zone)) {
            by_subject.entry(rule.subject.to_text()).or_default().push(rule);
        }
        DeviceRules(by_subject)
    }

    /// The rules for a subject and the domains above it, the closest first.
    fn covering(&self, subject: Subject) -> impl Iterator<Item = &DeviceRule> {
        let subjects = successors(Some(subject).filter(|_| !self.0.is_empty()), |it| match it {
            Subject::Domain(name) => name.parent().map(Subject::Domain),
            Subject::Matching(_) => None,
        });
        subjects.filter_map(|it| self.0.get(&it.to_text())).flatten()
    }

    /// Whether the closest rule of any device and schedule blocks the name.
    fn block(&self, name: &Name) -> bool {
        let mut decided = BTreeSet::new();
        self.covering(Subject::Domain(name.clone())).any(|it| decided.insert((&it.client, it.hours)) && !it.is_allowed)
    }
}

/// The rules of devices that override new ones.
fn of_devices(zones: &ClusterSnapshot, rules: &[NewRule<'_>]) -> Vec<String> {
    let existing = DeviceRules::of(zones);
    let overriding = |new: &NewRule<'_>| {
        let is_affected = |rule: &&DeviceRule| match new.place {
            RuleScope::Group(group) => {
                zones.state().blocking().group(&group.to_ascii_lowercase()).is_some_and(|it| it.has(&rule.client))
            }
            RuleScope::Device(client) => {
                let marks = || zones.state().blocking().marks_of(&rule.client);
                new.yields_to(rule.hours) && (rule.client == *client || marks().contains(client))
            }
            place => *place == RuleScope::Everybody,
        };
        let rule =
            existing.covering(new.subject.clone()).filter(|it| it.is_allowed != new.is_allowed).find(is_affected)?;
        let (device, name) = (rule.client.short_text(), rule.subject.to_text());
        Some(format!(
            "the rule of {device} for {name} comes first; `grapevine unblock {} --device {device}` removes it",
            shell_word(&name)
        ))
    };
    rules.iter().filter_map(overriding).take(MAX_WARNINGS).collect()
}

/// The rules of groups and the scheduled rules that override new ones.
fn of_zones(zones: &ClusterSnapshot, rules: &[NewRule<'_>]) -> Vec<String> {
    let all = zones.state().clients().group_zones().chain(zones.state().policy_parts());
    // A schedule stays registered after its last rule is removed.
    let has_names = |it: &&PolicyZone| {
        zones.get(&it.name).is_some_and(|zone| zone.get(&[&it.part[..], it.name.as_wire()].concat()).is_some())
    };
    let all = Vec::from_iter(all.filter(has_names).map(|it| (it, group_of(&it.name))));
    let overriding = |new: &NewRule<'_>, (zone, group): &(&PolicyZone, Option<String>)| {
        let Subject::Domain(name) = new.subject else { return None };
        let stronger = match (new.place, group) {
            (RuleScope::Everybody, Some(_)) => "its own rules",
            _ if !new.yields_to(zone.hours) => return None,
            (RuleScope::Everybody, None) => "scheduled rules",
            (RuleScope::Group(own), Some(group)) if own.eq_ignore_ascii_case(group) => "scheduled rules",
            _ => return None,
        };
        zone.effect_on(zones, name).filter(|effect| (*effect == PolicyEffect::Allowed) != new.is_allowed)?;
        let (verb, command) = if new.is_allowed { ("blocks", "allow") } else { ("allows", "block") };
        let owner = group.as_ref().map_or("a rule".to_owned(), |group| format!("the group {group}"));
        let (name, when) = (new.subject.to_text(), zone.hours.map(|hours| format!(" {hours}")).unwrap_or_default());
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
fn unblockable(zones: &ClusterSnapshot, rules: &[NewRule<'_>]) -> Vec<String> {
    let state = zones.state();
    let local = rules.iter().filter_map(|rule| {
        let Subject::Domain(name) = rule.subject else { return None };
        let name = answered_owner(zones, name)?;
        Some(format!("the local name {name} is still answered; `grapevine local remove {name}` removes it"))
    });
    let is_for_all = rules.iter().any(|rule| !rule.is_allowed && *rule.place == RuleScope::Everybody);
    let exempt = state.blocking().groups.iter().filter(|group| is_for_all && group.is_exempt);
    let exempt = exempt.map(|group| format!("the group {} is exempt from the rules for all clients", group.name));
    local.chain(exempt).take(MAX_WARNINGS).collect()
}

/// The block rules for local names, if one of the two is new. The local name comes first.
pub(super) fn of_local_names(Effect { parts, before, zones, .. }: &Effect<'_>) -> Vec<Diagnostic> {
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
    let texts = blocked.iter().filter_map(|name| answered_owner(zones, name)).take(MAX_WARNINGS).map(precedence_of);
    WarningCode::Overridden.about(&policy_zone(), texts).into_iter().map(Diagnostic::restricted).collect()
}

pub(super) fn precedence_of(name: &Name) -> String {
    format!("the local name {name} takes precedence over the rule that blocks it")
}

/// The names that a rule blocks for all clients, a group or a device.
fn blocked_among(zones: &ClusterSnapshot, names: &BTreeSet<Name>) -> BTreeSet<Name> {
    let all = || zones.state().clients().group_zones().chain([zones.state().policy_zone()]);
    let pairs = names.iter().flat_map(|name| all().map(move |zone| (name, zone))).take(MAX_LOOKUPS);
    let blocked =
        pairs.filter(|(name, zone)| zone.effect_on(zones, name).is_some_and(|it| it != PolicyEffect::Allowed));
    // Most changes have no names, and must not read all rules.
    let rules = LazyCell::new(|| DeviceRules::of(zones));
    blocked.map(|(name, _)| name).chain(names.iter().filter(|name| rules.block(name))).cloned().collect()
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
