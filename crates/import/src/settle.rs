//! Retries one batch until every outcome is known or the deadline passes.

use std::cell::Cell;
use std::time::Duration;

use app::output::Screen;
use backon::{BackoffBuilder, ExponentialBuilder};
use tokio::time::Instant;
use wire::catalogue;

use super::sink::{NoOutcome, PaymentSink, Task, Verdict};

/// The timeout of one attempt. It covers an election and the backlog after it.
const ATTEMPT: Duration = Duration::from_secs(10);

const PAUSES: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_millis(50))
    .with_max_delay(PAUSE_MAX)
    .without_max_times();

/// The maximum backoff: about one election.
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// How long a batch is retried before the user is told, and how often that is repeated.
const WARN_AFTER: Duration = ATTEMPT;
const WARN_EVERY: Duration = Duration::from_secs(60);

/// The retry deadline that all batches share, and whether new batches may start.
#[derive(Debug)]
pub(super) struct RetryDeadline {
    until: Cell<Instant>,
    begins: Cell<bool>,
    screen: Screen,
    warned: Cell<Option<Instant>>,
}

impl RetryDeadline {
    pub(super) fn lasting(long: Duration, screen: Screen) -> Self {
        Self {
            until: Cell::new(after(long)),
            begins: Cell::new(true),
            screen,
            warned: Cell::new(None),
        }
    }

    /// Prevents new batches. Those in flight continue.
    pub(super) fn begin_nothing(&self) {
        self.begins.set(false);
    }

    /// Moves the deadline to at most `long` from now.
    pub(super) fn shorten(&self, long: Duration) {
        self.until.set(self.until.get().min(after(long)));
    }

    pub(super) fn begins(&self) -> bool {
        self.begins.get() && self.left().is_some()
    }

    /// Says why the import waits, and when it will give up.
    fn warn(&self, NoOutcome { code, message, .. }: &NoOutcome, left: Duration) {
        if self.warned.get().is_none_or(|at| at.elapsed() >= WARN_EVERY) {
            self.warned.set(Some(Instant::now()));
            self.screen.warn(format_args!(
                "waiting for the cluster ({code}: {message}); --timeout ends the import in {} s, and Ctrl-C ends it safely now",
                left.as_secs()
            ));
        }
    }

    /// The remaining time. `None` once the deadline has passed.
    pub(super) fn left(&self) -> Option<Duration> {
        let left = self.until.get().saturating_duration_since(Instant::now());
        (!left.is_zero()).then_some(left)
    }
}

/// Sends tasks until all their outcomes are known or the deadline passes. Returns each task with
/// its verdict, in no particular order.
///
/// Once an attempt has an unknown outcome, the task stays unknown until the ledger returns an
/// outcome.
pub(super) async fn settle(
    sink: &impl PaymentSink,
    orders: Vec<Task>,
    patience: &RetryDeadline,
) -> Vec<(Task, Verdict)> {
    let mut settled = Vec::with_capacity(orders.len());
    let mut waiting: Vec<(Task, Option<NoOutcome>)> =
        orders.into_iter().map(|order| (order, None)).collect();
    let began = Instant::now();
    for pause in PAUSES.build() {
        let Some(left) = patience.left().filter(|_| !waiting.is_empty()) else { break };
        let (orders, before): (Vec<Task>, Vec<Option<NoOutcome>>) = waiting.drain(..).unzip();
        let verdicts = sink.submit(&orders, ATTEMPT.min(left)).await;
        assert_eq!(verdicts.len(), orders.len(), "a verdict for each order");
        for ((order, before), verdict) in orders.into_iter().zip(before).zip(verdicts) {
            match verdict {
                Verdict::Posted { .. } | Verdict::Rejected { .. } => settled.push((order, verdict)),
                Verdict::NoOutcome(now) => {
                    let now = since(before, now);
                    if now.retryable {
                        waiting.push((order, Some(now)));
                    } else {
                        settled.push((order, Verdict::NoOutcome(now)));
                    }
                }
            }
        }
        if waiting.is_empty() {
            break;
        }
        let asked = waiting.iter().filter_map(|(_, unheard)| wait_of(unheard.as_ref()?)).max();
        let rest = pause.max(asked.unwrap_or_default()).min(PAUSE_MAX);
        let Some(left) = patience.left() else { break };
        if let Some((_, Some(cause))) = waiting.first().filter(|_| began.elapsed() >= WARN_AFTER) {
            patience.warn(cause, left);
        }
        tokio::time::sleep(rest.min(left)).await;
    }
    settled.extend(
        waiting.into_iter().map(|(order, unheard)| {
            (order, Verdict::NoOutcome(unheard.unwrap_or_else(never_sent)))
        }),
    );
    settled
}

/// Merges the results of two attempts without an outcome.
fn since(before: Option<NoOutcome>, now: NoOutcome) -> NoOutcome {
    match before {
        Some(before) if before.maybe_done && !now.maybe_done => {
            // The last attempt had no effect, but an earlier one may have.
            NoOutcome { retryable: now.retryable, ..before }
        }
        Some(_) | None => now,
    }
}

/// The instant `long` from now. On overflow it returns now, so the deadline counts as passed.
fn after(long: Duration) -> Instant {
    let now = Instant::now();
    now.checked_add(long).unwrap_or(now)
}

fn wait_of(unheard: &NoOutcome) -> Option<Duration> {
    let entry = catalogue::find(&unheard.code)?;
    entry.retry_after_ms.map(Duration::from_millis)
}

fn never_sent() -> NoOutcome {
    NoOutcome {
        code: "DEADLINE_PASSED".to_owned(),
        message: "there was no time left to send it".to_owned(),
        maybe_done: false,
        retryable: true,
    }
}
