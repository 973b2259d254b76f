//! Lists the names that a policy zone blocks and allows.

use serde::{Deserialize, Serialize};

use super::expressions::read_expressions;
use super::hours::Hours;
use super::name_pattern::PatternAction;
use super::policy_zones::special_label;
use super::zone_rules::TIMED;
use crate::zone::{Name, NameEntry, RecordType, WILDCARD, Zone};

const BLOCKED: &str = "nothing: it is blocked";
const REAL_ANSWER: &str = "the real answer";

/// A name in a policy zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ListedName {
    /// The name, a name with wildcards, or a regular expression between slashes.
    pub name: String,
    /// A description of the action.
    pub action: String,
    /// Its schedule, such as `from 20:00 to 07:00 on weekdays`. `null` if always.
    #[serde(default)]
    pub hours: Option<String>,
}

impl ListedName {
    /// Whether clients get the real answer.
    pub fn is_allowed(&self) -> bool {
        self.action == REAL_ANSWER
    }
}

/// All names in a policy zone in their order, and then all regular expressions.
pub fn listed_names(zone: &Zone) -> Vec<ListedName> {
    let below = format!(".{}", zone.origin());
    let names = zone.iter().filter_map(|entry| {
        if entry.owner().starts_with(WILDCARD) {
            return None;
        }
        let name = entry.name().to_string().strip_suffix(&below)?.to_owned();
        if special_label(entry.owner(), zone.origin()).is_none() {
            return Some(ListedName { action: describe(entry)?, name, hours: None });
        }
        // Other records are about lists and clients.
        let (name, label) = name.strip_suffix(TIMED)?.strip_suffix('.')?.rsplit_once('.')?;
        Some(ListedName {
            action: describe(entry)?,
            name: name.to_owned(),
            hours: Some(Hours::of_label(label)?.to_string()),
        })
    });
    let mut names: Vec<ListedName> = names.collect();
    names.sort_by(|a, b| (&a.name, &a.hours).cmp(&(&b.name, &b.hours)));
    names.extend(read_expressions(zone).into_iter().map(|rule| {
        let is_allowed = matches!(rule.action, PatternAction::Allow | PatternAction::AllowAlways);
        let action = if is_allowed { REAL_ANSWER } else { BLOCKED }.to_owned();
        ListedName { name: rule.to_string(), action, hours: None }
    }));
    names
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
    use super::*;
    use crate::master::ZoneFile;

    #[test]
    fn the_list_has_names_and_no_settings() {
        let text = "$TTL 60\n@ SOA a. b. 1 2 3 4 5\n NS a.\nads.example CNAME .\n*.ads.example CNAME .\n\
            good.example CNAME rpz-passthru.\nnas.example A 192.0.2.1\nads.rpz-list TXT x\nkids.rpz-group TXT 192.0.2.1\n\
            00.rpz-pattern TXT block ^ads[0-9]+\n";
        let mut include = |_: &str| Err(String::new());
        let origin = "rpz.".parse().expect("a name");
        let file = ZoneFile::parse("rpz", text.as_bytes(), &origin, &mut include).expect("a zone");
        let names: Vec<(String, String)> =
            listed_names(file.zone()).into_iter().map(|it| (it.name, it.action)).collect();
        let expected = [
            ("ads.example", "nothing: it is blocked"),
            ("good.example", "the real answer"),
            ("nas.example", "own records: A"),
            ("/^ads[0-9]+/", "nothing: it is blocked"),
        ];
        assert_eq!(names, expected.map(|(name, action)| (name.to_owned(), action.to_owned())));
    }
}
