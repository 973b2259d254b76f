//! The readers and converters of the zones and histories that earlier releases have stored.
//!
//! | file | old form | conversion |
//! |---|---|---|
//! | `format_3` | the store's format 3 | by each node, when it opens its store |
//! | `aliases` | the addresses of aliases as A and AAAA records | by a replicated edit |

mod aliases;
mod format_3;

pub use aliases::{
    AliasFact, alias_conversions, remove_former_alias_addresses, without_alias_addresses, written_zones,
};
pub use format_3::Converted;
