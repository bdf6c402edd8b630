//! `checkout`, `offer` and `repayment`: requests that take several calls, or whose end somebody else decides.
//!
//! Request `n` is drawn like a transfer: so much from one account to another. At a checkout the other is a merchant, who charges, is paid
//! and settled with; an offer he accepts; a repayment goes into one of the [`CARDS`] at the run's own bank, which errs as often as it is told to.
//! Each either moves its money once or comes to nothing: some customers bring everything back, and some banks decline.
//!
//! So what a run leaves is a history of transfers, and it is [judged](mod@judge) like one. Where customers do all sorts of things, see [`wallet`].

mod again;
mod customer;
mod judge;
mod refunds;
pub(super) mod wallet;

use serde::{Deserialize, Serialize};
use wire::convert::CardNumber;

pub(super) use customer::Customer;
pub(super) use judge::{Judge, Judged, judge};

/// Cards that are repaid.
const CARDS: u32 = 100;

/// What the run's bank is called, and its number in the ledger.
pub(super) const BANK: (&str, u16) = ("sim", 1);

/// What a request ends with that came to nothing.
const REFUNDED: &str = "REFUNDED";

/// What customers do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Flow {
    /// They pay merchants.
    Checkout,
    /// They offer one another money.
    Offer,
    /// They repay credit cards.
    Repayment,
}

impl Flow {
    /// Whom a history calls the payee of a request that is drawn as a transfer to this account.
    pub(super) fn payee(self, account: u32) -> String {
        match self {
            Self::Checkout | Self::Offer => super::history::name(account),
            Self::Repayment => format!("card:{}", card(account)),
        }
    }

    /// Whom it pays beside the run's accounts. They begin with nothing.
    pub(super) fn others(self) -> Vec<String> {
        match self {
            Self::Checkout | Self::Offer => Vec::new(),
            Self::Repayment => (0..CARDS).map(|card| self.payee(card)).collect(),
        }
    }
}

/// The card of an account.
fn card(account: u32) -> u32 {
    account.checked_rem(CARDS).unwrap_or(0)
}

/// What its bank calls a card.
fn card_name(account: u32) -> String {
    format!("banks/{}/cards/tok_{}", BANK.0, card(account))
}

/// The number of a run's card `n`, with its check digit.
pub(super) fn card_number(n: u64) -> String {
    let number = |last: u8| format!("622202{n:09}{last}");
    let last =
        (0..10).find(|last| CardNumber::read(&number(*last)).is_some_and(|it| it.passes_luhn()));
    number(last.unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_customer_has_a_card() {
        for n in [0, 1, 7, 49_999] {
            assert!(CardNumber::read(&card_number(n)).is_some(), "{}", card_number(n));
        }
    }
}
