//! `jepsen`: tests a cluster of real processes under load and injected faults.
//!
//! It is a black-box test. It starts `paycore` processes or attaches to a running cluster, and uses
//! only the gateways' API and the CLI. A run records a [`history`], which the [`checkers`] verify, then or later from the run
//! directory.
//!
//! Two safeguards keep a pass meaningful. Each fault must leave evidence that it took effect, and
//! the checkers are first tested on histories with planted errors.

mod caller;
mod checkers;
mod cli;
mod history;
mod hosts;
mod kills;
mod nemesis;
mod recorder;
mod report;
mod run;
mod vacuity;
mod workload;

fn main() -> std::process::ExitCode {
    std::process::ExitCode::from(cli::main())
}
