//! Cluster-wide settings: their values, their recent changes, and their conflicts.

use std::collections::{BTreeMap, HashSet};

use serde::Deserialize;

use super::change_table::SettingChange;
use super::table::{Setting, SettingHead, list};
use super::value::ClusterSetting;
use crate::tables::{Row, Tables};

/// The maximum number of changes that are checked one by one if a merged list is invalid.
const MAX_SUSPECTS: usize = 32;
/// The maximum size of values in a listing of the log. Each change of a list is shown with two whole lists.
const MAX_LISTED: usize = 16 << 20;

/// The settings in one version of the tables.
#[derive(Clone, Copy, Debug)]
pub struct SettingLog<'t> {
    tables: &'t Tables,
}

/// Two concurrent changes of a setting, of which only one can apply.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RivalSettings {
    /// The one that applies.
    pub counts: SettingHead,
    /// The other one.
    pub overtaken: SettingHead,
}

impl<'t> SettingLog<'t> {
    /// The settings in these tables.
    pub fn new(tables: &'t Tables) -> SettingLog<'t> {
        SettingLog { tables }
    }

    /// The keys of all settings that have been changed.
    pub fn keys(self) -> impl Iterator<Item = &'t str> {
        self.tables.all::<Setting>().map(|setting| setting.value.key.as_str())
    }

    /// The merged value of a setting.
    pub fn value(self, key: &str) -> Option<String> {
        self.tables.get::<Setting>(key)?.value.value()
    }

    /// The merged values of all settings.
    pub fn values(self) -> BTreeMap<String, String> {
        self.keys().filter_map(|key| Some((key.to_owned(), self.value(key)?))).collect()
    }

    /// The value that nodes use. Concurrent additions can exclude each other, such as two routes for one domain: then
    /// the earlier ones are dropped.
    pub fn usable_value(self, key: &str, is_valid: impl Fn(&str) -> bool) -> Option<String> {
        let (setting, merged) = (self.tables.get::<Setting>(key)?, self.value(key)?);
        if setting.overruled.is_empty() || setting.head.is_single() || is_valid(&merged) {
            return Some(merged);
        }
        let suspects: Vec<_> = self.stored(Some(key)).take(MAX_SUSPECTS).map(SettingChange::added_elements).collect();
        let without = |left_out: &HashSet<&String>| {
            list(&Vec::from_iter(setting.elements.iter().filter(|element| !left_out.contains(element)).cloned()))
        };
        let (mut left_out, mut usable): (HashSet<&String>, _) = (suspects.iter().flatten().collect(), None);
        for added in &suspects {
            let rest = &left_out - &added.iter().collect();
            if let Some(value) = Some(without(&rest)).filter(|value| is_valid(value)) {
                (left_out, usable) = (rest, Some(value));
            }
        }
        usable.or(Some(merged))
    }

    /// The stored changes of one setting or of all, the newest first.
    pub fn stored(self, key: Option<&str>) -> impl Iterator<Item = &'t SettingChange> {
        let all: Vec<&SettingChange> = self.tables.all().map(|row| row.value).collect();
        all.into_iter().rev().filter(move |entry| key.is_none_or(|key| entry.change.key == key))
    }

    /// The recent changes with their whole values, the newest first.
    pub fn changes(self) -> Vec<ClusterSetting> {
        let (mut after, mut changes, mut bytes) = (self.values(), Vec::new(), 0);
        for entry in self.stored(None) {
            let change = entry.expanded(after.remove(&entry.change.key).as_ref());
            after.extend(change.before.clone().map(|before| (change.key.clone(), before)));
            bytes += [&change.before, &change.value].into_iter().flatten().map(String::len).sum::<usize>();
            changes.push(change);
            if bytes > MAX_LISTED {
                break;
            }
        }
        changes
    }

    /// The last change of a setting, with the merged value. After concurrent changes of a list, it has all their authors.
    pub fn last(self, key: &str) -> Option<ClusterSetting> {
        let (setting, value) = (self.tables.get::<Setting>(key)?, self.value(key));
        let SettingHead { changed_ms, mut who, node, .. } = setting.head.clone();
        let logged = self.stored(Some(key)).find(|it| (it.change.changed_ms, &it.change.node) == (changed_ms, &node));
        let (before, unites) = logged.map_or((None, true), |it| (it.expanded(value.as_ref()).before, it.change.unites));
        if !setting.head.is_single() {
            let mut authors = Vec::from_iter(concurrent(&setting).map(|head| head.who).chain([who]));
            authors.sort_unstable();
            authors.dedup();
            who = authors.join(" and ");
        }
        Some(ClusterSetting { key: key.to_owned(), value, before, changed_ms, who, node, unites })
    }

    /// Whether the setting has been changed concurrently since its last change.
    pub fn is_merged(self, key: &str) -> bool {
        self.tables.get::<Setting>(key).is_some_and(|setting| !setting.overruled.is_empty())
    }

    /// A concurrent change of a single value that does not apply.
    pub fn rival(self, key: &str) -> Option<RivalSettings> {
        let setting = self.tables.get::<Setting>(key)?;
        let counts = setting.head.clone();
        let differs = |other: &SettingHead| other.value != counts.value && (other.is_single() || counts.is_single());
        let overtaken = concurrent(&setting).filter(differs).last()?;
        Some(RivalSettings { counts, overtaken })
    }
}

fn concurrent<'t>(setting: &Row<'t, Setting>) -> impl Iterator<Item = SettingHead> + use<'t> {
    setting.overruled.iter().filter_map(|other| SettingHead::deserialize(&other.value).ok())
}
