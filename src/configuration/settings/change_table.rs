//! The recent changes of settings, for `settings log` and for undo. No value depends on them.

use std::collections::{HashMap, HashSet};

use grapevine_dns::codec;
use serde::{Deserialize, Serialize};

use super::table::{EMPTY_LIST, elements, list};
use super::value::ClusterSetting;
use crate::tables::{Field, Kind, Role, longest_sorted};

/// For longer lists, a change stores only the difference.
const MAX_WHOLE: usize = 1 << 10;

/// One change of a setting.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SettingChange {
    /// The change. If there is a difference, its lists are empty.
    pub change: ClusterSetting,
    /// The elements that were removed or moved, each with its earlier index.
    pub removed: Vec<(usize, String)>,
    /// The elements that were added or moved, each with its new index.
    pub added: Vec<(usize, String)>,
}

impl SettingChange {
    /// The change with its whole values.
    pub(crate) fn whole(change: ClusterSetting) -> SettingChange {
        SettingChange { change, removed: Vec::new(), added: Vec::new() }
    }

    /// The change in the form that is stored.
    pub fn new(change: &ClusterSetting) -> SettingChange {
        let is_long = [&change.before, &change.value].into_iter().flatten().any(|value| value.len() > MAX_WHOLE);
        is_long
            .then(|| SettingChange::difference(change))
            .flatten()
            .unwrap_or_else(|| SettingChange::whole(change.clone()))
    }

    fn difference(change: &ClusterSetting) -> Option<SettingChange> {
        let (before, after) = (elements(change.before.as_deref())?, elements(change.value.as_deref())?);
        let indices: HashMap<&String, i64> = before.iter().zip(0..).collect();
        let earlier: Vec<Option<i64>> = after.iter().map(|element| indices.get(element).copied()).collect();
        let kept: HashSet<&String> = longest_sorted(&earlier).into_iter().map(|index| &after[index]).collect();
        let [removed, added] = [&before, &after]
            .map(|all| all.iter().cloned().enumerate().filter(|(_, element)| !kept.contains(element)).collect());
        let [before, value] =
            [&change.before, &change.value].map(|value| value.as_ref().map(|_| EMPTY_LIST.to_owned()));
        Some(SettingChange { change: ClusterSetting { before, value, ..change.clone() }, removed, added })
    }

    /// Whether only the difference is stored.
    pub fn is_difference(&self) -> bool {
        !self.removed.is_empty() || !self.added.is_empty()
    }

    /// The change as a difference, if its values are lists.
    fn as_difference(&self) -> Option<SettingChange> {
        if self.is_difference() { Some(self.clone()) } else { SettingChange::difference(&self.change) }
    }

    /// The elements that it added to a list.
    pub fn added_elements(&self) -> Vec<String> {
        let Some(SettingChange { removed, added, .. }) = self.as_difference() else { return Vec::new() };
        let moved: HashSet<String> = removed.into_iter().map(|(_, element)| element).collect();
        added.into_iter().map(|(_, element)| element).filter(|element| !moved.contains(element)).collect()
    }

    /// The change with its whole values, given the value that it led to.
    pub fn expanded(&self, after: Option<&String>) -> ClusterSetting {
        if !self.is_difference() {
            return self.change.clone();
        }
        let value = self.change.value.as_ref().map(|empty| after.unwrap_or(empty).clone());
        let reverted = self.reverted(&elements(value.as_deref()).unwrap_or_default());
        ClusterSetting { before: self.change.before.as_ref().map(|_| list(&reverted)), value, ..self.change.clone() }
    }

    /// The value that undoes the change, given the current one. `None` if a later change conflicts.
    ///
    /// Later changes of other elements stay. But a change that set or unset a list replaced the nodes' own value, so it is undone
    /// only as a whole.
    pub fn undone(&self, present: Option<&String>) -> Option<Option<String>> {
        let ClusterSetting { before, value, .. } = &self.change;
        if !self.is_difference() && [before, value].iter().any(|known| known.as_ref() == present) {
            return Some(before.clone());
        }
        let (difference, now) = (self.as_difference()?, elements(present.map(String::as_str))?);
        let [removed, added] = [&difference.removed, &difference.added]
            .map(|steps| steps.iter().map(|(_, element)| element).collect::<HashSet<_>>());
        let touched: HashSet<&String> = now.iter().filter(|it| removed.contains(it) || added.contains(it)).collect();
        let is_whole = before.is_none() || value.is_none();
        let is_as = |side: &HashSet<&String>, value: &Option<String>| {
            touched == *side && value.is_some() == present.is_some() && (!is_whole || touched.len() == now.len())
        };
        if is_as(&added, value) {
            Some(before.as_ref().map(|_| list(&difference.reverted(&now))))
        } else {
            is_as(&removed, before).then(|| present.cloned())
        }
    }

    /// This change of an unset list, as if it had started from the list's default.
    pub fn starting_from(&self, default: String) -> Option<SettingChange> {
        let added = Vec::from_iter(self.as_difference()?.added.into_iter().map(|(_, element)| element));
        let change = ClusterSetting { before: Some(default), value: Some(list(&added)), ..self.change.clone() };
        (self.change.before.is_none() && self.change.value.is_some()).then(|| SettingChange::whole(change))
    }

    fn reverted(&self, after: &[String]) -> Vec<String> {
        let touched: HashSet<&String> = self.added.iter().chain(&self.removed).map(|(_, element)| element).collect();
        let (mut kept, mut before) = (after.iter().filter(|element| !touched.contains(element)).cloned(), Vec::new());
        for (index, element) in &self.removed {
            before.extend(kept.by_ref().take(index.saturating_sub(before.len())));
            before.push(element.clone());
        }
        before.extend(kept);
        before
    }
}

impl Kind for SettingChange {
    const TABLE: &str = "setting-change";
    const NOUN: &str = "change of a setting";
    const ROLE: Role = Role::Managed;
    const IS_LOG: bool = true;
    const FIELDS: &[Field] = &[
        Field::latest("change").with_sealed_urls(),
        Field::list("removed").with_sealed_urls(),
        Field::list("added").with_sealed_urls(),
    ];

    /// Keys sort by time.
    fn key(&self) -> String {
        let ClusterSetting { changed_ms, node, key, value, before, who, .. } = self.change.without_secrets();
        let digest = blake3::hash(&codec::encode(&(value, before, who))).to_hex();
        format!("{changed_ms:020} {node} {key} {}", &digest[..8])
    }
}
