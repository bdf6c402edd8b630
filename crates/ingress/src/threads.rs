//! Runs a gateway's workers on threads of their own, each with a single-threaded runtime.

use std::io;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;

use futures::future::{LocalBoxFuture, join_all};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinSet;

use crate::worker::{ServeError, Worker};

/// The usual stack size of the main thread, which is where a single worker runs.
const STACK_BYTES: usize = 8 << 20;

/// Shows that a gateway's worker threads still run.
#[derive(Clone, Debug, Default)]
pub struct WorkerProbe(Arc<Mutex<Vec<Handle>>>);

impl WorkerProbe {
    /// Returns when every worker thread has run one more task.
    pub async fn ping(&self) {
        let tasks: Vec<_> = self.runtimes().iter().map(|runtime| runtime.spawn(async {})).collect();
        join_all(tasks).await;
    }

    fn runtimes(&self) -> MutexGuard<'_, Vec<Handle>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

type Outcome = oneshot::Receiver<Result<(), ServeError>>;

/// Serves until `shutdown` is ready and every worker has drained, or until one worker fails.
pub(crate) async fn run(
    workers: Vec<Worker>,
    probe: &WorkerProbe,
    shutdown: LocalBoxFuture<'_, ()>,
) -> Result<(), ServeError> {
    // True tells the workers to drain. Dropping it ends their threads.
    let draining = watch::Sender::new(false);
    let (mut threads, mut outcomes) = (Vec::new(), FuturesUnordered::new());
    for (number, worker) in workers.into_iter().enumerate() {
        let (thread, outcome) = spawn(number, worker, probe.clone(), draining.subscribe())?;
        threads.push(thread);
        outcomes.push(outcome);
    }
    let mut shutdown = shutdown.fuse();
    let result = loop {
        tokio::select! {
            () = &mut shutdown => {
                draining.send_replace(true);
            }
            outcome = outcomes.next() => match outcome {
                None => break Ok(()),
                Some(Ok(Ok(()))) => {}
                Some(Ok(Err(why))) => break Err(why),
                Some(Err(_)) => break Err(ServeError::Thread(io::Error::other("it ended early"))),
            },
        }
    };
    drop(draining);
    for thread in threads {
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
    }
    result
}

fn spawn(
    number: usize,
    worker: Worker,
    probe: WorkerProbe,
    mut draining: watch::Receiver<bool>,
) -> io::Result<(JoinHandle<io::Result<()>>, Outcome)> {
    let (report, outcome) = oneshot::channel();
    let builder = std::thread::Builder::new().name(format!("worker-{number}"));
    let thread = builder.stack_size(STACK_BYTES).spawn(move || {
        let life = async move {
            probe.runtimes().push(Handle::current());
            let (mut tasks, mut told) = (JoinSet::new(), draining.clone());
            let shutdown = async move { drop(told.wait_for(|is_draining| *is_draining).await) };
            let serving = Box::pin(worker.run(&mut tasks, shutdown.boxed_local()));
            tokio::select! {
                result = serving => drop(report.send(result)),
                () = closed(&mut draining) => {}
            }
            // Other workers may still need this runtime: it drives some of the pooled connections
            // to banks and the risk engine.
            closed(&mut draining).await;
        };
        runtime::block_on(pin!(life))
    })?;
    Ok((thread, outcome))
}

async fn closed(channel: &mut watch::Receiver<bool>) {
    while channel.changed().await.is_ok() {}
}
