//! What a shard and the meta group store about lending caps, outside the directory.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};

use crate::model::id::{Time, TransferId};
use crate::protocol::batch::Request;
use crate::protocol::message::OrderMessage;
use crate::protocol::treasury::{CapUsage, LoanBook};
use crate::{codec, hash};

/// Amounts are minor units.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Lending {
    /// What this shard may lend without asking.
    pub(super) allowances: BTreeMap<LoanBook, u64>,
    pub(super) unreported: BTreeMap<LoanBook, CapUsage>,
    pub(crate) report_at: Option<Time>,
    /// By the position at which each was first tried.
    pub(super) waiting: BTreeMap<TransferId, Waiter>,
    /// Only the meta group has these.
    pub(super) pools: BTreeMap<LoanBook, Pool>,
}

/// An input that waits for a part of a cap.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Waiter {
    Request(Request),
    Message(OrderMessage),
}

/// The meta group's account of one cap.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Pool {
    pub(super) used: u64,
    /// What was handed to shards, and not yet reported as lent or given back.
    pub(super) allotted: u64,
    /// The shards that got an allowance since the last recall.
    pub(super) holders: BTreeSet<u16>,
    /// The waiters that fit under the cap, but need recalled allowances. Oldest first.
    pub(super) undecided: Vec<(TransferId, u64)>,
}

impl Lending {
    /// Empty until a cap is set or used, so that images and digests of earlier levels are unchanged.
    pub(crate) fn stored(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        if *self != Self::default() {
            codec::put_cold(self, &mut bytes);
        }
        bytes
    }

    pub(crate) fn digest(&self) -> u128 {
        let bytes = self.stored();
        if bytes.is_empty() { 0 } else { hash::part(&bytes) }
    }
}
