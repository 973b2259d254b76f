//! Replication: batches, and their merge into the state of a zone.
//!
//! The crate is pure: it uses no sockets, files, clocks or randomness. `docs/internals/replication.md` has the invariants.
//!
//! Where to change what:
//! - The records and the TTL that win a merge: `state` and `owner_state`; for zones that are signed elsewhere, `whole`; for large
//!   blocklists, `list_versions`.
//! - The listed conflicts between concurrent edits: `statements`.
//! - Repairs of records after a merge: `revived` and `stranded`.
//! - Zones from the files of a node that did not know its cluster: `yielding`.
//! - The additions and removals of a deployment: `declare` and `marks`.
//! - Configuration changes in the history: `decided`.

mod batch;
mod change;
mod change_kind;
mod copied_set;
mod decided;
mod declare;
mod digest;
mod edit;
mod edit_error;
mod metazone;
mod metazone_draft;
mod metazone_rows;

mod found_version;
#[cfg(test)]
mod golden;
mod history;
mod id;
mod incarnations;
mod inspect;
#[cfg(any(test, feature = "testing"))]
pub mod kept;
mod list_versions;
mod listing;
mod log;
mod marks;

mod annotations;
pub mod migration;
mod missed;
mod old_forms;
mod owner_cache;
mod owner_order;
mod owner_state;
mod packed;
mod panic_guard;
mod persist;
mod placeholder;
mod points;
mod projection;
mod record_history;
mod replica;
mod resolve;
mod revived;
mod rivals;
mod root;
mod rrset_edit;
mod serial_falls;
mod serial_search;
mod short_deps;
mod soa;
mod source;
mod source_format;
mod stage;
mod state;
mod statements;
mod stranded;
mod transfer;
mod version_patch;
mod version_vector;
mod wanted;
mod whole;
mod yielding;
mod zone_replica;

pub use batch::{Batch, BatchError, MAX_TTL, SoaChange, TtlWrite};
pub use declare::{Declaration, Declared};
pub use edit::{EditMode, EditRequest, EditTerms};
pub use edit_error::EditError;
pub use metazone::{
    ListedZone, Metazone, SharedFactKind, Stub, awaited_zones, change_shared_facts, deleted_zones, following_zones,
    is_deleted, metazone_genesis, shared_facts, shared_facts_of, stub_owner, with_members, zone_label,
};
pub use metazone_draft::MetazoneDraft;

pub use annotations::{
    Annotation, change_annotations, has_annotations, is_annotation, rrset_annotations, zone_annotations,
};
pub use change::{ChangeKey, TAKEN_OVER, change_key};
pub use change_kind::ChangeKind;
pub use copied_set::keep_changed_copies;
pub use found_version::{FoundVersion, MissingVersion, VersionName, find_version};
pub use history::{
    Authorship, Cause, HistoryEntry, HistoryError, HistoryHead, HistoryPage, HistoryQuery, HistoryWalk, Unreachable,
};
pub use id::{ActorId, Digest, Dot, Hlc, IncarnationId, Stamp};
pub use inspect::{ShadowRule, Shadowed, Standing, UnservedRecords};
pub use marks::signing_plans;
pub use metazone_rows::MetazoneRows;
pub use missed::MissedChange;
pub use old_forms::is_row_owner;
pub use packed::{is_added_since, is_bound_to_declaration, is_declared};
pub use persist::{Facts, FileBaseline, LastEdits, STORE_FORMAT, SavedZone, StoredState, Write, WriteSet};
pub use placeholder::{NO_SERVER, no_server};
pub use points::VersionHash;
pub use replica::{Changed, Replica, Summary, check_content, check_receivable};
pub use rivals::{LiveStatement, Rival, Stated};
pub use root::ChangeNumber;
pub use serial_falls::serial_in_views;
pub use serial_search::{UnusableSerial, find_serial, last_restore_ms};
pub use short_deps::DepsBase;
pub use source::{ClientRequest, EditOrigin, EditSource, MAX_SOURCE_TEXT};
pub use stage::{Author, DropRefused, StageError, Staged, StagedGroup};
pub use state::{ApplyError, ZoneState};
pub use statements::StatedRrset;
pub use stranded::StrandedUpdates;
pub(crate) use transfer::convert as convert_chunk;
pub use transfer::{StateChunks, StateDecoder, StateError};
pub use version_patch::{MalformedPatch, VersionPatch};
pub use version_vector::VersionVector;
pub use wanted::Wanted;
pub use whole::{Replacement, WholeSource};
pub use yielding::copy_fact;
pub use zone_replica::{Committed, Ingested, ZoneReplica};
