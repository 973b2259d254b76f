//! The cluster's configuration as one typed value.
//!
//! It is read once for each version of the zones, and is published together with them: see [`ClusterSnapshot`]. Changes are typed too.
//! They are validated when their edit is made, so each sees all earlier ones.
//!
//! ```text
//! configuration  the tables, with the index of TSIG keys and access rules
//! entry_change   the commands that change them
//! state          these and the blocking configuration
//! snapshot       the state with its zones
//! ```

mod change;
mod configuration;
mod entry_change;

mod metadata_rules;
mod orphaned_rules;
mod reserved_names;
mod snapshot;
mod state;
mod zone_kind;

pub use change::ClusterChange;
pub use configuration::Configuration;
pub use entry_change::{EntryChange, EntryDraft};
pub use metadata_rules::{RULE_KINDS, RuleKind, TRANSFER_KEYS, UPDATE_KEYS, UPDATE_NETWORKS, granted_rules};
pub use reserved_names::zone_with_reserved_name;
pub use snapshot::ClusterSnapshot;
pub use state::ClusterState;
pub use zone_kind::{ZoneKind, ZoneOperation, is_disposable};
