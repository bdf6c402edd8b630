//! Payroll (商家转账到零钱): a named batch of transfers from one account, sent by a program or by `paycore payroll`.
//!
//! A row's idempotency key is the batch's name and the row's id. People change both, so a call runs `checks` before it pays:
//!
//! - `plan` matches its rows with those in the batch's `journal`.
//! - `names` stops a batch that comes back in another spelling, or from another payer.
//! - `statements` stops a row that was paid under any other key, and `turn` keeps other runs from paying it meanwhile.

mod checks;
mod journal;
mod names;
mod plan;
mod statements;
mod turn;

use std::pin::pin;

use futures::future::{Either, select};
use ledger::{Answer, Rejection};
use tonic::Status;
use wire::convert::{self, new_payroll};
use wire::proto::v1;
use wire::proto::v1::outcome::Result as OutcomeResult;
use wire::{Failure, Reply, status};

use self::checks::Checks;
use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::pool::TenantPermit;
use crate::write::{Caller, Halt, LARGE_CALL_REQUESTS};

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
        let mut payroll = new_payroll(asked, grant.context()).map_err(refused)?;
        let mut transfers = std::mem::take(&mut payroll.transfers);
        let count = transfers.len();
        let admitted = grant.charge(count.saturating_sub(1)).saturating_add(1);
        // The checks may wait long for a stalled group, so a large payroll trades its permit for room in the budget.
        let is_large = count >= LARGE_CALL_REQUESTS;
        let room = is_large.then(|| self.router.reserve(grant.tenant, count)).flatten();
        let permit = TenantPermit::take_lent().filter(|_| is_large && room.is_none());
        let (checks, mut turn) = (Checks::new(self, grant, asked, &payroll, &caller), None);
        let checked = if is_large {
            let stall = pin!(self.router.must_give_way(payroll.payer.slot()));
            match select(Box::pin(checks.admit(&mut turn)), stall).await {
                Either::Left((checked, _)) => checked,
                Either::Right(_) => Err(status::failure(Failure::NoLeader, None)),
            }
        } else {
            Box::pin(checks.admit(&mut turn)).await
        };
        drop(room);
        let keys = match checked {
            Ok(keys) => keys,
            Err(status) => {
                checks.end_turn(turn).await;
                return Err(status);
            }
        };
        for (transfer, key) in transfers.iter_mut().zip(keys) {
            transfer.request.key = key;
        }
        let transfers = transfers.into_iter().enumerate().map(|(place, transfer)| {
            if place < admitted { Ok(transfer) } else { Err(Halt::Failed(Failure::RateLimited)) }
        });
        let outcomes =
            self.writer.write_batch_with(permit, transfers.collect(), None, caller).await?;
        if !outcomes.iter().any(is_unknown) {
            checks.end_turn(turn).await;
        }
        Ok(outcomes)
    }

    pub(crate) async fn try_payroll(
        &self,
        grant: &Grant,
        asked: &v1::SubmitPayrollRequest,
        caller: &Caller,
    ) -> Result<Vec<v1::CheckedPayrollRow>, Status> {
        let payroll = new_payroll(asked, grant.context()).map_err(refused)?;
        let _charged = grant.charge(payroll.rows.len().saturating_sub(1));
        let checks = Checks::new(self, grant, asked, &payroll, caller);
        let plan = Box::pin(checks.rehearse()).await?;
        let reused = Reply::Answer(Answer { outcome: Err(Rejection::KeyReused), replayed: false });
        let rows = plan.steps.iter().zip(&payroll.rows).map(|(step, row)| {
            let reply = if step.is_changed { Some(reused) } else { step.reply };
            let outcome = reply.map(|reply| convert::outcome(&reply, None));
            v1::CheckedPayrollRow { outcome, has_new_id: step.key != row.key }
        });
        Ok(rows.collect())
    }
}

fn is_unknown(outcome: &v1::Outcome) -> bool {
    matches!(&outcome.result, Some(OutcomeResult::Failed(failed)) if failed.outcome_unknown)
}
