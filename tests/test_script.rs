//! The exit code of `scripts/test`, which runs here on a tiny crate in place of this one.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;

/// It fails at its first run only.
const FLAKY: &str = "#[test]\nfn flaky() {\n    assert!(std::fs::create_dir(\"ran\").is_err());\n}\n";

fn write(path: &Path, content: &str) {
    fs::create_dir_all(path.parent().expect("a directory")).expect("the directory is ours");
    fs::write(path, content).expect("the directory is ours");
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("the file is ours");
}

/// Whether the script succeeds if one test is flaky, and one in another binary has this statement. Also returns its output.
fn run_with(statement: &str) -> (bool, String) {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let (root, scripts) = (directory.path().join("crate"), Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts"));
    write(
        &root.join("Cargo.toml"),
        "[package]\nname = \"grapevine\"\nversion = \"0.0.0\"\nedition = \"2024\"\n\n[workspace]\n",
    );
    write(&root.join("Cargo.lock"), "version = 4\n\n[[package]]\nname = \"grapevine\"\nversion = \"0.0.0\"\n");
    write(&root.join("src/lib.rs"), "//! Empty.\n");
    write(&root.join("src/main.rs"), "fn main() {}\n");
    write(&root.join("tests/processes/main.rs"), FLAKY);
    write(&root.join("tests/other.rs"), &format!("#[test]\nfn other() {{\n    {statement};\n}}\n"));
    for step in ["scripts/setup", "tests/releases/build.sh", "tests/sim/mutants.sh", ".ci/run"] {
        write(&root.join(step), "#!/bin/sh\n");
    }
    for script in ["test", "rustc-with-clippy", "rustdoc-with-docs"] {
        symlink(scripts.join(script), root.join("scripts").join(script)).expect("the directory is ours");
    }
    let mut script = Command::new(root.join("scripts/test"));
    let output = script
        .arg("--quick")
        .env_remove("CARGO_TARGET_DIR")
        .env_remove("RUSTC_WORKSPACE_WRAPPER")
        .output()
        .expect("it runs");
    (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

#[test]
fn a_test_that_passes_when_it_is_repeated_does_not_hide_a_binary_that_ends_early() {
    for (statement, passes) in
        [("println!()", true), ("std::process::abort()", false), ("std::process::exit(0)", false)]
    {
        let (has_passed, output) = run_with(statement);
        // The outer script reads the lines of this test's output.
        assert!(
            has_passed == passes && output.contains("ended before it had run") != passes,
            "{statement}: {output:?}"
        );
    }
}
