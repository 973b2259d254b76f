//! Hand-written examples: commands, requests and queries with their expected answers, on a simulated cluster.

mod address_aliases;
mod apply;
mod blocking;
mod blocklists;
mod changes;
mod device_rules;
mod fixture;
mod glance;
mod groups;
mod health_checks;
mod history;
mod jobs;
mod json_output;
mod large_lists;
mod local_names;
mod members;
mod mirrors;
mod odd_primaries;
mod partitions;
mod powerdns;
mod records;
mod rotation;
mod undo;
mod unworkable;
mod view_leaks;
mod views;
