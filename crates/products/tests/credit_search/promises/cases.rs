//! How disputes, frauds and cancelled orders end.

use wire::proto::v1::{
    AppealState, CreditActivityKind, CreditLineState, CreditMarkKind, ServiceOrderState,
};

use super::collection::rebates;
use super::gains::ROUNDING;
use super::judge::Turn;
use super::{Judge, promise};
use crate::history::{Move, Seat};
use crate::player::Act;
use crate::screens::{Line, is_adverse, minor};

impl Turn<'_> {
    /// The standing incidents that any of these names is the source of.
    fn defaults(&self, wallet: usize, sources: &[&String]) -> usize {
        let incidents = self.api.score(self.game.wallets[wallet]).map(|it| it.incidents);
        let own = incidents.iter().flatten().filter(|it| sources.contains(&&it.source));
        own.filter(|it| it.appeal.as_ref().is_none_or(|it| it.state() != AppealState::Upheld))
            .count()
    }

    /// Whether a line has lent for nothing but purchases whose disputes were upheld in full.
    fn is_cleared(&self, seat: Seat) -> bool {
        let diary = &self.game.diaries[&seat];
        diary.drawn + diary.imported + self.after.services(seat.wallet) == 0
            && !diary.was_repaid_twice
            && diary.purchases.iter().all(|it| it.upheld == it.price)
    }
}

impl Judge {
    pub(super) fn check_cases(&mut self, turn: &Turn<'_>) {
        for (wallet, order) in &turn.after.orders {
            if order.state() == ServiceOrderState::Revoked {
                promise!(
                    self,
                    Cases,
                    "a cancelled order leaves no default",
                    turn.defaults(*wallet, &[&order.name]) == 0
                );
            }
        }
        let Some((old, new)) = turn.line() else { return };
        if let Act::Rejected { past_due } = *turn.act {
            promise!(
                self,
                Cases,
                "a rejection brings the arrears back",
                minor(&new.past_due) >= past_due,
                past_due
            );
        }
        self.check_ends(turn, old, new);
        match turn.kind {
            Move::Dispute => {
                let is_lifted = old.state() == CreditLineState::Suspended
                    && new.state() == CreditLineState::Active;
                promise!(self, Cases, "opening a dispute lifts no suspension", !is_lifted);
            }
            Move::Clear | Move::DecideDispute if turn.is_cleared(turn.seat) => {
                self.check_cleared(turn, new);
            }
            Move::WriteOffFraud => self.check_fraud(turn, old, new),
            _ => {}
        }
    }

    fn check_ends(&mut self, turn: &Turn<'_>, old: &Line, new: &Line) {
        let (diary, wallet) = (&turn.game.diaries[&turn.seat], turn.seat.wallet);
        let gain = turn.after.worth(wallet) - turn.before.worth(wallet);
        match *turn.act {
            Act::Stalled { withheld, billed } => {
                promise!(
                    self,
                    Cases,
                    "a dispute defers debt only while it lasts",
                    billed >= withheld,
                    withheld,
                    billed
                );
            }
            Act::Refunded(amount) => {
                let before = &diary.purchases[..diary.credits.purchases];
                let kept: i64 = before.iter().map(|it| it.price - it.undone).sum();
                let disputed: i64 = old.disputes.iter().map(|it| minor(&it.amount)).sum();
                let is_covered = (kept - disputed >= diary.credits.sum || diary.credits.sum == 0)
                    && !diary.credits.has_others;
                promise!(
                    self,
                    Cases,
                    "a refund leaves an apology for goods that are kept",
                    gain >= amount || !is_covered || gain + rebates(turn, old) >= amount,
                    gain,
                    amount
                );
            }
            Act::BouncedAfterFraud => {
                let owed = minor(&new.owed) - minor(&old.owed);
                promise!(
                    self,
                    Cases,
                    "a victim of fraud owes no repayment that bounces",
                    owed <= 0,
                    owed
                );
            }
            _ => {}
        }
        if turn.kind == Move::Restructure && !diary.was_last_waived {
            promise!(
                self,
                Detours,
                "a restructuring forgives only what it waives",
                gain <= ROUNDING,
                gain
            );
        }
    }

    fn check_cleared(&mut self, turn: &Turn<'_>, line: &Line) {
        let marks = turn.api.marks(&line.view).into_iter().filter(is_adverse);
        let marks: Vec<_> = marks.map(|it| it.kind()).collect();
        promise!(self, Cases, "a cleared borrower has no mark", marks.is_empty(), marks);
        let defaults = turn.defaults(turn.seat.wallet, &[&line.name, &line.ledger_account]);
        promise!(self, Cases, "a cleared borrower has no default", defaults == 0);
        if turn.after.lines.keys().all(|seat| turn.is_cleared(*seat)) {
            promise!(
                self,
                Cases,
                "a cleared borrower bears no cost",
                turn.cost() <= 0,
                turn.cost()
            );
        }
    }

    fn check_fraud(&mut self, turn: &Turn<'_>, old: &Line, new: &Line) {
        promise!(self, Cases, "a victim of fraud owes nothing", minor(&new.owed) == 0);
        // Debt that was settled before the fraud was reported is not part of it.
        let activities = turn.api.activities(&new.view);
        let is_lending =
            |kind| matches!(kind, CreditActivityKind::Purchase | CreditActivityKind::Draw);
        let is_whole = activities.iter().skip(1).all(|it| is_lending(it.kind()));
        let marks = turn.api.marks(&new.view).into_iter().filter(is_adverse).filter(|mark| {
            let is_unpaid = old.open_bills.iter().any(|bill| bill.number == mark.bill);
            is_whole || (mark.kind() == CreditMarkKind::Overdue && is_unpaid)
        });
        let marks: Vec<_> = marks.map(|it| it.kind()).collect();
        promise!(self, Cases, "a victim of fraud has no mark", marks.is_empty(), marks);
        let defaults = turn.defaults(turn.seat.wallet, &[&new.name, &new.ledger_account]);
        promise!(self, Cases, "a victim of fraud has no default", !is_whole || defaults == 0);

        // Only payments towards a debt that is still open come back. A second plan or a bounce may have ended one.
        let diary = &turn.game.diaries[&turn.seat];
        if let ([purchase], 1) = (&diary.purchases[..], turn.after.lines.len())
            && diary.drawn
                + diary.imported
                + purchase.undone
                + turn.after.services(turn.seat.wallet)
                == 0
            && diary.bounced == 0
            && minor(&old.principal) > 1_000
            && turn.api.plan(&new.view, 2).is_none()
        {
            let kept = turn.cost() + purchase.price;
            promise!(self, Cases, "a victim of fraud gets back what was paid", kept <= 0, kept);
        }
    }
}
