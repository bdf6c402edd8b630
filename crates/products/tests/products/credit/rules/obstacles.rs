//! Autopay that reads "on" pays, whatever has happened to its card or wallet, or says that it cannot.

use std::collections::BTreeSet;

use ledger::feature::{LEVEL_4, LEVEL_5};
use ledger::{AccountKind, Authority, Command, FreezeScope, Rejection};
use products::bank::Word;
use products::credit::line::{Autopay, Status};
use products::credit::order::{Action, CreditEvent};
use products::customer::wallet::{WalletAction, record_id};
use products::customer::{self, Card, CardId, Proof};

use super::super::{draw, repay};
use super::autopay::{days_to_due, get_a_bill, judge};
use super::person::Person;
use super::{Case, LEVEL_3, LIMIT, Verdict, is_corrected_at_level_4};
use crate::operations::CARD;
use crate::replay::level_5::record;
use crate::sample::Dice;
use crate::scene::BANK;

impl Person {
    pub(super) fn set_autopay(&mut self, card: Option<CardId>) {
        self.on(self.it.line, &Action::SetAutopay { autopay: Autopay::Full, card }).unwrap();
    }

    pub(super) fn freeze(&mut self, authority: Authority) {
        let (account, scope) = (self.wallets[0].account, FreezeScope::All);
        self.ask(Command::Freeze { account, scope, authority }).unwrap();
    }

    fn lock_password(&mut self) {
        let wallet = self.wallets[0];
        self.tell(wallet, &customer::Action::Password { old: None, new: Some(Proof([1; 32])) });
        self.tell(wallet, &customer::Action::Wallet(WalletAction::Protect));
        for _ in 0..customer::PASSWORD_TRIES_MAX {
            let order = record_id(wallet.tenant, wallet.account);
            let action = customer::Action::Prove(Proof([2; 32])).encode();
            self.ask(Command::Act { order, action }).unwrap_err();
        }
    }

    fn record(&self) -> customer::Body {
        let id = record_id(self.shop.tenant, self.wallets[0].account);
        customer::Body::of(&self.it.scene.groups[0].order(&id).unwrap())
    }

    /// Waits, and checks that a read before the timers shows what they then do.
    fn wait_as_shown(&mut self, days: u64) -> Verdict {
        self.it.jump(self.it.today().plus_days(days.try_into().unwrap()).start());
        let early = self.it.shown();
        self.wait_hours(0);
        ensure!(early == self.it.shown(), "a read differs from the timers");
        Ok(())
    }
}

/// A person with autopay, a new bill and exactly its money.
pub(super) fn billed(case: &mut Case, card: Option<CardId>) -> (Person, u64) {
    let mut me = case.person();
    me.set_autopay(card);
    let price = get_a_bill(case, &mut me);
    me.pay(me.shop, me.wallets[0], price);
    (me, price)
}

#[test]
fn autopay_moves_to_the_wallet_when_its_card_is_lost() {
    for is_marked in [false, true] {
        is_corrected_at_level_4(|case| {
            let (mut me, _) = billed(case, CARD);
            let card = Card { is_others: true, ..me.record().card(CARD.unwrap()).unwrap().clone() };
            let (part, or_card) = (customer::Part::Fixed(crate::scene::minor(1)), CARD);
            let other = CardId(3 - card.id.0);
            let schedule = customer::Schedule { day: 1, minute: 600, part, or_card };
            me.tell(me.wallets[0], &customer::Action::Autopay(other, Some(schedule)));
            let action = if is_marked {
                customer::Action::Bind(card)
            } else {
                customer::Action::Unbind(card.id)
            };
            me.tell(me.wallets[0], &action);
            ensure!(me.record().autopays[0].schedule.or_card.is_none(), "it is still a fallback");
            me.tell(me.wallets[0], &customer::Action::Autopay(other, None));
            ensure!(me.it.body().autopay_card.is_none(), "the line still shows the card");
            assert_eq!(me.it.events().pop(), Some(CreditEvent::AutopaySet(Autopay::Full)));
            me.wait_as_shown(days_to_due(&me) + 7)?;
            judge(&me, Autopay::Full)
        });
    }
}

