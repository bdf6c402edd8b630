//! Counterparts' balances carried forward, so that only a gateway's first report reads a tenant's
//! whole journal. Back-dating never outdates them, because it too only appends to the journal.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};

use ledger::{Currency, Sequence, TenantId, ValueDate};
use wire::trial_balance::PostingRow;

/// About 10 MB. The entry that was written longest ago is dropped first.
const ENTRIES_MAX: usize = 16_384;

/// The sums of a tenant's first postings on one shard.
#[derive(Clone, Debug, Default)]
pub(super) struct Carried {
    pub(super) last: Option<Sequence>,
    /// The latest day on which any of them counts.
    through: Option<ValueDate>,
    pub(super) balances: BTreeMap<(Currency, &'static str), i128>,
}

impl Carried {
    pub(super) fn add(&mut self, posting: &PostingRow, counterpart: &'static str) {
        self.last = Some(posting.sequence);
        self.through = self.through.max(Some(posting.date));
        let balance = self.balances.entry((posting.currency, counterpart)).or_default();
        *balance = balance.saturating_sub(posting.amount);
    }
}

type Entries = VecDeque<((TenantId, u16), Carried)>;

/// At most one [`Carried`] for each tenant, shard and day.
#[derive(Debug, Default)]
pub(crate) struct CarriedCache(Mutex<Entries>);

impl CarriedCache {
    /// The longest one whose postings all count before a day, and lie before a cut.
    pub(super) fn before(
        &self,
        tenant: TenantId,
        shard: u16,
        day: ValueDate,
        cut: Sequence,
    ) -> Carried {
        let entries = self.entries();
        let own = entries.iter().filter(|(key, _)| *key == (tenant, shard)).map(|(_, it)| it);
        let usable = own.filter(|it| it.through < Some(day) && it.last < Some(cut));
        usable.max_by_key(|it| it.last).cloned().unwrap_or_default()
    }

    pub(super) fn keep(&self, tenant: TenantId, shard: u16, carried: &Carried) {
        let mut entries = self.entries();
        entries.retain(|(key, it)| *key != (tenant, shard) || it.through != carried.through);
        if entries.len() == ENTRIES_MAX {
            entries.pop_front();
        }
        entries.push_back(((tenant, shard), carried.clone()));
    }

    pub(super) fn forget(&self, tenant: TenantId) {
        self.entries().retain(|((owner, _), _)| *owner != tenant);
    }

    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
