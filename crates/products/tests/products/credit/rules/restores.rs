//! After a restore, no card pays unasked for a debt that the lost cluster may have taken from it.

use ledger::feature::{LEVEL_4, LEVEL_5};
use ledger::{AccountKind, Authority, Time};
use products::bank::Word;
use products::credit::order::Action;
use products::customer::{self, ServiceAction};
use products::service_order::{PaidBy, Source};

use super::super::THREE_PERIODS;
use super::Case;
use super::autopay::{days_to_due, get_a_bill};
use super::obstacles::billed;
use super::person::Person;
use crate::operations::CARD;
use crate::sample::Dice;
use crate::scene::BANK;

impl Person {
    fn restore_at(&mut self, time: Time) {
        self.it.jump(time);
        for world in &mut self.it.scene.groups {
            world.ledger.skip_to(time.0 * 1_000);
        }
    }

    fn in_an_hour(&self) -> Time {
        self.it.scene.groups[0].at.plus_ms(3_600_000)
    }
}

#[test]
fn only_the_wallet_pays_a_bill_from_before_a_restore() {
    for (level, hours_late, is_by_card) in
        [(LEVEL_4, 25, true), (LEVEL_5, 25, false), (LEVEL_4, 0, true), (LEVEL_5, 0, false)]
    {
        let (mut me, price) = billed(&mut Case { level, dice: Dice(1) }, CARD);
        me.pay(me.wallets[0], me.shop, price);
        let due = me.it.shown().bills().last().unwrap().due.start();
        let restored = due.minus_ms(3_600_000).plus_ms(hours_late * 3_600_000);
        me.restore_at(restored);
        // The later tries must spare the card too.
        for _ in 0..3 {
            me.wait_hours(6);
            me.it.bank_says(Word::Paid);
        }
        assert_eq!(me.it.scene.total(AccountKind::BankIn(BANK)) != 0, is_by_card);
        me.pay(me.shop, me.wallets[0], price);
        me.wait_hours(6);
        assert_eq!(me.balance(me.wallets[0]), if is_by_card { price } else { 0 });
    }
}

#[test]
fn a_later_bill_does_not_take_a_debt_from_before_a_restore_from_the_card() {
    for percent_in_wallet in [0, 50, 100] {
        let (mut me, price) = billed(&mut Case { level: LEVEL_5, dice: Dice(1) }, CARD);
        if percent_in_wallet < 100 {
            me.pay(me.wallets[0], me.shop, price - price * percent_in_wallet / 100);
        }
        let restored = me.it.shown().bills().last().unwrap().due.start().plus_ms(3_600_000);
        me.restore_at(restored);
        me.wait_hours(24);
        assert_eq!(me.it.body().autopay_card.is_some(), percent_in_wallet == 100);
        me.set_autopay(CARD);
        for _ in 0..39 {
            me.wait_hours(24);
            me.it.bank_says(Word::Paid);
        }
        assert_eq!(me.it.scene.total(AccountKind::BankIn(BANK)), 0, "{percent_in_wallet}");
        assert_eq!(me.owed(me.it.line) == 0, percent_in_wallet == 100);
        assert_eq!(me.it.body().autopay_card.is_none(), percent_in_wallet == 50);
    }
}

#[test]
fn a_debt_that_was_not_due_at_a_restore_is_taken_from_the_card_only_if_it_is_set_again() {
    for is_set_again in [false, true] {
        let (mut me, price) = billed(&mut Case { level: LEVEL_5, dice: Dice(1) }, CARD);
        me.pay(me.wallets[0], me.shop, price);
        let restored = me.it.shown().bills().last().unwrap().due.start().minus_ms(60 * 3_600_000);
        me.restore_at(restored);
        me.wait_hours(24);
        if is_set_again {
            me.set_autopay(CARD);
        }
        for _ in 0..4 {
            me.wait_hours(24);
            me.it.bank_says(Word::Paid);
        }
        assert_eq!(me.it.scene.total(AccountKind::BankIn(BANK)) != 0, is_set_again);
        assert_eq!(me.it.body().autopay_card.is_some(), is_set_again);
    }
}

#[test]
fn a_card_that_is_set_again_waits_until_the_operator_has_had_the_banks_file() {
    for is_cleared in [false, true] {
        let (mut me, price) = billed(&mut Case { level: LEVEL_5, dice: Dice(1) }, CARD);
        me.pay(me.wallets[0], me.shop, price);
        me.restore_at(me.it.shown().bills().last().unwrap().due.start().minus_ms(3_600_000));
        me.set_autopay(CARD);
        me.wait_hours(12);
        assert_eq!(me.it.body().pending().count(), 0);
        if is_cleared {
            me.pay(me.shop, me.wallets[0], price);
        }
        for _ in 0..8 {
            me.wait_hours(6);
            me.it.bank_says(Word::Paid);
        }
        assert_eq!(me.it.scene.total(AccountKind::BankIn(BANK)) == 0, is_cleared);
        assert!(me.owed(me.it.line) < price);
    }
}

