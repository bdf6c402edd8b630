//! Drawing cash to a card and soon repaying it from the wallet amounts to a withdrawal, so it must
//! cost at least as much.
//!
//! From feature level 3, such a repayment also takes the withdrawal fee from the wallet, less the
//! interest that the cash has borne. With the shipped tables, the fee falls to zero after two days.

use bincode::{Decode, Encode};
use ledger::{AccountKind, Feature};

use super::Body;
use super::draft::Draft;
use super::journal::WALLET;
use crate::model::calendar::BusinessDate;
use crate::model::rate::{Fee, PPM, Rate};

/// How long a draw is tracked. The first bill is due later than this, so a punctual borrower pays
/// no fee.
const WATCHED_DAYS: u32 = 7;

/// One day's draws to cards that the wallet has not repaid yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct CardCash {
    date: BusinessDate,
    left: u64,
    fee_rate: Rate,
    fee_min: u64,
}

impl Body {
    /// The extra fee for repaying this amount from the wallet, in minor units.
    #[must_use]
    pub fn withdrawal_fee(&self, repaid: u64) -> u64 {
        self.repay_card_cash(&mut self.personal.card_cash.clone(), repaid)
    }

    fn repay_card_cash(&self, draws: &mut Vec<CardCash>, mut repaid: u64) -> u64 {
        let (today, mut fee) = (self.line.today(), 0_u64);
        draws.retain(|it| today.days_since(it.date) < WATCHED_DAYS);
        for CardCash { date, left, fee_rate, fee_min } in draws.iter_mut() {
            let part = repaid.min(*left);
            (repaid, *left) = (repaid.saturating_sub(part), left.saturating_sub(part));
            let ppm = self.line.options().interest_ppm().saturating_mul(today.days_since(*date));
            let interest = u128::from(part).saturating_mul(ppm.into()).checked_div(PPM.into());
            let interest = interest.and_then(|it| it.try_into().ok()).unwrap_or(u64::MAX);
            let whole = Fee { rate: *fee_rate, min: *fee_min }.on(part);
            fee = fee.saturating_add(whole.saturating_sub(interest));
        }
        draws.retain(|it| it.left > 0);
        fee
    }
}

impl Draft<'_> {
    pub(super) fn note_card_cash(&mut self, minor: u64) {
        let (date, is_on) = (self.body.line.today(), self.body.line.has(Feature::CashControls));
        let Some(borrower) = self.borrower.as_ref().filter(|_| is_on) else { return };
        let Fee { rate: fee_rate, min: fee_min } = borrower.withdrawal_fee();
        let draws = &mut self.body.personal.card_cash;
        draws.retain(|it| date.days_since(it.date) < WATCHED_DAYS);
        match draws.last_mut().filter(|it| it.date == date) {
            Some(today) => today.left = today.left.saturating_add(minor),
            None => draws.push(CardCash { date, left: minor, fee_rate, fee_min }),
        }
    }

    pub(super) fn take_withdrawal_fee(&mut self, repaid: u64) {
        let mut draws = std::mem::take(&mut self.body.personal.card_cash);
        let fee = self.body.repay_card_cash(&mut draws, repaid);
        self.body.personal.card_cash = draws;
        self.journal.add(WALLET, Some(AccountKind::Fees), fee);
    }
}
