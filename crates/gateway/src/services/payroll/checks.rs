//! The order of a payroll's checks, and the lookups that they share.

use std::collections::BTreeSet;

use futures::future::try_join_all;
use ledger::{AccountId, Key, Operation, ScopedKey};
use runtime::Instant;
use tonic::Status;
use wire::Reply;
use wire::convert::repeats::Turn;
use wire::convert::{NewPayroll, PayrollRow, Refusal, ToIntent, invalid};
use wire::limits::BATCH_READS_MAX;
use wire::proto::v1;

use super::journal::Journal;
use super::plan::{PaidAgain, Plan, Replies, posted};
use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::write::Caller;

/// Concurrent lookups: as many as share one call to a node.
pub(super) const AT_ONCE: usize = BATCH_READS_MAX;

pub(super) struct Checks<'a> {
    pub(super) api: &'a Api,
    pub(super) grant: &'a Grant,
    pub(super) asked: &'a v1::SubmitPayrollRequest,
    pub(super) payroll: &'a NewPayroll,
    /// The accounts that the payer's alias has meant before. A row that one of them has paid is replayed.
    former_payers: Vec<AccountId>,
    pub(super) deadline: Instant,
}

impl<'a> Checks<'a> {
    pub(super) fn new(
        api: &'a Api,
        grant: &'a Grant,
        asked: &'a v1::SubmitPayrollRequest,
        payroll: &'a NewPayroll,
        caller: &Caller,
    ) -> Self {
        let former = caller.former_accounts().remove(&payroll.payer).unwrap_or_default();
        let former_payers = Vec::from_iter(former);
        Self { api, grant, asked, payroll, former_payers, deadline: caller.deadline }
    }

    /// Checks the call and records its rows. Returns the key of each row. `turn` must be ended, whatever the result.
    pub(super) async fn admit(&self, turn: &mut Option<Turn>) -> Result<Vec<Key>, Status> {
        let (available, keys) = (self.available().await?, self.keys());
        if !self.has_journal() && self.total() <= available {
            return Ok(keys);
        }
        let replies = self.look_up(&keys).await?;
        if replies.len() < keys.len() && !self.asked.allow_repeats {
            self.take_turn(turn).await?;
        }
        let (plan, journal) = self.check(available, replies).await?;
        if self.has_journal() && !plan.new_rows.is_empty() {
            self.claim_name().await?;
            self.append(&journal, &plan.new_rows).await?;
        }
        Ok(plan.steps.iter().map(|step| step.key).collect())
    }

    pub(super) async fn rehearse(&self) -> Result<Plan, Status> {
        let (available, keys) = (self.available().await?, self.keys());
        let replies = self.look_up(&keys).await?;
        Ok(self.check(available, replies).await?.0)
    }

    /// A part that allows repeats is not recorded, so that a program can use one batch name without end.
    const fn has_journal(&self) -> bool {
        self.asked.whole_batch || !self.asked.allow_repeats
    }

    async fn check(&self, available: u64, mut replies: Replies) -> Result<(Plan, Journal), Status> {
        let journal =
            if self.has_journal() { self.read_journal().await? } else { Journal::default() };
        let (earlier, other_keys) = self.related_rows(&journal);
        replies.append(&mut self.look_up(&other_keys).await?);
        let plan = Plan::new(&self.payroll.rows, &earlier, &replies, self.asked.whole_batch)
            .map_err(|again| self.paid_again(again))?;
        if plan.to_pay == 0 {
            return Ok((plan, journal));
        }
        self.check_amounts(&plan, &journal, available)?;
        if self.has_journal() {
            self.check_ids(&plan)?;
            self.check_spelling(journal.runs > 0 || !replies.is_empty()).await?;
            self.check_other_payers(&plan).await?;
        }
        if !self.asked.allow_repeats {
            self.check_statements(&plan, &journal, &replies).await?;
            Box::pin(self.check_unrecorded(&plan, &journal, &replies)).await?;
        }
        Ok((plan, journal))
    }

    /// The journal's rows that matter to this call, and those of their keys that the call lacks.
    fn related_rows(&self, journal: &Journal) -> (Vec<PayrollRow>, Vec<Key>) {
        let keys = BTreeSet::from_iter(self.keys());
        let accounts: BTreeSet<_> = self.payroll.rows.iter().map(|row| row.account).collect();
        let mut rows = journal.rows.clone();
        rows.retain(|row| {
            self.asked.whole_batch || accounts.contains(&row.account) || keys.contains(&row.key)
        });
        let others: BTreeSet<_> = rows.iter().map(|row| row.key).collect();
        (rows, others.difference(&keys).copied().collect())
    }

