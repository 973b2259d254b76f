//! Checks the README and the manual against the program.

use std::path::{Path, PathBuf};
use std::process::Command;

mod commands;
mod configuration;
mod links;
mod markdown;
mod terms;

#[test]
fn the_commands_on_all_pages_do_what_is_printed() {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/documentation/documented.sh");
    // The tutorials need root, so they have a test in `processes`.
    let variables = [("GRAPEVINE_BIN", env!("CARGO_BIN_EXE_grapevine")), ("DOCUMENTED_TUTORIALS", "no")];
    let run = Command::new(script).envs(variables).output().expect("it runs");
    let [printed, failed] = [run.stdout, run.stderr].map(|text| String::from_utf8_lossy(&text).into_owned());
    assert!(run.status.success(), "{printed}{failed}");
}

/// The directories with a program among those that `cargo install --git` searches.
fn programs(directory: &Path) -> Vec<PathBuf> {
    let has_program = directory.join("Cargo.toml").exists()
        && ["src/main.rs", "main.rs", "src/bin"].iter().any(|path| directory.join(path).exists());
    let mut found = if has_program { vec![directory.to_owned()] } else { Vec::new() };
    for entry in std::fs::read_dir(directory).expect("the directory can be read") {
        let entry = entry.expect("an entry");
        let is_searched = !entry.file_name().to_string_lossy().starts_with('.') && entry.file_name() != "target";
        if is_searched && entry.file_type().expect("its type").is_dir() {
            found.extend(programs(&entry.path()));
        }
    }
    found
}

#[test]
fn cargo_installs_the_program_without_being_told_its_name() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    assert_eq!(programs(root), [root]);
}
