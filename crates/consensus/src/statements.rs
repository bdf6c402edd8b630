//! The newest lines of many accounts' statements at once.

use ledger::{AccountId, ColdName, Posting, posting_range};

use crate::checkpoint::of_account;
use crate::reads::ReadError;
use crate::replica::Replica;
use storage::store::Stretch;

impl Replica {
    /// What [`Self::postings`] finds of each account from its newest line on, with one walk through each volume for all.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    ///
    /// # Panics
    /// When the accounts do not rise strictly.
    pub async fn newest_postings(
        &self,
        accounts: &[AccountId],
        limit: usize,
    ) -> Result<Vec<Vec<Posting>>, ReadError> {
        // Memory first: what leaves it meanwhile is in the volumes by then, and those are asked only for what is older. The
        // ledger is held for one account at a time.
        let recent = |account| self.with_ledger(|ledger| ledger.postings(account, None, limit));
        let mut pages: Vec<Vec<Posting>> = accounts.iter().map(recent).collect();
        let older = |(account, page): (&AccountId, &Vec<Posting>)| {
            let (lower, past_all) = posting_range(*account);
            let upper = page.last().map_or(past_all, |oldest| ColdName::Posting(oldest.key).key());
            let limit = limit.saturating_sub(page.len());
            Stretch { upper, lower, sought: of_account(*account), limit }
        };
        let stretches: Vec<Stretch> = accounts.iter().zip(&pages).map(older).collect();
        let shard = &self.host.shard;
        let cold = shard.checkpoints.cold();
        let scanned = shard.offload.run(move || cold.scan_rev_each(&stretches)).await;
        for (page, records) in pages.iter_mut().zip(scanned.map_err(|error| self.failed(error))?) {
            for (key, value) in records {
                page.push(Posting::from_cold(&key, &value).map_err(|error| self.corrupt(error))?);
            }
        }
        Ok(pages)
    }
}
