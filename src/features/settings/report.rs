//! Reports the cluster-wide settings, and the nodes that use other values.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use axum::Json;
use axum::extract::State;
use grapevine_configuration::encryption::without_secrets;
use grapevine_configuration::settings::{ClusterSetting, NodeSetting, ValueSource, strings};
use grapevine_control::api::Caller;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::cluster::{Answers, ClusterFacts};
use grapevine_node::inquiry::UsedSettings;
use grapevine_node::node::NodeStatus;
use serde::{Deserialize, Serialize};

use super::state::{Ctx, SettingsFeature};
use super::without_effect::CHECKED_KEYS;

/// The settings of the cluster.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct SettingsReport {
    /// Every setting that the cluster can have.
    pub settings: Vec<SettingReport>,
    /// The members that did not report their values.
    pub silent: Vec<String>,
}

/// One setting.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct SettingReport {
    /// Its key in the configuration file.
    pub key: String,
    /// Its purpose. Empty if only a later release knows it.
    pub help: String,
    /// The value in TOML: the cluster's, or else the one that this node uses.
    pub value: Option<String>,
    /// The same value in JSON.
    #[serde(default)]
    pub json: serde_json::Value,
    /// The change that gave the cluster its value. `None` if it has none.
    pub change: Option<ClusterSetting>,
    /// The nodes that use another value, or that set their own while the cluster has none.
    pub others: Vec<SettingOnNode>,
}

/// The value that one node uses, and why.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct SettingOnNode {
    /// The node.
    pub node: String,
    /// Its value in TOML, if it has one.
    pub value: Option<String>,
    /// The file with the line, or the flag, that sets it there.
    pub place: String,
    /// Why the node does not use the cluster's value, although nothing sets another one there.
    pub problem: Option<String>,
}

/// The settings of each node that are not defaults.
type ByNode = BTreeMap<String, Vec<NodeSetting>>;

/// Lists the settings.
pub const SETTINGS: ApiRequest<(), SettingsReport> =
    get("/v1/settings", "The settings of the cluster, and the nodes that use other values");

pub(crate) async fn settings(State(shared): Ctx, caller: Caller) -> Json<SettingsReport> {
    let node_status = shared.cluster.node_status().await;
    let (nodes, silent) = shared.settings_of_nodes(&node_status).await;
    let configuration = shared.cluster.configuration();
    let log = configuration.settings();
    let own = shared.settings.own();
    let known = shared.settings.known();
    let keys: BTreeSet<&str> = known.iter().map(|(key, _)| *key).collect();
    let later = log.keys().filter(|key| !keys.contains(key)).map(|key| (key, ""));
    let report = |(key, help): (&str, &str)| {
        let change = log.last(key).filter(|change| change.value.is_some());
        let change = change.map(|change| ClusterSetting { value: shared.value_of_cluster(key), ..change });
        let here = own.iter().find(|setting| setting.key == key).and_then(|setting| setting.value.clone());
        let value = change.as_ref().and_then(|change| change.value.clone());
        let mut others = overriding(&nodes, key, value.as_ref());
        others.iter_mut().for_each(|other| other.value = shown(&caller, other.value.take()));
        let change = change.map(|change| shown_change(&caller, change));
        let value = shown(&caller, value.or(here));
        let json = serde_json::json!(value.as_ref().and_then(|value| value.parse::<toml::Value>().ok()));
        SettingReport { key: key.to_owned(), help: help.to_owned(), value, json, change, others }
    };
    Json(SettingsReport { settings: known.into_iter().chain(later).map(report).collect(), silent })
}

/// Lists the last changes of settings.
pub const SETTINGS_LOG: ApiRequest<(), Vec<ClusterSetting>> =
    get("/v1/settings/log", "The changes of the cluster's settings, the newest first");

pub(crate) async fn log(State(shared): Ctx, caller: Caller) -> Json<Vec<ClusterSetting>> {
    let configuration = shared.cluster.configuration();
    Json(configuration.settings().changes().into_iter().map(|change| shown_change(&caller, change)).collect())
}

/// A value as a client may see it. Only administrators get the secrets in URLs.
fn shown(caller: &Caller, value: Option<String>) -> Option<String> {
    value.map(|value| if caller.sees_secrets() { value } else { without_secrets(&value) })
}

fn shown_change(caller: &Caller, change: ClusterSetting) -> ClusterSetting {
    if caller.sees_secrets() { change } else { change.without_secrets() }
}

impl SettingsFeature {
    /// The settings with non-default values on this node.
    pub(crate) fn chosen_settings(&self) -> Vec<NodeSetting> {
        let is_chosen = |setting: &&NodeSetting| setting.source != ValueSource::Default || setting.problem.is_some();
        self.settings.own().iter().filter(is_chosen).cloned().collect()
    }

    /// Queries all live nodes for their settings. Also returns the members that did not answer.
    pub(super) async fn settings_of_nodes(&self, node_status: &NodeStatus) -> (ByNode, Vec<String>) {
        let Answers { replies, silent } = self.cluster.members.ask_all(node_status, UsedSettings).await;
        let own = (node_status.name.clone(), self.chosen_settings());
        (replies.into_iter().chain([own]).collect(), silent)
    }

