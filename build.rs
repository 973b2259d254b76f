//! Records the commit in release builds, orders their functions, and makes the debug program start faster.

use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let is = |name: &str, value: &str| std::env::var(name).is_ok_and(|actual| actual == value);
    // The large program starts in half of the time at a fixed address in memory. Tests start it thousands of times.
    if is("PROFILE", "debug") && is("CARGO_CFG_TARGET_OS", "linux") && is("CARGO_CFG_TARGET_ENV", "gnu") {
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
    if is("PROFILE", "release") && is("CARGO_CFG_TARGET_OS", "linux") && has_default_linker() {
        order_functions();
    }
    // Each commit would rebuild a debug program. An unpacked archive can lie inside another repository.
    if is("PROFILE", "release") && Path::new(".git").exists() {
        record_commit();
    }
}

/// Whether GNU ld or LLD links the program. gold and mold cannot extend their layout with a script.
fn has_default_linker() -> bool {
    let flags = std::env::var("CARGO_ENCODED_RUSTFLAGS").unwrap_or_default();
    !flags.contains("-fuse-ld") && !flags.contains("--ld-path") && std::env::var_os("MOLD_PATH").is_none()
}

/// Places the functions that commonly run together, so that fewer pages of the program are resident.
fn order_functions() {
    let script = std::path::absolute("packaging/function-order.ld").expect("the package's directory exists");
    println!("cargo::rerun-if-changed={}", script.display());
    println!("cargo::rustc-link-arg-bins=-T{}", script.display());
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
