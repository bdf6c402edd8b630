//! Many requests at once, each sent until its outcome is known.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use client::{Client, Error, Pending, Posted, Request, Session};
use tokio::runtime::{Builder, Runtime};

use super::PATIENCE;

/// Requests per frame, and frames in flight.
const FRAME: usize = 250;
const FRAMES: usize = 8;

/// The timeout of one frame, which allows for elections and a busy machine.
const FRAME_MAX: Duration = Duration::from_secs(20);

/// A final outcome: posted or rejected.
pub(crate) type Answer = Result<Posted, Error>;

/// A blocking client for bulk requests.
pub(crate) struct Bank {
    pub(crate) client: Client,
    session: Session,
    pub(crate) runtime: Runtime,
}

impl Bank {
    pub(crate) fn open(endpoint: &str) -> Self {
        let runtime = Builder::new_current_thread().enable_all().build().unwrap();
        let (client, session) = {
            let _inside = runtime.enter();
            let client = Client::connect_lazy(format!("http://{endpoint}")).unwrap();
            let client = client.with_timeout(FRAME_MAX);
            (client.clone(), client.session())
        };
        Self { client, session, runtime }
    }

    /// Each request's outcome, in order. A request is resent under the same key until it has one.
    pub(crate) fn answers(&self, requests: &[&Request]) -> Vec<Answer> {
        let began = Instant::now();
        let mut answers: Vec<Option<Answer>> = vec![None; requests.len()];
        let mut open: Vec<usize> = (0..requests.len()).collect();
        while !open.is_empty() {
            assert!(began.elapsed() < PATIENCE, "{} have no outcome", open.len());
            self.runtime.block_on(self.send(requests, &open, &mut answers));
            open.retain(|place| answers[*place].is_none());
        }
        answers.into_iter().map(Option::unwrap).collect()
    }

    async fn send(&self, requests: &[&Request], open: &[usize], answers: &mut [Option<Answer>]) {
        let mut frames = open.chunks(FRAME);
        let mut waiting: VecDeque<(&[usize], Pending)> = VecDeque::new();
        loop {
            if waiting.len() < FRAMES
                && let Some(frame) = frames.next()
            {
                let of: Vec<Request> = frame.iter().map(|place| requests[*place].clone()).collect();
                waiting.push_back((frame, self.session.send(&of).await.unwrap()));
                continue;
            }
            let Some((frame, pending)) = waiting.pop_front() else { return };
            for (place, answer) in frame.iter().zip(pending.await) {
                let is_final = !answer.as_ref().is_err_and(Error::is_retryable);
                answers[*place] = is_final.then_some(answer);
            }
        }
    }
}
