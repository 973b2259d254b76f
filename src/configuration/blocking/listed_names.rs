//! Lists the names that a policy zone blocks and allows.

use grapevine_dns::zone::{NO_NAME, Name, NameEntry, RecordType, WILDCARD, Zone};
use serde::{Deserialize, Serialize};

use super::expressions::read_all;
use super::generated_zone::PASSTHRU;
use super::name_pattern::PatternAction;
use super::zone_rules::TIMED;
use crate::policy::{Hours, Schedule, special_label};

const BLOCKED: &str = "nothing: it is blocked";
const REAL_ANSWER: &str = "the real answer";

/// A name in a policy zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ListedName {
    /// The name, a name with wildcards, or a regular expression between slashes.
    pub name: String,
    /// A description of the action.
    pub action: String,
    /// The action as data.
    #[serde(default)]
    pub effect: RuleEffect,
    /// Its schedule. `null` if always.
    pub schedule: Option<Schedule>,
}

/// The effect of a rule on the answers for its names.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum RuleEffect {
    /// They are blocked.
    #[default]
    Blocked,
    /// They are resolved, even if a list has them.
    Allowed,
    /// They get another response, such as an address.
    Replaced,
}

impl RuleEffect {
    pub(super) fn of(is_allowed: bool) -> RuleEffect {
        if is_allowed { RuleEffect::Allowed } else { RuleEffect::Blocked }
    }

    pub(super) fn of_pattern(action: PatternAction) -> RuleEffect {
        RuleEffect::of(matches!(action, PatternAction::Allow | PatternAction::AllowAlways))
    }

    /// The effect of a rule with this CNAME target in wire form, or with other records.
    pub(super) fn of_target(target: Option<&[u8]>) -> RuleEffect {
        match target {
            Some(NO_NAME) => RuleEffect::Blocked,
            Some(PASSTHRU) => RuleEffect::Allowed,
            _ => RuleEffect::Replaced,
        }
    }
}

/// The number of names and regular expressions for which a list's zone has rules. A name and its wildcard count once.
pub fn rule_count(zone: &Zone) -> usize {
    let has_records = |owner: &[u8]| zone.get(owner).is_some_and(|entry| entry.rrsets().len() > 0);
    let is_counted = |entry: &NameEntry<'_>| {
        let owner = entry.owner();
        let is_name = owner != zone.origin().as_wire() && special_label(owner, zone.origin()).is_none();
        let is_counted_elsewhere = || match owner.strip_prefix(WILDCARD) {
            Some(name) => has_records(name) || zone.is_packed(name),
            None => zone.is_packed(&[WILDCARD, owner].concat()),
        };
        is_name && entry.rrsets().len() > 0 && !is_counted_elsewhere()
    };
    let packed = zone.set_shards().flat_map(Zone::packed_names).count();
    packed + zone.plain_entries().filter(is_counted).count() + read_all(zone, zone.origin()).0.len()
}

/// All names in a policy zone in alphabetical order, and then all regular expressions. Packed names are described one at a time.
pub fn listed_names(zone: &Zone) -> impl Iterator<Item = ListedName> {
    // A wildcard is the second record of its domain's rule, except that of the rule for all names, which has one itself.
    let is_first = |entry: &NameEntry<'_>| !entry.owner().starts_with(WILDCARD) || entry.has_children();
    let names = zone.plain_entries().filter(is_first).filter_map(|entry| {
        let (name, hours) = name_and_hours(&entry.name(), zone.origin())?;
        Some(ListedName {
            action: describe(entry)?,
            name,
            effect: RuleEffect::of_target(entry.get(RecordType::CNAME).and_then(|it| it.rdatas().next())),
            schedule: hours.map(Hours::to_schedule),
        })
    });
    let mut names: Vec<ListedName> = names.collect();
    names.sort_by(|a, b| (&a.name, &a.schedule).cmp(&(&b.name, &b.schedule)));
    let packed = zone.sorted_packed_owners().filter(|owner| !owner.starts_with(WILDCARD)).filter_map(|owner| {
        let (name, _) = name_and_hours(&Name::from_wire(&owner).ok()?, zone.origin())?;
        Some(ListedName { name, action: BLOCKED.to_owned(), effect: RuleEffect::Blocked, schedule: None })
    });
    let (mut names, mut packed) = (names.into_iter().peekable(), packed.peekable());
    let merged = std::iter::from_fn(move || {
        names.next_if(|plain| packed.peek().is_none_or(|next| plain.name < next.name)).or_else(|| packed.next())
    });
    merged.chain(read_all(zone, zone.origin()).0.into_iter().map(|rule| {
        let effect = RuleEffect::of_pattern(rule.action);
        let action = if effect == RuleEffect::Allowed { REAL_ANSWER } else { BLOCKED }.to_owned();
        ListedName { name: rule.to_string(), action, effect, schedule: None }
    }))
}

/// The name that an owner in a policy zone has a rule for, and its schedule. Other owners are about lists and clients.
pub(super) fn name_and_hours(owner: &Name, origin: &Name) -> Option<(String, Option<Hours>)> {
    let name = owner.to_string().strip_suffix(&format!(".{origin}"))?.to_owned();
    if special_label(owner.as_wire(), origin).is_none() {
        return Some((name, None));
    }
    let (name, label) = name.strip_suffix(TIMED)?.strip_suffix('.')?.rsplit_once('.')?;
    Some((name.to_owned(), Some(Hours::of_label(label)?)))
}

fn describe(entry: NameEntry<'_>) -> Option<String> {
    let target = entry.get(RecordType::CNAME).and_then(|cname| Name::from_wire(cname.rdatas().next()?).ok());
    Some(match target.map(|target| target.to_string()).as_deref() {
        Some(".") => BLOCKED.to_owned(),
        Some("*.") => "no data".to_owned(),
        Some("rpz-passthru.") => REAL_ANSWER.to_owned(),
        Some("rpz-drop.") => "no response".to_owned(),
        Some("rpz-tcp-only.") => "an answer over TCP only".to_owned(),
        Some(alias) => format!("{alias} instead"),
        None => {
            let types: Vec<String> = entry.rrsets().map(|rrset| rrset.rtype.to_string()).collect();
            if types.is_empty() {
                return None;
            }
            format!("own records: {}", types.join(" "))
        }
    })
}

#[cfg(test)]
mod tests {
    use grapevine_dns::master::ZoneFile;

    use super::*;

    #[test]
    fn the_list_has_names_and_no_settings() {
        let text = "$TTL 60\n@ SOA a. b. 1 2 3 4 5\n NS a.\nads.example CNAME .\n*.ads.example CNAME .\n\
            good.example CNAME rpz-passthru.\nnas.example A 192.0.2.1\nads.rpz-list TXT x\nkids.rpz-group TXT 192.0.2.1\n\
            00.rpz-pattern TXT block ^ads[0-9]+\n";
        let mut include = |_: &str| Err(String::new());
        let origin = "rpz.".parse().expect("a name");
        let file = ZoneFile::parse("rpz", text.as_bytes(), &origin, &mut include).expect("a zone");
        let names: Vec<(String, String)> = listed_names(file.zone()).map(|it| (it.name, it.action)).collect();
        let expected = [
            ("ads.example", "nothing: it is blocked"),
            ("good.example", "the real answer"),
            ("nas.example", "own records: A"),
            ("/^ads[0-9]+/", "nothing: it is blocked"),
        ];
        assert_eq!(names, expected.map(|(name, action)| (name.to_owned(), action.to_owned())));
    }
}
