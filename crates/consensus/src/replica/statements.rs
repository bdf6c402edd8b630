//! Reads statements oldest first, and the newest postings of many accounts at once.

use ledger::{Account, AccountId, ColdName, Posting, PostingKey, Side, posting_range};
use storage::store::Stretch;

use crate::group::reads::ReadError;
use crate::replica::Replica;
use crate::shard::cold::of_account;

impl Replica {
    /// Up to `limit` of an account's postings from a key on, oldest first.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn postings_from(
        &self,
        first: PostingKey,
        limit: usize,
    ) -> Result<Vec<Posting>, ReadError> {
        // Read memory first. A posting that is evicted meanwhile is already in a volume.
        let recent = self.with_ledger(|ledger| ledger.postings_from(first, limit));
        let (lower, (_, past_all)) = (ColdName::Posting(first).key(), posting_range(first.account));
        let upper = recent.first().map_or(past_all, |oldest| ColdName::Posting(oldest.key).key());
        let shard = &self.shard;
        let (cold, sought) = (shard.checkpoints.cold(), of_account(first.account));
        let scan = move || cold.scan(&lower..&upper, first.index..=u64::MAX, sought, limit);
        let older = shard.offload.run(scan).await.map_err(|error| self.failed(error))?;
        Ok(self.read_postings(&older).await?.into_iter().chain(recent).take(limit).collect())
    }

    /// An account's balance before a position in its statement. If the position is local, so is the
    /// read, however old the last posting before it is.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn balance_before(
        &self,
        account: &Account,
        end: PostingKey,
    ) -> Result<i128, ReadError> {
        let id = account.id;
        // Not every change of a system account has a posting.
        if account.kind.is_system() || self.archive_end().is_none_or(|(last, _)| end.index <= last)
        {
            return Ok(self.postings(id, Some(end), 1).await?.first().map_or(0, |it| it.balance));
        }
        // Read first: if no posting follows by the end of the scan, none had followed by now.
        let current = self.with_ledger(|ledger| ledger.account(&id)).map_or(0, |it| it.posted);
        let Some(next) = self.postings_from(end, 1).await?.pop() else { return Ok(current) };
        let amount = i128::from(next.amount);
        let has_grown = next.key.is_credit() == (account.kind.side() == Side::Credit);
        Ok(next.balance.wrapping_sub(if has_grown { amount } else { amount.wrapping_neg() }))
    }

    /// The newest postings of each account, as from [`Self::postings`], with one pass over each
    /// volume for all accounts.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    ///
    /// # Panics
    /// If the accounts are not strictly ascending.
    pub async fn newest_postings(
        &self,
        accounts: &[AccountId],
        limit: usize,
    ) -> Result<Vec<Vec<Posting>>, ReadError> {
        // Read memory first, and the volumes only for older postings. A posting that is evicted
        // meanwhile is already in a volume. The ledger is locked for one account at a time.
        let recent = |account| self.with_ledger(|ledger| ledger.postings(account, None, limit));
        let mut pages: Vec<Vec<Posting>> = accounts.iter().map(recent).collect();
        let older = |(account, page): (&AccountId, &Vec<Posting>)| {
            let (lower, past_all) = posting_range(*account);
            let upper = page.last().map_or(past_all, |oldest| ColdName::Posting(oldest.key).key());
            let limit = limit.saturating_sub(page.len());
            Stretch { upper, lower, sought: of_account(*account), limit }
        };
        let stretches: Vec<Stretch> = accounts.iter().zip(&pages).map(older).collect();
        let shard = &self.shard;
        let cold = shard.checkpoints.cold();
        let scanned = shard.offload.run(move || cold.scan_rev_each(&stretches)).await;
        for (page, records) in pages.iter_mut().zip(scanned.map_err(|error| self.failed(error))?) {
            page.extend(self.read_postings(&records).await?);
        }
        Ok(pages)
    }
}
