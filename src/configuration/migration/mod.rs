//! The readers and converters of the configuration that earlier releases have stored. Other modules do not know these forms.
//! Those of zones and histories are in [`grapevine_replication::migration`].
//!
//! | file | old form | conversion |
//! |---|---|---|
//! | `metazone` | users, tokens, keys, rules and settings as records of the metazone | whenever they are read |
//! | `format_row` | the row of a retired table | none; it is ignored |
//! | `policy` | groups, devices, lists and pauses as records of `rpz` | by a replicated edit |
//! | `imported` | local names as records of `imported` | by a replicated edit |
//!
//! Replicated edits are idempotent, and run again if an old form arrives late or by an undo. For the last two forms,
//! `late_removals` applies concurrent removals, and `screen` refuses new records. `docs/internals/migration.md` has the reasons.

mod format_row;
mod imported;
mod late_removals;
pub(crate) mod metazone;
mod old_records;
pub(crate) mod policy;
mod screen;

pub(crate) use format_row::Format;
pub use imported::{closer_imported_name, imported_names, is_imported};
pub use late_removals::{CONVERSION, late_removal_set, late_removals};
pub(crate) use old_records::OldRecords;
pub use policy::{
    IgnoredRecord, PolicyKind, PolicyRecord, PolicyRecords, PolicyRows, PolicyWriter, has_locked_url, moved_rows,
    seal_lists, seal_restored, without_list_secret, without_list_secrets, without_secret_in,
};
pub use screen::{
    converted_name, dropped_old_form, has_convertible_rows, has_imported_names, has_old_forms, is_old_form,
    is_screened, screen_changes, screen_zone, with_old_forms_of,
};
