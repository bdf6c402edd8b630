//! Keeps a `notify_url` that does not answer from delaying the merchant's other notifications.
//!
//! The cluster has only a few webhooks of a merchant in flight. Once a URL has failed slowly, the
//! listener waits only briefly for it, reports a failure, and lets the request finish in the
//! background. The merchant still gets every attempt; one that it accepts late is repeated.
//! The list is only a cache: a restart costs one more time-out for each URL.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::sync::Semaphore;

/// A failure that takes this long marks its URL, until a notification to it succeeds.
const SLOW: Duration = Duration::from_secs(1);

/// The wait for a marked URL.
const SHORT_WAIT: Duration = Duration::from_millis(200);

/// Maximum marked URLs. The one that failed longest ago is forgotten first.
const URLS_MAX: usize = 1_024;

/// Maximum background requests, each of which holds a connection. Further ones are awaited in full.
const BACKGROUND_MAX: usize = 512;

#[derive(Clone)]
pub(crate) struct StalledUrls {
    urls: Arc<Mutex<VecDeque<String>>>,
    background: Arc<Semaphore>,
}

impl Default for StalledUrls {
    fn default() -> Self {
        Self { urls: Arc::default(), background: Arc::new(Semaphore::new(BACKGROUND_MAX)) }
    }
}

impl StalledUrls {
    /// Runs a request to `url`.
    pub(super) async fn run(
        &self,
        url: String,
        request: impl Future<Output = Result<(), String>> + Send + 'static,
    ) -> Result<(), String> {
        let is_marked = self.urls().contains(&url);
        let request = self.clone().observe(url, request);
        let permit = is_marked.then(|| Arc::clone(&self.background).try_acquire_owned());
        let Some(Ok(permit)) = permit else { return request.await };
        let task = tokio::spawn(async move {
            let _permit = permit;
            request.await
        });
        match tokio::time::timeout(SHORT_WAIT, task).await {
            Ok(Ok(result)) => result,
            _ => Err(format!("the URL has stalled before, and gave no answer in {SHORT_WAIT:?}")),
        }
    }

    async fn observe(
        self,
        url: String,
        request: impl Future<Output = Result<(), String>>,
    ) -> Result<(), String> {
        let began = Instant::now();
        let result = request.await;
        let has_stalled = result.is_err() && began.elapsed() >= SLOW;
        let mut urls = self.urls();
        if result.is_ok() || has_stalled {
            urls.retain(|marked| *marked != url);
        }
        if has_stalled {
            urls.push_front(url);
            urls.truncate(URLS_MAX);
        }
        result
    }

    fn urls(&self) -> MutexGuard<'_, VecDeque<String>> {
        self.urls.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
