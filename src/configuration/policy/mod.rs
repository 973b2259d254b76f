//! The stored form of the blocking configuration: groups, lists and pauses as rows, schedules, and the names of the policy zones.
//!
//! `blocking` resolves these into the rules of each client, and changes them.

mod group_member;
mod hours;
mod policy_zones;
mod tables;
mod time_zone;

pub use group_member::{EXEMPT, GroupMember, InvalidShortName, check_short_name, is_short_name};
pub use hours::{Hours, HoursError, LocalMinute, Schedule};
pub use policy_zones::{
    IMPORTED_ZONE, POLICY_ZONE, group_of, group_origin, imported_zone, list_of, list_origin, policy_zone, special_label,
};
pub(crate) use policy_zones::{hashed_owner, hashed_texts, special_owner, texts_at};
pub use tables::{Group, ListFile, ListRefresh, Pause, RestrictedList, Subscription};
pub use time_zone::TimeZone;
