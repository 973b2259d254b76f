//! The commands of this feature.

pub(crate) mod adopt;
pub(crate) mod check;
pub(crate) mod create;
pub(crate) mod decide;
pub(crate) mod delete;
pub(crate) mod files;
pub(crate) mod list;
pub(crate) mod privacy;
pub(crate) mod record;
pub(crate) mod wait;
