//! Adds, changes and removes lists.

use std::collections::BTreeSet;
use std::time::{Duration, UNIX_EPOCH};

use super::blocking::{Blocklist, ListPurpose};
use super::blocking_draft::{BlockingDraft, ChangeTexts, DraftResult};
use super::change::{unfitting, wrong};
use super::records::{PolicyRecord, policy_zone, txt};
use crate::vocabulary::{HIDDEN, Hours, group_origin, list_origin, shown_url, without_secrets};
use crate::zone::{Name, RecordType};

/// What people read if there are no lists.
const NO_LISTS: &str = "no lists; add one with `grapevine blocklist add NAME URL`\n";

impl BlockingDraft {
    pub(super) fn set_list(
        &mut self,
        name: &str,
        source: &str,
        purpose: ListPurpose,
        groups: &[String],
        hours: Option<Hours>,
    ) -> DraftResult {
        let name = &name.to_ascii_lowercase()[..];
        let owners = ListOwners::of(name)?;
        let source = checked_source(source).or_else(wrong)?;
        let mut groups: Vec<String> = groups.iter().map(|group| self.known_group(group)).collect::<Result<_, _>>()?;
        let mut seen = BTreeSet::new();
        groups.retain(|group| seen.insert(group.clone()));
        let known = self.lists.remove(name);
        let records = self.records();
        records.set(&owners.source, RecordType::TXT, txt(&[&source]));
        match purpose {
            // Any text counts.
            ListPurpose::Allow if known.as_ref().is_some_and(|known| known.purpose == purpose) => {}
            ListPurpose::Allow => records.set(&owners.allows, RecordType::TXT, txt(&["yes"])),
            ListPurpose::Block => drop(records.clear_texts(&owners.allows)),
        }
        self.set_words(&owners.scope, &groups);
        *self.records().texts(&owners.hours) = hours.iter().map(|hours| txt(&[hours.to_label()])).collect();
        if known.as_ref().is_some_and(|known| (&known.source, known.purpose) != (&source, purpose)) {
            // Most of the list can be replaced.
            self.request_refresh(&owners);
        }
        let said = told(name, known.as_ref(), &source, purpose, &groups, hours);
        if let Some(zone) = list_origin(name) {
            self.new_zones.insert(zone.clone());
            let list = Blocklist { name: name.to_owned(), zone, source, wanted: String::new(), purpose, groups, hours };
            self.lists.insert(name.to_owned(), list);
        }
        Ok(ChangeTexts { note: format!("blocklist {name}"), said })
    }

    pub(super) fn refresh_lists(&mut self, names: &[String]) -> DraftResult {
        let names: Vec<String> = match names {
            [] => self.lists.keys().cloned().collect(),
            names => names.iter().map(|name| name.to_ascii_lowercase()).collect(),
        };
        if names.is_empty() {
            return Ok(ChangeTexts { said: NO_LISTS.to_owned(), ..ChangeTexts::default() });
        }
        for name in &names {
            if !self.lists.contains_key(name) {
                return unfitting(no_list(name));
            }
            self.request_refresh(&ListOwners::of(name)?);
        }
        let are = if names.len() == 1 { "is" } else { "are" };
        let said = format!("{} {are} read now; `grapevine blocklist list` shows the result\n", names.join(", "));
        Ok(ChangeTexts { note: "blocklists refreshed".to_owned(), said })
    }

    pub(super) fn remove_list(&mut self, name: &str) -> DraftResult {
        let name = &name.to_ascii_lowercase()[..];
        let ListOwners { source, scope, allows, refresh, hours } = ListOwners::of(name)?;
        let removed = [source, scope, allows, refresh, hours].map(|owner| self.records().clear_texts(&owner));
        // Its zone can be left if a node stopped between the two edits.
        let has_zone = list_origin(name).is_some_and(|zone| self.zones.get(&zone).is_some());
        if !removed.contains(&true) && !has_zone {
            return unfitting(no_list(name));
        }
        self.lists.remove(name);
        Ok(ChangeTexts { note: format!("blocklist {name} removed"), said: format!("list {name} removed\n") })
    }

    /// Makes a node read the list now.
    fn request_refresh(&mut self, owners: &ListOwners) {
        let now = humantime::format_rfc3339_millis(UNIX_EPOCH + Duration::from_millis(self.now_ms)).to_string();
        self.records().set(&owners.refresh, RecordType::TXT, txt(&[now]));
    }
}

/// The owners of the records about a list.
struct ListOwners {
    source: Name,
    scope: Name,
    allows: Name,
    refresh: Name,
    hours: Name,
}

