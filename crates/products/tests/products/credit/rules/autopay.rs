//! A customer who has the money and has autopay never defaults.

use ledger::ServiceOrderState;
use products::bank::Word;
use products::credit::line::{Autopay, Status};
use products::credit::order::{Action, CreditEvent};
use products::customer::wallet::WalletAction;
use products::customer::{self, Proof};

use super::person::Person;
use super::{Case, Verdict, holds_from_level_3};
use crate::operations::CARD;
use crate::scene::OPENING;

/// Buys, empties the wallet, and waits for the bill. Returns the price.
pub(super) fn get_a_bill(case: &mut Case, me: &mut Person) -> u64 {
    let ([wallet, _], price) = (me.wallets, case.between(20_000, 900_000));
    me.buy(price);
    me.pay(wallet, me.shop, me.balance(wallet));
    me.wait_for_bill();
    price
}

pub(super) fn days_to_due(me: &Person) -> u64 {
    me.it.shown().bills().last().unwrap().due.days_since(me.it.today()).into()
}

pub(super) fn judge(me: &Person, autopay: Autopay) -> Verdict {
    let events = me.it.events();
    let overdue = events
        .iter()
        .find(|it| matches!(it, CreditEvent::Overdue { .. } | CreditEvent::PastDue { .. }));
    ensure!(overdue.is_none() && me.it.shown().status() == Status::Active, "{overdue:?}");
    let owed = me.owed(me.it.line);
    ensure!(autopay == Autopay::Minimum || owed == 0, "{owed} is left");
    Ok(())
}

#[test]
fn money_that_arrives_before_the_grace_days_end_pays_the_bill() {
    holds_from_level_3(10, |case| {
        let mut me = case.person();
        let autopay = case.pick(&[Autopay::Full, Autopay::Minimum]);
        me.it.ask(&Action::SetAutopay { autopay, card: None }).unwrap();
        let price = get_a_bill(case, &mut me);
        me.wait(days_to_due(&me));
        let last_hour = u64::from(me.it.shown().options().grace_days) * 24 + 23;
        let hour = case.between(1, last_hour);
        me.wait_hours(case.pick(&[hour, last_hour]));
        me.pay(me.shop, me.wallets[0], price + 700);
        me.wait(7);
        ensure!(me.balance(me.wallets[0]) >= 700, "autopay took more than the bill");
        judge(&me, autopay)
    });
}

#[test]
fn no_spending_limit_stops_autopay() {
    holds_from_level_3(4, |case| {
        let (mut me, autopay) = (case.person(), Autopay::Full);
        me.it.ask(&Action::SetAutopay { autopay, card: None }).unwrap();
        let (price, wallet) = (get_a_bill(case, &mut me), me.wallets[0]);
        me.pay(me.shop, wallet, price);
        me.tell(wallet, &customer::Action::Limit(Some(case.between(1, price - 1))));
        me.tell(wallet, &customer::Action::Password { old: None, new: Some(Proof([1; 32])) });
        me.tell(wallet, &customer::Action::Wallet(WalletAction::Protect));
        me.wait(days_to_due(&me) + 7);
        judge(&me, autopay)
    });
}

#[test]
fn a_card_that_pays_at_any_try_pays_the_bill_once() {
    holds_from_level_3(5, |case| {
        let (mut me, autopay) = (case.person(), Autopay::Full);
        me.it.ask(&Action::SetAutopay { autopay, card: CARD }).unwrap();
        get_a_bill(case, &mut me);
        me.wait(days_to_due(&me));
        let tries = 4 * (u64::from(me.it.shown().options().grace_days) + 1);
        let declined = case.between(1, tries);
        for _ in 0..case.pick(&[declined, tries]) {
            me.it.bank_says(Word::Declined);
            me.wait_hours(6);
        }
        for _ in 0..3 {
            me.it.bank_says(Word::Paid);
            me.wait(3);
        }
        ensure!(me.balance(me.wallets[0]) == 0, "the card paid twice");
        judge(&me, autopay)
    });
}

#[test]
fn no_spending_limit_leaves_a_service_order_unpaid() {
    holds_from_level_3(3, |case| {
        let mut me = case.person();
        let (wallet, total) = (me.wallets[0], case.between(2, OPENING));
        me.open_score(wallet, 500);
        me.open_service(me.shop);
        me.unbind_cards(wallet);
        me.tell(wallet, &customer::Action::Limit(Some(case.between(1, total - 1))));
        let order = me.use_service(me.shop, wallet, total).unwrap();
        me.wait_hours(2);
        let shown = me.service_order(order);
        ensure!(shown.state(me.it.today().start()) == ServiceOrderState::Done, "it is unpaid");
        ensure!(me.balance(wallet) == OPENING - total, "it was not collected once");
        Ok(())
    });
}
