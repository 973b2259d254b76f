//! The state of a member.

use serde::{Deserialize, Serialize};

/// The state of a member as another member sees it (SWIM).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum MemberState {
    /// It answers probes.
    Alive,
    /// It missed a probe and has not refuted that yet. It still counts as alive.
    Suspect,
    /// It failed.
    Down,
    /// It left.
    Left,
}

impl MemberState {
    /// Whether the member counts as alive.
    pub fn is_active(self) -> bool {
        matches!(self, MemberState::Alive | MemberState::Suspect)
    }
}
