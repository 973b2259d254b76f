//! Adds, changes and removes lists.

use std::collections::BTreeSet;
use std::time::{Duration, UNIX_EPOCH};

use grapevine_dns::zone::Name;

use super::change::{ChangeOutcome, refuse};
use super::change_refused::ChangeRefused;
use super::config::ListPurpose;
use super::draft::{BlockingDraft, ChangeTexts, DraftResult};
use super::refusal::{BlockingRefusal, SourceError};
use crate::encryption::{HIDDEN, LockedUrl, shown_url, without_credentials, without_secrets};
use crate::policy::{Hours, ListRefresh, Subscription, group_origin, is_short_name, list_origin};
use crate::tables::{RowId, Trouble};

impl BlockingDraft {
    pub(super) fn set_list(
        &mut self,
        name: &str,
        source: &str,
        purpose: ListPurpose,
        groups: &[String],
        hours: Option<Hours>,
    ) -> DraftResult {
        let name = list_name(name)?;
        let source = self.tables.open_url(&checked_source(source).map_err(BlockingRefusal::Source)?);
        let groups = self.known_groups(groups)?;
        let (is_allowlist, is_for_all) = (purpose == ListPurpose::Allow, groups.is_empty());
        let list = Subscription { name: name.clone(), source, is_allowlist, is_for_all, groups, hours, is_off: false };
        let known = self.list(&name).cloned();
        // After a conflict, its zone can have the rules of both sources.
        if self.tables.has_trouble::<Subscription>(&name, Trouble::Conflict)
            || known.as_ref().is_some_and(|known| (&known.source, known.is_allowlist) != (&list.source, is_allowlist))
        {
            // Most of the list can be replaced.
            self.request_refresh(&name);
        }
        let outcome = match known {
            Some(known) => ChangeOutcome::Done(told(&known, &list)),
            None => ChangeOutcome::ListAdded(list.clone()),
        };
        self.new_zones.extend(list_origin(&name));
        self.lists.insert(name.clone(), Some(list));
        Ok(ChangeTexts { note: format!("blocklist {name}"), said: vec![outcome] })
    }

    pub(super) fn set_list_groups(&mut self, name: &str, groups: &[String]) -> DraftResult {
        let (name, groups) = (list_name(name)?, self.known_groups(groups)?);
        let Some(known) = self.list(&name) else { return refuse(BlockingRefusal::NoList(name)) };
        let said = format!("list {name} is for {}\n", whom(&groups));
        self.update_list(Subscription { is_for_all: groups.is_empty(), groups, ..known.clone() })?;
        Ok(ChangeTexts::done(format!("blocklist {name}"), said))
    }

    pub(super) fn switch_list(&mut self, name: &str, is_off: bool) -> DraftResult {
        let name = list_name(name)?;
        let Some(known) = self.list(&name) else { return refuse(BlockingRefusal::NoList(name)) };
        self.update_list(Subscription { is_off, ..known.clone() })?;
        let state = if is_off { "disabled" } else { "enabled" };
        Ok(ChangeTexts::done(format!("blocklist {name} {state}"), format!("list {name} is {state}\n")))
    }

    pub(super) fn refresh_lists(&mut self, names: &[String]) -> DraftResult {
        let names: Vec<String> = match names {
            [] => self.all_lists().filter(|list| !list.is_off).map(|list| list.name.clone()).collect(),
            names => names.iter().map(|name| name.to_ascii_lowercase()).collect(),
        };
        for name in &names {
            match self.list(name) {
                None => return refuse(BlockingRefusal::NoList(name.clone())),
                Some(list) if list.is_off => return refuse(BlockingRefusal::ListIsOff(name.clone())),
                Some(_) => self.request_refresh(name),
            }
        }
        let note = if names.is_empty() { "" } else { "blocklists refreshed" };
        Ok(ChangeTexts { note: note.to_owned(), said: vec![ChangeOutcome::Refreshing(names)] })
    }

    pub(super) fn remove_list(&mut self, name: &str) -> DraftResult {
        let name = &list_name(name)?[..];
        let is_stored = |id: RowId| self.tables.has_key(&id) || self.before.rows.recorded.contains(&id);
        let exists = self.lists.get(name).map_or_else(|| is_stored(RowId::of::<Subscription>(name)), Option::is_some);
        // Its zone can be left if a node stopped between the two edits.
        let has_zone = list_origin(name).is_some_and(|zone| self.zones.get(&zone).is_some());
        if !exists && !has_zone {
            return refuse(BlockingRefusal::NoList(name.to_owned()));
        }
        self.lists.insert(name.to_owned(), None);
        self.refreshes.insert(name.to_owned(), None);
        Ok(ChangeTexts::done(format!("blocklist {name} removed"), format!("list {name} removed\n")))
    }

    fn list(&self, name: &str) -> Option<&Subscription> {
        self.lists.get(name).map_or_else(|| self.before.rows.lists.get(name), Option::as_ref)
    }

    pub(super) fn all_lists(&self) -> impl Iterator<Item = &Subscription> {
        let unchanged = self.before.rows.lists.values().filter(|list| !self.lists.contains_key(&list.name));
        unchanged.chain(self.lists.values().flatten())
    }

