//! The tables of blocking.

pub(crate) mod group;
pub(crate) mod list_file;
pub(crate) mod list_refresh;
pub(crate) mod pause;
pub(crate) mod restricted_list;
pub(crate) mod subscription;
