//! `checkout`, `offer` and `repayment`: workloads whose requests take several calls, or depend on
//! another party.
//!
//! Request `n` is generated like a transfer, with a payer, a payee and an amount. In a checkout the
//! payee is a merchant, whose charge is created, paid and settled. In an offer the payee accepts. A
//! repayment goes to one of the [`CARDS`] at the run's simulated bank, which injects faults.
//!
//! Each request moves its money either once or not at all: some are refunded in full, and the bank
//! declines some. A run therefore yields a history of transfers, and is [verified](mod@judge) as
//! one. For a mixed workload, see [`wallet`].

mod again;
mod customer;
mod gathering;
mod judge;
mod refunds;
mod setup;
pub(super) mod wallet;

use serde::{Deserialize, Serialize};
use wire::convert::CardNumber;

pub(super) use customer::{Customer, money};
pub(super) use judge::{BANKS_TAKE, Judge, Judged, LOOK_AGAIN, judge};
pub(super) use setup::{bind_card, waive_fees};

const CARDS: u32 = 100;

/// The name and number of the run's bank.
pub(super) const BANK: (&str, u16) = ("sim", 1);

/// The code recorded for a request whose money was returned.
const REFUNDED: &str = "REFUNDED";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Flow {
    /// Customers pay merchants.
    Checkout,
    /// Customers send each other offers.
    Offer,
    /// Customers repay credit cards.
    Repayment,
}

impl Flow {
    /// The payee's name in the history, for a request that was generated as a transfer to
    /// `account`.
    pub(super) fn payee(self, account: u32) -> String {
        match self {
            Self::Checkout | Self::Offer => super::history::name(account),
            Self::Repayment => format!("card:{}", card(account)),
        }
    }

    /// The payees other than the run's accounts. Their opening balance is zero.
    pub(super) fn others(self) -> Vec<String> {
        match self {
            Self::Checkout | Self::Offer => Vec::new(),
            Self::Repayment => (0..CARDS).map(|card| self.payee(card)).collect(),
        }
    }
}

fn card(account: u32) -> u32 {
    account.checked_rem(CARDS).unwrap_or(0)
}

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
