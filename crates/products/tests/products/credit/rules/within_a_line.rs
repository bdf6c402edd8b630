//! The rules inside one line: quotes, rates, early settlement, bills, bounces and defaults.

use ledger::directory::{LEVEL_2, LEVEL_3};
use products::bank::Word;
use products::credit::line::{
    Account, Autopay, BillEnd, Line, Mark, Prepayment, Pricing, Record, Status,
};
use products::credit::order::{Action, ActivityId, CreditEvent, History, Instalments, Purchase};
use products::credit::{DayCount, Model, Period};
use products::{BusinessDate, Rate};

use super::{Borrower, Case, LIMIT, Verdict, holds, holds_from_level_3};
use crate::cluster::person;
use crate::credit::{draw, loan, purchase, repay};
use crate::operations::{CARD, pays};
use crate::sample::Dice;
use crate::scene::{Party, minor};

fn ppm(parts: u64) -> Rate {
    Rate::from_ppm(parts.try_into().unwrap()).unwrap()
}

fn owed(line: &Line) -> u64 {
    line.owed().iter().map(|it| it.amount).sum()
}

impl Case {
    /// A borrower whose wallet can pay any debt.
    fn solvent_borrower(&mut self) -> Borrower {
        let mut it = self.borrower();
        let payer = it.scene.payer;
        let employer = Party { account: person(6), ..payer };
        it.scene.open(employer, 4 * LIMIT);
        it.scene.ask(payer.tenant, pays(employer, payer.account, 4 * LIMIT)).unwrap();
        it
    }

    fn plan(&mut self) -> Instalments {
        let periods = self.pick(&[1, 2, 3, 6]);
        let annual = ppm(self.between(0, 220_000));
        let pricing = match self.between(0, 5) {
            0 => return Instalments { periods: self.pick(&[3, 6]), pricing: Pricing::Listed },
            1 | 2 => Pricing::Daily,
            3 => Pricing::Agreed(Model::FlatFee(ppm(self.between(0, 25_000)))),
            4 => Pricing::Agreed(Model::Annuity(annual, DayCount::Thirty360)),
            _ => Pricing::Agreed(Model::EqualPrincipal(annual, DayCount::Actual365)),
        };
        Instalments { periods, pricing }
    }

    /// A purchase or a draw, with or without a plan.
    fn borrowing(&mut self, it: &Borrower) -> Action {
        let (amount, plan) = (self.between(20_000, LIMIT / 4), self.plan());
        let bought = purchase(it.scene.payee.account, amount);
        self.pick(&[
            Action::Pay(bought),
            Action::Pay(Purchase { plan: Some(plan), ..bought }),
            draw(amount, None),
            loan(amount, plan),
        ])
    }
}

impl Borrower {
    fn wait_until(&mut self, date: BusinessDate) {
        self.wait(date.days_since(self.today()).into());
    }

    /// What leaves the wallet during some calls.
    fn paid_by(&mut self, calls: impl FnOnce(&mut Self)) -> i128 {
        let before = self.gained();
        calls(self);
        before - self.gained()
    }

    /// The schedule in an action's quote, unless the line refuses the action.
    fn quoted(&self, action: &Action) -> Option<Vec<Period>> {
        let records = self.shown().apply(self.today(), action.operation()?).ok()?.records;
        records
            .into_iter()
            .find_map(|it| if let Record::Schedule(_, all) = it { Some(all) } else { None })
    }

    fn bill_ends(&self) -> Vec<BillEnd> {
        let end = |record| if let Record::BillEnded(_, end) = record { Some(end) } else { None };
        self.records(History::Bills).into_iter().filter_map(|it| end(it.record)).collect()
    }

    /// The defaults that were announced, and the marks for a bureau.
    fn defaults(&self) -> (usize, usize) {
        let (events, marks) = (self.events(), self.records(History::Marks));
        (
            events
                .iter()
                .filter(|it| {
                    matches!(
                        it,
                        CreditEvent::Overdue { day: 1, .. } | CreditEvent::PastDue { day: 1, .. }
                    )
                })
                .count(),
            marks
                .iter()
                .filter(|it| matches!(it.record, Record::Credit(Mark::Overdue(..))))
                .count(),
        )
    }

