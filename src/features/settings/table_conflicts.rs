//! Reports the rows of the cluster's tables that need attention.

use std::collections::BTreeMap;

use grapevine_configuration::dnssec::SigningKeys;
use grapevine_configuration::encryption::without_secrets;
use grapevine_configuration::local::LocalStatement;
use grapevine_configuration::policy::Subscription;
use grapevine_configuration::secondary::SecondaryZone;
use grapevine_configuration::settings::{RivalSettings, Setting, SettingChange, SettingHead, SettingLog};
use grapevine_configuration::tables::{Kind, Role, RowId, Tables, Trouble};
use grapevine_configuration::users::User;
use grapevine_control::api::{Caller, Needs};
use serde::{Deserialize, Serialize};

use super::state::SettingsFeature;

/// Concurrent changes of the cluster's configuration that disagree.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ConfigurationConflict {
    /// The kind of configuration, such as `user` or `setting`.
    pub kind: String,
    /// Its name. Only administrators get those of users, tokens, keys and rules.
    pub name: Option<String>,
    /// The conflict, its effect, and how to resolve it.
    pub why: String,
}

impl ConfigurationConflict {
    pub(crate) fn new(kind: &str, name: impl ToString, why: String) -> ConfigurationConflict {
        ConfigurationConflict { kind: kind.to_owned(), name: Some(name.to_string()), why }
    }
}

impl SettingsFeature {
    /// All conflicts in the tables.
    pub(crate) fn configuration_conflicts(&self, caller: &Caller) -> Vec<ConfigurationConflict> {
        let configuration = self.cluster.configuration();
        let tables = configuration.tables();
        let of_row = |(trouble, id): (Trouble, &RowId)| ConfigurationConflict {
            kind: tables.schema(id).noun.to_owned(),
            name: caller.has(tables.schema(id).read_by).then(|| id.key.clone()),
            why: conflict_of(trouble, id, tables),
        };
        let of_setting = |(key, why): (String, String)| {
            let hidden = || "changed concurrently; a token with the scope `read` shows the values".to_owned();
            let why = if caller.may(Needs::PolicyReader, None) { why } else { hidden() };
            ConfigurationConflict::new("setting", key, why)
        };
        let rows = [Trouble::Conflict, Trouble::Invalid]
            .into_iter()
            .flat_map(|trouble| configuration.tables().with_trouble(trouble).map(move |id| (trouble, id)));
        rows.map(of_row).chain(self.setting_conflicts(configuration.settings()).into_iter().map(of_setting)).collect()
    }

    /// The problems for the status. It is public, so rows are only counted.
    pub(crate) fn table_problems(&self) -> Vec<String> {
        let configuration = self.cluster.configuration();
        let tables = configuration.tables();
        let mut problems =
            Vec::from_iter(self.setting_conflicts(configuration.settings()).into_iter().map(|(_, why)| why));
        problems.extend(counted(tables, &[Trouble::Conflict, Trouble::Invalid]).map(|(noun, count)| {
            format!("concurrent changes conflict for {count} of the {noun}s; `grapevine conflict list` lists them")
        }));
        problems.extend(counted(tables, &[Trouble::Later]).map(|(noun, count)| {
            format!("this node ignores {count} of the {noun}s, which a later release wrote; upgrade this node")
        }));
        problems.extend(tables.later_tables().map(|table| {
            format!("this node ignores the configuration {table:?}, which a later release wrote; upgrade this node")
        }));
        problems.extend(locked(tables));
        problems
    }

    /// The settings whose concurrent changes cannot all apply, each with an explanation.
    fn setting_conflicts(&self, log: SettingLog<'_>) -> Vec<(String, String)> {
        let shown = |change: &SettingHead| match change.value.as_deref().map(without_secrets) {
            Some(value) if change.is_single() => format!("{} on {} set {value}", change.who, change.node),
            Some(_) => format!("{} on {} set a list", change.who, change.node),
            None => format!("{} on {} unset it", change.who, change.node),
        };
        let conflict = |key: &str| {
            if let Some(RivalSettings { counts, overtaken }) = log.rival(key) {
                return Some(format!(
                    "{key} was changed twice at the same time: {}, and {}, which applies because it came later; `grapevine \
                     settings set {key} VALUE` resolves it",
                    shown(&overtaken),
                    shown(&counts)
                ));
            }
            let merged = log.last(key)?;
            let reason = self.settings.check(key, Some(&[merged.value?]), None).err()?;
            Some(format!(
                "{} changed {key} at the same time, and the later change applies, because both together are invalid: {reason}; \
                 `grapevine settings log` lists them, and `grapevine settings set {key} VALUE…` resolves it",
                merged.who
            ))
        };
        log.keys().filter(|key| log.is_merged(key)).filter_map(|key| Some((key.to_owned(), conflict(key)?))).collect()
    }
}

fn conflict_of(trouble: Trouble, id: &RowId, tables: &Tables) -> String {
    let text = match trouble {
        Trouble::Invalid if id.is::<SecondaryZone>() => {
            "concurrent changes have removed all its primaries; `grapevine zone mirror ORIGIN PRIMARY` sets them again"
        }
        Trouble::Invalid if id.is::<Subscription>() => {
            "concurrent changes have removed all its groups, so it does not apply; `grapevine blocklist add` sets them again, and `blocklist remove` removes it"
        }
        Trouble::Invalid => "concurrent changes have merged into an invalid value, which does not apply; set it again",
        _ if id.is::<User>() => {
            "changed concurrently, so the lower scope applies, or several passwords work; `grapevine user set scope` or `user set password` sets it again"
        }
        _ if id.is::<LocalStatement>() => {
            "set concurrently, so it has the records of both; `grapevine local set` or `local remove` resolves it"
        }
        _ if tables.schema(id).role == Role::Credential => "added twice at the same time; remove it, and add it again",
        _ => {
            let fields = Vec::from_iter(tables.conflicting_fields(id)).join(" and ");
            return format!(
                "changed concurrently, and the later value of {fields} applies; set it again to resolve the conflict"
            );
        }
    };
    text.to_owned()
}

/// The number of keys with these problems, by the noun of their table.
fn counted(tables: &Tables, troubles: &[Trouble]) -> impl Iterator<Item = (&'static str, usize)> + use<> {
    let mut counts = BTreeMap::new();
    for id in troubles.iter().flat_map(|trouble| tables.with_trouble(*trouble)) {
        *counts.entry(tables.schema(id).noun).or_default() += 1;
    }
    counts.into_iter()
}

/// Reports secrets that cannot be decrypted, as after a restore with another cluster key. Signed zones report their own.
fn locked(tables: &Tables) -> Vec<String> {
    let mut counts = BTreeMap::<&str, usize>::new();
    for id in tables.with_trouble(Trouble::Locked) {
        if !id.is::<SigningKeys>() && !id.is::<SettingChange>() {
            *counts.entry(tables.schema(id).noun).or_default() += tables.locked_rows(id);
        }
    }
    let report = |(noun, count)| {
        let remedy = if noun == Setting::NOUN { "set" } else { "add" };
        format!(
            "this node cannot decrypt {count} of the {noun}s, and does not use their secrets; restore the cluster name and the \
             cluster key with which they were stored, or {remedy} them again"
        )
    };
    counts.into_iter().map(report).collect()
}
