//! The terms and actions that commands send to a credit line.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Currency, Time, codec};

use super::Servicing;
use super::body::encode;
use crate::customer::Way;
use crate::event::credit::ActivityId;
use crate::loan::line::{
    Allocation, Autopay, Financed, Funds, Operation, PlanRequest, Prepayment, Pricing, Spending,
};
use crate::message::consent::Instalments;
use crate::model::card::CardId;

/// An approved application. The order's id must be [`super::line_id`].
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Terms {
    /// The borrower's wallet.
    pub account: AccountId,
    /// The product's name, such as `pay-later`.
    pub product: String,
    /// The billing day, 1 to 31.
    pub bill_day: u8,
    /// The id of the lender's decision: 1 to 64 letters, digits and `_-.`.
    pub decision: String,
    /// The limit, in minor units.
    pub limit: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Purchase {
    /// A charge or a merchant's account, on any shard.
    pub payee: AccountId,
    pub amount: Amount,
    pub plan: Option<Instalments>,
    pub way: Way,
    /// Whether the tenant has verified the payer without the password.
    pub is_confirmed: bool,
    /// The expiry of the payer's code.
    pub until: Option<Time>,
}

/// A request to a line. Without a `card`, money comes from the wallet or goes to it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Action {
    /// Pays a merchant.
    Pay(Purchase),
    /// Draws cash, or takes a loan.
    Draw {
        amount: Amount,
        card: Option<CardId>,
        /// The plan of a loan.
        plan: Option<Instalments>,
    },
    /// Returns cash that was drawn today.
    CancelDraw(Amount),
    /// Returns the loan with this plan number, on its first day.
    CancelLoan(u32),
    /// Repays bills, the open cycle and written-off debt.
    Repay {
        amount: Amount,
        card: Option<CardId>,
        allocation: Allocation,
    },
    /// Sets what is collected on each due date.
    SetAutopay {
        autopay: Autopay,
        card: Option<CardId>,
    },
    /// Turns unbilled purchases into a plan.
    ConvertPurchase {
        amount: Amount,
        /// The charge whose refunds reduce the plan.
        payee: Option<AccountId>,
        plan: Instalments,
    },
    /// Turns the current bill into a plan.
    ConvertBill(Instalments),
    /// Pays off a plan.
    Settle {
        plan: u32,
        card: Option<CardId>,
        /// The quoted price. A higher one is refused.
        quoted: Option<Amount>,
    },
    /// Repays part of a plan early.
    Prepay {
        plan: u32,
        /// The principal. Charges come on top.
        amount: Amount,
        card: Option<CardId>,
        how: Prepayment,
    },
    Close,
    SetLimit {
        /// The line's wallet. The request names it because the person's other lines are fetched
        /// before this one is read.
        account: AccountId,
        /// As in [`Terms`].
        decision: String,
        /// The limit, in minor units.
        limit: u64,
    },
    SetFrozen(bool),
    /// Undoes a card repayment that the bank took back.
    Bounce(ActivityId),
    /// Turns all overdue principal into a plan.
    Restructure {
        /// The maximum penalties to waive, in minor units.
        waiver: u64,
        plan: Instalments,
    },
    /// Makes the unbilled principal of every plan overdue.
    Accelerate,
    /// Writes off all debt, and closes the line.
    WriteOff,
    /// Withdraws or corrects a mark of the credit record. From feature level 3.
    AmendMark {
        /// The mark's position in the record.
        mark: ledger::Sequence,
        /// The corrected amount. `None` withdraws the mark.
        amount: Option<Amount>,
        reason: String,
    },
    /// Pays off, disputes, asks for restructuring, or corrects.
    Service(Servicing),
    /// Takes over a running loan.
    Import(Box<super::Import>),
}

impl Terms {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        encode(self)
    }
}

impl Instalments {
    const fn of(self, financed: Financed) -> Operation {
        Operation::StartPlan(PlanRequest { financed, periods: self.periods, pricing: self.pricing })
    }
}

