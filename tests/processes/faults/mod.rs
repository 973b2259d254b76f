//! Faults: crashes, full disks, clocks, attacks, upgrades and old data.

pub(crate) mod anycast;
pub(crate) mod anycast_sessions;
pub(crate) mod anycast_times;
pub(crate) mod anycast_withdrawal;
pub(crate) mod archives;
pub(crate) mod attack_table;
pub(crate) mod attacks;
pub(crate) mod backups;
pub(crate) mod chaos;
pub(crate) mod clocks;
pub(crate) mod crashes;
pub(crate) mod lost_stores;
pub(crate) mod read_only;
pub(crate) mod readiness;
pub(crate) mod releases;
pub(crate) mod small_disks;
pub(crate) mod stored_configuration;
pub(crate) mod strangers;
pub(crate) mod upgrades;
