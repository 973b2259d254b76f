//! The syntax of BIND's configuration files, and their key statements. `tsig add` and the import of `named.conf` read them.

mod key;
mod left_out;
mod syntax;

pub use key::{KeyFile, read_keys};
pub use left_out::{LeftOut, LeftOutReason, LeftOuts};
pub use syntax::{Load, Place, Statement, SyntaxError, expand, inherited, is_yes, last, parse, value};
