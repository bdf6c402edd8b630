//! The `paycore` binary: the cluster's server processes, and the command line for users and
//! operators.
//!
//! This crate parses flags and dispatches. It decides nothing about money: a client command sends
//! its requests through the public API, under an idempotency key that makes a retry safe.

mod command;
mod completions;
mod demo;
mod man;
mod reference;

/// Requests make many small, short-lived allocations that are freed on another thread. With
/// mimalloc, a request costs about a fifth less CPU than with the system allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    consensus::failpoint::arm();
    // A process that a bench started exits when that bench does, even if it was killed.
    if let Err(gone) = launcher::follow_parent() {
        let failure = app::exit::Failure::from(gone);
        return std::process::ExitCode::from(failure.exit());
    }
    command::main()
}
