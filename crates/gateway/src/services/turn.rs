//! Serializes the calls that need a cut, because a shard keeps only one whole cut.

use std::sync::Arc;

use runtime::{Instant, timeout_at};
use tokio::sync::{Semaphore, oneshot};

/// A first-come, first-served lock.
#[derive(Clone, Debug)]
pub(crate) struct Turns(Arc<Semaphore>);

/// Holds the lock until it is dropped, or until its deadline.
#[derive(Debug)]
pub(crate) struct Turn(
    #[expect(dead_code, reason = "dropping it ends the turn")] oneshot::Sender<()>,
);

impl Default for Turns {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(1)))
    }
}

impl Turns {
    /// Waits for a turn. `None` if the deadline passes first. A turn also ends at its deadline, so
    /// a caller that stops reading cannot block the others.
    pub(crate) async fn take(&self, deadline: Instant) -> Option<Turn> {
        let permit = timeout_at(deadline, Arc::clone(&self.0).acquire_owned()).await.ok()?.ok()?;
        let (turn, over) = oneshot::channel();
        runtime::spawn(async move {
            drop(timeout_at(deadline, over).await);
            drop(permit);
        });
        Some(Turn(turn))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn turns_are_exclusive_and_end_at_their_deadline() {
        let turns = Turns::default();
        let begun = Instant::now();
        let at = |seconds| begun + Duration::from_secs(seconds);
        let first = turns.take(at(60)).await.unwrap();
        assert!(turns.take(at(5)).await.is_none(), "the first turn is still held");
        assert_eq!(Instant::now(), at(5));
        drop(first);
        let second = turns.take(at(20)).await.unwrap();
        assert_eq!(Instant::now(), at(5), "the first turn has ended");
        // The second holder never releases its turn.
        assert!(turns.take(at(60)).await.is_some());
        assert_eq!(Instant::now(), at(20));
        drop(second);
    }
}
