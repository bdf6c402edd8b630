//! Waiting for a condition of the cluster.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

/// Enough for several elections on a busy machine.
pub(crate) const WAIT_MAX: Duration = Duration::from_secs(60);
pub(crate) const POLL: Duration = Duration::from_millis(20);

/// Polls until `look` finds something.
pub(crate) async fn until<T>(
    what: &str,
    mut look: impl AsyncFnMut() -> Result<Option<T>>,
) -> Result<T> {
    let began = Instant::now();
    loop {
        if let Some(found) = look().await? {
            return Ok(found);
        }
        ensure!(began.elapsed() < WAIT_MAX, "waited {} s for {what}", WAIT_MAX.as_secs());
        tokio::time::sleep(POLL).await;
    }
}
