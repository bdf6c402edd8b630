//! The kind of a posting, as clients see it.
//!
//! A released client fails a whole statement if it has a `v1::JournalKind` that the client does not
//! know. So that enum is closed: a new kind is sent as the nearest listed one, along with its own
//! name.

use ledger::{AccountId, AccountKind, JournalKind, OrderId, OrderKind, Posting};

use crate::proto::v1;

const INCOME: [AccountKind; 3] =
    [AccountKind::IncomePaid, AccountKind::DistributedIncome, AccountKind::IncomePayable];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
            JournalKind::Transaction => return Self::added("transaction"),
            JournalKind::Order => return Self::of_order(counter),
        })
    }

    /// The kind of a statement's line. On a control account, the counterparty can be a wallet instead of the order.
    pub(super) fn of_posting(posting: &Posting) -> Self {
        let names_order = OrderId::of_payee(posting.counter).is_some()
            || AccountKind::IncomePaid.has_system_id(posting.counter);
        Self::of(posting.kind, if names_order { posting.counter } else { posting.key.account })
    }

    fn of_order(counter: AccountId) -> Self {
        if INCOME.iter().any(|kind| kind.has_system_id(counter)) {
            return Self::added("income_payout");
        }
        let product = OrderId::credited_by(counter).and_then(OrderId::product);
        // Either no order is named, or its product is known to the nodes but not to this gateway.
        let Some(control) = product.map(OrderKind::control).or_else(|| control_kind(counter))
        else {
            return Self::added("order");
        };
        Self::listed(match control {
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
            | AccountKind::Overdraft
            | AccountKind::External
            | AccountKind::Overdrawn
            | AccountKind::DistributedIncome
            | AccountKind::IncomePayable
            | AccountKind::IncomePaid
            | AccountKind::FundingReserve => v1::JournalKind::Unclaimed,
        })
    }

    /// Its exact name, as JSON spells it.
    pub(super) fn name(self) -> String {
        let listed = self.listed.as_str_name().trim_start_matches("JOURNAL_KIND_");
        if self.exact.is_empty() { listed.to_ascii_lowercase() } else { self.exact.to_owned() }
    }

    const fn added(exact: &'static str) -> Self {
        Self { listed: v1::JournalKind::Transfer, exact }
    }

    const fn listed(listed: v1::JournalKind) -> Self {
        Self { listed, exact: "" }
    }
}

/// The kind of a control account. Credit lines pay from credit clearing instead of a control
/// account.
fn control_kind(account: AccountId) -> Option<AccountKind> {
    if AccountKind::CreditClearing.has_system_id(account) {
        return Some(AccountKind::CreditLine);
    }
    let mut kinds = AccountKind::CONTROLS.into_iter().chain(AccountKind::CREDIT);
    kinds.find(|kind| kind.control().is_some() && kind.has_system_id(account))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_account_for_unclaimed_money_gives_that_kind() {
        for (account, expected) in [
            (AccountKind::Unclaimed, (v1::JournalKind::Unclaimed, "")),
            (AccountKind::Envelope, (v1::JournalKind::Envelope, "")),
            (AccountKind::ServiceOrder, (v1::JournalKind::Transfer, "service_order")),
            (AccountKind::CreditClearing, (v1::JournalKind::Transfer, "credit")),
            (AccountKind::DueTo(3), (v1::JournalKind::Transfer, "order")),
        ] {
            let id = account.system_id(ledger::Currency::CNY, ledger::Slot::of(7));
            let PostingKind { listed, exact } = PostingKind::of(JournalKind::Order, id);
            assert_eq!((listed, exact), expected);
        }
    }

    #[test]
    fn every_payment_to_a_charge_has_the_kind_charge() {
        let id = OrderId::new(AccountKind::Charge, 7 << 96, AccountId::from_u128(1).slot());
        for counter in [id.payee(), id.return_payee(), id.refund_payee(), id.deposit_payee()] {
            let PostingKind { listed, exact } = PostingKind::of(JournalKind::Order, counter);
            assert_eq!((listed, exact), (v1::JournalKind::Charge, ""));
        }
    }
}
