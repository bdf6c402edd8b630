//! Payroll (商家转账到零钱): a named batch of transfers from one account.

mod journal;
mod other_batches;

use std::pin::pin;

use futures::future::{Either, select, try_join_all};
use runtime::Instant;
use tonic::Status;
use wire::convert::{Intent, Refusal, invalid, new_payroll};
use wire::proto::v1;
use wire::{Failure, status};

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::pool::TenantPermit;
use crate::write::{Caller, Halt, LARGE_CALL_REQUESTS};

/// Concurrent look-ups. The outcomes of the longest payroll take 128 rounds.
const AT_ONCE: usize = 64;

impl Api {
    /// Pays the rows of a payroll. Each is an independent request, and counts against the rate
    /// limit.
    pub(crate) async fn payroll(
        &self,
        grant: &Grant,
        asked: &v1::SubmitPayrollRequest,
        caller: Caller,
    ) -> Result<Vec<v1::Outcome>, Status> {
        grant.charge_one().map_err(status::rate_limited)?;
        let payroll = new_payroll(asked, grant.context()).map_err(refused)?;
        let count = payroll.transfers.len();
        let admitted = grant.charge(count.saturating_sub(1)).saturating_add(1);
        // The checks may wait long for a stalled group, so a large payroll trades its permit for room in the budget.
        let is_large = count >= LARGE_CALL_REQUESTS;
        let room = is_large.then(|| self.router.reserve(grant.tenant, count)).flatten();
        let permit = TenantPermit::take_lent().filter(|_| is_large && room.is_none());
        let checks = Box::pin(async {
            self.check_payer(grant, asked, &payroll.transfers, caller.deadline).await?;
            self.record_rows(asked, &payroll, caller.deadline).await?;
            self.check_other_batches(asked, &payroll, caller.deadline).await
        });
        if is_large {
            let stall = pin!(self.router.must_give_way(payroll.journal.payer.slot()));
            match select(checks, stall).await {
                Either::Left((checked, _)) => checked?,
                Either::Right(_) => return Err(status::failure(Failure::NoLeader, None)),
            }
        } else {
            checks.await?;
        }
        drop(room);
        let transfers = payroll.transfers.into_iter().enumerate().map(|(place, transfer)| {
            if place < admitted { Ok(transfer) } else { Err(Halt::Failed(Failure::RateLimited)) }
        });
        self.writer.write_batch_with(permit, transfers.collect(), None, caller).await
    }

    /// A rejection is final, so do not start a batch that the payer clearly cannot afford. Rows
    /// that were sent before need no money.
    async fn check_payer(
        &self,
        grant: &Grant,
        asked: &v1::SubmitPayrollRequest,
        transfers: &[Intent],
        deadline: Instant,
    ) -> Result<(), Status> {
        let payer = v1::GetAccountRequest { name: asked.payer_account.clone(), stale_ok: false };
        let payer = self.reads.account(grant.context(), &payer, deadline).await?;
        let (has, total) = payer.available.zip(asked.amount.clone()).unwrap_or_default();
        if has.currency_code != total.currency_code {
            let why = invalid::text(
                &total.currency_code,
                "is not the payer's currency",
                &has.currency_code,
            );
            return Err(refused(Refusal::field("amount.currency_code", why)));
        }
        let mut missing = total.units_minor.saturating_sub(has.units_minor);
        let mut parts = transfers.chunks(AT_ONCE).zip(asked.rows.chunks(AT_ONCE));
        while missing > 0 {
            let Some((transfers, rows)) = parts.next() else {
                let why =
                    format!("the payer lacks {missing} minor units; top up and resend the batch");
                return Err(refused(Refusal::field("amount.units_minor", why)));
            };
            let keys: Vec<_> = transfers.iter().map(|one| one.request.scoped_key()).collect();
            let asking: Vec<_> =
                keys.iter().map(|key| self.reads.is_known(key, deadline)).collect();
            let known = try_join_all(asking).await?;
            let sent = rows.iter().zip(known).filter(|(_, is_known)| *is_known);
            missing = sent.map(|(row, _)| row.units_minor).fold(missing, i64::saturating_sub);
        }
        Ok(())
    }
}