    /// Describes the nodes whose settings differ from the cluster's: first the differences that need attention, then
    /// those that are probably intended.
    pub(crate) fn other_settings(&self, facts: &ClusterFacts) -> (Vec<String>, Vec<String>) {
        let nodes: ByNode = facts.details().map(|(node, details)| (node.clone(), details.settings.clone())).collect();
        let keys: BTreeSet<&String> = nodes.values().flatten().map(|setting| &setting.key).collect();
        let (mut problems, mut meant) = (self.table_problems(), Vec::new());
        problems.extend(
            CHECKED_KEYS.iter().flat_map(|key| self.without_effect(key, self.value_of_cluster(key).as_deref(), None)),
        );
        for key in keys {
            let value = self.value_of_cluster(key);
            let value = value.as_ref();
            for same in differing(&nodes, key, value).chunk_by(|a, b| a.problem.is_some() && a.problem == b.problem) {
                match (same, &same[0].problem) {
                    (_, None) => meant.push(describe(key, value, &same[0])),
                    ([only], _) => problems.push(describe(key, value, only)),
                    (_, Some(problem)) => {
                        let names = Vec::from_iter(same.iter().map(|it| it.node.as_str())).join(", ");
                        problems.push(format!("{names} do not use the cluster's value of {key}: {problem}"));
                    }
                }
            }
        }
        (problems, meant)
    }
}

/// The addresses in the value of a setting.
pub(crate) fn addresses(value: Option<&str>) -> Vec<IpAddr> {
    strings(value).filter_map(|text| text.parse().ok()).collect()
}

pub(super) fn on_node(node: &str, setting: &NodeSetting) -> SettingOnNode {
    let NodeSetting { value, place, problem, .. } = setting.clone();
    SettingOnNode { node: node.to_owned(), value, place, problem }
}

/// The nodes that use another value than the cluster's. If the cluster has none, the nodes that set a value of their own.
fn overriding(nodes: &ByNode, key: &str, cluster: Option<&String>) -> Vec<SettingOnNode> {
    let differs = |setting: &&NodeSetting| match setting.source {
        ValueSource::Node => cluster.is_none() || setting.value.as_ref() != cluster,
        ValueSource::Cluster | ValueSource::Default => setting.problem.is_some(),
    };
    let found = nodes.iter().filter_map(|(node, settings)| {
        Some(on_node(node, settings.iter().find(|setting| setting.key == key).filter(differs)?))
    });
    found.collect()
}

/// Like [`overriding`], but it is no difference if all nodes set the same value and the cluster has none.
fn differing(nodes: &ByNode, key: &str, cluster: Option<&String>) -> Vec<SettingOnNode> {
    let found = overriding(nodes, key, cluster);
    let is_same =
        found.len() == nodes.len() && found.iter().all(|it| it.problem.is_none() && it.value == found[0].value);
    if cluster.is_none() && is_same { Vec::new() } else { found }
}

/// Describes a difference in one sentence.
pub(super) fn describe(key: &str, cluster: Option<&String>, other: &SettingOnNode) -> String {
    let SettingOnNode { node, value, place, problem } = other;
    let value = without_secrets(value.as_deref().unwrap_or("no value"));
    match (problem, cluster) {
        (Some(problem), _) => format!("{node} does not use the cluster's value of {key}: {problem}"),
        (None, Some(_)) => format!("{node} uses {value} for {key}, from {place}, instead of the cluster's value"),
        (None, None) => {
            format!("{node} uses {value} for {key}, from {place}; `grapevine settings set {key}` sets it for all nodes")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(value: &str, source: ValueSource, problem: Option<&str>) -> Vec<NodeSetting> {
        let (key, place) = ("dns.rotate".to_owned(), "g.toml:3".to_owned());
        vec![NodeSetting { key, value: Some(value.to_owned()), source, place, problem: problem.map(str::to_owned) }]
    }

    #[test]
    fn a_node_with_another_value_is_named_and_equal_ones_are_not() {
        use ValueSource::{Cluster, Default, Node};
        let told = |nodes: &[(&str, Vec<NodeSetting>)], cluster: Option<&str>| {
            let nodes: ByNode = nodes.iter().map(|(name, settings)| ((*name).to_owned(), settings.clone())).collect();
            let cluster = cluster.map(str::to_owned);
            let found = differing(&nodes, "dns.rotate", cluster.as_ref());
            found.iter().map(|other| describe("dns.rotate", cluster.as_ref(), other)).collect::<Vec<_>>()
        };
        let own = |value| node(value, Node, None);
        assert_eq!(told(&[("a", own("true")), ("b", own("true"))], None), [""; 0], "all files say the same");
        let listed = overriding(&ByNode::from([("a".to_owned(), own("true"))]), "dns.rotate", None);
        assert_eq!(Vec::from_iter(listed.iter().map(|it| &*it.place)), ["g.toml:3"], "that is not the default");
        let alone =
            "a uses true for dns.rotate, from g.toml:3; `grapevine settings set dns.rotate` sets it for all nodes";
        assert_eq!(told(&[("a", own("true")), ("b", Vec::new())], None), [alone]);
        let nodes = [("a", own("false")), ("b", node("true", Cluster, None)), ("c", own("true"))];
        assert_eq!(
            told(&nodes, Some("true")),
            ["a uses false for dns.rotate, from g.toml:3, instead of the cluster's value"]
        );
        let failed = [("a", node("false", Default, Some("none answers"))), ("b", node("true", Cluster, None))];
        assert_eq!(told(&failed, Some("true")), ["a does not use the cluster's value of dns.rotate: none answers"]);
    }
}
