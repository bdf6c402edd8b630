//! Which failures are retried, and for how long. Each attempt is signed anew, with current credentials.

use std::error::Error as StdError;
use std::time::{Duration, Instant};

use object_store::client::{HttpError, HttpErrorKind};
use object_store::{Error, RetryError};

/// The pause grows with the length of the outage, between these bounds.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// S3's error codes that come with status 400 although the same request may succeed later.
const TRANSIENT_CODES: [&str; 5] =
    ["RequestTimeout", "ExpiredToken", "TokenRefreshRequired", "IncompleteBody", "BadDigest"];

/// How long a call may go without progress.
#[derive(Clone, Copy)]
pub(super) struct Patience(pub(super) Duration);

impl Patience {
    /// Half of it, so that a dead connection leaves time for a new one.
    pub(super) fn silence_max(self) -> Duration {
        self.0.checked_div(2).unwrap_or_default()
    }

    pub(super) async fn retry<T, F>(self, mut request: impl FnMut() -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let mut failing_since = None;
        loop {
            let began = Instant::now();
            let why = match request().await {
                Ok(answer) => return Ok(answer),
                Err(why) => why,
            };
            // An attempt that outlasted the silence limit was making progress until then.
            let progressed = Instant::now().checked_sub(self.silence_max()).unwrap_or(began);
            self.pause(*failing_since.get_or_insert(began.max(progressed)), why).await?;
        }
    }

    /// Waits before the next attempt, or returns the error if there is to be none.
    pub(super) async fn pause(self, failing_since: Instant, why: Error) -> Result<(), Error> {
        match self.longest_pause(failing_since.elapsed()) {
            Some(longest) if is_transient(&why) => {
                tokio::time::sleep(rand::random_range(PAUSE_MIN..=longest)).await;
                Ok(())
            }
            _ => Err(why),
        }
    }

    /// `None` once the patience is used up. Half of the time left is kept for the next attempt.
    fn longest_pause(self, failing: Duration) -> Option<Duration> {
        let left = self.0.checked_sub(failing).filter(|left| *left > PAUSE_MIN)?;
        Some(failing.min(left.checked_div(2)?).clamp(PAUSE_MIN, PAUSE_MAX))
    }
}

fn cause<T: StdError + 'static>(error: &Error) -> Option<&T> {
    std::iter::successors(error.source(), |&why| why.source()).find_map(|why| why.downcast_ref())
}

fn has_code(error: &Error, code: &str) -> bool {
    cause(error).and_then(RetryError::body).is_some_and(|body| body.contains(&format!(">{code}<")))
}

pub(super) fn status(error: &Error) -> Option<u16> {
    cause(error).and_then(RetryError::status).map(|status| status.as_u16())
}

/// Whether the store, or the library's settings, know no conditional write.
pub(super) fn is_not_implemented(error: &Error) -> bool {
    matches!(error, Error::NotImplemented { .. })
        || status(error) == Some(501)
        || has_code(error, "NotImplemented")
}

pub(super) fn is_transient(error: &Error) -> bool {
    match status(error) {
        // What Aliyun OSS and Tencent COS answer if a name is taken.
        Some(409) if has_code(error, "FileAlreadyExists") => false,
        // A multipart upload can fail with 200. 409 is a conditional write that met another one.
        Some(200 | 408 | 409 | 429 | 500 | 502..) => true,
        Some(_) => TRANSIENT_CODES.iter().any(|code| has_code(error, code)),
        None => {
            cause::<HttpError>(error).is_some_and(|why| why.kind() != HttpErrorKind::InvalidRequest)
        }
    }
}

/// A missing bucket is answered with 404 too.
pub(super) fn is_missing(error: &Error) -> bool {
    matches!(error, Error::NotFound { .. }) && !has_code(error, "NoSuchBucket")
}

#[cfg(test)]
mod tests {
    use super::{Duration, Patience};

    #[test]
    fn a_pause_leaves_time_for_another_attempt() {
        let longest = |patience, failing| {
            let patience = Patience(Duration::from_millis(patience));
            patience.longest_pause(Duration::from_millis(failing)).map(|pause| pause.as_millis())
        };
        let pauses = [0, 400, 1_600, 2_940, 2_950, 4_000].map(|failing| longest(3_000, failing));
        assert_eq!(pauses, [Some(50), Some(400), Some(700), Some(50), None, None]);
        assert_eq!(longest(60_000, 30_000), Some(2_000));
    }
}
