//! Waits until an edit is on the disks of several members.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// How many members an answer waits for, and how long.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Wait {
    /// The members to wait for.
    pub level: WaitFor,
    /// After this time the answer reports how far the edit has spread.
    pub timeout: Duration,
}

/// How many live members must have stored an edit. The node that accepted it counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum WaitFor {
    /// That node alone.
    #[default]
    Local,
    /// More than half.
    Quorum,
    /// All.
    All,
}

/// How far an edit has spread.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Spread {
    /// Whether enough members have stored it.
    pub reached: bool,
    /// The live members that are known to have stored it, this node included.
    pub seen: usize,
    /// The live members, this node included.
    pub live: usize,
    /// The members that are down. They receive it when they return.
    pub down: usize,
}

impl fmt::Display for Spread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self.seen, self.live)?;
        if self.down > 0 { write!(f, " live members ({} more down)", self.down) } else { f.write_str(" members") }
    }
}
