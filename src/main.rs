//! The `ackdrop` command.

use std::process::ExitCode;

use mimalloc::MiMalloc;

/// A suite that is left running for weeks frees and allocates small objects all the time. The C library's allocator gets slower and slower then.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    ackdrop::program::run()
}
