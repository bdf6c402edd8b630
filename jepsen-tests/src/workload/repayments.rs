//! Generates card repayments, debit card operations, and reads of both.

use std::collections::VecDeque;

use rand::RngExt;
use rand::rngs::StdRng;

use crate::history::{Call, End, Route};

/// The number of accounts that repay cards, `r…`.
pub(super) const REPAYERS: u64 = 4;
/// Their opening balance. Money paid to a bank never returns, so it must last for the longest run.
pub(super) const REPAYERS_OPENING: i64 = 1_000_000_000;
/// The number of accounts with a debit card and a credit card, `c…`.
const HOLDERS: u64 = 8;
/// Cards that are repaid.
const CARDS: u64 = 7;
const REPAYMENT_MAX: i64 = 500;
/// The number of recent repayments that are read repeatedly, to detect a change after their final
/// state.
const READ: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Repay,
    Move,
    Read,
}

/// The latest repayments, oldest first.
#[derive(Default)]
pub(super) struct Repayments(VecDeque<String>);

impl Repayments {
    /// The next call. `id` is the name of a new key.
    pub(super) fn next(&self, kind: Kind, id: String, rng: &mut StdRng) -> Call {
        let place = rng.random_range(0..self.0.len().max(1));
        let latest = self.0.get(place).filter(|_| kind == Kind::Read).cloned();
        if let Some(repayment) = latest {
            return Call::ReadRepayment { repayment };
        }
        if kind == Kind::Move {
            return by_card(id, rng);
        }
        let payer = format!("r{}", rng.random_range(0..REPAYERS));
        let card = format!("tok_{}", rng.random_range(0..CARDS));
        Call::Repay { id, payer, card, amount: rng.random_range(1..=REPAYMENT_MAX) }
    }

    pub(super) fn learn(&mut self, call: &Call, end: &End) {
        if let (Call::Repay { id, .. } | Call::Move { id, .. }, End::Ok(_)) = (call, end) {
            self.0.push_back(id.clone());
            if self.0.len() > READ {
                self.0.pop_front();
            }
        }
    }
}

/// The names of the accounts with bound cards.
pub(crate) fn card_holders() -> impl Iterator<Item = String> {
    (0..HOLDERS).map(|n| format!("c{n}"))
}

fn by_card(id: String, rng: &mut StdRng) -> Call {
    let route = match rng.random_range(0..3) {
        0 => Route::TopUp,
        1 => Route::Withdrawal,
        _ => Route::CardToCard,
    };
    let account = format!("c{}", rng.random_range(0..HOLDERS));
    Call::Move { id, account, route, amount: rng.random_range(1..=REPAYMENT_MAX) }
}
