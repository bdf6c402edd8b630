//! Requests that arrive behind timers, and autopay from the wallet.

use ledger::AccountKind;
use products::credit::line::{Autopay, BillEnd, Pricing, Status};
use products::credit::order::{Action, Body, CreditEvent, History, Instalments, line_id};

use super::{Borrower, draw, loan, midnight, repay};
use crate::scene::{Layout, OPENING};

const AUTOPAY: Action = Action::SetAutopay { autopay: Autopay::Full, card: None };

#[test]
fn a_repayment_is_on_time_until_the_last_millisecond_of_grace() {
    for (early_ms, penalty) in [(1, 0), (0, 100)] {
        let mut it = Borrower::new(Layout::SameShard);
        it.buy(50_000);
        it.jump(midnight("02-13").minus_ms(early_ms));
        it.ask(&repay(60_000, None)).unwrap();
        assert_eq!((it.debt(), it.gained()), (0, -50_000 - penalty));
        assert_eq!(it.scene.total(AccountKind::PenaltyIncome), penalty);
    }
}

#[test]
fn a_request_years_behind_finds_what_the_timers_would_have_left() {
    let [late, punctual] = [true, false].map(|is_late| {
        let mut it = Borrower::new(Layout::SameShard);
        it.ask(&AUTOPAY).unwrap();
        it.buy(95_000);
        it.ask(&loan(240_000, Instalments { periods: 12, pricing: Pricing::Listed })).unwrap();
        let order = it.scene.groups[0].order(&it.line).unwrap();
        let read = Body::as_of(
            &order,
            midnight("2031-01-15"),
            OPENING + 240_000,
            ledger::directory::LEVEL_2,
            products::LastRestore::default(),
        )
        .unwrap();
        it.jump(midnight("2031-01-15"));
        if !is_late {
            it.run_timers();
        }
        it.ask(&AUTOPAY).unwrap();
        assert_eq!((&it.body(), read.line.status()), (&read, Status::Suspended));
        (it.settled(), it.gained(), it.records(History::Bills), it.events())
    });
    assert_eq!(late, punctual);
}

#[test]
fn a_rejected_request_loses_none_of_the_timers_that_it_ran() {
    let mut it = Borrower::new(Layout::SameShard);
    it.buy(50_000);
    it.jump(midnight("02-20"));
    assert_eq!(it.ask(&draw(1, None)).unwrap_err().code(), "CREDIT_SUSPENDED");
    it.run_timers();
    let day = |event| if let CreditEvent::Overdue { day, .. } = event { Some(day) } else { None };
    assert_eq!(it.events().into_iter().filter_map(day).collect::<Vec<_>>(), [1, 3, 7]);
}

#[test]
fn autopay_and_a_manual_repayment_pay_a_bill_once() {
    for early_ms in [1, 0] {
        let mut it = Borrower::new(Layout::SameShard);
        it.ask(&AUTOPAY).unwrap();
        it.buy(50_000);
        it.jump(midnight("02-09").minus_ms(early_ms));
        it.ask(&repay(20_000, None)).unwrap();
        it.reach("03-01");
        assert_eq!((it.debt(), it.gained()), (0, -50_000));
    }
}

#[test]
fn autopay_takes_what_the_wallet_has() {
    let mut it = Borrower::new(Layout::SameShard);
    it.ask(&AUTOPAY).unwrap();
    it.buy(OPENING + 30_000);
    it.reach("02-13");
    let missed = CreditEvent::AutopayMissed { bill: 1, missing: 30_000 };
    assert!(it.events().ends_with(&[missed, CreditEvent::BillEnded(1, BillEnd::MinimumPaid)]));
}

#[test]
fn a_table_offers_sixty_free_periods_and_a_line_keeps_its_version() {
    let mut it = Borrower::new(Layout::SameShard);
    let payer = it.scene.payer;
    it.publish("free", "01-02", r#"{"due": {"after_days": 0}, "instalment_fees_ppm": {"60": 0}}"#);
    it.publish("free", "01-03", "{}");
    assert_eq!(it.apply_for(payer, "free", 1).unwrap_err().code(), "CREDIT_PRODUCT_NOT_FOUND");
    it.reach("01-02");
    it.apply_for(payer, "free", 600_000).unwrap();
    it.line = line_id(payer.tenant, payer.account, "free");
    it.reach("01-03");
    it.ask(&AUTOPAY).unwrap();
    it.ask(&loan(600_000, Instalments { periods: 60, pricing: Pricing::Listed })).unwrap();
    it.reach("2031-01-01");
    let repaid = it.activities().iter().filter(|activity| activity.amount == 10_000).count();
    assert_eq!((it.debt(), it.gained(), repaid), (0, 0, 60));
    assert_eq!(it.scene.groups[0].ledger.open_orders(), (0, 2));
}
