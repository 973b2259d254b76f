//! Views (split horizon): sets of client networks with records of their own.
//!
//! `table` has the replicated rows, and `networks` finds a client's view. `compose` lays an overlay over its base zone, `served`
//! keeps the results for all views, `serial` computes their serials, and `negative_ttl` limits how long a denial is cached.
//! `prerequisites` and `update` adapt dynamic updates.

mod compose;
mod negative_ttl;
mod networks;
mod prerequisites;
mod serial;
mod served;
mod table;
#[cfg(test)]
mod tests;
mod update;
mod whole_base;

pub use compose::{differences, preview};
pub use negative_ttl::negative_ttl_changes;
pub use networks::Views;
pub use prerequisites::overlay_prerequisites;
pub use serial::{SERIAL_OFFSET, fallen_serials};
pub use served::{ViewZones, overlay_obstacle};
pub use table::{View, ViewDraft, ViewEdit, ViewRefusal};
pub use update::{displaced_by_cname, overlay_changes};
pub use whole_base::{check_signed_base, check_whole_base};
