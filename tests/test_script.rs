//! The exit code of `scripts/test`, which runs here on a tiny crate in place of this one.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

/// A crate with the real scripts for testing, and empty ones for the other steps.
struct Checkout(TempDir);

impl Checkout {
    fn new() -> Checkout {
        let checkout = Checkout(tempfile::tempdir().expect("a temporary directory"));
        let package = "name = \"grapevine\"\nversion = \"0.0.0\"\n";
        checkout.write("Cargo.toml", &format!("[package]\n{package}edition = \"2024\"\n\n[workspace]\n"));
        checkout.write("Cargo.lock", &format!("version = 4\n\n[[package]]\n{package}"));
        checkout.write("src/main.rs", "fn main() {}\n");
        for tests in ["processes", "documentation"] {
            checkout.write(&format!("tests/{tests}.rs"), "//! Empty.\n");
        }
        for step in ["scripts/setup", "tests/releases/build.sh", ".ci/run"] {
            checkout.write(step, "#!/bin/sh\n");
        }
        for real in ["scripts/test", "tests/runner"] {
            symlink(Path::new(env!("CARGO_MANIFEST_DIR")).join(real), checkout.path(real)).expect("a link");
        }
        checkout
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, content: &str) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().expect("a directory")).expect("the directory is ours");
        fs::write(&path, content).expect("the directory is ours");
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("the file is ours");
    }

    /// Runs the script on a test with this attribute and this statement. The output must have `expected`.
    #[track_caller]
    fn assert_outcome(&self, attribute: &str, statement: &str, passes: bool, expected: &str) {
        let tests = format!("#[test]\nfn good() {{}}\n\n#[test]\n{attribute}fn other() {{\n    {statement};\n}}\n");
        self.write("tests/other.rs", &tests);
        let mut script = Command::new("bash");
        let inherited = std::env::vars().map(|(name, _)| name);
        for name in
            inherited.filter(|name| name.starts_with("NEXTEST") || ["CI", "CARGO_TARGET_DIR"].contains(&&**name))
        {
            script.env_remove(name);
        }
        let output = script.arg(self.path("scripts/test")).arg("--quick").output().expect("it runs");
        let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        // On one line, because the outer script counts the results in the output of this test.
        assert!(output.status.success() == passes && printed.contains(expected), "{statement}: {printed:?}");
    }
}

#[test]
fn a_failure_an_early_end_and_a_warning_each_fail_the_script() {
    let checkout = Checkout::new();
    checkout.assert_outcome("", "println!()", true, "test result: ok. 2 passed; 0 failed; 0 ignored\n");
    // This one would pass if it were repeated.
    checkout.assert_outcome("", "assert!(std::fs::create_dir(\"ran\").is_err())", false, "FAILED. 1 passed; 1 failed");
    checkout.assert_outcome("", "std::process::abort()", false, "of 2 tests reported a result");
    checkout.assert_outcome("", "std::process::exit(0)", false, "of 2 tests reported a result");
    checkout.assert_outcome("", "assert!(\"a\".len() > 0)", false, "failed: build and clippy");
}

#[test]
fn an_interrupted_script_does_not_report_success() {
    let checkout = Checkout::new();
    checkout.write("tests/releases/build.sh", "#!/bin/sh\n[ \"$1\" = --check ] || kill \"$PPID\"\n");
    checkout.assert_outcome("", "println!()", false, "test result: FAILED");
}

#[test]
fn the_mark_of_a_test_decides_whether_it_runs() {
    let checkout = Checkout::new();
    let marked = |marks: &str| format!("#[ignore = \"{marks}: a reason\"]\n");
    checkout.assert_outcome(&marked("runs alone"), "panic!()", false, "failed: tests, one by one");
    checkout.assert_outcome(
        &marked("only with --all"),
        "panic!()",
        true,
        "1 tests that run only with scripts/test --all",
    );
    checkout.assert_outcome(&marked("mistyped"), "println!()", false, "\"mistyped\" is no mark");
}
