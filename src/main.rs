//! The `grapevine` binary: runs the command line and returns the exit code.

use std::process::ExitCode;

/// Returns memory after a large zone was read, and stores the many small blocks of zones close together.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Runs before the allocator's constructor, whose priority is 101 or later, and which would fill two huge pages.
#[used]
#[expect(unsafe_code, reason = "the function only makes two system calls, and needs no runtime")]
#[unsafe(link_section = ".init_array.00100")]
static DEFER_HUGE_PAGES: extern "C" fn() = grapevine::daemon::defer_huge_pages;

fn main() -> ExitCode {
    grapevine::program::run(std::env::args_os().collect::<Vec<_>>()).into()
}
