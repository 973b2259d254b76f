//! The whole product in a deterministic simulation. See `docs/internals/product-simulator.md`.
//!
//! `world` runs a cluster in one process, `sequences` generates its inputs and checks the laws, and `examples` has tests that
//! were written by hand.

mod examples;
mod sequences;
mod world;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
