//! DNS data: names, records, zones and zone files, DNSSEC validation, and the encoding of stored and sent values.
//!
//! It is pure, and knows nothing of a cluster.

#[cfg(not(target_pointer_width = "64"))]
compile_error!("Grapevine needs a 64-bit system. On a Raspberry Pi 3 or later, install the 64-bit operating system.");

pub mod clock;
pub mod codec;
pub mod master;
pub mod net;
pub mod observation;
#[cfg(any(test, feature = "testing"))]
pub mod random_tests;
pub mod rendezvous;
pub mod text;
pub mod validation;
pub mod zone;
