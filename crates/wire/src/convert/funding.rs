//! The steps of a refund that a charge in a remote bucket cannot cover.
//!
//! ```text
//! level 2   ask ──REFUND_UNFUNDED──▶ deposit what is missing ──▶ ask again …
//! level 1   ask ──INSUFFICIENT──▶ transfer the whole refund ──not taken──▶ ask why
//! ```
//!
//! Each step has a key derived from the caller's, and depends only on the final outcomes of the steps
//! before it. So a retry through any gateway takes the same path, and at most one step refunds.

use std::ops::ControlFlow;

use ledger::{
    AccountId, Amount, Answer, Command, Currency, Key, Order, OrderId, Refusal, Rejection,
    ScopedKey,
};
use products::merchant::Body;

use super::payments::derived;
use super::requests::{Intent, intent};

/// Maximum deposits for one refund. Each of a charge's 50 refunds can consume a deposit that was
/// made for another.
const ROUNDS_MAX: u8 = 64;

/// The next request of a [`FundedRefund`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FundingStep {
    /// The merchant's transfer to the charge.
    Pay(Box<Intent>),
    /// The caller's request again, under this key.
    Ask(ScopedKey),
}

impl FundingStep {
    /// Where the step's outcome is kept.
    #[must_use]
    pub fn key(&self) -> ScopedKey {
        match self {
            Self::Pay(transfer) => transfer.request.scoped_key(),
            Self::Ask(key) => *key,
        }
    }
}

/// The step whose answer comes next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    FirstAsk,
    WholeTransfer,
    Deposit,
    /// Holds the deposit's answer, if the merchant could not pay it.
    Ask(Option<Answer>),
}

/// A refund that its merchant must fund.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FundedRefund {
    first: ScopedKey,
    charge: OrderId,
    merchant: AccountId,
    currency: Currency,
    round: u8,
    stage: Stage,
}

impl FundedRefund {
    /// Whether a charge's first answer can lead to further steps.
    #[must_use]
    pub const fn may_follow(first: &Answer) -> bool {
        matches!(
            first.outcome,
            Err(Rejection::Insufficient { .. } | Rejection::RefundUnfunded { .. })
        )
    }

    /// The refund under a caller's key. `None` if the charge draws on its merchant's account itself.
    ///
    /// # Panics
    /// When the order is not a charge.
    #[must_use]
    pub fn of(order: &Order, first: ScopedKey) -> Option<Self> {
        let body = Body::of(order);
        let (charge, merchant, currency) = (order.id, body.terms.merchant, order.currency);
        let refund = Self { first, charge, merchant, currency, round: 0, stage: Stage::FirstAsk };
        body.merchant_beside(charge).is_none().then_some(refund)
    }

    /// Takes the answer to the last step, and returns the next step or the caller's final answer.
    pub fn after(&mut self, answer: Answer) -> ControlFlow<Answer, FundingStep> {
        let is_not_taken = matches!(
            answer.outcome,
            Err(Rejection::OrderNotPayable
                | Rejection::Returned { why: Refusal::OrderNotPayable, .. })
        );
        let step = match (self.stage, answer.outcome) {
            (Stage::FirstAsk, Err(Rejection::Insufficient { requested, .. })) => {
                self.pay(Stage::WholeTransfer, self.charge.refund_payee(), requested)
            }
            (Stage::WholeTransfer, _) if is_not_taken => Some(self.ask(None)),
            (Stage::Ask(Some(unpaid)), Err(Rejection::RefundUnfunded { .. })) => {
                return ControlFlow::Break(unpaid);
            }
            (_, Err(Rejection::RefundUnfunded { missing })) if self.round < ROUNDS_MAX => {
                self.round = self.round.saturating_add(1);
                self.pay(Stage::Deposit, self.charge.deposit_payee(), missing)
            }
            // Even without this deposit, a concurrent refund may have changed the charge's answer.
            (Stage::Deposit, paid) => {
                Some(self.ask((paid.is_err() && !is_not_taken).then_some(answer)))
            }
            _ => None,
        };
        step.map_or(ControlFlow::Break(answer), ControlFlow::Continue)
    }

    fn pay(&mut self, stage: Stage, credit: AccountId, minor: u64) -> Option<FundingStep> {
        self.stage = stage;
        let (debit, amount) = (self.merchant, Amount::from_minor(minor).ok()?);
        let transfer = Command::Transfer { debit, credit, amount, currency: self.currency };
        Some(FundingStep::Pay(Box::new(intent(self.key(), self.first.tenant, transfer))))
    }

    fn ask(&mut self, unpaid: Option<Answer>) -> FundingStep {
        self.stage = Stage::Ask(unpaid);
        FundingStep::Ask(ScopedKey { key: self.key(), ..self.first })
    }

    fn key(&self) -> Key {
        let (key, charge) = (self.first.key.to_u128(), self.charge.to_u128());
        match self.round {
            0 => derived(b"paycore/fund", &[key, charge]),
            round => derived(b"paycore/dpst", &[key, charge, round.into()]),
        }
    }
}