#[test]
fn the_wallet_pays_what_a_card_declines_and_a_miss_is_reported_once() {
    is_corrected_at_level_4(|case| {
        let (mut me, _) = billed(case, CARD);
        me.pay(me.wallets[0], me.shop, 5_000);
        me.wait(days_to_due(&me));
        for word in [Word::Declined, Word::Declined, Word::Paid] {
            me.it.bank_says(word);
            me.wait_hours(6);
        }
        let mut misses = me.it.events();
        misses.retain(|it| matches!(it, CreditEvent::AutopayMissed { .. }));
        ensure!(misses == [CreditEvent::AutopayMissed { bill: 1, missing: 5_000 }], "{misses:?}");
        let ids: BTreeSet<_> = me.it.activities().iter().map(|it| it.id.to_string()).collect();
        assert_eq!((ids.len(), me.it.scene.total(AccountKind::BankIn(BANK))), (5, 5_000));
        judge(&me, Autopay::Full)
    });
}

#[test]
fn a_silent_bank_causes_no_default_and_its_late_money_goes_to_the_wallet() {
    is_corrected_at_level_4(|case| {
        let (mut me, price) = billed(case, CARD);
        me.wait(days_to_due(&me));
        me.wait_as_shown(7)?;
        judge(&me, Autopay::Full)?;
        me.it.bank_says(Word::Paid);
        assert_eq!((me.it.debt(), me.balance(me.wallets[0])), (0, price));
        Ok(())
    });
}

#[test]
fn a_late_bank_repays_only_what_the_wallet_has_not_paid_in_its_place() {
    for (level, lacking) in [(LEVEL_4, 0), (LEVEL_5, 0), (LEVEL_5, 5_000)] {
        let (mut me, price) = billed(&mut Case { level, dice: Dice(1) }, CARD);
        let (wallet, later_purchase) = (me.wallets[0], 7_000);
        if lacking > 0 {
            me.pay(wallet, me.shop, lacking);
        }
        me.buy(later_purchase);
        me.wait(days_to_due(&me));
        me.wait(7);
        let owed = me.owed(me.it.line);
        assert_eq!(me.balance(wallet), 0);
        me.it.bank_says(Word::Paid);
        let repaid = if level == LEVEL_4 { later_purchase } else { lacking };
        assert_eq!((me.owed(me.it.line), me.balance(wallet)), (owed - repaid, price - repaid));

        if (level, lacking) == (LEVEL_5, 0) {
            let by_card = me.it.activities().into_iter().find(|it| it.card.is_some()).unwrap();
            me.on(me.it.line, &Action::Bounce(by_card.id)).unwrap();
            assert_eq!((me.owed(me.it.line), me.balance(wallet)), (owed, 0));
            record("replaced-repayment", level, me.it.scene.groups.first());
        }
    }
}

#[test]
fn a_bill_above_the_order_maximum_is_collected_in_parts_at_once() {
    is_corrected_at_level_4(|case| {
        let mut me = case.person();
        me.set_autopay(CARD);
        me.it.ask(&draw(LIMIT, None)).unwrap();
        me.wait_for_bill();
        me.wait(days_to_due(&me));
        let before = me.balance(me.wallets[0]);
        me.it.bank_says(Word::Paid);
        me.it.bank_says(Word::Paid);
        ensure!(me.it.shown().bills().count() == 0, "the bill is open");
        assert_eq!(me.balance(me.wallets[0]), before);
        Ok(())
    });
}

#[test]
fn the_holders_own_freeze_stops_a_repayment_by_hand_but_not_autopay() {
    is_corrected_at_level_4(|case| {
        let (mut me, _) = billed(case, None);
        me.freeze(Authority::User);
        assert_eq!(me.it.refused(&repay(1, None)), "ACCOUNT_FROZEN");
        me.wait_as_shown(days_to_due(&me) + 7)?;
        judge(&me, Autopay::Full)
    });
}

