//! Whether what is shown is what is paid.

use products::BusinessDate;
use wire::proto::v1::{self, CreditBillState, CreditCaseKind, CreditDebtKind, InstalmentPricing};

use super::judge::Turn;
use super::{Judge, promise};
use crate::history::{Move, Seat};
use crate::player::{Act, Figure, Game};
use crate::screens::{Line, date, minor};

/// Whether a schedule's payments are worth its principal at its annual rate, give or take the last digit.
#[allow(clippy::float_arithmetic, reason = "it must not share the product's arithmetic")]
fn has_true_rate(schedule: &v1::InstalmentSchedule, start: BusinessDate) -> bool {
    let shown: f64 = schedule.apr_simple_percent.parse().unwrap();
    let surplus = |percent: f64| {
        let values = schedule.periods.iter().map(|it| {
            let months = f64::from(date(&it.due_date).days_since(start)) * 12.0 / 365.0;
            minor(&it.payment) as f64 / (1.0 + percent / 1_200.0).powf(months)
                - minor(&it.principal) as f64
        });
        values.sum::<f64>()
    };
    surplus(shown - 0.02) >= 0.0 && surplus(shown + 0.02) <= 0.0
}

impl Judge {
    pub(super) fn check_figures(&mut self, turn: &Turn<'_>) {
        if turn.kind == Move::Wait {
            for (seat, old, new) in turn.lines().filter(|(_, old, _)| old.pending.is_empty()) {
                self.check_interest(turn, old, new);
                self.check_instalments(turn, seat, old, new);
            }
        }
        let Some((old, new)) = turn.line().filter(|_| turn.is_bank_prompt()) else { return };
        match turn.act {
            Act::Quoted(Some(quote)) => self.check_quote(turn, quote, old, new),
            Act::Quoted(None) => promise!(self, Figures, "what can be done has a quote", false),
            Act::PaidFigure(figure) => {
                let bill = |number| new.open_bills.iter().find(|it| it.number == number);
                let left = match *figure {
                    Figure::PastDue => minor(&new.past_due),
                    Figure::Bill(number) => bill(number).map_or(0, |it| minor(&it.unpaid)),
                    Figure::Minimum(number) => {
                        bill(number).map_or(0, |it| minor(&it.unpaid_minimum))
                    }
                };
                promise!(self, Figures, "paying a figure clears it", left == 0, left);
            }
            _ => {}
        }
    }

    fn check_quote(&mut self, turn: &Turn<'_>, quote: &v1::CreditQuote, old: &Line, new: &Line) {
        let (price, paid, owed) =
            (minor(&quote.price), turn.paid(), minor(&quote.line.as_ref().unwrap().owed));
        promise!(self, Figures, "the debt is as quoted", owed == minor(&new.owed), owed);
        if !turn.borrows() {
            let is_quoted = paid == price || paid == price + minor(&quote.withdrawal_fee);
            promise!(self, Figures, "the price is as quoted", is_quoted, price, paid);
        }
        if turn.kind == Move::PayOff {
            promise!(
                self,
                Figures,
                "what is owed pays the line off",
                price == minor(&old.owed) && owed == 0,
                price
            );
        }
        let started = new.open_plans.last().filter(|it| !old.open_plans.contains(it));
        let Some(plan) = started.and_then(|it| turn.api.plan(&new.view, *it)?.schedule) else {
            return;
        };
        promise!(self, Figures, "the plan is as quoted", quote.schedule.as_ref() == Some(&plan));
        promise!(
            self,
            Figures,
            "a plan's annual rate is true",
            has_true_rate(&plan, turn.after.today()),
            plan.apr_simple_percent
        );
        self.check_calculator(turn, &plan, old);
    }

    fn check_calculator(&mut self, turn: &Turn<'_>, plan: &v1::InstalmentSchedule, line: &Line) {
        let mut listed = line.rates.iter().flat_map(|it| &it.instalment_fees);
        let Some(fee) = listed.find(|it| it.periods as usize == plan.periods.len()) else { return };
        let (periods, pricing) = (fee.periods, InstalmentPricing::FlatFee.into());
        let calculated = turn.api.calculate(&v1::GetInstalmentQuoteRequest {
            currency_code: "CNY".to_owned(),
            principal_minor: plan.periods.iter().map(|it| minor(&it.principal)).sum(),
            instalments: Some(v1::InstalmentTerms {
                periods,
                pricing,
                rate_ppm: Some(fee.fee_ppm),
                day_count: 0,
            }),
            half_even: Some(false),
            ..Default::default()
        });
        let fees: i64 = plan.periods.iter().map(|it| minor(&it.fee)).sum();
        let is_listed = calculated.is_none_or(|it| fees <= minor(&it.total_cost));
        promise!(
            self,
            Figures,
            "a listed fee is as calculated",
            is_listed || turn.game.has_concession
        );
    }

