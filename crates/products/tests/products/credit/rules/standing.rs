//! Arrears, sanctions and exposure follow the person. The score counts real payments, and a lender's decision stands.

use products::credit::line::Pricing;
use products::credit::order::{Action, Instalments};
use products::score::{self, Inputs, Zone};
use products::tables::{CASH_LOAN, PAY_LATER};

use super::super::{draw, repay};
use super::person::Person;
use super::{Case, LIMIT, Verdict, holds, holds_from_level_3};
use crate::scene::Party;

/// A person with a score on each wallet, a service to use, and a second line on one of the wallets.
struct Borrowing {
    me: Person,
    other_line: ledger::OrderId,
}

impl Borrowing {
    fn new(case: &mut Case) -> Self {
        let mut me = case.person();
        let [first, second] = me.wallets;
        let (wallet, product) =
            case.pick(&[(first, CASH_LOAN), (second, CASH_LOAN), (second, PAY_LATER)]);
        let other_line = me.open_line(wallet, product, LIMIT);
        me.open_service(me.shop);
        for wallet in me.wallets {
            me.open_score(wallet, 900);
            me.unbind_cards(wallet);
        }
        Self { me, other_line }
    }

    /// Whether the other line lends, and whether a random wallet gets a service.
    fn is_trusted(&mut self, case: &mut Case) -> [bool; 2] {
        let me = &mut self.me;
        me.it.scene.restart();
        let wallet = case.pick(&me.wallets);
        [
            me.on(self.other_line, &draw(100, None)).is_ok(),
            me.use_service(me.shop, wallet, 1).is_some(),
        ]
    }

    fn must_be_refused(&mut self, case: &mut Case, why: &str) -> Verdict {
        let [lends, serves] = self.is_trusted(case);
        ensure!(
            !lends && !serves,
            "{why}, another line lends: {lends}, a service is granted: {serves}"
        );
        Ok(())
    }

    fn must_be_trusted(&mut self, case: &mut Case) -> Verdict {
        ensure!(self.is_trusted(case) == [true; 2], "nothing stands against the person any more");
        Ok(())
    }
}

fn fall_overdue(case: &mut Case, me: &mut Person) {
    me.buy(case.between(5_000, 40_000));
    me.wait(case.between(58, 85));
}

#[test]
fn arrears_on_one_line_stop_all_credit_until_they_are_paid() {
    holds_from_level_3(4, |case| {
        let mut it = Borrowing::new(case);
        fall_overdue(case, &mut it.me);
        if case.pick(&[true, false]) {
            it.me.it.ask(&Action::WriteOff).unwrap();
            it.me.wait(case.between(0, 400));
        }
        it.must_be_refused(case, "in arrears")?;
        it.me.it.ask(&repay(it.me.owed(it.me.it.line), None)).unwrap();
        it.must_be_trusted(case)
    });
}

#[test]
fn an_unpaid_order_counts_for_as_long_as_it_is_unpaid() {
    holds_from_level_3(4, |case| {
        let mut it = Borrowing::new(case);
        let (me, total) = (&mut it.me, case.between(200_000, 3_000_000));
        let wallet = case.pick(&me.wallets);
        me.use_service(me.shop, wallet, total).unwrap();
        me.wait(case.between(1, 29));
        it.must_be_refused(case, "with an overdue order")?;
        for days in [30, case.between(190, 500)] {
            it.me.wait(days);
            it.me.wait(1);
            let score::Body { zone, evidence, .. } = it.me.score(wallet);
            ensure!(zone != Zone::Green && evidence.defaults == 1, "{zone:?} {evidence:?}");
        }
        it.must_be_refused(case, "with an order in default")?;
        it.me.pay(it.me.shop, wallet, total);
        it.me.wait(8);
        it.must_be_trusted(case)
    });
}

#[test]
fn a_blacklisting_covers_every_wallet_until_its_appeal() {
    holds_from_level_3(3, |case| {
        let mut it = Borrowing::new(case);
        let wallet = case.pick(&it.me.wallets);
        it.me.tell_score(wallet, &score::Action::Blacklist { decision: "D-2".into() });
        it.me.wait(case.between(0, 400));
        it.must_be_refused(case, "on the blacklist")?;
        it.me.tell_score(wallet, &score::Action::Appeal { incident: 1, statement: "No".into() });
        it.must_be_trusted(case)
    });
}

