//! Where work goes that waits for a disk: off the threads that run tasks.

use std::thread;
use std::time::Duration;

/// How blocking work is run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Offload {
    /// On the runtime's blocking threads.
    #[default]
    Threads,
    /// At once, on the caller's thread: for simulations, whose disks are memory.
    Inline,
}

impl Offload {
    /// Lets blocking work that can wait do so. Inline it does not: there everything else would wait with it.
    pub(crate) fn rest(self, time: Duration) {
        match self {
            Self::Inline => {}
            Self::Threads => thread::sleep(time),
        }
    }

    /// Gives the calling thread the lowest priority, for good. Call it only within [`Self::run_on_own_thread`].
    pub(crate) fn give_way(self) {
        if self == Self::Threads {
            crate::cores::lower_priority();
        }
    }

    /// As [`Self::run`], on a thread that ends with the work. Use it for work with large buffers: the allocator keeps pages for each
    /// living thread, and every thread of the pool would come to hold some 15 MB.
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

    /// Runs blocking work, and waits for it without blocking. The work goes on when the waiting is given up.
    ///
    /// # Panics
    /// When the work panics.
    pub(crate) async fn run<T: Send + 'static>(
        self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        match self {
            Self::Inline => work(),
            Self::Threads => match tokio::task::spawn_blocking(work).await {
                Ok(done) => done,
                Err(error) => match error.try_into_panic() {
                    Ok(panic) => std::panic::resume_unwind(panic),
                    // Only a runtime that is going down takes no more work; so is whoever waits here.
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
