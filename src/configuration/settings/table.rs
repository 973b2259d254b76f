//! The table of cluster-wide settings.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use toml::Value;

use super::value::ClusterSetting;
use crate::encryption::without_secrets;
use crate::tables::{Field, Kind, Role};

/// The value of a list apart from its elements.
pub(crate) const EMPTY_LIST: &str = "[]";

/// A setting that has been changed at least once.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Setting {
    /// Its key in the configuration file.
    pub key: String,
    /// The last change. Every change writes it, so concurrent changes are recognized.
    pub head: SettingHead,
    /// The elements in TOML, if the value is a list. If it is unset, they are those of the default, so that a concurrent change
    /// of the list starts from them.
    pub elements: Vec<String>,
}

/// A change of a setting, without the elements of a list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SettingHead {
    /// The value in TOML, `[]` for any list, or `None` if the setting is unset.
    pub value: Option<String>,
    /// The time in milliseconds since 1970.
    pub changed_ms: u64,
    /// The user or the token.
    pub who: String,
    /// The node that accepted the change.
    pub node: String,
}

impl SettingHead {
    fn is_list(&self) -> bool {
        self.value.as_deref() == Some(EMPTY_LIST)
    }

    /// Whether the row sets a value that is not a list.
    pub fn is_single(&self) -> bool {
        self.value.as_ref().is_some_and(|value| value != EMPTY_LIST)
    }
}

impl Setting {
    /// The setting after a change.
    pub fn after(change: &ClusterSetting) -> Setting {
        let ClusterSetting { key, value, changed_ms, who, node, .. } = change.clone();
        let list = value.as_deref().and_then(|value| elements(Some(value)));
        let value = if list.is_some() { Some(EMPTY_LIST.to_owned()) } else { value };
        Setting { key, head: SettingHead { value, changed_ms, who, node }, elements: list.unwrap_or_default() }
    }

    /// The value in TOML.
    pub fn value(&self) -> Option<String> {
        if self.head.is_list() { Some(list(&self.elements)) } else { self.head.value.clone() }
    }
}

impl Kind for Setting {
    const TABLE: &str = "setting";
    const NOUN: &str = "setting";
    const ROLE: Role = Role::Managed;
    const FIELDS: &[Field] = &[
        Field::latest("key"),
        Field::lowest("head", merge_heads).with_sealed_urls(),
        Field::list("elements").with_sealed_urls(),
    ];

    fn key(&self) -> String {
        self.key.clone()
    }

    fn describe(before: Option<&Self>, after: Option<&Self>) -> String {
        /// For a longer list, the note has only the difference.
        const MAX_SHOWN: usize = 4;
        let is_long = |setting: &&Setting| setting.head.is_list() && setting.elements.len() > MAX_SHOWN;
        if let Some((before, after)) = before.filter(is_long).zip(after.filter(is_long)) {
            let [old, new] = [before, after].map(|setting| BTreeSet::from_iter(&setting.elements));
            let removed = old.difference(&new).map(|element| format!(" -{element}"));
            let steps: String = new.difference(&old).map(|element| format!(" +{element}")).chain(removed).collect();
            return format!(
                "{}:{}",
                after.key,
                if steps.is_empty() { " reordered".to_owned() } else { without_secrets(&steps) }
            );
        }
        let describe = |setting: &Setting| match setting.value() {
            Some(value) => format!("{} = {}", setting.key, without_secrets(&value)),
            None => format!("{} is not set any more", setting.key),
        };
        after.map_or_default(describe)
    }
}

/// The later change wins, except that a list stays set: its concurrent additions and removals must apply.
fn merge_heads(one: &serde_json::Value, other: &serde_json::Value) -> Option<serde_json::Value> {
    let (first, second) = (SettingHead::deserialize(one).ok()?, SettingHead::deserialize(other).ok()?);
    let is_any_single = first.is_single() || second.is_single();
    let rank = |head: SettingHead| (!is_any_single && head.is_list(), head.changed_ms, head.node, head.value, head.who);
    Some(if rank(first) > rank(second) { one } else { other }.clone())
}

/// The elements of a list, each in TOML. A setting without a value has none. `None` if the value is not a list.
pub fn elements(value: Option<&str>) -> Option<Vec<String>> {
    match value.map(str::parse) {
        None => Some(Vec::new()),
        Some(Ok(Value::Array(elements))) => Some(elements.iter().map(Value::to_string).collect()),
        Some(_) => None,
    }
}

/// The list of these elements in TOML.
pub fn list(elements: &[String]) -> String {
    format!("[{}]", elements.join(", "))
}

/// The strings in a list.
pub fn strings(value: Option<&str>) -> impl Iterator<Item = String> + use<> {
    let list = value.and_then(|value| value.parse::<Value>().ok()?.try_into::<Vec<String>>().ok());
    list.into_iter().flatten()
}
