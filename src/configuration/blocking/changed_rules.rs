//! Decodes the records of a history entry into the block and allow rules that it changed.

use std::collections::BTreeMap;

use grapevine_dns::zone::{Name, Record, RecordType, ZoneDelta};
use serde::{Deserialize, Serialize};

use super::device_rule::DeviceRule;
use super::expressions;
use super::listed_names::{RuleEffect, name_and_hours};
use crate::policy::{Hours, Schedule, special_label};

/// The change of one rule in a policy zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ChangedRule {
    /// The domain, or a regular expression between slashes.
    pub name: String,
    /// The device, address or network, if the rule is for one.
    pub device: Option<String>,
    /// Its schedule. `null` if always.
    pub schedule: Option<Schedule>,
    /// Its new effect. `null` if it was removed.
    pub effect: Option<RuleEffect>,
}

/// The rules that an edit of a policy zone has changed.
pub fn changed_rules(origin: &Name, delta: &ZoneDelta) -> Vec<ChangedRule> {
    let removed = delta.removed.iter().filter_map(|it| rule_in(origin, it)).map(|(key, _)| (key, None));
    let added = delta.added.iter().filter_map(|it| rule_in(origin, it)).map(|(key, effect)| (key, Some(effect)));
    let mut rules = BTreeMap::new();
    rules.extend(removed.chain(added));
    let change = |((name, device, hours), effect): (RuleKey, _)| ChangedRule {
        name,
        device,
        schedule: hours.map(Hours::to_schedule),
        effect,
    };
    rules.into_iter().map(change).collect()
}

/// The name, the device and the schedule.
type RuleKey = (String, Option<String>, Option<Hours>);

fn rule_in(origin: &Name, record: &Record) -> Option<(RuleKey, RuleEffect)> {
    let rdata = record.rdata.as_wire();
    match special_label(record.owner.as_wire(), origin).map(|(_, label)| label) {
        Some(b"rpz-client-rule") => {
            let DeviceRule { client, subject, is_allowed, hours } = DeviceRule::read(rdata)?;
            Some(((subject.to_text(), Some(client.short_text()), hours), RuleEffect::of(is_allowed)))
        }
        Some(b"rpz-pattern") => {
            let rule = expressions::read(rdata)?;
            Some(((rule.to_string(), None, None), RuleEffect::of_pattern(rule.action)))
        }
        _ => {
            let (name, hours) = name_and_hours(&record.owner, origin)?;
            let effect = RuleEffect::of_target((record.rtype == RecordType::CNAME).then_some(rdata));
            Some(((name.trim_start_matches("*.").to_owned(), None, hours), effect))
        }
    }
}
