//! The stored state of a closure. A customer's record reads it too, to learn whether the closed
//! wallet has money left.

mod stored;

use bincode::{Decode, Encode};
use ledger::{
    Account, AccountId, Amount, Blockers, Currency, Order, OrderId, Present, Time, codec,
};

use super::card::CardId;
use super::ids::Wallet;
use crate::stored::Version2;

/// Days from a notice to the forced close.
pub const NOTICE_DAYS: u16 = 30;

/// Days that the operator has to review an objection. After that, it is upheld.
pub const REVIEW_DAYS: u16 = 30;

/// Why a wallet is closed by force.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Cause {
    /// The wallet was unused for its whole idle period.
    Dormancy,
    /// The operator's decision.
    Risk,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// There is no notice.
    Open,
    /// The notice period is running.
    Notified,
    /// An objection waits for the operator.
    Objected,
    /// The notice has run out, but something blocks the close.
    Closing,
    Closed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Dormancy {
    pub idle_days: u16,
    /// The wallet has not changed between this time and the last check.
    pub idle_since: Time,
    pub(crate) account_version: u64,
}

/// The announcement of a forced close.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Notice {
    pub cause: Cause,
    /// The earliest time of the close.
    pub close_at: Time,
    /// The owner may object once.
    pub objection: Option<Objection>,
    /// What blocked the last attempt to close.
    pub blockers: Blockers,
}

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Objection {
    pub statement: String,
    /// When the objection is upheld if nobody has decided it. `None` once it is dismissed.
    pub review_by: Option<Time>,
}

/// What the ledger keeps of a closure. The unclaimed money is the order's balance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Body {
    pub(crate) version: Version2,
    pub account: AccountId,
    pub dormancy: Option<Dormancy>,
    /// The notice in force, or the one under which the wallet was closed.
    pub notice: Option<Notice>,
    /// The latest withdrawal to a card.
    pub payout: Option<OrderId>,
    /// Withdrawals that a bank may still decline.
    pub payouts_pending: u32,
    /// When the wallet's personal data was first erased.
    pub erased_at: Option<Time>,
}

impl Notice {
    /// The deadline of an objection that waits for the operator.
    #[must_use]
    pub fn review_by(&self) -> Option<Time> {
        self.objection.as_ref()?.review_by
    }
}

impl Body {
    #[must_use]
    pub const fn new(account: AccountId) -> Self {
        Self {
            version: Version2,
            account,
            dormancy: None,
            notice: None,
            payout: None,
            payouts_pending: 0,
            erased_at: None,
        }
    }

    #[must_use]
    pub fn read(order: &Order) -> Option<Self> {
        codec::get_hot(&order.body).ok()
    }

    /// The closure's state. It depends on the wallet, because an empty wallet can be closed
    /// directly.
    #[must_use]
    pub fn state(&self, wallet: &Account) -> State {
        match &self.notice {
            _ if wallet.closed => State::Closed,
            None => State::Open,
            Some(notice) if notice.review_by().is_some() => State::Objected,
            Some(notice) if notice.blockers.is_empty() => State::Notified,
            Some(_) => State::Closing,
        }
    }
}

/// Whether a closed wallet, which may have no closure, has nothing to claim and no payout under way.
#[must_use]
pub fn is_paid_out(closure: Option<&Order>) -> bool {
    closure.is_none_or(|order| {
        order.balance == 0 && Body::read(order).is_some_and(|body| body.payouts_pending == 0)
    })
}

/// Whether a closed wallet has money to claim, in the tenant and currency of a new customer record.
pub(crate) fn holds_money(account: AccountId, record: &Order, present: Present<'_>) -> bool {
    let closure = present.open_order(Wallet { tenant: record.tenant, account }.closure());
    closure.is_some_and(|closure| closure.balance > 0 && closure.currency == record.currency)
}

/// Money for one of the owner's cards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CardPayout {
    pub card: CardId,
    pub amount: Amount,
    /// Must be the wallet's currency.
    pub currency: Currency,
}
