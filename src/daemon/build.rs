//! Records the commit in release builds.

use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // Each commit would rebuild a debug program. An unpacked archive can lie inside another repository.
    if std::env::var("PROFILE").is_ok_and(|profile| profile == "release") && Path::new("../../.git").exists() {
        record_commit();
    }
}

/// Passes the commit to `grapevine version`.
fn record_commit() {
    if let Some(commit) = git(&["rev-parse", "--short=8", "HEAD"]) {
        println!("cargo::rustc-env=GRAPEVINE_COMMIT={commit}");
    }
    if let Some(reflog) = git(&["rev-parse", "--git-path", "logs/HEAD"]).filter(|path| Path::new(path).exists()) {
        println!("cargo::rerun-if-changed={reflog}");
    }
}

fn git(args: &[&str]) -> Option<String> {
    let output = Command::new("git").args(args).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