impl Action {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        self.encode_in(None)
    }

    /// Encodes the action with the currency of its amounts, which must be the line's.
    #[must_use]
    pub fn encode_in(&self, currency: Option<Currency>) -> Vec<u8> {
        encode(&(self, currency))
    }

    /// Decodes what [`Self::encode_in`] wrote.
    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<(Self, Option<Currency>)> {
        codec::get_hot(bytes).ok()
    }

    /// The matching operation on the line, for a quote or preview. `None` for limit changes and
    /// bounces, which depend on other records.
    #[must_use]
    pub fn operation(&self) -> Option<Operation> {
        Some(match *self {
            Self::Pay(Purchase { amount, plan, .. }) => {
                lending(Spending::Purchase, amount.minor(), plan, None)
            }
            Self::Draw { amount, card, plan } => {
                lending(Spending::Draw(funds(card)), amount.minor(), plan, None)
            }
            Self::CancelDraw(amount) => Operation::CancelDraw(amount.minor()),
            Self::CancelLoan(plan) => Operation::CancelLoan(plan),
            Self::Repay { amount, card, allocation } => {
                Operation::Repay(funds(card), amount.minor(), allocation)
            }
            Self::SetAutopay { autopay, .. } => Operation::SetAutopay(autopay),
            Self::ConvertPurchase { amount, plan, .. } => {
                plan.of(Financed::Unbilled(amount.minor()))
            }
            Self::ConvertBill(plan) => plan.of(Financed::Bill),
            Self::Settle { plan, card, .. } => Operation::Settle(plan, funds(card)),
            Self::Prepay { plan, amount, card, how } => {
                Operation::Prepay(plan, funds(card), amount.minor(), how)
            }
            Self::Close => Operation::Close,
            Self::SetFrozen(is_frozen) => Operation::SetFrozen(is_frozen),
            Self::Restructure { waiver, plan } => plan.of(Financed::Arrears(waiver)),
            Self::Accelerate => Operation::Accelerate,
            Self::WriteOff => Operation::WriteOff,
            Self::Service(ref request) => return request.operation(),
            Self::SetLimit { .. } | Self::Bounce(_) | Self::AmendMark { .. } | Self::Import(_) => {
                return None;
            }
        })
    }

    /// Whether only the lender may request it. Such actions are in the audit log.
    #[must_use]
    pub fn is_lenders(&self) -> bool {
        self.lenders_decision().is_some()
    }

    /// The action's text in the audit log.
    pub(super) fn lenders_decision(&self) -> Option<String> {
        let priced = |&Instalments { periods, pricing }: &Instalments| match pricing {
            Pricing::Agreed(_) => Some(format!("agreed the price of {periods} periods")),
            Pricing::MerchantPaid => Some(format!("charged the merchant for {periods} periods")),
            Pricing::Listed | Pricing::Daily => None,
        };
        match self {
            Self::SetLimit { decision, limit, .. } => Some(granted(*limit, decision)),
            Self::Import(import) => Some(format!(
                "imported loan {} of {} minor units",
                import.id, import.loan.principal
            )),
            Self::SetFrozen(true) => Some("froze the line".to_owned()),
            Self::SetFrozen(false) => Some("unfroze the line".to_owned()),
            Self::Bounce(repayment) => Some(format!("bounced repayment {repayment}")),
            Self::Restructure { waiver, plan } => Some(format!(
                "restructured the arrears over {} periods, waiving up to {waiver} minor units",
                plan.periods
            )),
            Self::AmendMark { mark, amount, reason } => {
                let change = amount.map_or_else(
                    || "withdrew".to_owned(),
                    |it| format!("corrected to {} minor units", it.minor()),
                );
                Some(format!("{change} the mark {}: {reason}", super::mark_id(*mark)))
            }
            Self::Service(request) => request.lenders_decision(),
            Self::Accelerate => Some("accelerated the plans".to_owned()),
            Self::WriteOff => Some("wrote off the debt".to_owned()),
            Self::Pay(Purchase { plan, .. }) | Self::Draw { plan, .. } => priced(plan.as_ref()?),
            Self::ConvertPurchase { plan, .. } | Self::ConvertBill(plan) => priced(plan),
            Self::CancelDraw(_)
            | Self::CancelLoan(_)
            | Self::Repay { .. }
            | Self::SetAutopay { .. }
            | Self::Settle { .. }
            | Self::Prepay { .. }
            | Self::Close => None,
        }
    }
}

pub(super) fn granted(limit: u64, decision: &str) -> String {
    format!("set the limit to {limit} minor units by decision {decision}")
}

pub(super) const fn funds(card: Option<CardId>) -> Funds {
    if card.is_some() { Funds::Card } else { Funds::Wallet }
}

/// The operation that lends an amount, out of a hold if one is named.
pub(super) const fn lending(
    spending: Spending,
    amount: u64,
    plan: Option<Instalments>,
    hold: Option<u128>,
) -> Operation {
    match (plan, hold) {
        (Some(plan), _) => plan.of(Financed::New(spending, amount, hold)),
        (None, Some(hold)) => Operation::Capture(hold, spending, amount),
        (None, None) => Operation::Spend(spending, amount),
    }
}
