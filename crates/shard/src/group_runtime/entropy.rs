//! The leader supplies the randomness for wallets' keys, because apply has none.

use ledger::privacy::Secret;
use ledger::{AuditEntry, Key, Ledger};

use super::GroupRuntime;
use crate::account::AccountActor;
use crate::cross_shard_batch;

/// A proposal that has had no effect after this long is repeated.
const RETRY_MS: u64 = 2_000;

impl<A: AccountActor> GroupRuntime<A> {
    pub(super) fn propose_entropy(&mut self, shard: u16) {
        if self.draining || !self.shards.with_ledger(shard, Ledger::needs_entropy) {
            return;
        }
        let now_ms = self.now_ms();
        let duties = &mut self.shards[shard];
        if now_ms < duties.entropy_due_ms {
            return;
        }
        duties.entropy_due_ms = now_ms.saturating_add(RETRY_MS);
        let key = Key::from_digest(runtime::random_bits().to_le_bytes());
        let entropy = AuditEntry::Entropy(Secret(runtime::random_bits().to_le_bytes()));
        let batch = cross_shard_batch::audit(&duties.replica, entropy.request(key));
        let (works, _answer) = self.deliver(&batch);
        self.works.extend(works);
    }
}
