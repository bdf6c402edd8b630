//! Checks that another replica keeps up with apply, and not only with the log.
//!
//! Raft tracks only what a replica has on disk. A new replica has the whole log long before it has
//! applied it, and until then it can neither lead nor start a group's successors. Entries differ a
//! thousandfold in cost, so lag is measured in time: the replica must soon reach this node's
//! current applied index.

use std::time::Duration;

use bytes::Bytes;

use super::Site;
use crate::group::Group;
use crate::raft::codec;
use crate::runtime;
use crate::transport::{CallError, Kind, Lane, Message};

/// The maximum lag. Payments would pause for about this long.
const BEHIND_MAX: Duration = Duration::from_millis(500);

/// A lag of this many entries is ignored, because a follower learns of the last commits only with
/// the next message.
const ENTRIES_IN_FLIGHT: u64 = 8;

const ASK_EVERY: Duration = Duration::from_millis(25);

impl Site {
    /// The number of entries that a node has yet to apply, if it is behind. Callers must handle a
    /// node that is down themselves.
    pub(super) async fn apply_lag(&self, group: &Group, node: u64) -> Option<u64> {
        if node == self.config.node_id || !self.is_alive(node) {
            return None;
        }
        let (own, mut theirs) = (group.state.applied_index(), 0);
        let catching_up = async {
            loop {
                theirs = self.applied_by(group, node).await.unwrap_or(theirs);
                if own.saturating_sub(theirs) <= ENTRIES_IN_FLIGHT {
                    return;
                }
                runtime::sleep(ASK_EVERY).await;
            }
        };
        let is_behind = runtime::timeout(BEHIND_MAX, catching_up).await.is_err();
        is_behind.then(|| own.saturating_sub(theirs))
    }

    /// Asks a node for the last entry of a group that it has applied.
    pub(super) async fn applied_by(&self, group: &Group, node: u64) -> Result<u64, CallError> {
        let question = Message::question(group.id(), Kind::AppliedIndex, Bytes::new());
        let answer = self.peers.link(node).call(Lane::Control, question, BEHIND_MAX).await?;
        codec::decode(&answer).map_err(|_| CallError::Unreadable)
    }
}
