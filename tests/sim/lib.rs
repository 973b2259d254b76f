//! The simulator: thousands of the daemon's own `Node` on a virtual clock, with a bad network and disks that crash.
//!
//! Every run is determined by its seed. A failed run prints it, and `GRAPEVINE_SIM_SEED=<seed> cargo test -p grapevine-sim`
//! repeats the run with a trace. `GRAPEVINE_SIM_SEEDS=<n>` sets the number of seeds, `GRAPEVINE_SIM_FIRST=<n>` the
//! first one. `tests/sim/run.sh` runs many seeds with an optimised build.

pub mod agreement;
pub mod desk;
#[cfg(test)]
mod discovery;
pub mod disk;
#[cfg(test)]
mod file_sets;
pub mod fleet;
#[cfg(test)]
mod foca_alone;
pub mod ledger;
#[cfg(test)]
mod level_tests;
pub mod levels;
pub mod machine;
#[cfg(test)]
mod membership;
pub mod nemesis;
pub mod network;
pub mod oracle;
pub mod people;
#[cfg(test)]
mod plot;
pub mod poison;
pub mod reader;
pub mod readiness;
#[cfg(test)]
mod readiness_tests;
#[cfg(test)]
mod regressions;
pub mod report;
pub mod rest;
pub mod room;
pub mod runs;
#[cfg(test)]
mod scale;
pub mod script;
pub mod secondary;
#[cfg(test)]
mod seeds;
pub mod settings;
pub mod small_disk;
pub mod transport;
pub mod upgrade;
pub mod verdicts;
pub mod versions;
pub mod workload;
pub mod world;

/// As in the daemon, so that measured times are like its own.
#[cfg(test)]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
