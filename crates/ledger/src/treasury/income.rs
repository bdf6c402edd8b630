//! Paying out the operator's income from fees and interest.
//!
//! Every shard earns and loses by itself, so only a consistent cut knows what has been collected. The
//! gateway takes one, and the command carries each shard's figure. Payouts do not change those
//! figures. All are booked on the first shard, which compares their running sum with the cut's. Two
//! payouts that race are therefore decided one after the other.
//!
//! ```text
//! first shard    Dr income paid, Cr the payee or its shard
//! each earner    Dr distributed income, Cr income payable     its part of all payouts so far
//! ```
//!
//! Distributed income no longer covers its shard's write-offs and refunds, so those are
//! [funded](crate::Funding) from own funds (I11).

use crate::accounts::isolation::OPERATOR;
use crate::cross_shard::dispatch::{Dispatch, RemoteLeg};
use crate::feature::Feature;
use crate::history::journal::{Journal, PostedLeg};
use crate::ledger::Ledger;
use crate::model::account_kind::{AccountKind, Side};
use crate::model::amount::{AMOUNT_MAX, Amount, Currency};
use crate::model::id::{OrderId, TenantId};
use crate::model::posting::JournalKind;
use crate::protocol::rejection::Rejection;
use crate::protocol::treasury::{IncomePayout, TreasuryMessage};

impl IncomePayout {
    /// Each shard's part of a sum, in proportion to what it has collected. The parts are rounded up.
    fn parts(&self, sum: u128) -> impl Iterator<Item = u64> {
        let gains = self.collected.iter().map(|it| u128::try_from(*it).unwrap_or(0));
        let all = gains.clone().fold(0, u128::saturating_add).max(1);
        gains.map(move |gain| {
            u64::try_from(gain.saturating_mul(sum).div_ceil(all).min(gain)).unwrap_or(0)
        })
    }
}

impl Ledger {
    #[cold]
    pub(crate) fn pay_income(
        &mut self,
        position: u16,
        tenant: TenantId,
        payout: &IncomePayout,
    ) -> Result<Option<Dispatch>, Rejection> {
        let IncomePayout { payee, amount, currency, ref collected } = *payout;
        let is_first = self.books.shard == 0 && self.has(Feature::IncomePayouts);
        let is_whole = collected.len() == usize::from(self.books.shards.count());
        if tenant != OPERATOR || !is_first || !is_whole {
            return Err(Rejection::InvalidCommand);
        }
        if OrderId::of_payee(payee).is_some() {
            return Err(Rejection::AccountNotFound);
        }
        let paid = self.system_account(AccountKind::IncomePaid, currency);
        let earned = collected.iter().copied().map(i128::from).fold(0, i128::saturating_add);
        let debit = paid.moved(Side::Debit, amount)?;
        if debit.posted > earned {
            let available = u64::try_from(earned.saturating_sub(paid.posted)).unwrap_or(0);
            return Err(Rejection::IncomeExceeded { available, requested: amount.minor() });
        }
        let is_here = self.is_here(&payee);
        let leg = if is_here {
            let account = self.payee(&payee)?;
            if account.currency != currency {
                return Err(Rejection::CurrencyMismatch);
            }
            PostedLeg::new(debit, account.after_credit(amount)?, amount)
        } else {
            self.remote_leg(debit, &self.due_to(&payee, currency), amount, payee)?
        };

        let mut legs = vec![leg];
        for (total, shard) in payout.parts(debit.posted.unsigned_abs()).zip(0..) {
            if shard == 0 {
                legs.extend(self.distribution(currency, total));
            } else if total > 0 {
                self.send_treasury(shard, TreasuryMessage::Distribute { currency, total });
            }
        }
        self.write(position, &Journal::new(JournalKind::Order, &legs));
        let away = [RemoteLeg { leg: 0, debit: debit.id, credit: payee, amount }].into();
        Ok((!is_here).then(|| Dispatch { legs: 1, away, ..Dispatch::until_answered(currency) }))
    }

    pub(super) fn distribute(&mut self, position: u16, currency: Currency, total: u64) {
        if let Some(leg) = self.distribution(currency, total) {
            self.write(position, &Journal::new(JournalKind::Order, &[leg]));
        }
    }

    /// The leg that raises this shard's distributed income to a total.
    fn distribution(&self, currency: Currency, total: u64) -> Option<PostedLeg> {
        let distributed = self.system_account(AccountKind::DistributedIncome, currency);
        let more = u64::try_from(i128::from(total).saturating_sub(distributed.posted)).ok()?;
        let amount = Amount::from_minor(more.min(AMOUNT_MAX)).ok()?;
        let payable = self.system_account(AccountKind::IncomePayable, currency);
        let debit = distributed.moved(Side::Debit, amount).ok()?;
        Some(PostedLeg::new(debit, payable.moved(Side::Credit, amount).ok()?, amount))
    }
}
