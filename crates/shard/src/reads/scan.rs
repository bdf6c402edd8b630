//! A bounded scan of an account's postings, newest first, for a filter or a summary.
//!
//! It goes in steps. The group's worker only copies a step's postings out of memory, and reads its repayments. Other threads read
//! the volumes and apply the filter.
//!
//! The first step must succeed, so that the caller advances. The others run in the worker's share for long reads, and are optional:
//! the scan ends early if one of them is slow or misses the archive, and the caller goes on from [`Scan::rest`].

use std::time::Duration;

use consensus::{ReadError, Replica};
use ledger::{Account, AccountId, Posting, PostingKey, TenantId};
use runtime::{Instant, timeout};
use wire::convert::{RepaymentKinds, WantedPostings};

/// The most postings in a step. The ledger is locked while they are copied.
pub(super) const STEP_MAX: usize = 1_000;

/// The most steps of one read, which then costs about as much as the largest page.
const STEPS_MAX: u32 = 8;

/// A step ends with this many postings of repayments, because each may take a read of the disk.
const REPAYMENTS_MAX: usize = 128;

/// The later steps get one part in this many of the read's timeout, so that there is time to answer.
const TIMEOUT_SHARE: u32 = 4;

pub(super) struct Scan<'a> {
    replica: &'a Replica,
    account: AccountId,
    tenant: TenantId,
    wanted: WantedPostings,
    reads_repayments: bool,
    /// Where the next step begins. After the first step, `None` is the end.
    before: Option<PostingKey>,
    steps: u32,
    /// The time that is left for later steps.
    patience: Duration,
}

/// The postings of one step that pass the filter.
pub(super) struct Step {
    pub(super) postings: Vec<Posting>,
    /// Empty unless the scan needs them.
    pub(super) kinds: RepaymentKinds,
    next: Option<PostingKey>,
}

impl<'a> Scan<'a> {
    pub(super) fn new(
        replica: &'a Replica,
        account: &Account,
        wanted: WantedPostings,
        before: Option<PostingKey>,
        timeout: Duration,
    ) -> Self {
        Self {
            replica,
            account: account.id,
            tenant: account.tenant,
            wanted,
            reads_repayments: wanted.repayment_kind.is_some(),
            before,
            steps: 0,
            patience: timeout.checked_div(TIMEOUT_SHARE).unwrap_or_default(),
        }
    }

    pub(super) const fn with_repayment_kinds(mut self) -> Self {
        self.reads_repayments = true;
        self
    }

    /// After a step, the key below which postings remain to be scanned.
    pub(super) const fn rest(&self) -> Option<PostingKey> {
        self.before
    }

    /// Scans up to `size` more postings. `None` at the end of the statement, or of this read's bounds.
    pub(super) async fn step(&mut self, size: usize) -> Result<Option<Step>, ReadError> {
        if self.steps > 0 && (self.before.is_none() || self.steps >= STEPS_MAX) {
            return Ok(None);
        }
        let (began, read) = (Instant::now(), Box::pin(self.read(size.min(STEP_MAX))));
        let step = if self.steps == 0 {
            read.await?
        } else {
            let read = self.replica.group().worker().in_background(read);
            let step = match timeout(self.patience, read).await {
                Ok(Err(ReadError::Archive | ReadError::ArchiveSlow)) | Err(_) => return Ok(None),
                Ok(step) => step?,
            };
            let took = Instant::now().saturating_duration_since(began);
            self.patience = self.patience.saturating_sub(took);
            step
        };
        (self.before, self.steps) = (step.next, self.steps.saturating_add(1));
        Ok(Some(step))
    }

    async fn read(&self, size: usize) -> Result<Step, ReadError> {
        let Self { replica, account, tenant, wanted, reads_repayments, before, .. } = *self;
        let since = wanted.since.unwrap_or_default();
        let mut postings = replica.postings_since(account, before, since, size).await?;
        let filter = move || {
            let last = postings.last().filter(|_| postings.len() == size).map(|last| last.key);
            let is_over = wanted.retain(&mut postings);
            let (mut next, mut repayments) = (last.filter(|_| !is_over), Vec::new());
            if reads_repayments {
                next = cut_after_repayments(&mut postings).or(next);
                repayments = RepaymentKinds::needed(&postings);
            }
            (Step { postings, kinds: RepaymentKinds::default(), next }, repayments)
        };
        let (mut step, repayments) = replica.off_worker(filter).await;
        let repayments = replica.orders(&repayments).await?;
        for repayment in repayments.iter().flatten().filter(|order| order.tenant == tenant) {
            step.kinds.add(repayment);
        }
        wanted.retain_repayments(&mut step.postings, &step.kinds);
        Ok(step)
    }
}

/// Drops what follows [`REPAYMENTS_MAX`] postings of repayments. If that is anything, returns the last key that stays.
fn cut_after_repayments(postings: &mut Vec<Posting>) -> Option<PostingKey> {
    let places = postings.iter().enumerate();
    let mut repayments = places.filter(|(_, it)| RepaymentKinds::needed_by(it).is_some());
    let (end, _) = repayments.nth(REPAYMENTS_MAX)?;
    postings.truncate(end);
    postings.last().map(|last| last.key)
}

#[cfg(test)]
mod tests {
    use ledger::{AccountKind, JournalKind, OrderId, Slot, Time};

    use super::*;

    #[test]
    fn a_step_ends_before_one_repayment_too_many() {
        let account = AccountId::in_slot(0x0192_0000_0000_7000_8000 << 48, Slot::of(7));
        let posting = |index: u64| Posting {
            key: PostingKey { account, index, position: 0, line: 0 },
            counter: OrderId::new(AccountKind::Repayment, u128::from(index) << 96, account.slot())
                .payee(),
            amount: 1,
            balance: 0,
            at: Time(index),
            kind: JournalKind::Order,
            reverses: None,
            part_of: None,
        };
        let mut postings: Vec<_> = (1..=200).rev().map(posting).collect();
        assert_eq!(cut_after_repayments(&mut postings).map(|key| key.index), Some(73));
        assert_eq!(RepaymentKinds::needed(&postings).len(), REPAYMENTS_MAX);
        assert_eq!(cut_after_repayments(&mut postings), None);
    }
}
