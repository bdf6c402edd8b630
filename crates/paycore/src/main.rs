//! One binary: the cluster's processes, and the command line of everybody who uses them.
//!
//! What is here only reads flags, asks, and shows. It decides nothing about money: every command is one request
//! through the public door, under a key that its caller can repeat.

mod command;
mod completions;
mod demo;
mod man;
mod reference;

/// Requests are many small allocations of short life, made on one thread and dropped on another; mimalloc costs about
/// a fifth less CPU per request there than the system's allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    consensus::failpoint::arm();
    // The bench's children end with it, however it ends.
    if let Err(gone) = launcher::follow_parent() {
        let failure = app::exit::Failure::from(gone);
        return std::process::ExitCode::from(failure.exit());
    }
    command::main()
}
