//! ALIAS records and health checks on real replication: edits, undos, rollbacks, crashes and partitions, judged by `model`.

mod cluster;
mod model;
mod scenarios;

pub(crate) use scenarios::run;
