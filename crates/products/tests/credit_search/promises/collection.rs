//! How debt is priced, listed and collected.

use wire::convert::lending::LineWork;
use wire::proto::v1::{self, CreditAutopay, CreditDebtKind, ServiceOrderState};

use super::judge::Turn;
use super::{Judge, promise};
use crate::history::{Move, Seat};
use crate::player::Act;
use crate::screens::{Line, date, minor};

/// What settling the plans today would give back of their billed charges. Only a settlement earns it.
pub(super) fn rebates(turn: &Turn<'_>, line: &Line) -> i64 {
    let plans =
        turn.api.debts(&line.view).into_iter().filter(|it| it.kind() == CreditDebtKind::Plan);
    let rebates = plans.map(|debt| {
        let periods = turn.api.plan(&line.view, debt.number).unwrap().unbilled_periods;
        periods.iter().map(|it| minor(&it.principal)).sum::<i64>() - minor(&debt.amount)
    });
    rebates.filter(|it| *it > 0).sum()
}

impl Judge {
    pub(super) fn check_collection(&mut self, turn: &Turn<'_>) {
        for (seat, old, new) in turn.lines() {
            if turn.kind == Move::Wait {
                self.check_autopay(turn, seat, old, new);
            }
            if turn.kind == Move::Wait || seat == turn.seat {
                self.check_lists(turn, old, new);
                self.check_imported_plans(turn, seat, new);
            }
        }
        self.check_orders(turn);
        let Some((old, new)) = turn.line() else { return };
        self.check_decision(turn, old, new);
        promise!(
            self,
            Lists,
            "a correction can return what was paid",
            !matches!(turn.act, Act::CouldNotReturn)
        );
        let is_stuck = matches!(turn.act, Act::CouldNotPayOff) && old.pending.is_empty();
        promise!(self, Lists, "every debt can be paid off", !is_stuck);
        if turn.kind == Move::SettleForLess {
            promise!(self, Lists, "a settlement has a due date", !new.open_bills.is_empty());
        }
    }

    fn check_autopay(&mut self, turn: &Turn<'_>, seat: Seat, old: &Line, new: &Line) {
        if old.autopay() == CreditAutopay::Off {
            return;
        }
        if !turn.game.diaries[&seat].allows_autopay {
            let mut activities = turn.api.activities(&new.view).into_iter();
            let has_collected =
                activities.any(|it| it.name.contains("autopay") && it.date > old.date);
            promise!(self, Consent, "autopay takes no imported debt unasked", !has_collected);
        }
        let (past_due, balance) = (minor(&new.past_due), turn.after.balances[seat.wallet]);
        if past_due == 0 || balance < past_due {
            return;
        }
        if turn.game.is_risk_frozen[seat.wallet] {
            let events = turn.api.events(turn.game.wallets[seat.wallet]);
            let is_told = events.iter().any(|it| {
                it.r#type.contains("autopay_missed") || it.r#type.contains("autopay_blocked")
            });
            promise!(self, Autopay, "autopay that cannot pay says so", is_told);
        } else {
            let was_overdue = minor(&old.past_due) > 0;
            promise!(self, Autopay, "no bill is missed beside the money", was_overdue, balance);
            promise!(self, Autopay, "no arrears last beside the money", !was_overdue, balance);
        }
    }

    fn check_orders(&mut self, turn: &Turn<'_>) {
        let is_overdue = |order: &v1::ServiceOrder| {
            order.state() == ServiceOrderState::Completed
                && order.collection.as_ref().is_some_and(|it| it.overdue_day > 0)
        };
        for ((wallet, old), (_, new)) in turn.before.orders.iter().zip(&turn.after.orders) {
            let total = minor(&new.total);
            let can_pay =
                turn.after.balances[*wallet] >= total && !turn.game.is_risk_frozen[*wallet];
            promise!(
                self,
                Autopay,
                "no order is missed beside the money",
                !can_pay || is_overdue(old) || !is_overdue(new)
            );
            promise!(
                self,
                Consent,
                "a pay-later order costs what was confirmed",
                !new.pay_later || total <= minor(&new.risk_fund)
            );
        }
    }

