//! The prerequisites of a dynamic update (RFC 2136 §2.4): what must be true of the zone, or nothing is changed.

use std::collections::BTreeSet;
use std::fmt;

use super::{Name, Rdata, RecordType};

/// One prerequisite.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Prerequisite {
    /// The name has a record of any type.
    NameInUse(Name),
    /// The name has no record.
    NameNotInUse(Name),
    /// The name has a record of this type.
    RrsetExists(Name, RecordType),
    /// The name has no record of this type.
    RrsetMissing(Name, RecordType),
    /// The name has exactly these records of this type.
    RrsetIs(Name, RecordType, BTreeSet<Rdata>),
}

impl Prerequisite {
    /// The name that it is about.
    pub fn name(&self) -> &Name {
        use Prerequisite::{NameInUse, NameNotInUse, RrsetExists, RrsetIs, RrsetMissing};
        let (NameInUse(name) | NameNotInUse(name) | RrsetExists(name, _) | RrsetMissing(name, _) | RrsetIs(name, ..)) =
            self;
        name
    }
}

impl fmt::Display for Prerequisite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Prerequisite::NameInUse(name) => write!(f, "{name} must have records"),
            Prerequisite::NameNotInUse(name) => write!(f, "{name} must have no records"),
            Prerequisite::RrsetExists(name, rtype) => write!(f, "{name} must have {rtype} records"),
            Prerequisite::RrsetMissing(name, rtype) => write!(f, "{name} must have no {rtype} records"),
            Prerequisite::RrsetIs(name, rtype, _) => write!(f, "{name} must have other {rtype} records"),
        }
    }
}