impl ListOwners {
    fn of(name: &str) -> Result<ListOwners, super::ChangeRefused> {
        let owner = |record: PolicyRecord<'_>| {
            record
                .owner(&policy_zone())
                .map_or_else(|| wrong(format!("{name:?}: use letters, digits and hyphens only")), Ok)
        };
        Ok(ListOwners {
            source: owner(PolicyRecord::Source(name))?,
            scope: owner(PolicyRecord::Scope(name))?,
            allows: owner(PolicyRecord::Allows(name))?,
            refresh: owner(PolicyRecord::Wanted(name))?,
            hours: owner(PolicyRecord::Hours(name))?,
        })
    }
}

fn no_list(name: &str) -> String {
    format!("there is no list {name}; `grapevine blocklist list` shows all")
}

/// The node and the absolute path in a source of the form `file://NODE/PATH`.
pub fn file_of(source: &str) -> Option<(&str, &str)> {
    let place = source.strip_prefix("file://")?;
    Some(place.split_at(place.find('/')?))
}

/// The URL of a list, or the place of its file on a node. An error says what is wrong with it.
pub fn checked_source(text: &str) -> Result<String, String> {
    if text.starts_with("file://") {
        let is_whole = file_of(text).is_some_and(|(node, path)| !node.is_empty() && path != "/");
        return is_whole.then(|| text.to_owned()).ok_or_else(|| format!("{text}: write file://NODE/PATH"));
    }
    if !text.starts_with("http://") && !text.starts_with("https://") {
        let shown = without_secrets(text);
        return Err(match text.split_once("://") {
            Some((scheme, _)) => {
                format!("{shown}: lists come over http or https, or from a file, and not over {scheme}")
            }
            None => format!("{shown:?} is no URL of a list, such as https://lists.example.net/ads.txt"),
        });
    }
    if text.contains(HIDDEN) {
        return Err(format!("{text}: {HIDDEN} stands for a secret that is not shown; give the whole URL"));
    }
    let (url, sealed) = text.split_once(crate::vocabulary::SEAL_MARK).unwrap_or((text, ""));
    if url.split([',', ' ']).filter(|part| part.contains("://")).count() > 1 {
        return Err("these are several URLs: add each of them as a list with a name of its own".to_owned());
    }
    let (_, rest) = url.split_once("://").unwrap_or_default();
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let host = authority.rsplit('@').next().unwrap_or_default();
    if host.is_empty() || host.starts_with(':') || url.contains(|c: char| c.is_control()) {
        return Err(format!(
            "{:?} is no URL of a list, such as https://lists.example.net/ads.txt",
            without_secrets(text)
        ));
    }
    // Browsers show the spaces of some URLs.
    Ok(if sealed.is_empty() { url.trim().replace(' ', "%20") } else { text.to_owned() })
}

/// What has happened to a list. `known` is how it was before.
fn told(
    name: &str,
    known: Option<&Blocklist>,
    source: &str,
    purpose: ListPurpose,
    groups: &[String],
    hours: Option<Hours>,
) -> String {
    let whom = |groups: &[String]| if groups.is_empty() { "all clients".to_owned() } else { groups.join(", ") };
    let what = if purpose == ListPurpose::Allow { "allowed" } else { "blocked" };
    let place = format!("`grapevine blocklist list` shows when its names are {what}");
    let Some(known) = known else {
        let whom = if groups.is_empty() { String::new() } else { format!(" for {}", whom(groups)) };
        let when = hours.map_or(String::new(), |hours| format!(" {hours}"));
        return format!("list {name} added{whom}{when}; {place}\n");
    };
    let mut changes = Vec::new();
    if known.source != source {
        changes.push(match (shown_url(source), known.shown_source()) {
            (new, old) if new == old => format!("{new} has another password or token now"),
            (new, old) => format!("it comes from {new} now, and no longer from {old}"),
        });
    }
    if known.purpose != purpose {
        changes.push(format!("its names are {what} now"));
    }
    if known.groups != groups {
        changes.push(format!("it was for {}, and is for {} now", whom(&known.groups), whom(groups)));
    }
    if known.hours != hours {
        let when = |hours: Option<Hours>| hours.map_or("always".to_owned(), |hours| hours.to_string());
        changes.push(format!("it counted {}, and counts {} now", when(known.hours), when(hours)));
    }
    if changes.is_empty() {
        return format!("list {name} was there already, and nothing has changed\n");
    }
    let changes = changes.join("; ");
    format!("list {name} was there already, and has changed: {changes}; for a second list, choose another name\n")
}

/// The zones that belong to a list or a group. They go with it.
pub fn zone_of_removed(change: &super::BlockingChange) -> Option<Name> {
    match change {
        super::BlockingChange::RemoveList(name) => list_origin(&name.to_ascii_lowercase()),
        super::BlockingChange::RemoveGroup(name) => group_origin(&name.to_ascii_lowercase()),
        _ => None,
    }
}
