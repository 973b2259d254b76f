//! ALIAS records: derives a name's addresses from the answers for its target.

mod choice;

pub use choice::{AnsweredAddresses, TargetLook};
