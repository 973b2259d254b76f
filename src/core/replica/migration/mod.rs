//! The readers and converters of the zones and histories that earlier releases have stored.
//!
//! | file | old form | conversion |
//! |---|---|---|
//! | `format_3` | the store's format 3 | by each node, when it opens its store |
//! | `change_kinds` | changes whose kind only their note shows | whenever they are decoded |
//! | `aliases` | the addresses of aliases as A and AAAA records | by a replicated edit |
//! | `row_owners` | declared records of `rpz` that have become rows | none; they are no drift |

mod aliases;
mod change_kinds;
mod format_3;
mod row_owners;

pub use aliases::{
    AliasNote, alias_conversions, remove_former_alias_addresses, without_alias_addresses, written_zones,
};
pub(crate) use change_kinds::kind_from_note;
pub use format_3::Converted;
pub use row_owners::is_row_owner;
