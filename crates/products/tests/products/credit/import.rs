//! Running loans that are taken over, and what the portfolio report reads of a line.

use ledger::AccountKind;
use ledger::directory::LEVEL_3;
use products::credit::line::{Autopay, ImportError, Pricing, RunningLoan, Status};
use products::credit::order::{Action, Import, Instalments};
use products::credit::{DayCount, Model};
use products::{BusinessDate, Rate};

use super::{Borrower, loan, midnight, repay};
use crate::scene::{Layout, Scene};

pub(super) fn date(day: &str) -> BusinessDate {
    BusinessDate::at(midnight(day))
}

fn borrower() -> Borrower {
    Borrower::of(Scene::new(LEVEL_3, Layout::SameShard, 1))
}

/// 1,200.00 from 1 January. A period is 100.00 and a fee of 7.50, and the first is due on 9 February.
pub(super) fn running(paid_periods: u16) -> RunningLoan {
    RunningLoan {
        principal: 120_000,
        periods: 12,
        pricing: Pricing::Listed,
        start: date("01-01"),
        bill_day: 1,
        paid_periods,
        arrears: None,
        penalties: 0,
    }
}

pub(super) fn import(id: &str, loan: RunningLoan) -> Action {
    Action::Import(Box::new(Import { id: id.to_owned(), loan }))
}

/// What leaves the wallet by autopay in each month after June.
fn later_payments(it: &mut Borrower) -> Vec<i128> {
    it.ask(&Action::SetAutopay { autopay: Autopay::Full, card: None }).unwrap();
    let months = (7..=12).map(|month| format!("2026-{month:02}-20"));
    let days = months.chain(["2027-01-20".into(), "2027-02-20".into()]);
    let payment = |day: String| {
        let before = it.gained();
        it.reach(&day);
        before - it.gained()
    };
    days.map(payment).collect()
}

#[test]
fn an_imported_loan_pays_what_the_same_loan_made_here_still_pays() {
    let rate = Rate::from_ppm(91_000).unwrap();
    for pricing in [
        Pricing::Listed,
        Pricing::Agreed(Model::Annuity(rate, DayCount::Thirty360)),
        Pricing::Agreed(Model::EqualPrincipal(rate, DayCount::Actual365)),
    ] {
        let mut native = borrower();
        native.ask(&loan(123_457, Instalments { periods: 12, pricing })).unwrap();
        native.ask(&Action::SetAutopay { autopay: Autopay::Full, card: None }).unwrap();
        native.reach("06-20");
        let (owed, expected) = (native.debt(), later_payments(&mut native));
        assert_eq!(expected.iter().filter(|paid| **paid > 0).count(), 7);

        let mut it = borrower();
        it.reach("06-20");
        it.ask(&import("L-1", RunningLoan { principal: 123_457, pricing, ..running(5) })).unwrap();
        assert_eq!((it.debt(), it.gained()), (owed, 0), "nothing is paid out");
        assert_eq!(it.scene.total(AccountKind::LenderFunding), i128::from(owed));
        assert_eq!(later_payments(&mut it), expected, "{pricing:?}");
        assert_eq!(it.debt(), 0);
    }
}

#[test]
fn a_period_paid_in_advance_is_not_billed() {
    let mut it = borrower();
    it.reach("06-20");
    it.ask(&import("L-1", running(6))).unwrap();
    assert_eq!(later_payments(&mut it), [0, 10_750, 10_750, 10_750, 10_750, 10_750, 10_750, 0]);
}

#[test]
fn arrears_keep_their_age_and_cost_nothing_for_the_days_before_the_import() {
    let mut it = borrower();
    it.reach("06-05");
    // April is partly paid, May is unpaid, and June is not due yet.
    let behind = RunningLoan { arrears: Some(16_500), penalties: 300, ..running(2) };
    it.ask(&import("L-1", behind)).unwrap();
    let line = it.settled();
    assert_eq!((line.status(), line.overdue_since()), (Status::Suspended, Some(date("04-09"))));
    let bills: Vec<_> = line.bills().map(|bill| (bill.due, bill.unpaid)).collect();
    assert_eq!(bills, [(date("04-09"), 16_800), (date("06-09"), 10_750)]);

    it.ask(&import("L-2", running(3))).unwrap();
    assert_eq!(it.settled().past_due(), 16_800 + 10_750);
    assert_eq!(it.refused(&import("L-3", running(1))), "CREDIT_NOT_OFFERED", "it is older");
    it.ask(&repay(16_800 + 10_750, None)).unwrap();
    assert_eq!(it.settled().status(), Status::Active);
}

#[test]
fn a_loan_is_imported_once_and_only_from_level_3() {
    let mut it = borrower();
    it.reach("06-20");
    it.ask(&import("L-1", running(5))).unwrap();
    it.ask(&Action::Settle { plan: 1, card: None, quoted: None }).unwrap();
    it.scene.restart();
    assert_eq!(it.refused(&import("L-1", running(4))), "ORDER_EXISTS");
    assert_eq!(it.refused(&import("", running(5))), "INVALID_COMMAND");
    let mut earlier = Borrower::new(Layout::SameShard);
    assert_eq!(earlier.refused(&import("L-1", running(0))), "INVALID_COMMAND");
}

#[test]
fn figures_that_contradict_each_other_are_refused() {
    let mut it = borrower();
    it.reach("06-20");
    it.ask(&Action::SetFrozen(false)).unwrap();
    let line = it.settled();
    for (loan, error) in [
        (RunningLoan { start: date("06-21"), ..running(0) }, ImportError::Start(date("06-20"))),
        (RunningLoan { bill_day: 2, ..running(5) }, ImportError::BillDay(1)),
        (running(7), ImportError::PaidPeriods(6)),
        (RunningLoan { periods: 3, ..running(3) }, ImportError::PaidPeriods(2)),
        (RunningLoan { arrears: Some(1), ..running(5) }, ImportError::Arrears(0, 0)),
        (RunningLoan { arrears: Some(10_750), ..running(3) }, ImportError::Arrears(10_751, 21_500)),
        (RunningLoan { penalties: 1, ..running(5) }, ImportError::Penalties),
    ] {
        assert_eq!(line.import(&loan).err(), Some(error));
    }
}

#[test]
fn a_lines_income_and_losses_are_those_of_the_books() {
    let mut it = borrower();
    it.ask(&super::draw(50_000, None)).unwrap();
    it.ask(&loan(120_000, super::THREE_PERIODS)).unwrap();
    it.reach("04-20");
    it.ask(&Action::Restructure { waiver: 100, plan: super::THREE_PERIODS }).unwrap();
    it.reach("08-20");
    it.ask(&Action::WriteOff).unwrap();
    it.ask(&repay(7_000, None)).unwrap();
    let earned = it.body().earned();
    for (own, kind) in [
        (earned.interest, AccountKind::InterestIncome),
        (earned.fees, AccountKind::Fees),
        (earned.penalties, AccountKind::PenaltyIncome),
        (earned.lost, AccountKind::Expense),
    ] {
        assert!(own > 0, "{kind:?}");
        assert_eq!(i128::from(own), it.scene.total(kind), "{kind:?}");
    }
}
