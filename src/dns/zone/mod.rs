//! DNS data: names, record types, rdata, RRsets, zones and the set of zones. Terms follow RFC 9499.
//!
//! A [`Zone`] is an immutable snapshot. An edit makes a new one that shares all unchanged parts.
//!
//! # Memory layout
//!
//! Each owner name is one [`Block`] of bytes: the name, the served RRsets in wire form, and then the replica's own data
//! about them, which for nearly every name is nothing or one stamp. The blocks are in one persistent hash table, which
//! is the replicated state and the served zone at the same time. Copies share everything, and a change copies one shard
//! with some dozen names, so snapshots, transfers and trial edits cost little and never wait for each other.
//!
//! Where to change what:
//! - A record type: `rtype` and `rdata`, and `master::rdata` if its text form is special.
//! - The layout in memory: `name_entry` and `table`, and `packed` of `replication`. For large blocklists: `name_set` and `set_head`.

mod alias;
mod answer_size;
mod builder;
mod canonical_form;
mod canonical_order;
mod case;
mod check;
pub mod coexistence;
mod content;
mod delta;
mod difference;
mod digest;
#[cfg(test)]
mod golden;
mod labels;
mod lua;
mod name;
mod name_entry;
mod name_hash;
mod name_set;
mod nsec3_chain;
mod observations;
mod ordered_names;
mod overlay;
mod prerequisite;
mod private_zones;
mod probe;
pub mod rdata;
pub mod receivable;
mod record;
mod revert;
mod rrset;
mod rrset_drafts;
mod rtype;
mod serial;
pub(crate) mod service_params;
mod set_head;
mod signed;
mod signer;
mod snapshot;
mod table;
mod view_name;
mod zone_set;

pub use alias::{ADDRESS_TYPES, Alias, address_in, address_record};
pub use answer_size::AnswerSize;
pub use builder::ZoneBuilder;
pub use case::copy_lower_case;
pub use check::{Check, CheckFlaw, CheckRecord, service_target};
pub use content::{Change, ObservationChange, RrsetContent, Soa, ZoneContent};
pub use delta::{DeltaMismatch, DeltaRecorder, ZoneDelta};
pub use difference::{is_cut_short, records_lost};
pub use labels::{Labels, label_at};
pub use lua::lua_warning;
pub(crate) use name::unescape;
pub use name::{
    MAX_LABEL, MAX_NAME, Name, NameError, NameHasher, NameMap, canonical_cmp, is_wire_at_or_below, metazone_name,
    skip_name, wire_name_len, wire_parent,
};
pub use name_entry::{Block, NameEntry, Rrsets, in_order};
pub use name_hash::NameHash;
pub use name_set::{NO_NAME, NameSetBuilder, PackedName, PackedRule};
pub use nsec3_chain::nsec3_hash;
pub use observations::{OBSERVATION_PREFIX, is_observation_mark};
pub use overlay::ADDRESS_FAMILY;
pub use prerequisite::Prerequisite;
pub use private_zones::{PrivateZones, marked_but_public};
pub use probe::{CertificateCheck, CheckSyntaxError, Probe, ProbeProtocol};
pub use rdata::RdataError;
pub use record::{Class, Rdata, Record, RecordKey};
pub use revert::RevertedEdit;
pub use rrset::{Rrset, RrsetBuf};
pub use rrset_drafts::Added;
pub use rtype::{RecordType, UnknownType};
pub use serial::{serial_gt, served_serial};
pub use signed::{key_tag, signed_bytes, type_bitmap};
pub use signer::{RrsetSigner, Signatures, hides_names_below, is_wire_occluded, moves_cut};
pub use snapshot::{WILDCARD, Zone, ZoneNodes};
pub use view_name::{InvalidViewName, ViewName};
pub use zone_set::ZoneSet;
