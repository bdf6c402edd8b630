//! The one journal of a step.
//!
//! Entries between the same two accounts are added up, so years of catching up still fit.

use ledger::{AccountId, AccountKind, Amount, Clearing, Draw, Movement, Payout, Rejection};

use crate::loan::line::{Account, Entry};

/// Which accounts stand for the outside world in an outcome's entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    /// The wallet itself, and credit clearing for merchants and banks.
    Direct,
    /// Credit clearing for the wallet too, because its money has already moved.
    Cleared,
    /// As `Direct`, but with the account of the bank that took its money back.
    Bank(u16),
    /// The lender's funding account, for a payout that was made before the loan was imported.
    Imported,
}

/// An account of a leg. `None` is the wallet.
type Side = Option<AccountKind>;

pub(super) const WALLET: Side = None;
pub(super) const CLEARING: Side = Some(AccountKind::CreditClearing);

#[derive(Debug, Default)]
pub(super) struct Journal {
    /// Amounts by debited and credited account.
    legs: Vec<((Side, Side), u64)>,
    /// Whether money for the wallet is returned money, which no freeze stops.
    pub(super) is_refund: bool,
}

impl Route {
    const fn side(self, account: Account) -> Side {
        match (account, self) {
            (Account::Principal, _) => Some(AccountKind::PrincipalReceivable),
            (Account::Interest, _) => Some(AccountKind::InterestReceivable),
            (Account::Fees, _) => Some(AccountKind::FeeReceivable),
            (Account::InterestIncome, _) => Some(AccountKind::InterestIncome),
            (Account::FeeIncome, _) => Some(AccountKind::Fees),
            (Account::PenaltyIncome, _) => Some(AccountKind::PenaltyIncome),
            (Account::Expense, _) => Some(AccountKind::Expense),
            (Account::BankInbound, Self::Bank(bank)) => Some(AccountKind::BankIn(bank)),
            (Account::BankOutbound, Self::Imported) => Some(AccountKind::LenderFunding),
            (Account::Wallet, Self::Direct | Self::Bank(_)) => WALLET,
            (
                Account::Wallet | Account::Merchant | Account::BankInbound | Account::BankOutbound,
                _,
            ) => CLEARING,
        }
    }
}

impl Journal {
    pub(super) fn enter(&mut self, Entry { debit, credit, amount }: Entry, route: Route) {
        self.add(route.side(debit), route.side(credit), amount);
    }

    pub(super) fn add(&mut self, debit: Side, credit: Side, amount: u64) {
        // Money that enters and leaves credit clearing within one step need not pass through it.
        if credit == CLEARING
            && let Some(((source, _), _)) = self
                .legs
                .iter_mut()
                .find(|leg| **leg == ((CLEARING, WALLET), amount) && debit != WALLET)
        {
            *source = debit;
            return;
        }
        match self.legs.iter_mut().find(|(sides, _)| *sides == (debit, credit)) {
            Some((_, sum)) => *sum = sum.saturating_add(amount),
            None if amount > 0 => self.legs.push(((debit, credit), amount)),
            None => {}
        }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.legs.is_empty()
    }

    /// The amount that the journal takes from the wallet.
    pub(super) fn drawn(&self) -> u64 {
        self.sum(|(debit, _)| debit == WALLET)
    }

    /// The amount that the journal pays to the wallet.
    pub(super) fn paid_out(&self) -> u64 {
        self.sum(|(_, credit)| credit == WALLET)
    }

    fn sum(&self, wanted: impl Fn((Side, Side)) -> bool) -> u64 {
        let legs = self.legs.iter().filter(|(sides, _)| wanted(*sides));
        legs.map(|(_, amount)| *amount).fold(0, u64::saturating_add)
    }

    /// The wallet's money passes through the order, which keeps none.
    pub(super) fn movement(&self, wallet: AccountId) -> Result<Movement, Rejection> {
        let some = |minor| (minor > 0).then(|| Amount::from_minor(minor)).transpose();
        let draw = some(self.drawn())?.map(|amount| Draw { payer: wallet, amount });
        let payout = some(self.paid_out())?.map(|amount| Payout { receiver: wallet, amount });
        let mut clearings = Vec::with_capacity(self.legs.len());
        for &((debit, credit), minor) in &self.legs {
            clearings.push(Clearing { debit, credit, amount: Amount::from_minor(minor)? });
        }
        let movement =
            if self.is_refund { Movement::refund(payout) } else { Movement::pay(payout) };
        Ok(movement.after_drawing(draw).after_clearing(clearings))
    }
}