#[test]
fn a_persons_limits_never_add_up_to_more_than_the_cap() {
    holds(4, |case| {
        let mut me = case.person();
        let mut granted = LIMIT;
        for (wallet, product) in [(1, PAY_LATER), (0, CASH_LOAN), (1, CASH_LOAN)] {
            let limit = case.between(1, 15_000_000);
            me.wait(case.between(0, 40));
            let is_granted = me.it.apply_for(me.wallets[wallet], product, limit).is_ok();
            ensure!(is_granted == (granted + limit <= 20_000_000), "{limit} on top of {granted}");
            granted += if is_granted { limit } else { 0 };
        }
        Ok(())
    });
}

#[test]
fn the_score_counts_payments_to_others_and_no_others() {
    holds_from_level_3(5, |case| {
        let mut me = case.person();
        let ([wallet, own], shop, mut real) = (me.wallets, me.shop, 0);
        me.open_score(wallet, 500);
        for _ in 0..case.between(5, 12) {
            let (units, way) = (case.between(1, 2_000), case.between(0, 4));
            match way {
                0 => me.pay(wallet, shop, units),
                1 => me.buy(units),
                2 => me.pay(wallet, own, units),
                3 => {
                    let charge = me.charge(own.account, units).payee();
                    me.pay(wallet, Party { account: charge, ..own }, units);
                }
                _ => {
                    me.it.ask(&draw(units, None)).unwrap();
                    me.it.ask(&repay(units, None)).unwrap();
                }
            }
            real += u32::from(way <= 1);
        }
        me.wait(2);
        let counted = me.score(wallet).evidence.payments;
        ensure!(counted == real, "{counted} payments count, and {real} went to others");
        Ok(())
    });
}

#[test]
fn no_score_lifts_a_limit_that_the_lender_has_cut() {
    holds_from_level_3(3, |case| {
        let mut me = case.person();
        let (wallet, cut) = (me.wallets[0], case.between(100, LIMIT - 1));
        me.open_score(wallet, 940);
        let mut limit_after_a_rise = |limit, input| {
            let decision = "D-2".to_owned();
            me.it.ask(&Action::SetLimit { account: wallet.account, decision, limit }).unwrap();
            let inputs = Inputs { social: Some(input), ..Inputs::default() };
            me.tell_score(wallet, &score::Action::SetInputs(inputs));
            me.wait(2);
            me.it.shown().limit()
        };
        let lifted = limit_after_a_rise(cut, 970);
        ensure!(lifted == cut, "a limit that was cut to {cut} rose to {lifted}");
        ensure!(limit_after_a_rise(LIMIT, 1_000) > LIMIT, "the lender's raise ends the cut");
        Ok(())
    });
}

#[test]
fn a_restructured_borrower_gets_credit_only_when_the_lender_says_so() {
    holds_from_level_3(3, |case| {
        let mut it = Borrowing::new(case);
        fall_overdue(case, &mut it.me);
        let plan = Instalments { periods: case.pick(&[6, 12]), pricing: Pricing::Listed };
        it.me.it.ask(&Action::Restructure { waiver: case.between(0, 500), plan }).unwrap();
        it.me.wait(case.between(0, 7));
        ensure!(it.me.it.ask(&draw(100, None)).is_err(), "the restructured line lends");
        it.must_be_refused(case, "after a restructuring")?;
        it.me.it.ask(&Action::SetFrozen(false)).unwrap();
        // A bill that was in its grace days is not restructured, and may be overdue by now.
        let arrears = it.me.it.shown().arrears();
        if arrears > 0 {
            it.me.it.ask(&repay(arrears, None)).unwrap();
        }
        let drawn = it.me.it.ask(&draw(100, None));
        ensure!(drawn.is_ok(), "the unfrozen line does not lend: {drawn:?}");
        it.must_be_trusted(case)
    });
}
