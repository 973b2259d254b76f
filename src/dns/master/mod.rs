//! Master files (RFC 1035 §5): read without loss, checked, patched line by line, and written.
//!
//! [`ZoneFile::parse`] keeps the texts and the position of each entry, so [`ZoneFile::patch`] changes only the lines of
//! records that differ. The module does no I/O: the caller provides the texts of included files. The format of each
//! type's rdata comes from the table in [`crate::zone::rdata`]; unknown types are written as in RFC 3597.

mod changes;
mod char_string;
mod check;
mod diagnostic;
mod directive;
mod edit_lines;
mod entry;
mod exclusion;
mod foreign;
mod generate;
mod header;
mod lexer;
mod marker;
mod name_text;
mod occlusion;
mod parser;
mod patch;
mod rdata;
mod reading;
mod render;
mod signatures;
mod soa_owner;
mod splice;
mod stray_text;
mod ttl;
mod view_comment;
mod zone_file;

pub use check::{RecordWarning, record_warnings, signature_warnings, zone_warnings};
pub use diagnostic::{Diagnostic, Level, printable};
pub use edit_lines::{EditLines, Verb};
pub use foreign::is_binary_zone;
pub use marker::{Marker, PRIVATE_LINE};
pub use occlusion::hidden_by_delegations;
pub use rdata::{RdataTextError, parse_rdata, rdata_to_text, record_to_text};
pub use render::render;
pub use soa_owner::{Contradiction, contradiction, soa_owner};
pub use ttl::{MAX_TTL, parse_ttl};
pub use view_comment::{stated_view, view_comment};
pub use zone_file::{Hunk, ZoneFile};