    /// Lets autopay pay a schedule, and checks each payment's date and amount.
    fn pays_exactly(&mut self, schedule: &[Period]) -> Verdict {
        for period in schedule {
            let eve = u64::from(period.due.days_since(self.today())) - 1;
            let paid = [eve, 1].map(|days| self.paid_by(|it| it.wait(days)));
            ensure!(paid == [0, period.payment().into()], "{period:?} took {paid:?}");
        }
        Ok(())
    }
}

#[test]
fn a_punctual_borrower_pays_exactly_the_quote() {
    holds_from_level_3(16, |case| {
        let mut it = case.solvent_borrower();
        it.ask(&Action::SetAutopay { autopay: Autopay::Full, card: None }).unwrap();
        let amount = case.between(10_000, LIMIT);
        let borrowing = loan(amount, case.plan());
        let Some(mut quote) = it.quoted(&borrowing) else { return Ok(()) };
        it.ask(&borrowing).unwrap();
        if quote.len() > 2 && case.between(0, 1) == 0 {
            it.pays_exactly(&quote[..1])?;
            let how = case.pick(&[Prepayment::Shorten, Prepayment::LowerPayment]);
            let amount = minor(case.between(1, amount / 2));
            let prepay = Action::Prepay { plan: 1, amount, card: None, how };
            quote = it.quoted(&prepay).unwrap();
            it.ask(&prepay).unwrap();
        }
        it.pays_exactly(&quote)?;
        let (left, later) = (owed(&it.shown()), it.paid_by(|it| it.wait(70)));
        ensure!((left, later) == (0, 0), "{left} was left after {quote:?}");
        Ok(())
    });
}

/// Twelve times the monthly rate at which the payments are worth the payout, in percent.
#[allow(clippy::float_arithmetic, clippy::cast_precision_loss, reason = "an independent estimate")]
fn true_percent(start: BusinessDate, payout: u64, payments: &[Period]) -> f64 {
    let (mut low, mut high) = (0.0_f64, 100.0);
    for _ in 0..60 {
        let monthly = f64::midpoint(low, high);
        let months = |it: &Period| f64::from(it.due.days_since(start)) * 12.0 / 365.0;
        let worth =
            payments.iter().map(|it| it.payment() as f64 / (1.0 + monthly).powf(months(it)));
        *(if worth.sum::<f64>() > payout as f64 { &mut low } else { &mut high }) = monthly;
    }
    high * 1_200.0
}

#[test]
#[allow(clippy::float_arithmetic, reason = "an independent estimate")]
fn the_annual_rate_and_its_cap_follow_the_real_dates() {
    holds_from_level_3(16, |case| {
        let mut it = case.borrower();
        for number in 1..=4 {
            let (start, amount) = (it.today(), case.between(100, LIMIT / 4));
            let borrowing = loan(amount, case.plan());
            let Some(quote) = it.quoted(&borrowing) else { break };
            it.ask(&borrowing).unwrap();
            let shown = it.shown().annual_rate(number, start, &quote).simple_percent;
            let shown: f64 = shown.to_string().parse().unwrap();
            let real = true_percent(start, amount, &quote);
            ensure!((shown - real).abs() < 0.0051, "{shown} % is shown for {real} %");
            ensure!(shown <= 24.0, "{shown} % has passed the cap");
            it.wait(case.between(0, 2));
        }
        Ok(())
    });
}

/// Takes a loan and settles it before its first bill is overdue. Returns its cost, principal × days and quoted cost.
fn settled_loan(case: &mut Case, it: &mut Borrower, plan: Instalments) -> Option<[u64; 3]> {
    let (start, amount) = (it.today(), case.between(100_000, LIMIT));
    let quote = it.quoted(&loan(amount, plan))?;
    let days = case.between(1, quote[0].due.days_since(start).into());
    let cost = it.paid_by(|it| {
        it.ask(&loan(amount, plan)).unwrap();
        it.wait(days);
        if case.between(0, 2) == 0 {
            let amount = minor(case.between(1, amount / 2));
            it.ask(&Action::Prepay { plan: 1, amount, card: None, how: Prepayment::Shorten })
                .unwrap();
        }
        let shown = owed(&it.shown());
        let settle = Action::Settle { plan: 1, card: None, quoted: Some(minor(shown)) };
        assert_eq!(it.paid_by(|it| _ = it.ask(&settle).unwrap()), shown.into());
    });
    assert_eq!(owed(&it.shown()), 0);
    let quoted = quote.iter().map(|it| it.interest + it.fee).sum();
    Some([cost.try_into().unwrap(), amount * days, quoted])
}

