//! Limits the share of a worker that long reads take, so that a reader who is far behind cannot crowd out payments.
//!
//! Only the time in which such a read runs is counted. Waiting for a disk or the archive costs nothing, and holds up no other read.

use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use runtime::{Instant, sleep_until};
use tokio::sync::Mutex;

/// Background reads get one part in this many of their worker's time. A feed needs about a tenth at the peak, so it can still catch up.
const SHARE: u32 = 3;

/// A timer is no finer than a millisecond, so rests that are shorter than this add up before they are taken.
const REST_MIN: Duration = Duration::from_millis(2);

/// The background reads of one worker, which take turns.
#[derive(Debug, Default)]
pub(crate) struct Background {
    /// When the time used so far is paid off. The mutex is also the queue.
    rested_at: Mutex<Option<Instant>>,
}

impl Background {
    pub(crate) async fn run<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            let mut rested_at = self.rested_at.lock().await;
            if let Some(at) = *rested_at
                && at.saturating_duration_since(Instant::now()) > REST_MIN
            {
                sleep_until(at).await;
            }
            let began = Instant::now();
            let step = futures::poll!(work.as_mut());
            let cost = Instant::now().saturating_duration_since(began).saturating_mul(SHARE);
            *rested_at = rested_at.map_or(began, |at| at.max(began)).checked_add(cost);
            drop(rested_at);
            match step {
                Poll::Ready(output) => return output,
                // The work has registered this task's waker.
                Poll::Pending => futures::pending!(),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;

    use super::*;

    #[tokio::test]
    async fn reads_together_leave_the_worker_two_thirds_of_its_time() {
        let (background, began) = (Background::default(), Instant::now());
        let step = Duration::from_millis(2);
        let read = |_| {
            background.run(async {
                for _ in 0..5 {
                    let began = Instant::now();
                    while began.elapsed() < step {}
                    tokio::task::yield_now().await;
                }
            })
        };
        join_all((0..4).map(read)).await;
        assert!(began.elapsed() >= step * 20 * SHARE - REST_MIN, "{:?}", began.elapsed());
    }

    #[tokio::test]
    async fn a_read_that_waits_holds_up_no_other() {
        let (background, (send, receive)) =
            (Background::default(), tokio::sync::oneshot::channel());
        let both =
            futures::future::join(background.run(receive), background.run(async { send.send(7) }));
        let (received, _) = tokio::time::timeout(Duration::from_secs(30), both).await.unwrap();
        assert_eq!(received, Ok(7));
    }
}
