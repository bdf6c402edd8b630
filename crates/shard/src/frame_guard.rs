//! Answers a frame that never reaches its group's runtime, because the actor's mailbox is full or the actor ends first.

use tokio::sync::mpsc;
use wire::proto::cluster::{Frame, FrameAnswer};
use wire::{Failure, Reply};

/// Travels with a frame, and refuses all its records when it is dropped.
pub(crate) struct FrameGuard {
    id: u64,
    count: usize,
    failure: Option<Failure>,
    out: mpsc::Sender<FrameAnswer>,
}

impl FrameGuard {
    pub(crate) fn new(frame: &Frame, out: mpsc::Sender<FrameAnswer>) -> Self {
        let count = usize::try_from(frame.count).unwrap_or(0).min(wire::limits::FRAME_REQUESTS_MAX);
        Self { id: frame.id, count, failure: Some(Failure::NoLeader), out }
    }

    /// The runtime has the frame, and will answer it.
    pub(crate) fn disarm(mut self) {
        self.failure = None;
    }

    pub(crate) fn refuse(mut self, failure: Failure) {
        self.failure = Some(failure);
    }
}

impl Drop for FrameGuard {
    fn drop(&mut self) {
        let Some(reply) = self.failure.map(Reply::Failure) else { return };
        let answers = wire::reply::encode(std::iter::repeat_n(&reply, self.count)).into();
        let answer = FrameAnswer { id: self.id, answers, ..FrameAnswer::default() };
        let _stream_ended = self.out.try_send(answer);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_frame_that_was_not_handled_is_refused() {
        let (out, mut answers) = mpsc::channel(3);
        let guard = |id| FrameGuard::new(&Frame { id, count: 2, ..Frame::default() }, out.clone());
        guard(1).disarm();
        drop(guard(2));
        guard(3).refuse(Failure::Overloaded);
        for (id, failure) in [(2, Failure::NoLeader), (3, Failure::Overloaded)] {
            let answer = answers.try_recv().unwrap();
            let replies = wire::reply::encode([Reply::Failure(failure); 2].iter());
            assert_eq!((answer.id, answer.answers.to_vec()), (id, replies));
        }
    }
}