#[test]
fn a_locked_password_does_not_stop_autopay() {
    for card in [None, CARD] {
        is_corrected_at_level_4(|case| {
            let (mut me, price) = billed(case, card);
            me.wait_hours(days_to_due(&me) * 24 - 1);
            me.lock_password();
            me.wait_hours(1);
            me.it.bank_says(Word::Paid);
            ensure!(
                me.balance(me.wallets[0]) == card.map_or(0, |_| price),
                "the wrong source paid"
            );
            judge(&me, Autopay::Full)
        });
    }
}

#[test]
fn an_imposed_freeze_is_reported_at_once_and_its_end_collects() {
    for authority in [Authority::Risk, Authority::Judicial] {
        is_corrected_at_level_4(|case| {
            let (mut me, price) = billed(case, None);
            me.freeze(authority);
            ensure!(me.it.events().pop() == Some(CreditEvent::AutopayBlocked), "nobody is told");
            me.it.scene.restart();
            me.wait_as_shown(days_to_due(&me))?;
            assert!(me.it.body().is_autopay_blocked() && me.balance(me.wallets[0]) == price);
            me.ask(Command::Unfreeze { account: me.wallets[0].account, authority }).unwrap();
            assert!(!me.it.body().is_autopay_blocked());
            judge(&me, Autopay::Full)
        });
    }
}

#[test]
fn autopay_that_is_switched_on_late_collects_at_once() {
    for days_late in [0, 7] {
        is_corrected_at_level_4(|case| {
            let mut me = case.person();
            let price = get_a_bill(case, &mut me);
            me.pay(me.shop, me.wallets[0], 2 * price);
            me.wait(days_to_due(&me) + days_late);
            me.set_autopay(None);
            ensure!(me.it.body().line.bills().count() == 0, "the bill is open");
            Ok(())
        });
    }
}

/// A person whose autopay found no money in time, and who has it now.
fn paid_too_late(case: &mut Case) -> Person {
    let (mut me, price) = billed(case, None);
    me.pay(me.wallets[0], me.shop, price);
    me.wait(days_to_due(&me) + 6);
    me.pay(me.shop, me.wallets[0], 2 * price);
    me
}

#[test]
fn money_that_arrives_in_arrears_is_collected_that_day() {
    is_corrected_at_level_4(|case| {
        let mut me = paid_too_late(case);
        let rest = me.balance(me.wallets[0]) - me.it.shown().arrears();
        me.wait_as_shown(1)?;
        ensure!(me.it.body().line.status() == Status::Active, "the line is still suspended");
        assert_eq!(me.balance(me.wallets[0]), rest);
        Ok(())
    });
}

#[test]
fn a_read_after_the_raise_shows_no_collection_that_has_no_timer() {
    let mut me = paid_too_late(&mut Case { level: LEVEL_3, dice: Dice(1) });
    me.wait(1);
    me.it.scene.raise_level_to(LEVEL_4);
    for _ in 0..35 {
        me.wait(1);
        assert_eq!(me.it.shown().status(), me.it.body().line.status());
    }
    assert_eq!(me.it.shown().status(), Status::Active);
}

#[test]
fn a_customers_own_safeguards_make_no_service_order_overdue() {
    is_corrected_at_level_4(|case| {
        let mut me = case.person();
        let wallet = me.wallets[0];
        me.open_score(wallet, 500);
        me.open_service(me.shop);
        me.tell(wallet, &customer::Action::Limit(Some(1)));
        me.it.jump(me.it.today().plus_days(1).start().minus_ms(60_000));
        let order = me.use_service(me.shop, wallet, 900).unwrap();
        me.lock_password();
        me.freeze(Authority::User);
        me.wait(1);
        me.wait_hours(1);
        let shown = me.service_order(order);
        ensure!(shown.paid_by.is_some() && shown.collection.unwrap().overdue_day == 0, "{shown:?}");
        let transfer = crate::operations::pays(wallet, me.shop.account, 1);
        assert_eq!(me.ask(transfer), Err(Rejection::AccountFrozen));
        Ok(())
    });
}
