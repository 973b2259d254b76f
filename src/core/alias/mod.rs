//! ALIAS records: which addresses a name gets from the answers for its target.

mod choice;

pub use choice::{AnsweredAddresses, TargetLook};