    /// Between bills, debt outside plans grows at the rates that it shows.
    fn check_interest(&mut self, turn: &Turn<'_>, old: &Line, new: &Line) {
        let is_quiet = old.next_bill_date > new.date
            && old.open_plans.is_empty()
            && old.open_bills.iter().all(|it| it.state() == CreditBillState::Overdue)
            && old.principal == new.principal
            && turn.before.cash == turn.after.cash;
        if is_quiet {
            let debts = turn.api.debts(&old.view);
            let yearly: i64 =
                debts.iter().map(|it| minor(&it.amount) * i64::from(it.annual_rate_ppm)).sum();
            let (shown, charged) =
                (yearly * turn.days() / 365_000_000, minor(&new.owed) - minor(&old.owed));
            promise!(
                self,
                Figures,
                "debt grows no faster than its rate",
                charged <= shown + 2,
                shown,
                charged
            );
            promise!(
                self,
                Figures,
                "debt grows no slower than its rate",
                charged >= shown - 2,
                shown,
                charged
            );
        }
    }

    /// A line with nothing but plans is billed their next periods.
    fn check_instalments(&mut self, turn: &Turn<'_>, seat: Seat, old: &Line, new: &Line) {
        if old.open_plans.is_empty()
            || old.next_bill_date > new.date
            || !(old.disputes.is_empty() && turn.after.orders.is_empty())
            || turn.api.debts(&old.view).iter().any(|it| it.kind() != CreditDebtKind::Plan)
        {
            return;
        }
        let bills = turn.api.bills(&new.view);
        let Some(bill) = bills.iter().find(|it| it.bill_date == old.next_bill_date) else { return };
        let periods = old
            .open_plans
            .iter()
            .flat_map(|it| turn.api.plan(&old.view, *it).unwrap().unbilled_periods);
        let shown: i64 =
            periods.filter(|it| it.due_date == bill.due_date).map(|it| minor(&it.payment)).sum();
        // A plan that a bounce reopens under another billing day may be billed less.
        let (billed, may_be_less) = (minor(&bill.total), turn.game.diaries[&seat].bounced > 0);
        let is_as_shown = billed == shown || (may_be_less && billed < shown);
        promise!(self, Figures, "instalments are billed as shown", is_as_shown, shown, billed);
    }

    /// Compares the reports with each other, at the end of a history.
    pub(crate) fn review(&mut self, game: &Game) {
        let api = &game.api;
        for line in game.screens.lines.values() {
            for bill in api.bills(&line.view) {
                let parts: i64 =
                    api.bill_parts(&line.view, &bill).iter().map(|it| minor(&it.amount)).sum();
                promise!(
                    self,
                    Figures,
                    "a bill is the sum of its parts",
                    parts == minor(&bill.total),
                    bill.number,
                    parts
                );
            }
            let cases = api.cases(&line.view);
            let count = |kinds: &[CreditCaseKind]| {
                cases.iter().filter(|it| kinds.contains(&it.kind())).count()
            };
            let ended = count(&[
                CreditCaseKind::DisputeUpheld,
                CreditCaseKind::DisputeRejected,
                CreditCaseKind::DisputeRefunded,
            ]);
            promise!(
                self,
                Lists,
                "a dispute is open or has an outcome",
                count(&[CreditCaseKind::Disputed]) == ended + line.disputes.len()
            );
        }
        let reported: i64 =
            api.reports().iter().flat_map(|it| &it.line).map(|it| minor(&it.principal)).sum();
        let summed: i64 = api.portfolio().iter().map(|it| it.principal_minor).sum();
        promise!(
            self,
            Figures,
            "the portfolio is the sum of the lines",
            reported == summed,
            reported,
            summed
        );
        promise!(
            self,
            Money,
            "the books balance",
            api.cluster.groups.iter().all(|it| it.audit().is_ok())
        );
    }
}
