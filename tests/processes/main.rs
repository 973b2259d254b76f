//! Real processes of the `grapevine` binary on real sockets and files, as people start, edit, query and kill them.

mod console;
mod edits;
mod faults;
mod files;
mod operation;
mod resolver;
mod support;
mod zones;
