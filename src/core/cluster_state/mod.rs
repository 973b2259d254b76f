//! What people have decided for the whole cluster, as one typed value.
//!
//! It is read here and nowhere else, once for each version of the zones that it stands in, and is published together with
//! them: see [`ClusterSnapshot`]. Changes are typed too. They are checked and turned into records here, at the moment when the edit is
//! made, so they are based on everything that was decided before.
//!
//! Blocked and allowed names are records of the policy zone `rpz` and of the zones of groups and lists. Everything else is in the
//! [tables](crate::tables).
//!
//! ```text
//! decisions      the tables, with the index of keys and rules
//! entry_change   the commands that change them
//! revocations    revoked credentials that the stored catalog still has
//! settings       the values of the settings, their log and their conflicts
//! member_zones   the secondary zones that consumed catalog zones list
//! blocking       the lists, groups, devices and pauses, with their references resolved
//! generated_zone the policy zones that the cluster creates
//! expressions    rules with regular expressions, as people and lists write them and as records
//! zone_rules     what the zone of a list or a group says beyond the names in it
//! client_rules   the policy zones that count for each client
//! change         the changes of blocking
//! blocking_draft how they become rows and records: change_names, change_lists, change_groups and change_devices work on
//!                client_index and record_draft
//! blocking_undo  the effect of an undo on blocking
//! ```

mod blocking;
mod blocking_draft;
mod blocking_undo;
mod change;
mod change_devices;
mod change_groups;
mod change_lists;
mod change_names;
mod client_index;
mod client_rules;
mod compiled;
mod decisions;
mod entry_change;
mod expressions;
mod generated_zone;
mod listed_names;
mod member_zones;
mod record_draft;

mod revocations;
mod settings;
mod snapshot;
mod state;
mod subject;
mod timed_rules;
mod zone_rules;

pub use blocking::{Blocking, BlockingReader, Blocklist, ClientGroup, ListPurpose, NamedDevice};
pub use blocking_draft::BlockingDraft;
pub use blocking_undo::{BlockingUndo, row_of};
pub use change::{BlockingChange, ChangeRefused, CheckedChange, ClusterChange, ForWhom, GroupClients};
pub use change_lists::{checked_source, file_of, zone_of_removed};
pub use client_rules::{ClientRules, PolicyZone, RulesOfGroup};
pub use decisions::Decisions;
pub use entry_change::{EntryChange, EntryDraft};
pub use expressions::{
    MAX_EXPRESSION, MAX_EXPRESSIONS, check_expression, expression_of, expression_owner, expression_strings,
    read_expressions,
};
pub use generated_zone::{is_generated, new_policy_zone};
pub use listed_names::{ListedName, listed_names};
pub use member_zones::{
    CatalogUpdate, abandoned_zones, all_mirrored_zones, contested_zones, is_catalog, lists, mirrored_catalog_of,
};
pub use settings::{RivalSettings, SettingLog};
pub use snapshot::ClusterSnapshot;
pub use state::ClusterState;
pub use subject::Subject;
pub use zone_rules::{answers_owner, disabled_owner};

#[cfg(test)]
mod draft_tests;
#[cfg(test)]
mod merge_tests;
#[cfg(test)]
mod tests;
