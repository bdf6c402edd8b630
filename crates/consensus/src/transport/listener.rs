//! The receiving end of a lane: passes requests to the responder, and sends back its replies.
//!
//! Requests on the control, cross-shard and snapshot lanes are handled concurrently. Entries are
//! handled in order within their session ([`super::lanes`]). A lane is closed if its node's disk id
//! turns out to differ from the recorded one.

use std::sync::Arc;

use ledger::GroupId;
use tokio::sync::{Semaphore, mpsc, watch};

use super::lanes::Sessions;
use super::{Kind, Lane, Message, PeerRefusal, bundle};
use crate::peers::responder::{Requester, Responder};
use crate::runtime;

/// The maximum number of concurrent requests per lane. Beyond it the lane is not read, and the
/// sender's queue fills. It covers a vote, a heartbeat and a read for each of 64 groups, with room
/// to spare.
const CONCURRENT_MAX: usize = 512;

pub(super) struct Listener {
    responder: Arc<Responder>,
    asker: Requester,
    lane: Lane,
    sessions: Sessions,
    room: Arc<Semaphore>,
    answers: mpsc::Sender<Message>,
}

impl std::fmt::Debug for Listener {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Listener")
            .field("node", &self.asker.node)
            .field("lane", &self.lane)
            .finish_non_exhaustive()
    }
}

impl Listener {
    /// A listener for one lane of an admitted peer. Replies go to `answers`, which closes when the
    /// listener is dropped and all its requests have finished.
    pub(super) fn new(
        responder: Arc<Responder>,
        (asker, lane): (Requester, Lane),
        answers: mpsc::Sender<Message>,
    ) -> Self {
        let (sessions, room) = (Sessions::default(), Arc::new(Semaphore::new(CONCURRENT_MAX)));
        Self { responder, asker, lane, sessions, room, answers }
    }

    /// Turns true at shutdown, which ends the lane.
    pub(super) fn going_down(&self) -> watch::Receiver<bool> {
        self.responder.going_down.clone()
    }

    pub(super) async fn answers_closed(&self) {
        self.answers.closed().await;
    }

    /// Starts handling requests, waiting only for the concurrency limit. Returns `false` if the
    /// lane must be closed.
    pub(super) async fn hear(&mut self, questions: Vec<Message>) -> bool {
        let Requester { node, disk } = self.asker;
        if !self.responder.roster.is_welcome(node, disk) {
            tracing::error!(node, "a node's data directory is not the one recorded");
            return false;
        }
        for question in questions {
            // Record the acknowledgements before replying, because the reply may let the leader
            // commit.
            if !question.acked.is_empty() {
                self.responder.hear_acked(
                    self.asker,
                    GroupId::from_bits(question.group),
                    &question.acked,
                );
            }
            if Kind::from_repr(question.kind) == Some(Kind::Append) {
                self.sessions.take(&self.responder, node, question, &self.answers).await;
                continue;
            }
            let Ok(turn) = Arc::clone(&self.room).acquire_owned().await else { return false };
            let (responder, answers) = (Arc::clone(&self.responder), self.answers.clone());
            let asker = self.asker;
            runtime::spawn(async move {
                answer(&responder, asker, question, &answers).await;
                drop(turn);
            });
        }
        true
    }
}

async fn answer(
    responder: &Responder,
    asker: Requester,
    question: Message,
    answers: &mpsc::Sender<Message>,
) {
    let (group, request) = (question.group, question.request);
    let answer = match Kind::from_repr(question.kind) {
        Some(Kind::Bundle) => return bundle::answer(responder, question, answers).await,
        Some(kind) => {
            let group = GroupId::from_bits(group);
            Box::pin(responder.answer(asker, group, kind, question.head, question.bodies)).await
        }
        None => Err(PeerRefusal::Unreadable),
    };
    // The lane may have ended.
    let _gone = answers.send(Message::answer(group, request, answer)).await;
}