#[test]
fn a_loan_that_is_settled_early_costs_at_least_a_draw() {
    holds_from_level_3(16, |case| {
        let mut it = case.solvent_borrower();
        let pricing = case.pick(&[Pricing::Listed, Pricing::Listed, Pricing::Daily]);
        let plan = Instalments { periods: case.pick(&[3, 6, 12]), pricing };
        let daily = u64::from(it.shown().rates().interest_ppm);
        let [cost, lent_days, quoted] = settled_loan(case, &mut it, plan).unwrap();
        let as_draw = lent_days * daily / 1_000_000;
        ensure!(cost + 2 >= as_draw.min(quoted), "{plan:?} cost {cost}, and a draw {as_draw}");
        ensure!(pricing != Pricing::Daily || cost <= as_draw + 2, "{cost} is not to the day");
        Ok(())
    });
}

#[test]
fn a_loan_that_is_settled_early_costs_at_most_the_cap() {
    holds_from_level_3(12, |case| {
        let mut it = case.solvent_borrower();
        let days_left = u64::from(it.shown().next_bill().days_since(it.today()));
        it.wait(days_left.saturating_sub(case.between(1, 9)));
        let plan = Instalments { periods: case.pick(&[3, 6, 12]), pricing: Pricing::Listed };
        let [cost, lent_days, _] = settled_loan(case, &mut it, plan).unwrap();
        ensure!(cost <= lent_days * 24 / 36_500, "{cost} for {lent_days} minor units × days");
        Ok(())
    });
}

#[test]
fn paying_the_figure_shown_does_what_it_says() {
    holds_from_level_3(20, |case| {
        let mut it = case.solvent_borrower();
        for _ in 0..3 {
            _ = it.ask(&case.borrowing(&it));
            it.wait(case.between(0, 60));
        }
        let line = it.shown();
        let Some(bill) = line.bills().last() else { return Ok(()) };
        if line.arrears() > 0 && case.between(0, 1) == 0 {
            it.ask(&repay(line.arrears(), None)).unwrap();
            let after = it.shown();
            ensure!(after.status() == Status::Active, "{} is still past due", after.arrears());
        } else if bill.is_overdue || case.between(0, 1) == 0 {
            it.ask(&repay(bill.payable, None)).unwrap();
            ensure!(it.shown().bills().count() == 0, "{bill:?} is still open");
        } else {
            it.ask(&repay(bill.payable_minimum, None)).unwrap();
            it.wait_until(bill.due.plus_days(u32::from(line.options().grace_days) + 1));
            ensure!(
                it.shown().status() == Status::Active,
                "the minimum of {bill:?} was too little"
            );
        }
        Ok(())
    });
}

#[test]
fn a_bill_of_which_nothing_was_paid_is_never_paid() {
    holds_from_level_3(10, |case| {
        let mut it = case.borrower();
        let most = case.pick(&[1_000, 80_000]);
        it.buy(case.between(1, most));
        it.wait(130);
        let ends = it.bill_ends();
        ensure!(ends.iter().all(|end| *end == BillEnd::Merged), "its bills ended as {ends:?}");
        ensure!(it.shown().status() == Status::Suspended, "the debt is never overdue");
        Ok(())
    });
}

#[test]
fn one_missed_bill_is_one_default() {
    holds_from_level_3(10, |case| {
        let mut it = case.solvent_borrower();
        let amount = case.between(100_000, LIMIT);
        let bought = Action::Pay(purchase(it.scene.payee.account, amount));
        it.ask(&case.pick(&[bought, draw(amount, None)])).unwrap();
        it.wait(case.between(150, 300));
        ensure!(it.defaults() == (1, 2), "defaults and marks: {:?}", it.defaults());
        Ok(())
    });
}

/// All that a read shows of the debt, except the numbers of bills.
fn figures(it: &Borrower) -> String {
    let line = it.shown();
    let bills: Vec<_> = line.bills().map(|it| (it.due, it.payable, it.payable_minimum)).collect();
    let plans: Vec<_> = line.plans().map(|(number, _)| line.schedule(number)).collect();
    let debt = (line.status(), line.receivables(), line.arrears(), owed(&line));
    format!("{debt:?}, {bills:?}, {plans:?}, wallet {}", it.gained())
}

