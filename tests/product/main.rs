//! The whole product in a deterministic simulation. See `docs/internals/product-simulator.md`.
//!
//! `world` runs a cluster in one process, `sequences` generates its inputs and checks the laws, and `examples` has tests that
//! were written by hand.

#[expect(dead_code, reason = "the simulator of the core uses the rest")]
#[path = "../sim/disk.rs"]
mod disk;
mod examples;
#[path = "../sim/kept.rs"]
mod kept;
#[expect(dead_code, reason = "the simulator of the core uses the rest")]
#[path = "../sim/network.rs"]
mod network;
#[path = "../sim/room.rs"]
mod room;
mod sequences;
mod world;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
