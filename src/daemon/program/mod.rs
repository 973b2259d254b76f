//! The program's entry point: it collects the commands of all features, parses the arguments, and runs one.

mod args;
mod help;
mod manual;
mod serve;
mod version;

pub use args::{parse_and_run, run};
