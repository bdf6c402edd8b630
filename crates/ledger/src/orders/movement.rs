//! The money that one step moves into and out of its order.

use crate::model::account_kind::AccountKind;
use crate::model::amount::Amount;
use crate::model::id::{AccountId, Time};
use crate::model::posting::JournalKind;
use crate::orders::execution::FinancedPayment;
use crate::protocol::batch::LEGS_MAX;

/// A payment out of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Payout {
    /// An account on any shard.
    pub receiver: AccountId,
    pub amount: Amount,
}

/// Money that an order takes from an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Draw {
    /// An account of the order's shard and tenant.
    pub payer: AccountId,
    pub amount: Amount,
}

/// A leg to or from a system account other than a control account, such as a bank's or the fees.
/// A leg on a receivable account also changes the order's [`crate::Receivables`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Clearing {
    /// The account that is debited. `None` is the order.
    pub debit: Option<AccountKind>,
    /// The account that is credited. `None` is the order.
    pub credit: Option<AccountKind>,
    pub amount: Amount,
}

/// One journal of at most [`LEGS_MAX`] legs: the draw, then the clearings, then the payouts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct Movement {
    pub(crate) draw: Option<Draw>,
    pub(crate) clearings: Vec<Clearing>,
    pub(crate) payouts: Vec<Payout>,
    pub(crate) financed: Option<Box<FinancedPayment>>,
    pub(crate) is_refund: bool,
    pub(crate) is_strict: bool,
    pub(crate) agreed_at: Option<Time>,
}

impl Movement {
    /// Pays accounts. A payout that its receiver cannot take becomes [`crate::orders::unclaimed`] money.
    pub fn pay(payouts: impl IntoIterator<Item = Payout>) -> Self {
        Self { payouts: payouts.into_iter().collect(), ..Self::default() }
    }

    /// Pays money back. Neither a freeze nor tenant isolation stops it, and statements call it a refund.
    pub fn refund(payouts: impl IntoIterator<Item = Payout>) -> Self {
        Self { is_refund: true, ..Self::pay(payouts) }
    }

    /// Posts to system accounts only.
    pub fn clear(clearings: impl IntoIterator<Item = Clearing>) -> Self {
        Self::default().after_clearing(clearings)
    }

    /// Posts to system accounts before the payouts.
    pub fn after_clearing(self, clearings: impl IntoIterator<Item = Clearing>) -> Self {
        Self { clearings: clearings.into_iter().collect(), ..self }
    }

    /// Takes money from an account first. The action is rejected if the account cannot pay.
    pub fn after_drawing(self, draw: Option<Draw>) -> Self {
        Self { draw, ..self }
    }

    /// Ends with a payment out of credit clearing.
    pub fn financing(self, payment: Option<FinancedPayment>) -> Self {
        Self { financed: payment.map(Box::new), ..self }
    }

    /// Drops the step if a receiver on this shard cannot be credited: an action is rejected, and a
    /// deadline is retried a day later.
    pub fn strict(self) -> Self {
        Self { is_strict: true, ..self }
    }

    /// Sets when the payouts were agreed. They still reach a tenant whose permission was withdrawn
    /// since.
    pub fn agreed_at(self, time: Time) -> Self {
        Self { agreed_at: Some(time), ..self }
    }

    pub(crate) const fn journal_kind(&self) -> JournalKind {
        if self.is_refund { JournalKind::Refund } else { JournalKind::Order }
    }

    /// The amount that the caller asked for. A draw may cover only part of a larger payout.
    pub(crate) fn requested(&self, drawn: Amount) -> Amount {
        let payout = self.payouts.first().map(|payout| payout.amount);
        payout.filter(|payout| payout.minor() > drawn.minor()).unwrap_or(drawn)
    }

    pub(crate) fn legs(&self) -> usize {
        let single =
            usize::from(self.draw.is_some()).saturating_add(self.financed.is_some().into());
        single.saturating_add(self.clearings.len()).saturating_add(self.payouts.len())
    }

    pub(crate) fn is_valid(&self) -> bool {
        let may_clear = |kind: &AccountKind| kind.is_system() && kind.control().is_none();
        let is_valid = |Clearing { debit, credit, .. }: &Clearing| {
            debit != credit && debit.iter().chain(credit).all(may_clear)
        };
        self.legs() <= LEGS_MAX && self.clearings.iter().all(is_valid)
    }

    /// The order's balance after the last leg. `None` if any leg overdraws it.
    pub(crate) fn balance_after(&self, before: u64) -> Option<u64> {
        let mut balance = before.checked_add(self.draw.map_or(0, |draw| draw.amount.minor()))?;
        for Clearing { debit, credit, amount } in &self.clearings {
            balance = match (debit, credit) {
                (None, _) => balance.checked_sub(amount.minor())?,
                (_, None) => balance.checked_add(amount.minor())?,
                (Some(_), Some(_)) => balance,
            };
        }
        self.payouts.iter().map(|payout| payout.amount.minor()).try_fold(balance, u64::checked_sub)
    }
}