#[test]
fn a_read_shows_at_once_that_the_card_is_gone_and_it_can_be_set_again_on_the_same_day() {
    let (mut me, _) = billed(&mut Case { level: LEVEL_5, dice: Dice(1) }, CARD);
    me.restore_at(me.in_an_hour());
    assert_eq!(me.line(me.it.line).autopay_card, None);
    me.set_autopay(CARD);
    me.wait(days_to_due(&me));
    assert_eq!(me.line(me.it.line).autopay_card, CARD);
}

#[test]
fn money_that_was_cleared_to_the_wallet_pays_before_a_card_that_is_set_again() {
    for in_wallet in [100, 40] {
        let mut case = Case { level: LEVEL_5, dice: Dice(1) };
        let (mut me, price) = billed(&mut case, CARD);
        let lacking = price - price * in_wallet / 100;
        if lacking > 0 {
            me.pay(me.wallets[0], me.shop, lacking);
        }
        me.restore_at(me.in_an_hour());
        me.set_autopay(CARD);
        let debited_when_due = |me: &mut Person| {
            me.wait(days_to_due(me));
            for _ in 0..2 {
                me.wait_hours(6);
                me.it.bank_says(Word::Paid);
            }
            assert_eq!(me.owed(me.it.line), 0);
            me.it.scene.total(AccountKind::BankIn(BANK)).unsigned_abs()
        };
        assert_eq!(debited_when_due(&mut me), u128::from(lacking));

        me.buy(30_000);
        me.pay(me.shop, me.wallets[0], 30_000);
        me.wait_for_bill();
        assert_eq!(debited_when_due(&mut me), u128::from(lacking + 30_000));
    }
}

#[test]
fn the_card_does_not_pay_in_place_of_cleared_money_that_is_frozen() {
    let (mut me, price) = billed(&mut Case { level: LEVEL_5, dice: Dice(1) }, CARD);
    me.restore_at(me.in_an_hour());
    me.set_autopay(CARD);
    me.freeze(Authority::Risk);
    me.wait(days_to_due(&me));
    me.wait_hours(6);
    assert_eq!((me.it.body().pending().count(), me.owed(me.it.line)), (0, price));
}

#[test]
fn a_line_without_debt_at_a_restore_keeps_its_card_after_a_purchase_on_that_day() {
    let mut case = Case { level: LEVEL_5, dice: Dice(1) };
    let mut me = case.person();
    me.set_autopay(CARD);
    me.restore_at(me.in_an_hour());
    get_a_bill(&mut case, &mut me);
    me.wait(days_to_due(&me));
    me.it.bank_says(Word::Paid);
    assert_eq!((me.owed(me.it.line), me.it.body().autopay_card), (0, CARD));
}

#[test]
fn instalments_of_a_bill_that_was_due_at_a_restore_lose_the_card() {
    let (mut me, price) = billed(&mut Case { level: LEVEL_5, dice: Dice(1) }, CARD);
    me.pay(me.wallets[0], me.shop, price);
    me.restore_at(me.it.shown().bills().last().unwrap().due.start().plus_ms(3_600_000));
    me.set_autopay(CARD);
    assert_eq!(me.it.body().autopay_card, CARD);
    me.on(me.it.line, &Action::ConvertBill(THREE_PERIODS)).unwrap();
    assert_eq!(me.it.body().autopay_card, None);
}

#[test]
fn credit_does_not_pay_a_service_order_from_before_a_restore() {
    for (level, source) in [(LEVEL_4, Source::Credit), (LEVEL_5, Source::Wallet)] {
        let mut me = Case { level, dice: Dice(1) }.person();
        let (wallet, shop, now) = (me.wallets[0], me.shop, me.it.scene.groups[0].at);
        me.open_score(wallet, 500);
        me.open_service(shop);
        me.tell(wallet, &customer::Action::Service(ServiceAction::Prefer(vec![Source::Credit])));
        // With the restore an hour ahead, the next order is confirmed before it.
        me.restore_at(me.in_an_hour());
        me.it.jump(now.plus_ms(60_000));
        let order = me.use_service(shop, wallet, 500).unwrap();
        assert_eq!(me.service_order(order).paid_by, Some(PaidBy::Source(source)));
    }
}
