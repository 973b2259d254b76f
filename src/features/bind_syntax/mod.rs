//! The syntax of BIND's configuration files, and their key statements. `tsig add` and the import of `named.conf` read them.

mod key;
mod left_out;
mod syntax;

pub use key::{KeyFile, read_keys};
pub use left_out::LeftOuts;
pub use left_out::{LeftOut, LeftOutReason};
pub use syntax::inherited;
pub use syntax::is_yes;
pub use syntax::last;
pub use syntax::value;
pub use syntax::{Load, Place, Statement, SyntaxError, expand, parse};
