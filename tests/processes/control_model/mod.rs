//! The model test of the control plane: random commands on two real nodes, with undo, restarts and partitions.
//!
//! `commands` has the generators, `facts` observes a node, and `laws` says what must hold. `tests/processes/control_model/run.sh` runs many
//! sequences.

mod blocking;
mod commands;
mod examples;
mod facts;
mod laws;
mod observations;
mod world;
