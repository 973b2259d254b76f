//! The `grapevine` binary: runs the command line and returns the exit code.

use std::process::ExitCode;

/// Returns memory after a large zone was read, and stores the many small blocks of zones close together.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    grapevine_daemon::defer_huge_pages();
    grapevine_daemon::program::run(std::env::args_os().collect::<Vec<_>>()).into()
}
