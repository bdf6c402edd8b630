//! `micro check FILE` counts instructions and compares them with a file, and `micro accept FILE` updates the file.
//! `micro run WORKLOAD` runs one workload, for callgrind or a profiler.

use std::error::Error;
use std::process::ExitCode;
use std::{env, fs, io};

use micro::{WORKLOADS, accept, compare, count_all};

/// The same allocator as in the `paycore` binary.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let Err(error) = run() else { return ExitCode::SUCCESS };
    eprintln!("error: {error}");
    ExitCode::FAILURE
}

fn run() -> Result<(), Box<dyn Error>> {
    let [command, argument] = [1, 2].map(|place| env::args().nth(place).unwrap_or_default());
    let read = || fs::read_to_string(&argument).map_err(|error| format!("{argument}: {error}"));
    let workload = WORKLOADS.iter().find(|(name, _)| *name == argument);
    match (command.as_str(), workload) {
        ("check", _) => compare(&read()?, &count_all()?, &mut io::stdout())?,
        ("accept", _) => fs::write(&argument, accept(&read()?, count_all()?)?)?,
        ("run", Some((_, workload))) => workload(),
        _ => {
            let names: Vec<_> = WORKLOADS.iter().map(|(name, _)| *name).collect();
            let names = names.join(", ");
            return Err(
                format!("use `check FILE`, `accept FILE`, or `run` with one of {names}").into()
            );
        }
    }
    Ok(())
}
