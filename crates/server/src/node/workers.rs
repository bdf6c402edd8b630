//! The node's worker threads, each an actix arbiter with a single-threaded runtime.

use std::io;
use std::num::NonZeroUsize;
use std::sync::Once;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use actix::{Arbiter, ArbiterHandle, System, SystemRunner};
use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;

const NAME_PREFIX: &str = "worker-";

/// The usual stack size of the main thread, which is where a single worker runs.
const STACK_BYTES: usize = 8 << 20;

/// How long a thread for disk reads waits for more work. The allocator keeps about 3 MB for each,
/// and tokio wakes them in turn. With its default of ten seconds, a trickle of lookups would keep
/// alive all threads of the largest burst so far.
const BLOCKING_IDLE_MAX: Duration = Duration::from_millis(100);

/// The runtime of a worker, or of the node's main thread.
pub(super) fn system() -> SystemRunner {
    System::with_tokio_rt(|| {
        let runtime =
            Builder::new_current_thread().enable_all().thread_keep_alive(BLOCKING_IDLE_MAX).build();
        runtime.expect("the process can open a runtime's file descriptors")
    })
}

/// Dropping this stops the threads and waits for them to exit.
pub(super) struct Workers(Vec<Thread>);

struct Thread {
    arbiter: ArbiterHandle,
    runtime: Handle,
    /// The thread runs until this is dropped.
    _running: oneshot::Sender<()>,
    joined: JoinHandle<()>,
}

impl Workers {
    /// Starts the threads. A node with one worker needs none.
    pub(super) fn start(count: NonZeroUsize) -> io::Result<Self> {
        if count == NonZeroUsize::MIN {
            return Ok(Self(Vec::new()));
        }
        abort_on_panic();
        (0..count.get()).map(Thread::start).collect::<io::Result<_>>().map(Self)
    }

    pub(super) fn runtimes(&self) -> Vec<Handle> {
        self.0.iter().map(|thread| thread.runtime.clone()).collect()
    }

    /// One arbiter for each worker, even if that is the calling thread.
    pub(super) fn arbiters(&self) -> Vec<ArbiterHandle> {
        if self.0.is_empty() {
            return vec![Arbiter::current()];
        }
        self.0.iter().map(|thread| thread.arbiter.clone()).collect()
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        // Signal all threads before joining the first.
        let ending: Vec<_> = self.0.drain(..).map(|thread| thread.joined).collect();
        for thread in ending {
            drop(thread.join());
        }
    }
}

impl Thread {
    fn start(number: usize) -> io::Result<Self> {
        let (report, started) = std::sync::mpsc::sync_channel(1);
        let (running, ended) = oneshot::channel::<()>();
        let builder = thread::Builder::new().name(format!("{NAME_PREFIX}{number}"));
        // `Arbiter::new` cannot name its thread, so each worker is the only arbiter of a system.
        let joined = builder.stack_size(STACK_BYTES).spawn(move || {
            system().block_on(async move {
                drop(report.send((Arbiter::current(), Handle::current())));
                let _dropped = ended.await;
            });
        })?;
        let (arbiter, runtime) = started.recv().map_err(io::Error::other)?;
        Ok(Self { arbiter, runtime, _running: running, joined })
    }
}

/// A release build already aborts on a panic. In other builds, tokio would catch the panic and
/// leave a group without one of its tasks.
fn abort_on_panic() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let report = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            report(panic);
            if thread::current().name().is_some_and(|name| name.starts_with(NAME_PREFIX)) {
                std::process::abort();
            }
        }));
    });
}

#[cfg(test)]
mod tests {
    use std::cell::OnceCell;
    use std::os::unix::process::ExitStatusExt;
    use std::sync::{Arc, Barrier};

    use tokio::task::spawn_blocking;

    use super::*;

    #[test]
    fn the_threads_of_a_burst_end_although_lookups_go_on() {
        const BURST: usize = 64;
        thread_local!(static ALIVE: OnceCell<Arc<()>> = const { OnceCell::new() });
        let (alive, all) = (Arc::new(()), Arc::new(Barrier::new(BURST)));
        system().block_on(async {
            let burst = (0..BURST).map(|_| {
                let (alive, all) = (Arc::clone(&alive), Arc::clone(&all));
                spawn_blocking(move || {
                    ALIVE.with(|cell| cell.set(alive)).unwrap();
                    all.wait();
                })
            });
            futures::future::try_join_all(burst).await.unwrap();
            let trickle = async {
                while Arc::strong_count(&alive) > BURST / 4 {
                    spawn_blocking(|| ()).await.unwrap();
                    tokio::time::sleep(Duration::from_millis(50)).await;
                }
            };
            tokio::time::timeout(Duration::from_secs(30), trickle).await.unwrap();
        });
    }

    #[tokio::test]
    async fn a_panic_on_a_worker_ends_the_process() {
        const IS_CHILD: &str = "PAYCORE_TEST_WORKER_PANICS";
        if std::env::var_os(IS_CHILD).is_some() {
            let workers = Workers::start(NonZeroUsize::new(2).unwrap()).unwrap();
            let _caught: Result<(), _> =
                workers.runtimes()[1].spawn(async { panic!("a bug") }).await;
            return;
        }
        let home = tempfile::tempdir().unwrap();
        let mut child = std::process::Command::new(std::env::current_exe().unwrap());
        child.arg("a_panic_on_a_worker").env(IS_CHILD, "1").current_dir(home.path());
        assert_eq!(child.output().unwrap().status.signal(), Some(6), "SIGABRT");
    }
}
