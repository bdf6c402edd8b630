//! `demo --bench`: runs `paycore bench` as a separate process, like any other client.

use std::process::Command;

use super::{ASK_EVERY, Args};
use app::exit::{Failure, INTERNAL};
use loadtest::bench::Workload;

/// Runs a bench that starts its own cluster. The demo's cluster is not started, because it would
/// compete for CPU and disk.
pub(super) fn alone(args: &Args, workload: Workload) -> Result<(), Failure> {
    if args.data.is_some() {
        let why = format!(
            "--data does not apply: {} starts its own cluster in the run directory",
            workload.name()
        );
        return Err(
            Failure::usage(why).with_hint("omit --data; `-- --out DIR` sets the run directory")
        );
    }
    if args.groups.is_some() {
        let why = format!("--groups does not apply: {} starts its own cluster", workload.name());
        return Err(
            Failure::usage(why).with_hint("pass it to the bench: `-- --shards 4 --groups N`")
        );
    }
    app::block_on(run(args, workload, None))
}

/// Runs a bench to completion, against a gateway or on its own cluster.
pub(super) async fn run(
    args: &Args,
    workload: Workload,
    gateway: Option<&str>,
) -> Result<(), Failure> {
    let program = std::env::current_exe()
        .map_err(|why| Failure::io("cannot locate the paycore binary", &why))?;
    let failed = |why: std::io::Error| Failure::io("cannot run the bench", &why);
    let mut command = launcher::child_of_this_thread(Command::new(program));
    command.arg("bench").arg(workload.name());
    if let Some(gateway) = gateway {
        command.arg("--cluster").arg(format!("http://{gateway}")).arg("--disposable");
    }
    if args.open {
        command.arg("--open");
    }
    command.args(&args.bench_flags);
    let mut running = command.spawn().map_err(failed)?;
    let mut asked = std::pin::pin!(app::signals::asked_to_stop());
    let ended = loop {
        if let Some(ended) = running.try_wait().map_err(failed)? {
            break ended;
        }
        tokio::select! {
            () = tokio::time::sleep(ASK_EVERY) => {}
            // Ctrl-C reaches the bench too, but a signal to the demo alone must also stop it.
            asked = &mut asked => {
                drop(running.kill());
                drop(running.wait());
                return asked;
            }
        }
    };
    if ended.success() {
        return Ok(());
    }
    let code = ended.code().and_then(|code| u8::try_from(code).ok());
    Err(Failure::new(code.unwrap_or(INTERNAL), "the bench failed"))
}
