//! The kind and the state of an order at a bank, which its events report.

use bincode::{Decode, Encode};

/// The purpose of an order that moves money through a bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Kind {
    /// A credit card repayment 还款.
    Repayment,
    /// From the account to a card 提现.
    Withdrawal,
    /// From a card into the account 充值.
    TopUp,
    /// A payment funded by a card 快捷支付.
    Payment,
    /// A bank payment that was never requested. It is booked to suspense 挂账 until the operator
    /// assigns it.
    ///
    /// Also a payment reported after its repayment had ended. A card debit then goes to the payee,
    /// who owns the card.
    Unasked,
    /// A refund of a card payment to that card.
    Refund,
    /// The operator clears a bank's payment out of suspense.
    Clearing,
    /// All or part of a booked payment is missing from the bank's files, and is moved from the
    /// bank's account to suspense.
    Unlisted,
    /// A bank settles one day's debits or payouts.
    Settlement,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum State {
    /// The money was requested from the payer's bank.
    Funding,
    /// The payer's bank did not pay. Final.
    NotFunded,
    /// The money is in transit, and the payment was sent to the card's bank.
    UnderWay,
    /// The money has reached its destination. Final.
    Done,
    /// The money was refunded to the payer. Final.
    Refunded,
    /// The money has passed through the payer's account and is on its way to the payee.
    Paying,
}

impl State {
    #[must_use]
    pub const fn is_final(self) -> bool {
        match self {
            Self::Funding | Self::UnderWay | Self::Paying => false,
            Self::NotFunded | Self::Done | Self::Refunded => true,
        }
    }
}
