//! Tests of `answer` as a whole. Another implementation (hickory-proto) reads the responses, so that an error cannot
//! hide in both directions.

mod cookies;
mod deferred;
mod denial;
mod edns;
pub(super) mod fixture;
mod header;
mod lookup;
mod policy;
mod private_zones;
mod robustness;
mod signed;
mod transfers;
mod truncation;
