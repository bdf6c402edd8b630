//! Whether another replica keeps up with apply, and not only with the log.
//!
//! Raft knows what a replica has on its disk. A new replica has the whole log long before it has applied it, and until then it can
//! neither lead nor start a group's successors. Entries differ a thousandfold in cost, so the test is one of time: the replica must
//! soon get to where this node is now.

use std::time::Duration;

use bytes::Bytes;

use super::Site;
use crate::group::Group;
use crate::raft::codec;
use crate::runtime;
use crate::transport::{CallError, Kind, Lane, Message, Refusal};

/// How far behind a replica may be. Payments would pause for about so long.
const BEHIND_MAX: Duration = Duration::from_millis(500);

/// Entries that do not count: a follower hears of the last commits only with the next message.
const ENTRIES_IN_FLIGHT: u64 = 8;

const ASK_EVERY: Duration = Duration::from_millis(25);

impl Site {
    /// The entries that a node has yet to apply, if it is behind. Callers judge a node that is down themselves.
    pub(super) async fn apply_lag(&self, group: &Group, node: u64) -> Option<u64> {
        if node == self.config.node_id || !self.is_alive(node) {
            return None;
        }
        let (own, mut theirs) = (group.state.applied_index(), 0);
        let catching_up = async {
            loop {
                let question = Message::question(group.id(), Kind::AppliedIndex, Bytes::new());
                match self.peers.link(node).call(Lane::Control, question, BEHIND_MAX).await {
                    Ok(answer) => theirs = codec::decode(&answer).unwrap_or(theirs),
                    // Releases before 0.3.0 do not know the question.
                    Err(CallError::Refused(Refusal::Unreadable)) => return,
                    Err(_) => {}
                }
                if own.saturating_sub(theirs) <= ENTRIES_IN_FLIGHT {
                    return;
                }
                runtime::sleep(ASK_EVERY).await;
            }
        };
        let is_behind = runtime::timeout(BEHIND_MAX, catching_up).await.is_err();
        is_behind.then(|| own.saturating_sub(theirs))
    }
}
