//! Orders the functions of release builds, and makes the debug program start faster.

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