#[test]
fn a_bounced_repayment_leaves_the_line_as_if_it_had_not_been_made() {
    holds_from_level_3(24, |case| {
        let history = |case: &mut Case| {
            let mut it = case.borrower();
            for _ in 0..2 {
                _ = it.ask(&case.borrowing(&it));
                it.wait(case.between(0, 60));
            }
            it
        };
        let mut twin = history(&mut Case { level: case.level, dice: Dice(case.dice.0) });
        let mut it = history(case);
        let (line, plenty) = (it.shown(), repay(100 * LIMIT, None).operation().unwrap());
        let most = line.apply(it.today(), plenty).unwrap().debited(Account::Wallet).max(1);
        let (part, how) = (case.between(1, most), Prepayment::LowerPayment);
        let repayment = case.pick(&[
            repay(most, CARD),
            repay(part, CARD),
            Action::Settle { plan: 1, card: CARD, quoted: None },
            Action::Prepay { plan: 1, amount: minor(5_000), card: CARD, how },
        ]);
        let Ok(made) = it.ask(&repayment) else { return Ok(()) };
        it.bank_says(Word::Paid);
        it.wait(case.between(0, 75));
        it.scene.restart();
        it.ask(&Action::Bounce(ActivityId::Request(made.transfer))).unwrap();
        for days in [0, 45] {
            it.wait(days);
            twin.wait_until(it.today());
            let (seen, expected) = (figures(&it), figures(&twin));
            ensure!(seen == expected, "after {repayment:?}:\n{seen}\ninstead of\n{expected}");
        }
        _ = it.settled();
        Ok(())
    });
}

#[test]
fn a_bounce_after_later_payments_brings_back_one_default() {
    holds(8, |case| {
        let mut it = case.solvent_borrower();
        let borrowing = loan(
            case.between(100_000, LIMIT),
            Instalments { periods: 6, pricing: Pricing::Listed },
        );
        let quote = it.quoted(&borrowing).unwrap();
        it.ask(&borrowing).unwrap();
        it.wait_until(quote[0].due);
        let made = it.ask(&repay(quote[0].payment(), CARD)).unwrap();
        it.bank_says(Word::Paid);
        it.ask(&Action::SetAutopay { autopay: Autopay::Full, card: None }).unwrap();
        it.pays_exactly(&quote[1..3])?;
        it.ask(&Action::Bounce(ActivityId::Request(made.transfer))).unwrap();
        let (line, days) = (it.settled(), u64::from(quote[2].due.days_since(quote[0].due)));
        let late_fee = quote[0].payment() / 20 + 1;
        let most = quote[0].payment() + late_fee + quote[0].principal * days * 24 / 36_500;
        let is_right = (quote[0].payment()..=most).contains(&line.arrears());
        ensure!(is_right && line.schedule(1) == quote[3..], "{}", figures(&it));
        ensure!(it.defaults() == (1, 1), "defaults and marks: {:?}", it.defaults());
        Ok(())
    });
}

#[test]
fn a_card_repays_no_more_than_the_debt() {
    holds_from_level_3(4, |case| {
        let mut it = case.borrower();
        let too_much = repay(case.between(501, 500_000), CARD);
        for code in ["NO_ELIGIBLE_DEBT", "CREDIT_OUT_OF_RANGE"] {
            let answer = it.ask(&too_much).map_err(|why| why.code());
            ensure!(answer.err() == Some(code), "{too_much:?} got {answer:?}");
            it.buy(500);
        }
        Ok(())
    });
}

#[test]
fn the_shipped_products_have_plans_of_9_and_24_periods_from_level_3() {
    for (level, expected) in [(LEVEL_2, [None, None]), (LEVEL_3, [Some(7_200), Some(18_000)])] {
        let it = Case { level, dice: Dice::seeded() }.borrower();
        let fees = [9, 24].map(|periods| {
            let quote =
                it.quoted(&loan(120_000, Instalments { periods, pricing: Pricing::Listed }));
            quote.map(|all| all.iter().map(|period| period.fee).sum::<u64>())
        });
        assert_eq!(fees, expected);
    }
}
