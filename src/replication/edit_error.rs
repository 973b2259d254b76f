//! Why an edit is refused.

use grapevine_dns::zone::{Prerequisite, RecordKey, RecordType};

/// Why an edit creates no batch.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum EditError {
    /// The batch or the zone would be invalid.
    #[error("{0}")]
    Invalid(String),
    /// A serial 2^31 or more ahead, which secondaries take for older (RFC 1982 §3.2).
    #[error("serial {wanted} is 2^31 or more ahead of {current}")]
    SerialJump {
        /// The requested serial.
        wanted: u32,
        /// The present serial.
        current: u32,
    },
    /// A prerequisite is not met.
    #[error("{0}")]
    Unmet(Prerequisite),
    /// The client has seen another version.
    #[error("serial {served} is served, and not {expected}")]
    Outdated {
        /// The serial that the client has seen.
        expected: u32,
        /// The present serial.
        served: u32,
    },
    /// A record that the client has seen is not there any more.
    #[error("the {} record of {} has changed", .0.rtype, .0.owner)]
    Changed(RecordKey),
}

/// Refuses the type of marks in users' edits.
pub(super) fn refuse_reserved(rtype: RecordType) -> Result<(), EditError> {
    if rtype == RecordType::RESERVED {
        return Err(EditError::Invalid(format!("{rtype} is not a type for zones")));
    }
    Ok(())
}
