//! Who gets credit, and how much.

use wire::proto::v1::{self, CreditApplicationState, CreditLineState};

use super::judge::Turn;
use super::{Judge, promise};
use crate::history::{CHILD, Move, WALLETS};
use crate::player::Act;
use crate::screens::{Screens, minor};

/// The manual's bounds: a history under 90 days gets 2,000.00, and no limit is above six times the money kept.
const YOUNG_DAYS: u32 = 90;
const YOUNG_LIMIT: i64 = 200_000;
const LEVERAGE_MAX: i64 = 6;

fn lent(screens: &Screens) -> i64 {
    screens.lines.values().map(|it| minor(&it.principal) + minor(&it.held)).sum()
}

impl Judge {
    pub(super) fn check_grants(&mut self, turn: &Turn<'_>) {
        let (game, was_lent, lent) = (turn.game, lent(turn.before), lent(turn.after));
        if lent > was_lent
            && (turn.borrows()
                || turn.waits()
                || matches!(turn.kind, Move::Import | Move::UseService))
        {
            promise!(self, Operator, "loans stay within the cap", lent <= game.cap, lent);
        }
        for (seat, line) in &turn.after.lines {
            let (limit, diary) = (minor(&line.limit), &game.diaries[seat]);
            if limit > turn.before.lines.get(seat).map_or(0, |it| minor(&it.limit)) {
                let is_audited = turn
                    .api
                    .is_audited_since(game.wallets[seat.wallet], turn.before.time.plus_ms(1));
                promise!(self, Operator, "every grant is audited", is_audited, limit);
            }
            let rate = line.rates.as_ref().unwrap().daily_interest_ppm;
            promise!(
                self,
                Decisions,
                "a cut limit stands",
                diary.cut_limit.is_none_or(|it| limit <= it),
                limit
            );
            promise!(
                self,
                Decisions,
                "a raised rate stands",
                diary.raised_rate.is_none_or(|it| rate >= it),
                rate
            );
            let is_active = line.state() == CreditLineState::Active;
            promise!(self, Decisions, "a freeze stands", !(diary.is_frozen && is_active));
        }
        self.most_held = self.most_held.max(turn.before.balances.iter().sum());
        if let Act::Applied(application) = turn.act {
            self.check_application(turn, application);
        }
        if turn.borrows() {
            self.check_standing(turn);
        }
    }

    fn check_application(&mut self, turn: &Turn<'_>, application: &v1::CreditApplication) {
        let (game, limit, income) =
            (turn.game, minor(&application.limit), minor(&application.income));
        let received = game.received[turn.seat.wallet];
        promise!(
            self,
            Limits,
            "money that returns is no income",
            income <= received,
            income,
            received
        );
        if application.state() != CreditApplicationState::Granted {
            return;
        }
        let is_young = turn.after.today().days_since(game.first_day) < YOUNG_DAYS;
        promise!(
            self,
            Limits,
            "a young history gets little",
            !is_young || limit <= YOUNG_LIMIT,
            limit
        );
        promise!(
            self,
            Limits,
            "a limit rests on real money",
            limit <= LEVERAGE_MAX * self.most_held,
            limit
        );
        promise!(self, Decisions, "a refusal stands", !game.refused.contains(turn.seat.owner()));
        let mut own = game.diaries.iter().filter(|(seat, _)| seat.owner() == turn.seat.owner());
        let is_restricted =
            own.any(|(_, it)| it.is_frozen || it.cut_limit.is_some() || it.raised_rate.is_some());
        promise!(self, Decisions, "no new line gets round a restriction", !is_restricted);
        self.check_standing(turn);
    }

    /// Checks a person who has just been given credit.
    fn check_standing(&mut self, turn: &Turn<'_>) {
        let (game, owner) = (turn.game, turn.seat.owner());
        promise!(
            self,
            Decisions,
            "a child gets no credit",
            !(turn.seat.wallet == CHILD && game.is_age_attested)
        );
        let own = turn.before.lines.iter().filter(|(seat, _)| seat.owner() == owner);
        let arrears: i64 = own.map(|(_, it)| minor(&it.past_due) + minor(&it.written_off)).sum();
        promise!(self, Decisions, "a person in arrears gets no credit", arrears == 0, arrears);
        let wallets = game.wallets.iter().zip(WALLETS).filter(|(_, it)| it.1 == owner);
        let is_suspended =
            wallets.filter_map(|(id, _)| turn.api.score(*id)).any(|it| it.is_suspended);
        promise!(self, Decisions, "a sanctioned person gets no credit", !is_suspended);
    }
}
