//! Paying merchants on any shard, and their refunds.

use ledger::directory::{LEVEL_2, Record};
use ledger::{AccountKind, Command, Rejection};
use products::credit::line::{Pricing, Status};
use products::credit::order::{Action, ActivityKind, Instalments, Purchase};
use products::merchant::{self, Action::Refund, Action::Settle};

use super::{Borrower, LIMIT, THREE_PERIODS, purchase, repay};
use crate::cluster::person;
use crate::scene::{LAYOUTS, Layout, OPENING, Scene, minor};

const MERCHANT_PAID: Instalments = Instalments { periods: 3, pricing: Pricing::MerchantPaid };

#[test]
fn refunds_reach_a_dormant_line_and_stay_within_their_purchase() {
    for layout in LAYOUTS {
        let mut it = Borrower::new(layout);
        let charge = it.charge(30_000);
        it.ask(&Action::Pay(purchase(charge.payee(), 30_000))).unwrap();
        let paid = merchant::Body::of(&it.scene.home(charge.payee()).order(&charge).unwrap());
        assert_eq!((paid.paid.unwrap().0, paid.lender()), (it.scene.payer.account, Some(it.line)));
        assert_eq!((it.debt(), it.gained()), (30_000, 0));

        it.scene.restart();
        assert_eq!(it.scene.groups[0].ledger.order(&it.line), None, "it is dormant");
        it.merchant(charge, &Refund(minor(10_000))).unwrap();
        assert_eq!((it.debt(), it.gained()), (20_000, 0));
        let too_much = it.merchant(charge, &Refund(minor(20_001)));
        assert_eq!(too_much.unwrap_err().code(), "REFUND_EXCEEDED");

        it.ask(&repay(15_000, None)).unwrap();
        it.merchant(charge, &Refund(minor(20_000))).unwrap();
        assert_eq!((it.debt(), it.gained()), (0, 0), "what was repaid goes to the wallet");
    }
}

#[test]
fn a_refused_payment_leaves_no_debt() {
    for layout in LAYOUTS {
        let mut it = Borrower::new(layout);
        for payee in [it.charge(30_000).payee(), person(5), person(6)] {
            let wrong = Purchase { plan: Some(THREE_PERIODS), ..purchase(payee, 29_999) };
            let code = it.refused(&Action::Pay(wrong));
            let is_here = std::ptr::eq(it.scene.home(payee), it.scene.home(it.line.payee()));
            assert_eq!(code == "RETURNED", !is_here, "{code}");
            assert_eq!(it.settled().available(), LIMIT);
        }
    }
}

#[test]
fn payments_in_flight_hold_the_limit_and_outlast_closing_and_a_restart() {
    let mut it = Borrower::new(Layout::CrossShard);
    let (tenant, payee) = (it.scene.payer.tenant, it.scene.payee);
    let pay = it.command(&Action::Pay(purchase(payee.account, 200_000)));
    let keys = [(); 3].map(|()| it.scene.submit(tenant, pay.clone()));
    let over = Some(Err(Rejection::CreditLimitExceeded { available: 100_000 }));
    assert_eq!(keys.map(|key| it.scene.outcome(key)), [None, None, over]);
    it.scene.submit(tenant, it.command(&Action::Close));
    it.scene.restart();
    it.scene.pass(1);
    assert!(it.scene.outcome(keys[1]).unwrap().is_ok());
    assert_eq!((it.debt(), it.settled().status()), (400_000, Status::ClosedWithDebt));
    assert_eq!(it.scene.balance(payee), i128::from(OPENING + 400_000));
}

#[test]
fn a_refund_that_overtakes_its_purchase_shortens_the_plan() {
    let mut it = Borrower::new(Layout::CrossShard);
    let (tenant, order) = (it.scene.payer.tenant, it.charge(30_000));
    let pay = Purchase { plan: Some(THREE_PERIODS), ..purchase(order.payee(), 30_000) };
    it.scene.submit(tenant, it.command(&Action::Pay(pay)));
    // In one entry, because a shard answers payments at an entry's end.
    let sent = it.scene.groups[0].ledger.outbox(1, 0).next().unwrap();
    let message = Some((sent.number, sent.message));
    let deliver = Command::Deliver { books: order.payee(), from: 0, acked: 0, message };
    let refund = Command::Act { order, action: Refund(minor(10_000)).encode() };
    let refund = ledger::Request { tenant, ..crate::world::request(999, refund) };
    it.scene.groups[1].apply(vec![crate::world::request(0, deliver), refund]);
    it.scene.deliver(1, 0);
    assert_eq!((it.scene.total(AccountKind::CreditClearing), it.activities()), (-20_000, vec![]));
    it.scene.pass(1);
    let kinds: Vec<_> = it.activities().iter().map(|activity| activity.kind).collect();
    assert_eq!(kinds, [ActivityKind::Purchase, ActivityKind::Refund]);
    assert_eq!((it.debt(), it.gained(), it.settled().schedule(1).len()), (20_000, 0, 2));
}

#[test]
fn the_merchant_pays_the_instalment_fee_at_settlement() {
    for layout in LAYOUTS {
        let mut it = Borrower::new(layout);
        let charge = it.charge(100_000);
        let pay = Purchase { plan: Some(MERCHANT_PAID), ..purchase(charge.payee(), 100_000) };
        it.ask(&Action::Pay(pay)).unwrap();
        assert_eq!(it.scene.total(AccountKind::Fees), 0);
        it.merchant(charge, &Settle).unwrap();
        assert_eq!(it.scene.total(AccountKind::Fees), 2_300);
        assert_eq!(it.scene.balance(it.scene.payee), i128::from(OPENING + 97_700));
        it.reach("02-01");
        assert_eq!(it.debt(), 100_000);
    }
}

#[test]
fn another_tenant_is_paid_only_with_permission_and_bears_no_fee() {
    for layout in LAYOUTS {
        let mut it = Borrower::of(Scene::new(LEVEL_2, layout, 2));
        let charge = it.charge(100);
        let pay = purchase(charge.payee(), 100);
        it.refused(&Action::Pay(pay));
        it.refused(&Action::Pay(purchase(it.scene.payee.account, 100)));
        let foreign = it.scene.ask(it.scene.payee.tenant, it.command(&Action::Close));
        assert_eq!(foreign, Err(Rejection::OrderNotFound));
        it.scene.set_pair(Record::Allowed);
        it.refused(&Action::Pay(Purchase { plan: Some(MERCHANT_PAID), ..pay }));
        it.ask(&Action::Pay(pay)).unwrap();
        it.merchant(charge, &Refund(minor(40))).unwrap();
        assert_eq!(it.debt(), 60);
    }
}
