//! Content filters: safe search and blocked services. Each is a subscription to a file of AdGuard's Hostlists Registry,
//! so it has the groups, schedules, history and downloads of any other list. Its source identifies it.

use std::collections::{HashMap, HashSet};

use super::change::BlockingChange;
use super::config::{Blocking, Blocklist, ListPurpose};
use crate::policy::Hours;

/// The directory with the registry's files.
pub const FILTER_SOURCE: &str = "https://adguardteam.github.io/HostlistsRegistry/assets";
/// The file with the rules of all services. The fragment of a list's URL selects one.
pub const SERVICES_FILE: &str = "services.json";
/// The filters that rewrite names instead of blocking them: name, title and file.
pub const REWRITING_FILTERS: [(&str, &str, &str); 2] = [
    ("safe-search", "Safe search", "engines_safe_search.txt"),
    ("youtube-restricted", "YouTube Restricted Mode", "youtube_safe_search.txt"),
];
/// The longest name of a list, and the most that its filter's name takes of it.
const MAX_NAME: usize = 63;
const MAX_STEM: usize = 40;
/// Precedes the group in the name of a list.
const FOR_GROUP: &str = "-for-";

/// The state that a filter shall have for one group, or for all clients.
#[derive(Clone, Copy, Debug)]
pub struct WantedFilter<'f> {
    /// Its name, such as `safe-search` or `tiktok`.
    pub name: &'f str,
    /// The group in lower case.
    pub group: Option<&'f str>,
    /// One element for each period. `None` means always, and the filter is off without any.
    pub periods: &'f [Option<Hours>],
}

/// The effect of a change set's other changes on the lists.
#[derive(Debug, Default)]
pub struct ListDraft {
    /// The names of new lists.
    taken: HashSet<String>,
    /// The remaining groups of lists that a filter has left.
    groups: HashMap<String, Vec<String>>,
}

impl ListDraft {
    /// The change set has lists with these names.
    pub fn with_names(names: impl IntoIterator<Item = String>) -> ListDraft {
        ListDraft { taken: names.into_iter().collect(), groups: HashMap::new() }
    }
}

/// The service that the source of a list selects.
pub fn service_of(source: &str) -> Option<&str> {
    source.rsplit_once('#').filter(|(url, _)| file_name(url) == SERVICES_FILE).map(|(_, service)| service)
}

/// The filter that a list is. An allowlist with the same source is none.
pub fn filter_of(list: &Blocklist) -> Option<&str> {
    let rewriting = REWRITING_FILTERS.iter().find(|(.., file)| file_name(&list.source) == *file);
    rewriting.map(|(name, ..)| *name).or(service_of(&list.source)).filter(|_| list.purpose == ListPurpose::Block)
}

/// The URL in `directory` from which a filter is downloaded, wherever it was at first. `None` for a list that a user has named.
pub fn filter_url(list: &str, source: &str, directory: &str) -> Option<String> {
    let rewriting = REWRITING_FILTERS.iter().find(|(.., file)| file_name(source) == *file);
    let name = rewriting.map(|(name, ..)| *name).or(service_of(source))?;
    let filter = WantedFilter { name, group: None, periods: &[] };
    let suffix = list.strip_prefix(&filter.names().next()?)?.split(FOR_GROUP).next()?;
    let is_generated = suffix.is_empty() || suffix.strip_prefix('-').is_some_and(|number| number.parse::<u8>().is_ok());
    (source.starts_with("http") && is_generated).then(|| filter.source(directory))
}

/// Whether a list is the filter of a service.
pub(super) fn is_service(list: &Blocklist) -> bool {
    list.purpose == ListPurpose::Block && service_of(&list.source).is_some()
}

/// The position of a list among those of a client. A blocked service comes before the rewrites of any list, and safe search
/// after all blocks, as in AdGuard Home. Otherwise a rewrite would lead around a block.
pub(super) fn rank(list: &Blocklist) -> u8 {
    match filter_of(list) {
        _ if is_service(list) => 0,
        None => 1,
        Some(_) => 2,
    }
}

fn file_name(url: &str) -> &str {
    url.rsplit('/').next().unwrap_or_default()
}

impl WantedFilter<'_> {
    /// The changes of lists that lead to this state. A list is reused for another period, so it needs no new download.
    pub fn changes(self, blocking: &Blocking, directory: &str, draft: &mut ListDraft) -> Vec<BlockingChange> {
        let groups = Vec::from_iter(self.group.map(str::to_owned));
        let drafted = |list: &Blocklist| Blocklist {
            groups: draft.groups.get(&list.name).unwrap_or(&list.groups).clone(),
            ..list.clone()
        };
        let applies =
            |list: &Blocklist| groups.first().map_or(list.groups.is_empty(), |group| list.groups.contains(group));
        let lists = blocking.lists.iter().filter(|list| filter_of(list) == Some(self.name)).map(drafted);
        let (mut own, shared): (Vec<_>, Vec<_>) = lists.filter(applies).partition(|it| it.groups == groups);
        let mut changes = Vec::from_iter(shared.into_iter().map(|Blocklist { name, groups: mut others, .. }| {
            others.retain(|it| !groups.contains(it));
            draft.groups.insert(name.clone(), others.clone());
            BlockingChange::SetListGroups { name, groups: others }
        }));
        let mut missing = self.periods.to_vec();
        own.retain(|list| {
            let found = missing.iter().position(|hours| *hours == list.hours && !list.is_off);
            found.map(|at| missing.remove(at)).is_none()
        });
        let reused = Vec::from_iter(own.drain(..own.len().min(missing.len())).map(|list| list.name));
        let free = self.names().filter(|name| blocking.list(name).is_none() && draft.taken.insert(name.clone()));
        for (hours, name) in missing.into_iter().zip(reused.into_iter().chain(free)) {
            let (source, purpose, groups) = (self.source(directory), ListPurpose::Block, groups.clone());
            changes.push(BlockingChange::SetList { name, source, purpose, groups, hours });
        }
        changes.extend(own.into_iter().map(|list| BlockingChange::RemoveList(list.name)));
        changes
    }

    fn source(self, directory: &str) -> String {
        match REWRITING_FILTERS.iter().find(|(name, ..)| *name == self.name) {
            Some((.., file)) => format!("{directory}/{file}"),
            None => format!("{directory}/{SERVICES_FILE}#{}", self.name),
        }
    }

    /// They are the same on all nodes, so concurrent changes merge.
    fn names(self) -> impl Iterator<Item = String> {
        let whom = self.group.map_or_default(|group| format!("{FOR_GROUP}{group}"));
        let stem = String::from_iter(self.name.replace('_', "-").chars().take(MAX_STEM));
        (1..).map(move |number| {
            let name = if number == 1 { format!("{stem}{whom}") } else { format!("{stem}-{number}{whom}") };
            String::from_iter(name.chars().take(MAX_NAME)).trim_end_matches('-').to_owned()
        })
    }
}
