//! The facts about a version of a zone that concern its file.

use grapevine_dns::master::Marker;
use grapevine_dns::zone::{RecordType, Zone, served_serial};

/// Whether a zone is replicated and has a file on every node. Provisional zones and the metazone are not.
pub fn is_replicated(zone: &Zone) -> bool {
    zone.version() != [0; 8] && !zone.is_hidden()
}

/// The signature of the SOA. Another program makes a zone that has one as a whole.
pub(super) fn soa_signature(zone: &Zone) -> Option<&[u8]> {
    zone.apex().signatures(RecordType::SOA).next()
}

/// The marker in the file of a zone.
pub fn marker_of(zone: &Zone) -> Marker {
    Marker::new(served_serial(zone.edited_serial()), zone.edited_version())
}
