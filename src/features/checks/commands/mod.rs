//! `grapevine check`.

pub(super) mod edit;
pub(super) mod list;
