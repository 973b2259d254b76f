//! Blocking: policy zones, blocklist subscriptions, client groups, schedules and pauses.
//!
//! Blocked and allowed names are records of the policy zone `rpz`, and of the zones of groups and lists. Everything else is in
//! the tables of `policy`. The crate `answering` applies the policy to a query.
//!
//! ```text
//! config        the lists, groups, devices and pauses, with their references resolved
//! client_rules  the policy zones that apply to each client, in order
//! device_rule   a rule for one client; `device_rule_index` finds those for a query
//! zone_rules    the regular expressions and schedules in one policy zone
//! change        the typed changes
//! draft         validates changes and turns them into rows and records: change_names, change_lists, change_groups, change_devices
//! undo          the effect of an undo on blocking
//! ```

mod change;
mod change_device_rules;
mod change_devices;
mod change_groups;
mod change_lists;
mod change_names;
mod change_refused;
mod changed_rules;
mod client_index;
mod client_rules;
mod compiled;
mod config;
mod content_filter;
mod device_rule;
mod device_rule_index;
mod draft;
#[cfg(test)]
mod draft_tests;
mod expressions;
mod generated_zone;
mod list_state;
mod listed_names;
#[cfg(test)]
mod merge_tests;
mod name_pattern;
mod record_draft;
mod references;
mod refusal;
mod subject;
#[cfg(test)]
mod tests;
mod zone_rules;

pub use change::{BlockingChange, ChangeOutcome, CheckedChange, GroupClients, RuleScope};
pub use change_lists::{checked_source, file_of, zone_of_removed};
pub use change_refused::ChangeRefused;
pub use changed_rules::{ChangedRule, changed_rules};
pub use client_rules::{ClientRules, PolicyZone, RulesOfGroup};
pub use compiled::CompiledRules;
pub use config::{Blocking, BlockingReader, Blocklist, ClientGroup, ListPurpose, pause_text};
pub use content_filter::{
    FILTER_SOURCE, ListDraft, REWRITING_FILTERS, SERVICES_FILE, WantedFilter, filter_of, filter_url, service_of,
};
pub use device_rule::{DeviceRule, device_rules};
pub use device_rule_index::DeviceRuleIndex;
pub use draft::BlockingDraft;
pub use expressions::{
    ExpressionError, MAX_EXPRESSION, MAX_EXPRESSIONS, check_expression, expression_of, expression_owner,
    expression_strings,
};
pub use generated_zone::{PASSTHRU, POLICY_TTL, is_generated, new_policy_zone, policy_soa};
pub use list_state::{ListState, without_quote};
pub use listed_names::{ListedName, RuleEffect, listed_names, rule_count};
pub use name_pattern::{NamePattern, PatternAction};
pub use references::{Holder, LateChanges, Reference};
pub use refusal::{BlockingRefusal, SourceError};
pub use subject::{Subject, SubjectError};
pub(crate) use zone_rules::ZoneRules;
pub use zone_rules::{answers_owner, disabled_owner, targets_origin};
