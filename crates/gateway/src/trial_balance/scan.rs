//! Reads a tenant's accounts and postings into a worksheet. One page is in flight at a time, so
//! payments run between any two.

use std::time::Duration;

use ledger::codec::get_cold;
use ledger::{Sequence, Shards, TenantId, Time};
use runtime::{Instant, sleep};
use tonic::Status;
use wire::trial_balance::{AccountPage, PostingPage, TrialQuestion};
use wire::{Failure, status};

use super::carried::{Carried, CarriedCache};
use super::worksheet::Worksheet;
use crate::api::refused;
use crate::reads::{Reads, read};

/// A marker takes a few milliseconds to reach another group.
const CUT_POLL: Duration = Duration::from_millis(10);

pub(crate) struct Scan<'a> {
    pub(crate) reads: &'a Reads,
    pub(crate) carried: &'a CarriedCache,
    pub(crate) tenant: TenantId,
    pub(crate) group_by: Option<&'a str>,
    /// The time whose metadata counts, unless it is now.
    pub(crate) grouped_at: Option<Time>,
    pub(crate) deadline: Instant,
}

impl Scan<'_> {
    /// Waits for a cut's place on each shard.
    pub(crate) async fn find_cut(
        &self,
        cut: u64,
        shards: Shards,
        until: Instant,
    ) -> Result<Vec<Sequence>, Status> {
        let mut places = Vec::new();
        for shard in 0..shards.count() {
            places.push(loop {
                let answer = self.reads.ask_trial(shard, TrialQuestion::Cut(cut), until).await?;
                if let Some(place) = read(get_cold(&answer).ok())? {
                    break place;
                }
                sleep(CUT_POLL).await;
                if Instant::now() >= until {
                    let cause = format!("the cut has not reached shard {shard}");
                    return Err(status::failure_because(Failure::DeadlinePassed, &cause));
                }
            });
        }
        Ok(places)
    }

    pub(crate) async fn fill(&self, sheet: &mut Worksheet, cut: &[Sequence]) -> Result<(), Status> {
        // All accounts come first: they tell money in transit from payments to other tenants.
        let mut read_to = Vec::new();
        for (shard, place) in (0..).zip(cut) {
            read_to.push((shard, *place, self.read_accounts(sheet, shard).await?));
        }
        for (shard, place, end) in read_to {
            self.read_postings(sheet, shard, place, end).await?;
        }
        Ok(())
    }

    /// Returns the place at which the last page was read.
    async fn read_accounts(&self, sheet: &mut Worksheet, shard: u16) -> Result<Sequence, Status> {
        let mut first_row = 0;
        loop {
            let tenant = self.tenant;
            let question = match (self.group_by.map(str::to_owned), self.grouped_at) {
                (Some(group_by), Some(at)) => {
                    TrialQuestion::AccountsAt { tenant, group_by, first_row, at }
                }
                (group_by, _) => TrialQuestion::Accounts { tenant, group_by, first_row },
            };
            let answer = self.reads.ask_trial(shard, question, self.deadline).await?;
            let AccountPage { accounts, read_at, next_row } = read(get_cold(&answer).ok())?;
            for account in accounts {
                sheet.add_account(account, read_at.index).map_err(refused)?;
            }
            let Some(next_row) = next_row else { return Ok(read_at) };
            first_row = next_row;
        }
    }

    async fn read_postings(
        &self,
        sheet: &mut Worksheet,
        shard: u16,
        cut: Sequence,
        end: Sequence,
    ) -> Result<(), Status> {
        let start = sheet.start;
        let mut carried = match start {
            Some(_) => Carried::default(),
            None => self.carried.before(self.tenant, shard, sheet.from, cut),
        };
        if let Some(last) = carried.last
            && !self.has_posting(shard, last).await?
        {
            // The cluster was restored to an earlier time while this gateway ran.
            self.carried.forget(self.tenant);
            carried = Carried::default();
        }
        let mut after = start.or(carried.last).unwrap_or(Sequence::MIN);
        let mut is_carrying = start.is_none();
        loop {
            let page = self.postings(shard, after, end).await?;
            for posting in &page.postings {
                after = posting.sequence;
                let is_in_cut = posting.sequence < cut;
                is_carrying &= is_in_cut && posting.date < sheet.from;
                if is_carrying {
                    carried.add(posting, sheet.counterpart(posting.counter));
                } else {
                    sheet.add_posting(posting, is_in_cut);
                }
            }
            // Kept after each page, so that a retry continues where the time ran out.
            if start.is_none() {
                self.carried.keep(self.tenant, shard, &carried);
            }
            if !page.has_more {
                sheet.bring_forward(&carried);
                return Ok(());
            }
        }
    }

    async fn has_posting(&self, shard: u16, at: Sequence) -> Result<bool, Status> {
        let beside = |step| Sequence { number: at.number.saturating_add_signed(step), ..at };
        Ok(!self.postings(shard, beside(-1), beside(1)).await?.postings.is_empty())
    }

    async fn postings(
        &self,
        shard: u16,
        after: Sequence,
        before: Sequence,
    ) -> Result<PostingPage, Status> {
        let question = TrialQuestion::Postings { tenant: self.tenant, after, before };
        read(get_cold(&self.reads.ask_trial(shard, question, self.deadline).await?).ok())
    }
}