    /// Changes a list, but not its source. That would overwrite a URL that cannot be decrypted.
    pub(super) fn update_list(&mut self, list: Subscription) -> Result<(), ChangeRefused> {
        if list.source == Subscription::LOCKED_SOURCE {
            return refuse(BlockingRefusal::LockedList(LockedUrl { list: list.name }));
        }
        self.lists.insert(list.name.clone(), Some(list));
        Ok(())
    }

    fn known_groups(&self, groups: &[String]) -> Result<Vec<String>, ChangeRefused> {
        let mut groups: Vec<String> = groups.iter().map(|group| self.known_group(group)).collect::<Result<_, _>>()?;
        let mut seen = BTreeSet::new();
        groups.retain(|group| seen.insert(group.clone()));
        Ok(groups)
    }

    /// Makes a node read the list now.
    fn request_refresh(&mut self, list: &str) {
        let requested = humantime::format_rfc3339_millis(UNIX_EPOCH + Duration::from_millis(self.now_ms)).to_string();
        self.refreshes.insert(list.to_owned(), Some(ListRefresh { list: list.to_owned(), requested }));
    }
}

fn list_name(name: &str) -> Result<String, ChangeRefused> {
    let name = name.to_ascii_lowercase();
    if is_short_name(&name) { Ok(name) } else { refuse(BlockingRefusal::ListName(name)) }
}

fn whom(groups: &[String]) -> String {
    if groups.is_empty() { "all clients".to_owned() } else { groups.join(", ") }
}

/// The node and the absolute path in a source of the form `file://NODE/PATH`.
pub fn file_of(source: &str) -> Option<(&str, &str)> {
    let place = source.strip_prefix("file://")?;
    Some(place.split_at(place.find('/')?))
}

/// The URL of a list, or the location of its file on a node. An error explains why it is invalid.
pub fn checked_source(text: &str) -> Result<String, SourceError> {
    if text.starts_with("file://") {
        let is_whole = file_of(text).is_some_and(|(node, path)| !node.is_empty() && path != "/");
        return is_whole.then(|| text.to_owned()).ok_or_else(|| SourceError::File(text.to_owned()));
    }
    if !text.starts_with("http://") && !text.starts_with("https://") {
        let shown = without_secrets(text);
        return Err(match text.split_once("://") {
            Some((scheme, _)) => SourceError::Scheme { url: shown, scheme: scheme.to_owned() },
            None => SourceError::NoUrl(shown),
        });
    }
    if text.contains(HIDDEN) {
        return Err(SourceError::HiddenSecret(text.to_owned()));
    }
    let (url, sealed) = text.split_once(crate::encryption::SEAL_MARK).unwrap_or((text, ""));
    if url.split([',', ' ']).filter(|part| part.contains("://")).count() > 1 {
        return Err(SourceError::SeveralUrls);
    }
    let (_, rest) = url.split_once("://").unwrap_or_default();
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    let host = authority.rsplit('@').next().unwrap_or_default();
    if host.is_empty() || host.starts_with(':') || url.contains(|c: char| c.is_control()) {
        return Err(SourceError::NoUrl(without_secrets(text)));
    }
    // Browsers show the spaces of some URLs.
    Ok(if sealed.is_empty() { url.trim().replace(' ', "%20") } else { text.to_owned() })
}

/// Describes the change of a list. `known` is its previous state.
fn told(known: &Subscription, list: &Subscription) -> String {
    let (Subscription { name, source, groups, .. }, hours) = (list, list.hours);
    let what = if list.is_allowlist { "allowed" } else { "blocked" };
    let mut changes = Vec::new();
    if known.source != *source {
        changes.push(match (shown_url(source), shown_url(&known.source)) {
            (new, old) if new == old && without_credentials(source) != *source => {
                format!("{new} has another password or token now")
            }
            (new, old) if new == old => format!("{new} has another path or query now"),
            (new, old) => format!("it comes from {new} now, and no longer from {old}"),
        });
    }
    if known.is_allowlist != list.is_allowlist {
        changes.push(format!("its names are {what} now"));
    }
    if BTreeSet::from_iter(&known.groups) != BTreeSet::from_iter(groups) {
        changes.push(format!("it was for {}, and is for {} now", whom(&known.groups), whom(groups)));
    }
    if known.hours != hours {
        let when = |hours: Option<Hours>| hours.map_or("always".to_owned(), |hours| hours.to_string());
        changes.push(format!("it counted {}, and counts {} now", when(known.hours), when(hours)));
    }
    changes.extend(known.is_off.then(|| "it is enabled again".to_owned()));
    if changes.is_empty() {
        return format!("list {name} was there already, and nothing has changed\n");
    }
    let changes = changes.join("; ");
    format!("list {name} was there already, and has changed: {changes}; for a second list, choose another name\n")
}

/// The zones that belong to a list or a group. They are deleted with it.
pub fn zone_of_removed(change: &super::change::BlockingChange) -> Option<Name> {
    match change {
        super::change::BlockingChange::RemoveList(name) => list_origin(&name.to_ascii_lowercase()),
        super::change::BlockingChange::RemoveGroup(name) => group_origin(&name.to_ascii_lowercase()),
        _ => None,
    }
}
