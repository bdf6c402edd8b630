//! Routes a cross-shard batch around a cut link, through other nodes.
//!
//! Two leaders may each reach their majority and still not reach each other. If both majorities
//! overlap a healthy one, there is a path over at most two other nodes. There is no routing table:
//! a sender tries its neighbours in turn, and stays with the one that works.

use std::time::Duration;

use bytes::Bytes;
use ledger::GroupId;
use serde::{Deserialize, Serialize};

use crate::raft::codec;
use crate::transport::{CallError, Kind, Lane, Message, Peers};

/// The maximum number of intermediate nodes.
const STOPS_MAX: u8 = 2;

/// A batch's destination, with its remaining hops and its timeout.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Route {
    to: u64,
    stops_left: u8,
    within: Duration,
}

impl Route {
    pub(crate) const fn new(to: u64, within: Duration) -> Self {
        Self { to, stops_left: STOPS_MAX, within }
    }
}

/// The request that delivers a batch to a shard on the receiving node.
pub(crate) fn delivery(shard: GroupId, batch: Bytes) -> Message {
    Message { bodies: vec![batch], ..Message::question(shard, Kind::CrossShard, Bytes::new()) }
}

/// Sends a batch to a shard on another node: directly if the link is up, else through a neighbour other than `from`.
pub(crate) async fn send(
    peers: &Peers,
    route: Route,
    from: u64,
    shard: GroupId,
    batch: Bytes,
) -> Result<Bytes, CallError> {
    // The target may share no group with this node, so there may be no link to it yet.
    peers.roster.want(route.to);
    let link = peers.link(route.to);
    if link.is_up(Lane::CrossShard) {
        return link.call(Lane::CrossShard, delivery(shard, batch), route.within).await;
    }
    let stops_left = route.stops_left.checked_sub(1).ok_or(CallError::Unreachable)?;
    let mut neighbours = peers.roster.peers();
    neighbours.retain(|node| *node != from && peers.link(*node).is_up(Lane::CrossShard));
    let turn = link.failed_detours().checked_rem(neighbours.len());
    let via = turn.and_then(|turn| neighbours.get(turn)).ok_or(CallError::Unreachable)?;

    let head = codec::encode(&Route { stops_left, ..route });
    let question = Message { bodies: vec![batch], ..Message::question(shard, Kind::Detour, head) };
    let answer = peers.link(*via).call(Lane::CrossShard, question, route.within).await;
    answer.inspect_err(|_| link.fail_detour())
}
