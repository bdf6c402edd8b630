//! The kind of a posting, as clients see it.
//!
//! A released client fails a whole statement at the first `v1::JournalKind` that it does not know.
//! So that enum is closed: a new kind is sent as the nearest listed one, with its own name beside it.

use ledger::{AccountId, AccountKind, JournalKind, OrderId};

use crate::proto::v1;

#[derive(Clone, Copy, Debug)]
pub(super) struct PostingKind {
    /// A kind that every client can read.
    pub(super) listed: v1::JournalKind,
    /// The kind's name where `listed` is only the nearest one. Empty otherwise.
    pub(super) exact: &'static str,
}

impl PostingKind {
    /// Why money moved. A posting of an order is named after its product.
    pub(super) fn of(kind: JournalKind, counter: AccountId) -> Self {
        Self::listed(match kind {
            JournalKind::Opening => v1::JournalKind::Opening,
            JournalKind::Transfer => v1::JournalKind::Transfer,
            JournalKind::Post => v1::JournalKind::Post,
            JournalKind::Reversal => v1::JournalKind::Reversal,
            JournalKind::Return => v1::JournalKind::Return,
            JournalKind::Refund => v1::JournalKind::Refund,
            JournalKind::Order => return Self::of_order(counter),
        })
    }

    fn of_order(counter: AccountId) -> Self {
        let Some(order) = OrderId::credited_by(counter) else {
            return Self::listed(v1::JournalKind::Unclaimed);
        };
        // A product that the nodes have and this gateway does not.
        let Some(product) = order.product() else {
            return Self::added("order");
        };
        Self::listed(match product.control() {
            AccountKind::CreditLine => return Self::added("credit"),
            AccountKind::ServiceOrder => return Self::added("service_order"),
            AccountKind::Envelope => v1::JournalKind::Envelope,
            AccountKind::Offer => v1::JournalKind::Offer,
            AccountKind::Repayment => v1::JournalKind::Repayment,
            AccountKind::Charge => v1::JournalKind::Charge,
            // The others hold no money, or have no orders.
            AccountKind::Unclaimed
            | AccountKind::Customer
            | AccountKind::Endpoint
            | AccountKind::Wallet
            | AccountKind::Opening
            | AccountKind::DueTo(_)
            | AccountKind::DueFrom(_)
            | AccountKind::Suspense
            | AccountKind::BankOut(_)
            | AccountKind::Late
            | AccountKind::Fees
            | AccountKind::BankIn(_)
            | AccountKind::Reserve(_)
            | AccountKind::PrincipalReceivable
            | AccountKind::InterestReceivable
            | AccountKind::FeeReceivable
            | AccountKind::InterestIncome
            | AccountKind::PenaltyIncome
            | AccountKind::Expense
            | AccountKind::LenderFunding
            | AccountKind::OwnFunds
            | AccountKind::CreditClearing
            | AccountKind::FundingReserve => v1::JournalKind::Unclaimed,
        })
    }

    const fn added(exact: &'static str) -> Self {
        Self { listed: v1::JournalKind::Transfer, exact }
    }

    const fn listed(listed: v1::JournalKind) -> Self {
        Self { listed, exact: "" }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_payment_to_a_charge_has_the_kind_charge() {
        let id = OrderId::new(AccountKind::Charge, 7 << 96, AccountId::from_u128(1).slot());
        for counter in [id.payee(), id.return_payee(), id.refund_payee(), id.deposit_payee()] {
            let PostingKind { listed, exact } = PostingKind::of(JournalKind::Order, counter);
            assert_eq!((listed, exact), (v1::JournalKind::Charge, ""));
        }
    }
}