    fn paid_again(&self, PaidAgain { index, earlier }: PaidAgain) -> Status {
        let amount = self.shown(earlier.amount.minor());
        let remedy = if self.asked.whole_batch {
            "restore that row or leave this one out; to pay more, add a second row, or use another batch"
        } else {
            "use that id, or set allow_repeats for a second payment"
        };
        let why = format!(
            "this batch has already sent {amount} to this account, under another id; {remedy}"
        );
        refused(Refusal::field(format!("rows[{index}].id"), why))
    }

    fn check_amounts(&self, plan: &Plan, journal: &Journal, available: u64) -> Result<(), Status> {
        let total = journal.total.max(self.total());
        if self.asked.whole_batch && plan.committed > total {
            let why = format!(
                "with its earlier runs, the batch would pay {}, more than its total of {}; to extend it, keep its earlier rows and raise the total; for other payments, use another batch",
                self.shown(plan.committed),
                self.shown(total)
            );
            return Err(refused(Refusal::field("whole_batch", why)));
        }
        // A rejection is final, so do not start a batch that the payer clearly cannot afford.
        if plan.to_pay > available {
            let why = format!(
                "{} available, {} needed; add funds, and send the batch again",
                self.shown(available),
                self.shown(plan.to_pay)
            );
            return Err(refused(Refusal::field("amount.units_minor", why)));
        }
        Ok(())
    }

    async fn available(&self) -> Result<u64, Status> {
        let name = self.asked.payer_account.clone();
        let payer = v1::GetAccountRequest { name, stale_ok: false };
        let payer = self.api.reads.account(self.grant.context(), &payer, self.deadline).await?;
        let (has, wanted) = (payer.available.unwrap_or_default(), self.payroll.currency.code());
        if has.currency_code != wanted {
            let why = invalid::text(wanted, "is not the payer's currency", &has.currency_code);
            return Err(refused(Refusal::field("amount.currency_code", why)));
        }
        Ok(has.units_minor.max(0).unsigned_abs())
    }

    fn keys(&self) -> Vec<Key> {
        self.payroll.rows.iter().map(|row| row.key).collect()
    }

    pub(super) fn total(&self) -> u64 {
        self.payroll.rows.iter().map(|row| row.amount.minor()).fold(0, u64::saturating_add)
    }

    pub(super) fn shown(&self, minor: u64) -> String {
        invalid::amount(minor, self.payroll.currency)
    }

    async fn look_up(&self, keys: &[Key]) -> Result<Replies, Status> {
        let mut replies = Replies::new();
        for keys in keys.chunks(AT_ONCE) {
            let asking: Vec<_> = keys.iter().map(|key| self.reply(*key)).collect();
            for (key, reply) in keys.iter().zip(try_join_all(asking).await?) {
                replies.extend(reply.map(|reply| (*key, reply)));
            }
        }
        Ok(replies)
    }

    async fn reply(&self, key: Key) -> Result<Option<Reply>, Status> {
        let (subject, tenant) = (self.payroll.payer.to_u128(), self.grant.tenant);
        let own = ScopedKey { key, subject, tenant, operation: Operation::Transfer };
        let mut reply = self.api.reads.find_reply(&own, self.deadline).await?;
        for former in &self.former_payers {
            if reply.is_none() {
                let key = ScopedKey { subject: former.to_u128(), ..own };
                let found = self.api.reads.find_reply(&key, self.deadline).await?;
                reply = found.filter(|it| posted(it).is_some());
            }
        }
        Ok(reply)
    }

    pub(super) async fn read(&self, name: &str) -> Result<Option<String>, Status> {
        Ok(self.api.bookmark(self.grant.tenant, name, self.deadline).await?.content)
    }

    /// Writes a bookmark. Returns `false` if it exists with other content.
    pub(super) async fn write(&self, name: String, content: String) -> Result<bool, Status> {
        let bookmark = v1::CreateBookmarkRequest { name, content };
        let intent = bookmark.to_intent(self.grant.context()).map_err(refused)?;
        Ok(self.api.writer.write_once(intent, self.deadline).await?.is_some())
    }
}
