//! Random values, which are good enough for keys.

use rand::distr::{Distribution, StandardUniform};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::simulation::simulation;

/// A value from a cryptographic generator that the operating system seeds.
pub fn random<T>() -> T
where
    StandardUniform: Distribution<T>,
{
    simulation().map_or_else(rand::random, |simulation| StdRng::seed_from_u64(simulation.random()).random())
}
