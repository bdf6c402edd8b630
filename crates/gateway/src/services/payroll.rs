//! Payroll (商家转账到零钱): a named batch of transfers from one account. Only the rows' outcomes are
//! stored.

use futures::future::try_join_all;
use runtime::Instant;
use tonic::Status;
use wire::convert::{Intent, Refusal, invalid, new_payroll};
use wire::proto::v1;
use wire::{Failure, status};

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::write::{Caller, Halt};

/// Concurrent outcome look-ups. The longest payroll takes 128 rounds.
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
        let transfers = new_payroll(asked, grant.context()).map_err(refused)?;
        let admitted = grant.charge(transfers.len().saturating_sub(1)).saturating_add(1);
        self.check_payer(grant, asked, &transfers, caller.deadline).await?;
        let transfers = transfers.into_iter().enumerate().map(|(place, transfer)| {
            if place < admitted { Ok(transfer) } else { Err(Halt::Failed(Failure::RateLimited)) }
        });
        self.writer.write_batch(transfers.collect(), None, caller).await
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
