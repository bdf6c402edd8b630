//! Receives log entries: one session per group, answered in order.
//!
//! A session is one attempt of a leader to stream its log. It ends with the first rejected request,
//! and later requests of that session are dropped. The leader then starts another with a new
//! number. Several requests are in flight at once, and openraft appends them in lane order.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::StreamExt;
use ledger::GroupId;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

use super::{Message, PeerRefusal};
use crate::group::Group;
use crate::peers::messages::{AppendAnswer, AppendRequest};
use crate::peers::responder::Responder;
use crate::raft::codec;
use crate::runtime;

/// The maximum number of requests in flight per session. The sender uses the same limit.
pub(super) const SESSION_REQUESTS_MAX: usize = 32;

/// The sessions of one lane, by group.
#[derive(Default)]
pub(super) struct Sessions(BTreeMap<u32, Session>);

struct Session {
    number: u64,
    requests: mpsc::Sender<(u64, crate::raft::AppendEntriesRequest)>,
}

impl Sessions {
    /// Hands a request to its session, beginning one if its number is new.
    pub(super) async fn take(
        &mut self,
        responder: &Arc<Responder>,
        leader: u64,
        question: Message,
        answers: &mpsc::Sender<Message>,
    ) {
        let (group, request) = (question.group, question.request);
        let refuse = |refusal| Message::answer(group, request, Err(refusal));
        let decoded = AppendRequest::decode(&question.head, question.bodies);
        let host = responder.host(GroupId::from_bits(group));
        let (decoded, host) = match (decoded, host) {
            (Ok(decoded), Some(host)) => (decoded, host),
            (Err(error), _) => {
                tracing::error!(group, %error, "cannot decode a peer's entries");
                let _gone = answers.send(refuse(PeerRefusal::Unreadable)).await;
                return;
            }
            (_, None) => {
                responder.wanted_by_leader(GroupId::from_bits(group), leader);
                let _gone = answers.send(refuse(PeerRefusal::NotRunning)).await;
                return;
            }
        };
        if let Err(refusal) = host.check_append(&decoded.request) {
            let _gone = answers.send(refuse(refusal)).await;
            return;
        }
        let is_new = self.0.get(&group).is_none_or(|session| session.number != decoded.session);
        if is_new {
            self.0.retain(|group, _| responder.host(GroupId::from_bits(*group)).is_some());
            let requests = host.worker.enter(|| begin(&host, group, answers.clone()));
            self.0.insert(group, Session { number: decoded.session, requests });
        }
        if let Some(session) = self.0.get(&group) {
            // An ended session drops further requests. The leader already knows that it ended.
            let _ended = session.requests.send((request, decoded.request)).await;
        }
    }
}

fn begin(
    host: &Arc<Group>,
    group: u32,
    answers: mpsc::Sender<Message>,
) -> mpsc::Sender<(u64, crate::raft::AppendEntriesRequest)> {
    let (sender, receiver) = mpsc::channel(SESSION_REQUESTS_MAX);
    // The numbers of the requests, in the order in which openraft takes them.
    let (numbers_in, mut numbers) = mpsc::channel(SESSION_REQUESTS_MAX.saturating_mul(4));
    let requests = ReceiverStream::new(receiver).then(move |(number, request)| {
        let numbers_in = numbers_in.clone();
        async move {
            let _ended = numbers_in.send(number).await;
            request
        }
    });
    let results = host.raft.stream_append(requests);
    runtime::spawn(async move {
        let mut results = std::pin::pin!(results);
        while let Some(result) = results.next().await {
            let Some(request) = numbers.recv().await else { break };
            let answer = match result {
                Ok(result) => Ok(codec::encode(&AppendAnswer::from(result))),
                Err(_fatal) => Err(PeerRefusal::NotRunning),
            };
            if answers.send(Message::answer(group, request, answer)).await.is_err() {
                break;
            }
        }
    });
    sender
}
