//! The pages of the manual that need several machines work as they are printed.

use std::path::Path;
use std::process::Command;

use crate::support::harness::PROGRAM;

#[test]
#[ignore = "only with --all, needs root: follows the tutorials, and creates network namespaces"]
fn the_tutorials_work_as_printed() {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/documentation/tutorials.sh");
    let run = Command::new(script).env("GRAPEVINE_BIN", PROGRAM).output().expect("it runs");
    assert!(run.status.success(), "{}{}", String::from_utf8_lossy(&run.stdout), String::from_utf8_lossy(&run.stderr));
}
