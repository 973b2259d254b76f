//! The rules of a policy zone besides plain names: regular expressions, and rules that affect other lists.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_dns::zone::{Name, Zone, rdata};

use super::compiled::CompiledRules;
use super::device_rule_index::{RulesByClient, RulesOfClient};
use super::expressions::{has_same_expressions, read_all};
use super::name_pattern::NamePattern;
use crate::policy::{GroupMember, Hours, special_owner, texts_at};

/// The label above the names with a schedule: `games.example.2000-0700.rpz-time` is for the nights. A TXT record there
/// lists the schedules.
pub(super) const TIMED: &str = "rpz-time";

/// The rules of one version of a policy zone.
#[derive(Clone, Debug)]
pub(crate) struct ZoneRules {
    pub(crate) zone: Arc<Zone>,
    /// `None` if it has none.
    pub(super) expressions: Option<Arc<CompiledRules>>,
    /// The regular expressions that apply to CNAME targets, if the list has a part for them.
    pub(super) for_targets: Option<Arc<CompiledRules>>,
    /// The number of regular expression records in an unknown format.
    pub(crate) unknown: usize,
    /// Whether the list has rewrites. Such lists come before those that only block. Otherwise a safe search rewrite
    /// would be lost as soon as another list blocks its name.
    pub(super) has_answers: bool,
    /// The lines that disable rules, also those of other lists.
    pub(crate) disabling: Arc<[String]>,
    /// The schedules that it has names for.
    pub(super) hours: BTreeSet<Hours>,
    /// Only the cluster's policy zone has device rules.
    pub(super) of_devices: RulesByClient,
}

impl ZoneRules {
    /// The rules of this version. `before` are those of an earlier one.
    pub(crate) fn of(zone: &Arc<Zone>, before: Option<&ZoneRules>) -> ZoneRules {
        let (expressions, unknown) = match before {
            Some(before) if has_same_expressions(&before.zone, zone) => (before.expressions.clone(), before.unknown),
            _ => {
                let (rules, unknown) = read_all(zone, zone.origin());
                let known = before.and_then(|before| before.expressions.as_deref());
                let compiled = (!rules.is_empty()).then(|| known.unwrap_or(&CompiledRules::default()).after(&rules));
                (compiled.map(Arc::new), unknown)
            }
        };
        let part = targets_origin(zone.origin()).filter(|part| zone.get(part.as_wire()).is_some());
        let for_targets = part.map(|part| {
            let ((mut rules, _), (limited, _)) = (read_all(zone, zone.origin()), read_all(zone, &part));
            rules.retain(|rule| limited.binary_search(rule).is_err());
            Arc::new(expressions.as_deref().unwrap_or(&CompiledRules::default()).after(&rules))
        });
        let has_answers = texts_at(zone, answers_owner(zone.origin())).next().is_some();
        let disabling = texts_at(zone, disabled_owner(zone.origin())).filter_map(rdata::joined_strings).collect();
        ZoneRules {
            zone: Arc::clone(zone),
            expressions,
            for_targets,
            unknown,
            has_answers,
            disabling,
            hours: hours_of(zone),
            of_devices: RulesOfClient::all_in(zone, before.map(|it| &it.of_devices)),
        }
    }

    /// Whether another version's rules have the same effect on clients.
    pub(crate) fn counts_same(&self, other: &ZoneRules) -> bool {
        let same_expressions = match (&self.expressions, &other.expressions) {
            (Some(one), Some(other)) => Arc::ptr_eq(one, other),
            (one, other) => one.is_none() && other.is_none(),
        };
        same_expressions
            && self.for_targets.is_none()
            && other.for_targets.is_none()
            && self.of_devices == other.of_devices
            && (self.has_answers, &self.hours) == (other.has_answers, &other.hours)
    }

    /// The clients that have rules of their own.
    pub(crate) fn rule_clients(&self) -> impl Iterator<Item = &GroupMember> {
        self.of_devices.keys()
    }

    /// The invalid rules, with the reasons.
    pub(crate) fn wrong(&self) -> impl Iterator<Item = (&NamePattern, &String)> {
        self.expressions.iter().flat_map(|expressions| &expressions.wrong)
    }
}

/// The owner of the record that marks a list with rewrites. `None` if the list's name is too long.
pub fn answers_owner(list: &Name) -> Option<Name> {
    special_owner("rpz-answers", list)
}

/// The origin of a list's rules for CNAME targets, where they differ from those for the queried name.
pub fn targets_origin(list: &Name) -> Option<Name> {
    special_owner("rpz-cname", list)
}

/// The owner of a list's lines that disable rules.
pub fn disabled_owner(list: &Name) -> Option<Name> {
    special_owner("rpz-disabled", list)
}

/// The owner of the record that lists a policy zone's schedules.
pub(super) fn hours_owner(origin: &Name) -> Option<Name> {
    special_owner(TIMED, origin)
}

/// The schedules of a policy zone.
fn hours_of(zone: &Zone) -> BTreeSet<Hours> {
    let texts = texts_at(zone, hours_owner(zone.origin()));
    let words = texts.flat_map(rdata::strings).filter_map(|word| std::str::from_utf8(word).ok());
    words.filter_map(Hours::of_label).collect()
}
