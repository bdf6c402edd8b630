//! The state that a group's runtime keeps for each shard. The limits on this work apply per shard,
//! so a merge does not lower them.

use std::ops::{Index, IndexMut};
use std::sync::Arc;

use consensus::{Group, Replica};
use ledger::Ledger;

use super::external_calls::Queues;
use super::sealing::Sealing;
use super::webhook_sweep::Sweep;
use crate::outgoing::{GroupBooks, WholeBooks};

pub(super) struct ShardDuties {
    pub(super) replica: Arc<Replica>,
    pub(super) external_calls: Queues,
    pub(super) webhook_sweep: Sweep,
    pub(super) sealing: Sealing,
    pub(super) is_backfilling: bool,
    /// The uptime from which entropy may be proposed again.
    pub(super) entropy_due_ms: u64,
    /// The number of the last revocation that the leader state knows of.
    pub(super) revocations_noted: u64,
}

/// The shards of a group, indexed by their numbers.
pub(super) struct GroupShards {
    first: u16,
    shards: Vec<ShardDuties>,
}

impl GroupShards {
    pub(super) fn new(group: &Arc<Group>) -> Self {
        let duties = |replica| ShardDuties {
            replica,
            external_calls: Queues::default(),
            webhook_sweep: Sweep::default(),
            sealing: Sealing::default(),
            is_backfilling: false,
            entropy_due_ms: 0,
            revocations_noted: 0,
        };
        Self { first: group.id().first(), shards: group.replicas().map(duties).collect() }
    }

    pub(super) fn single(&self) -> Option<&Replica> {
        let [only] = self.shards.as_slice() else { return None };
        Some(&*only.replica)
    }

    pub(super) fn with_ledger<T>(&self, shard: u16, read: impl FnOnce(&Ledger) -> T) -> T {
        self[shard].replica.with_ledger(read)
    }

    pub(super) fn any_ledger(&self, test: impl Fn(&Ledger) -> bool) -> bool {
        self.shards.iter().any(|shard| shard.replica.with_ledger(&test))
    }
}

impl Index<u16> for GroupShards {
    type Output = ShardDuties;

    fn index(&self, shard: u16) -> &ShardDuties {
        let place = usize::from(shard.wrapping_sub(self.first));
        self.shards.get(place).expect("the shard is in the group")
    }
}

impl IndexMut<u16> for GroupShards {
    fn index_mut(&mut self, shard: u16) -> &mut ShardDuties {
        let place = usize::from(shard.wrapping_sub(self.first));
        self.shards.get_mut(place).expect("the shard is in the group")
    }
}

impl GroupBooks for GroupShards {
    type Shard<'a> = WholeBooks<'a>;

    fn with_shard<T>(&self, shard: u16, read: impl FnOnce(&Self::Shard<'_>) -> T) -> T {
        let replica = &*self[shard].replica;
        replica.with_ledger(|ledger| read(&WholeBooks { ledger, replica }))
    }
}
