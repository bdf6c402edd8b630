//! Runs blocking disk work off the async threads.

use std::thread;
use std::time::Duration;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Offload {
    /// On the runtime's blocking threads.
    #[default]
    Threads,
    /// At once, on the caller's thread: for simulations, whose disks are memory.
    Inline,
}

impl Offload {
    /// Pauses low-priority blocking work. Does nothing when inline, where it would pause every
    /// task.
    pub(crate) fn rest(self, time: Duration) {
        match self {
            Self::Inline => {}
            Self::Threads => thread::sleep(time),
        }
    }

    /// Permanently gives the calling thread the lowest priority. Call it only within
    /// [`Self::run_on_own_thread`].
    pub(crate) fn give_way(self) {
        if self == Self::Threads {
            crate::cores::lower_priority();
        }
    }

    /// Like [`Self::run`], on a thread that ends with the work. Use it for work with large buffers:
    /// the allocator keeps pages for each live thread, and every thread of the pool would end up
    /// holding about 15 MB.
    pub(crate) async fn run_on_own_thread<T: Send + 'static>(
        self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        if self == Self::Inline {
            return work();
        }
        let ended = self.run(|| thread::spawn(work).join()).await;
        ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    /// Like [`Self::run_on_own_thread`], but a process that ends does not wait for the work.
    pub(crate) async fn run_detached<T: Send + 'static>(
        self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        if self == Self::Inline {
            return self.run(work).await;
        }
        let (done, result) = tokio::sync::oneshot::channel();
        thread::spawn(move || drop(done.send(work())));
        result.await.expect("the work does not panic")
    }

    /// Runs blocking work, and awaits it. The work continues if the future is dropped.
    ///
    /// # Panics
    /// If the work panics.
    pub(crate) async fn run<T: Send + 'static>(
        self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        match self {
            #[cfg(feature = "simulated")]
            Self::Inline => crate::simulated::after_stall(work()).await,
            #[cfg(not(feature = "simulated"))]
            Self::Inline => work(),
            Self::Threads => match tokio::task::spawn_blocking(work).await {
                Ok(done) => done,
                Err(error) => match error.try_into_panic() {
                    Ok(panic) => std::panic::resume_unwind(panic),
                    // The runtime is shutting down, and will drop this task too.
                    Err(_cancelled) => std::future::pending().await,
                },
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[tokio::test]
    async fn nothing_of_an_own_thread_outlives_its_work() {
        thread_local!(static KEPT: Arc<()> = Arc::new(()));
        let kept = Offload::Threads.run_on_own_thread(|| KEPT.with(Arc::downgrade)).await;
        assert_eq!(kept.strong_count(), 0);
    }
}