    fn check_lists(&mut self, turn: &Turn<'_>, old: &Line, new: &Line) {
        let is_listed = |list| !turn.api.work(&new.view, list).is_empty();
        promise!(
            self,
            Lists,
            "arrears are listed",
            minor(&new.past_due) == 0 || is_listed(LineWork::Overdue(0))
        );
        promise!(
            self,
            Lists,
            "written-off debt is listed",
            minor(&new.written_off) == 0 || is_listed(LineWork::Recovery)
        );
        promise!(
            self,
            Lists,
            "disputes are listed",
            new.disputes.is_empty() || is_listed(LineWork::Disputes)
        );
        promise!(
            self,
            Lists,
            "requests are listed",
            new.restructuring_request.is_none() || is_listed(LineWork::Restructuring)
        );
        for debt in turn.api.debts(&new.view) {
            let has_place = match debt.kind() {
                CreditDebtKind::Bill => new.open_bills.iter().any(|it| it.number == debt.number),
                CreditDebtKind::Plan => new.open_plans.contains(&debt.number),
                CreditDebtKind::Disputed => !new.disputes.is_empty(),
                CreditDebtKind::Unbilled
                    if old.next_bill_date <= new.date && new.disputes.is_empty() =>
                {
                    let was_unbilled =
                        turn.api.debts(&old.view).iter().any(|it| it.kind == debt.kind);
                    let is_billed =
                        turn.api.bills(&new.view).iter().any(|it| it.bill_date > old.date);
                    is_billed || !was_unbilled || !old.pending.is_empty()
                }
                _ => true,
            };
            promise!(self, Lists, "every debt is on its way to a bill", has_place, debt.kind());
        }
        for bill in &new.open_bills {
            let is_late =
                turn.after.today().days_since(date(&bill.due_date)) > 3 && minor(&bill.unpaid) > 0;
            promise!(
                self,
                Lists,
                "a missed bill is past due",
                !is_late || minor(&new.past_due) > 0
            );
        }
    }

    fn check_imported_plans(&mut self, turn: &Turn<'_>, seat: Seat, line: &Line) {
        for number in
            turn.game.diaries[&seat].imported_plans.iter().filter(|it| line.open_plans.contains(it))
        {
            let plan = turn.api.plan(&line.view, *number).unwrap();
            let shown = plan.schedule.unwrap().apr_simple_percent;
            let (shown, agreed) = (
                100 * shown.replace('.', "").parse::<u32>().unwrap(),
                turn.game.diaries[&seat].imported_ppm.get(number),
            );
            let is_true = agreed.is_none_or(|it| shown <= it + it / 20);
            promise!(self, Figures, "an imported loan shows its own rate", is_true, shown, agreed);
            let periods = plan.unbilled_periods;
            let running = periods.first().map_or(0, |it| minor(&it.fee) + minor(&it.interest));
            let agreed = running + periods.iter().map(|it| minor(&it.principal)).sum::<i64>();
            let mut debts = turn.api.debts(&line.view).into_iter();
            let debt = debts.find(|it| it.kind() == CreditDebtKind::Plan && it.number == *number);
            let price = debt.map_or(0, |it| minor(&it.amount));
            promise!(
                self,
                Consent,
                "an imported loan pays off at its own rate",
                price <= agreed,
                price,
                agreed
            );
        }
    }

    fn check_decision(&mut self, turn: &Turn<'_>, old: &Line, new: &Line) {
        let dearest =
            |line: &Line| turn.api.debts(&line.view).iter().map(|it| it.annual_rate_ppm).max();
        if matches!(
            turn.kind,
            Move::SetLimit
                | Move::SetFrozen
                | Move::SetTerms
                | Move::DecideDispute
                | Move::Restructure
                | Move::Accelerate
                | Move::WriteOff
                | Move::Waive
                | Move::SettleForLess
                | Move::Forgive
                | Move::Refund
                | Move::Close
                | Move::Dispute
                | Move::DecideAppeal
        ) {
            let loss = turn.before.worth(turn.seat.wallet) - turn.after.worth(turn.seat.wallet);
            promise!(
                self,
                Consent,
                "no decision adds to the debt",
                loss <= 0 || loss <= rebates(turn, old),
                loss
            );
        }
        if turn.kind == Move::SetTerms {
            promise!(self, Consent, "existing debt keeps its rate", dearest(new) <= dearest(old));
        }
        let (Move::Restructure, Some(number)) = (turn.kind, new.open_plans.last()) else { return };
        let plan = turn.api.plan(&new.view, *number).unwrap().schedule.unwrap();
        let (rates, cost) = (old.rates.as_ref().unwrap(), minor(&plan.total_cost));
        if let Some(request) = &old.restructuring_request {
            promise!(
                self,
                Consent,
                "a restructuring has the periods asked for",
                plan.periods.len() == request.periods as usize
            );
            let principal: i64 = plan.periods.iter().map(|it| minor(&it.principal)).sum();
            if let Some(fee) = rates.instalment_fees.iter().find(|it| it.periods == request.periods)
            {
                let listed = 1 + principal * i64::from(fee.fee_ppm) / 1_000_000;
                promise!(
                    self,
                    Consent,
                    "a restructuring costs no more than listed",
                    cost <= listed,
                    cost,
                    listed
                );
            }
        } else if cost > 1_000 {
            let rate = 100 * plan.apr_simple_percent.replace('.', "").parse::<u32>().unwrap();
            let borne = dearest(old).unwrap_or(0);
            promise!(
                self,
                Consent,
                "an unasked restructuring is no dearer",
                rate <= borne + 1_000,
                rate,
                borne
            );
        }
    }
}
