//! The admin thread's liveness probe of the serving thread.

use std::time::{Duration, Instant};

use futures::future::join_all;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};

/// The serving thread's tasks take less than a millisecond, so after this long it counts as stuck.
pub(crate) const ANSWER_MAX: Duration = Duration::from_secs(2);

/// The most probes that wait at once.
const QUESTIONS_MAX: usize = 32;

/// The serving thread's answer to a probe.
#[derive(Clone, Debug)]
pub(crate) struct Sample {
    /// Whether the process is ready for work, or the reason why not.
    pub ready: Result<(), String>,
    pub(crate) readings: Vec<Reading>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Reading {
    pub name: &'static str,
    pub(crate) labels: Vec<(&'static str, String)>,
    pub(crate) value: f64,
}

impl Reading {
    pub(crate) fn new(name: &'static str, value: f64) -> Self {
        Self { name, labels: Vec::new(), value }
    }

    pub(crate) fn with(mut self, label: &'static str, value: &impl ToString) -> Self {
        self.labels.push((label, value.to_string()));
        self
    }
}

/// The serving thread's end of the probe.
pub(crate) type Asked = mpsc::Receiver<oneshot::Sender<Sample>>;

/// The admin thread's end of the probe.
#[derive(Clone, Debug)]
pub(crate) struct LivenessProbe(mpsc::Sender<oneshot::Sender<Sample>>);

impl LivenessProbe {
    pub(crate) fn new() -> (Self, Asked) {
        let (ask, asked) = mpsc::channel(QUESTIONS_MAX);
        (Self(ask), asked)
    }

    /// The serving thread's sample and its response time. `None` on a timeout.
    pub(crate) async fn ask(&self) -> Option<(Sample, Duration)> {
        let begun = Instant::now();
        let (to, answer) = oneshot::channel();
        let asking = async {
            self.0.send(to).await.ok()?;
            answer.await.ok()
        };
        let sample = tokio::time::timeout(ANSWER_MAX, asking).await.ok()??;
        Some((sample, begun.elapsed()))
    }
}

/// Answers probes on the serving thread until the channel closes. Each answer waits until every
/// worker has run a task.
pub(crate) async fn answer(mut asked: Asked, workers: Vec<Handle>, sample: impl Fn() -> Sample) {
    while let Some(to) = asked.recv().await {
        let pings: Vec<_> = workers.iter().map(|worker| worker.spawn(async {})).collect();
        join_all(pings).await;
        // The probe may have timed out.
        let _ = to.send(sample());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_stuck_thread_fails_the_probe() {
        let (pulse, asked) = LivenessProbe::new();
        assert!(pulse.ask().await.is_none(), "no task answers yet");
        let sample = || Sample { ready: Ok(()), readings: vec![Reading::new("x", 1.0)] };
        let answering = tokio::spawn(answer(asked, Vec::new(), sample));
        let (said, _) = pulse.ask().await.expect("it answers");
        assert_eq!(said.readings, [Reading::new("x", 1.0)]);
        answering.abort();
        let _ = answering.await;
        assert!(pulse.ask().await.is_none(), "it has ended");
    }

    #[tokio::test(start_paused = true)]
    async fn one_stuck_worker_is_enough() {
        let stuck = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let (pulse, asked) = LivenessProbe::new();
        let sample = || Sample { ready: Ok(()), readings: Vec::new() };
        tokio::spawn(answer(asked, vec![Handle::current(), stuck.handle().clone()], sample));
        assert!(pulse.ask().await.is_none());
        stuck.shutdown_background();
    }
}
