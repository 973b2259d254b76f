//! The readers and converters of what earlier releases have stored. Other modules call them, and do not know these forms.
//!
//! | file | old form | conversion |
//! |---|---|---|
//! | `format_3` | the store's format 3 | by each node, when it opens its store |
//! | `change_kinds` | changes whose kind only their note shows | whenever they are decoded |
//! | `catalog` | users, tokens, keys, rules and settings as records of the catalog | whenever they are read |
//! | `format_row` | the row of a retired table | none; it is ignored |
//! | `aliases` | the addresses of aliases as A and AAAA records | by a replicated edit |
//! | `policy` | groups, devices, lists and pauses as records of `rpz` | by a replicated edit |
//! | `imported` | local names as records of `imported` | by a replicated edit |
//!
//! Replicated edits are idempotent, and run again if an old form arrives late or by an undo. For the last two forms,
//! `late_removals` applies concurrent removals, and `screen` refuses new records. `docs/internals/migration.md` has the reasons.

mod aliases;
pub(crate) mod catalog;
mod change_kinds;
mod format_3;
mod format_row;
mod imported;
mod late_removals;
pub(crate) mod policy;
mod screen;

pub use aliases::{
    AliasNote, alias_conversions, remove_former_alias_addresses, without_alias_addresses, written_zones,
};
pub(crate) use change_kinds::kind_from_note;
pub use format_3::Converted;
pub(crate) use format_row::Format;
pub use imported::imported_names;
pub(crate) use imported::{closer_imported_name, is_imported};
pub use late_removals::late_removal_set;
pub(crate) use late_removals::{CONVERSION, late_removals};
pub use policy::{
    IgnoredRecord, PolicyKind, PolicyRecord, PolicyRecords, PolicyRows, PolicyWriter, has_locked_url, moved_rows,
    seal_lists, without_list_secret, without_list_secrets,
};
pub use screen::{
    converted_name, dropped_old_form, has_imported_names, has_old_forms, is_old_form, is_screened, screen_changes,
    screen_zone, with_old_forms_of,
};
pub(crate) use screen::{has_convertible_rows, is_row_owner};
