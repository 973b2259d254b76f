//! The types that several parts of Grapevine exchange. They are plain data, and any module may name them.

mod catalog;
mod cluster_setting;
mod credential;
mod device;
mod edits;
mod exported_catalog;
mod failed_logins;
#[cfg(test)]
mod golden;
mod group_member;
mod hardware_address;
mod health;
mod held;
mod hours;
mod inquiry;
mod key_change;
mod list_state;
mod member;
mod member_event;
mod mirror;
mod name_pattern;
mod nat64;
mod network;
mod node_report;
mod now;
mod parent_answer;
mod pasted_name;
mod plural;
mod policy_zones;
mod queries;
mod resolution;
mod revocation;
mod saved_text;
mod secret_url;
mod service;
mod shell_words;
mod time_zone;
mod wait;

pub use catalog::catalog_name;
pub use cluster_setting::{CheckedValue, ClusterSetting, NodeSetting, ValueSource};
pub use credential::{Credential, CredentialKind, CredentialUse, RefusalReason, RefusedAttempts};
pub use device::{ClientDevice, Sighting};
pub use edits::{By, EditId, KnownEdit};
pub use exported_catalog::member_owner;
pub use failed_logins::FailedLogins;
pub use group_member::{EXEMPT, GroupMember, check_short_name, is_short_name};
pub use hardware_address::HardwareAddress;
pub use health::{MemberHealth, OwnAnswer};
pub use held::{Decision, FileRemarks, HeldDiagnostic, HeldFile, HeldOn};
pub use hours::{Hours, LocalMinute};
pub use inquiry::{
    ALIASES, ChangeName, ChangeOutline, DecisionOutcome, Inquiry, OTHER_VERSION, Reply, SEALED_URLS, SEVERAL_RECORDS,
    SIGNING, ServedVersion, WHOLE_CHANGES,
};
pub use key_change::{KeyChange, KeyStep, KeyText};
pub use list_state::{ListState, without_quote};
pub use member::MemberState;
pub use member_event::{MemberEvent, MemberEventKind};
pub use mirror::{MirrorState, MirroredZone};
pub use name_pattern::{NamePattern, PatternAction};
pub use nat64::Nat64Prefix;
pub use network::{network, reverse_zones};
pub use node_report::{DEFAULT_SITE, NodeDetails, NodeReport, NodeVitals};
pub use now::Now;
pub use parent_answer::ParentAnswer;
pub use pasted_name::{asked_name, expression_within, name_within};
pub use plural::plural;
pub use policy_zones::{
    POLICY_ZONE, group_of, group_origin, is_list_record, list_of, list_origin, policy_zone, special_label,
};
pub use queries::{
    AnswerSource, AskingClient, FoundQueries, GapCause, KeptQuery, KeptSpan, QueryGap, QuerySearch, WantedAnswers,
    WantedClients, WantedNames,
};
pub use resolution::{
    CachedAnswer, FlushReport, OutsideQuestion, ResolverReport, SharedAnswer, UpstreamFacts, UpstreamProblem,
    UpstreamReport,
};
pub use revocation::{CredentialId, EndedSessions, Removal, Revocations};
pub use saved_text::{has_only_returns, is_utf16, legible, packed_with, text_of};
pub use secret_url::{HIDDEN, HIDDEN_IN_RECORDS, SEAL_MARK, is_sealed_url, shown_url, without_secrets};
pub use service::{Drain, Impairment, OtherMachine, RouterSession, RouterState, ServiceReport, ServiceState};
pub use shell_words::{shell_word, shell_words};
pub use time_zone::TimeZone;
pub use wait::{Spread, Wait, WaitFor};
