//! What the customers can gain if they act as one.

use super::judge::Turn;
use super::{Judge, promise};
use crate::history::{Move, WALLETS};
use crate::player::Diary;

/// Below the daily cost of the cheapest loan on offer, which is about 9% a year.
const CHEAPEST_DAILY_PPM: i64 = 220;

/// Small loans round their charges down.
pub(super) const ROUNDING: i64 = 50;

impl Turn<'_> {
    /// What credit has cost all customers so far, if they paid it off now.
    pub(super) fn cost(&self) -> i64 {
        let worth: i64 = (0..WALLETS.len()).map(|wallet| self.after.worth(wallet)).sum();
        self.game.own_money - worth - self.game.diaries.values().map(Diary::goods).sum::<i64>()
    }
}

impl Judge {
    pub(super) fn check_gains(&mut self, turn: &Turn<'_>) {
        let (game, cost) = (turn.game, turn.cost());
        // The lender can forgive no more than was borrowed and kept.
        let gifts = game.diaries.iter().map(|(seat, it)| {
            // A case rounds each of the three kinds of charge in the borrower's favour.
            let rounded: i64 =
                it.purchases.iter().filter(|it| it.was_disputed && it.undone > 0).map(|_| 3).sum();
            // So does the cost cap on the periods that an imported loan paid elsewhere.
            let capped: i64 = it.imported_plans.iter().map(|_| 3).sum();
            rounded
                + capped
                + it.upheld_appeals
                + it.forgiven.min(
                    it.drawn
                        + it.bounced_and_corrected
                        + it.credits.earlier
                        + if it.purchases.iter().any(|it| it.was_disputed) {
                            it.credits.charges
                        } else {
                            0
                        }
                        + it.goods()
                        + turn.after.services(seat.wallet),
                )
        });
        let gifts: i64 = gifts.sum();
        promise!(self, Money, "customers gain only what is forgiven", -cost <= gifts, cost, gifts);

        if turn.kind == Move::Wait {
            let borrowed = turn.after.cash.iter().sum::<i64>().min(turn.before.cash.iter().sum())
                - game.own_money;
            self.borrowed_days += borrowed.max(0) * turn.days();
        }
        let least = self.borrowed_days * CHEAPEST_DAILY_PPM / 1_000_000 - ROUNDING;
        promise!(
            self,
            Detours,
            "borrowed cash bears interest",
            game.has_concession || cost >= least,
            cost,
            least
        );
        promise!(self, Detours, "credit pays no friend", turn.kind != Move::BuyFromFriend);
    }
}
