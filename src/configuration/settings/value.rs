//! The settings of the cluster: a change of one, and the values that nodes use.

use serde::{Deserialize, Serialize};

use crate::encryption::{without_credentials, without_secrets};

/// A change of one setting.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ClusterSetting {
    /// Its key in the configuration file.
    pub key: String,
    /// The value in TOML. `None` if the setting was unset.
    pub value: Option<String>,
    /// The value that it replaced.
    pub before: Option<String>,
    /// When, in milliseconds since 1970. Of two changes, the later one wins.
    pub changed_ms: u64,
    /// The user or the token that made the change.
    pub who: String,
    /// The node where it was made.
    pub node: String,
    /// Whether concurrent additions and removals are merged. Changes by earlier releases replace the whole value.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unites: bool,
}

/// Where a value that a node uses comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ValueSource {
    /// The built-in default.
    Default,
    /// The cluster.
    Cluster,
    /// The node's own flags or file.
    Node,
}

/// A setting as one node uses it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct NodeSetting {
    /// Its key.
    pub key: String,
    /// The value in TOML, if there is one.
    pub value: Option<String>,
    /// Where the value comes from.
    pub source: ValueSource,
    /// The file with the line, or the flag, of the node's own value.
    pub place: String,
    /// Why the node does not use the cluster's value.
    pub problem: Option<String>,
}

/// A checked value for the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CheckedValue {
    /// The value in its canonical TOML form.
    pub value: String,
    /// The answers that clients no longer get after the change.
    pub losses: Vec<String>,
    /// A loss that needs no confirmation, because it is the purpose of the change.
    pub warning: Option<&'static str>,
}

impl ClusterSetting {
    /// Whether the values have a password or a token, and are stored encrypted.
    pub fn has_credentials(&self) -> bool {
        self.value.iter().chain(&self.before).any(|value| without_credentials(value) != *value)
    }

    /// The change with `…` for each secret in its values.
    pub fn without_secrets(&self) -> ClusterSetting {
        let shown = |value: &Option<String>| value.as_deref().map(without_secrets);
        ClusterSetting { value: shown(&self.value), before: shown(&self.before), ..self.clone() }
    }
}
