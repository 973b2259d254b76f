//! DNSSEC validation in trees of generated zones, which BIND's and ldns's tools sign.

mod beside_unbound;
mod clocks;
mod tree;
mod verdict;
mod zone;
