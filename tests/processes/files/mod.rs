//! Zone files: how they are saved, what a save means, and how it reaches all nodes.

pub(crate) mod declared;
pub(crate) mod editors;
pub(crate) mod everywhere;
mod file_sets;
pub(crate) mod saves;
pub(crate) mod shared;
mod slow_files;
pub(crate) mod spread;
