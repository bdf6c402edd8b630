//! A node's knowledge of the other nodes, and the protocol between them. [`crate::transport`]
//! carries the messages.

pub(crate) mod detour;
pub(crate) mod failover;
pub(crate) mod fitness;
pub(crate) mod heartbeat;
pub(crate) mod lead_offer;
pub(crate) mod messages;
pub(crate) mod proximity;
mod reelection;
pub(crate) mod register;
pub(crate) mod responder;
pub(crate) mod roster;
pub(crate) mod shard_lane;
pub(crate) mod sharing;
mod slow_disk;
pub(crate) mod vote_request;
pub(crate) mod witness;
