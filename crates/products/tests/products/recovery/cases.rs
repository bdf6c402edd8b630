//! What each kind of lost payment is booked as.

use ledger::feature::{LEVEL_5, LEVEL_MAX};
use ledger::{AccountId, AccountKind, Outcome, Rejection, ServiceOrderState};
use products::repayment::Bank;
use products::service_order;

use super::bank::{BANKS, Mood, Row};
use super::town::{
    BILL, BORROWER, Call, DRAWER, OPENING, POOR, SHOP, SHOPPER, Sent, Town, UNIT, midnight,
    newcomer, service_order_id,
};
use super::{DAY_MS, HOUR_MS, MINUTE_MS};

/// The number of the lost call, and its amount.
const LOST: u64 = 20;
const AMOUNT: u64 = LOST * UNIT;

impl Town {
    fn new_call(&self, call: Call, number: u64) -> Sent {
        Sent::new(call, number, self.live.now, None)
    }

    fn send(&mut self, sent: &Sent) -> Option<Outcome> {
        sent.send(&mut self.live, &mut self.banks)
    }

    fn call(&mut self, call: Call, number: u64) -> Option<Outcome> {
        self.send(&self.new_call(call, number))
    }

    fn wait(&mut self, ms: u64) {
        self.wait_until(self.live.now.plus_ms(ms));
    }

    /// Restores the cluster to what it was before these steps.
    fn lose<T>(&mut self, steps: impl FnOnce(&mut Self) -> T) -> T {
        let (backup, result) = (self.live.backup(), steps(self));
        self.live = self.live.restored(backup, self.live.now.plus_ms(MINUTE_MS), true);
        result
    }

    /// A town that has lost one call, and the call's first outcome.
    fn having_lost(level: u32, call: Call) -> (Self, Sent, Option<Outcome>) {
        let mut town = Self::new(level);
        let sent = town.new_call(call, LOST);
        let first = town.lose(|town| town.send(&sent));
        assert!(matches!(first, Some(Ok(_))), "{call:?}: {first:?}");
        (town, sent, first)
    }

    fn recover(&mut self) {
        assert!(self.live.recover(&mut self.banks, u64::MAX).is_ok());
    }

    fn gain(&self, account: AccountId) -> i64 {
        self.balance(account).cast_signed() - OPENING.cast_signed()
    }

    /// What the operator owes, and what it is owed.
    fn suspense(&self) -> [u64; 2] {
        [AccountKind::Suspense, AccountKind::Late].map(|kind| self.live.total(kind))
    }
}

#[test]
fn a_retry_waits_for_the_gate_and_then_replays_with_the_money_where_it_was() {
    for call in [
        Call::TopUp,
        Call::Withdrawal,
        Call::Repayment,
        Call::RepaymentByCard,
        Call::RepaymentOfUnboundCard,
        Call::PaymentToWallet,
        Call::CreditRepayment,
        Call::CreditDraw,
    ] {
        let books = |town: &Town| {
            let owed = [BORROWER, DRAWER].map(|account| town.owed(account).principal);
            ([SHOPPER, SHOP].map(|account| town.gain(account)), owed, town.banks.rows.len())
        };
        let mut town = Town::new(LEVEL_MAX);
        let sent = town.new_call(call, LOST);
        let (first, before) = town.lose(|town| (town.send(&sent).unwrap().unwrap(), books(town)));
        town.wait(HOUR_MS);
        assert_eq!(town.send(&sent), None, "{call:?}");
        town.recover();
        town.wait(5_000);
        let again = town.send(&sent).unwrap().unwrap();
        // Only its first request names the repayment.
        assert!(again == first || call == Call::RepaymentOfUnboundCard, "{call:?}");
        assert_eq!((books(&town), town.suspense()), (before, [0, 0]), "{call:?}");
    }
}

#[test]
fn no_clock_opens_a_gate() {
    let (mut town, sent, _) = Town::having_lost(LEVEL_MAX, Call::TopUp);
    town.wait(70 * DAY_MS);
    assert_eq!([town.send(&sent), town.call(Call::Withdrawal, 2)], [None, None]);
    assert_eq!((town.banks.rows.len(), town.was_late(BORROWER)), (1, false));
}

#[test]
fn a_borrower_is_not_late_however_long_the_gate_is_shut() {
    for (lost_until, is_paid) in [("02-08", false), ("02-10", true)] {
        let mut town = Town::new(LEVEL_MAX);
        town.lose(|town| town.wait_until(midnight(lost_until)));
        assert_eq!(town.banks.sum(Bank::Payers), if is_paid { BILL } else { 0 });
        town.wait_until(midnight("02-20"));
        town.recover();
        town.wait_until(midnight("03-15"));
        assert_eq!((town.banks.sum(Bank::Payers), town.owed(BORROWER).total()), (BILL, 0));
        assert!(!town.was_late(BORROWER));
    }
}

#[test]
fn what_a_wallet_lacks_of_a_payout_goes_to_suspense_unless_the_bank_declines() {
    for (is_paid, short) in [(true, AMOUNT), (false, 0)] {
        let mut town = Town::new(LEVEL_MAX);
        town.banks.mood = Mood::Slow(is_paid);
        town.lose(|town| town.call(Call::WithdrawnGift, LOST).unwrap().unwrap());
        town.recover();
        town.wait(2 * HOUR_MS);
        // A fee may come on top.
        assert_eq!(town.suspense().map(|it| it / UNIT * UNIT), [0, short]);
        assert_eq!(town.balance(POOR), 0);
    }
}

#[test]
fn the_shops_repeat_of_a_lost_refund_clears_it_before_or_after_the_recovery() {
    for is_repeated_first in [false, true] {
        let mut town = Town::new(LEVEL_MAX);
        town.call(Call::PaymentOfCharge, LOST).unwrap().unwrap();
        let refund = town.new_call(Call::Refund, LOST);
        town.lose(|town| town.send(&refund).unwrap().unwrap());
        if is_repeated_first {
            town.send(&refund).unwrap().unwrap();
        }
        town.recover();
        assert_eq!(town.suspense(), [0, if is_repeated_first { 0 } else { AMOUNT }]);
        town.send(&refund).unwrap().unwrap();
        town.wait(HOUR_MS);
        assert_eq!((town.banks.sum(Bank::Cards), town.gain(SHOPPER)), (AMOUNT, 0));
        assert_eq!(town.suspense(), [0, 0]);
    }
}

#[test]
fn the_debit_for_a_missing_service_order_waits_in_the_wallet_for_it() {
    for call in [Call::CollectedService, Call::ServicePaidByHand] {
        let (mut town, sent, _) = Town::having_lost(LEVEL_MAX, call);
        town.recover();
        assert_eq!(town.gain(SHOPPER), AMOUNT.cast_signed());
        town.send(&sent).unwrap().unwrap();
        let order = service_order::Body::read(&town.live.order(service_order_id(LOST)).unwrap());
        assert_eq!(order.unwrap().state(town.live.now), ServiceOrderState::Done);
        assert_eq!((town.banks.sum(Bank::Payers), town.gain(SHOPPER)), (AMOUNT, 0));
    }
}

#[test]
fn a_note_moves_money_only_for_the_payment_that_it_was_sealed_for() {
    let mut town = Town::new(LEVEL_MAX);
    town.lose(|town| [2, 3].map(|number| town.call(Call::PaymentToWallet, number)));
    let [first, second] = &mut town.banks.rows[..] else { panic!("two payments") };
    second.origin.note.clone_from(&first.origin.note);
    first.origin.note.as_mut().unwrap().replace_range(30..36, "AAAAAA");
    let shop = town.gain(SHOP);
    town.recover();
    assert_eq!(town.gain(SHOP), shop);
    assert_eq!(town.gain(SHOPPER), town.banks.sum(Bank::Payers).cast_signed());
}

#[test]
fn a_debit_without_a_note_goes_to_the_cards_holder_and_only_its_like_is_refused() {
    let (mut town, sent, _) = Town::having_lost(LEVEL_5, Call::TopUp);
    town.recover();
    assert_eq!((town.gain(SHOPPER), town.suspense()), (AMOUNT.cast_signed(), [0, 0]));
    town.wait(89 * DAY_MS);
    assert!(matches!(town.send(&sent), Some(Err(Rejection::PossibleRepeat { .. }))));
    town.call(Call::TopUp, LOST + 1).unwrap().unwrap();
    town.wait(2 * DAY_MS);
    town.call(Call::TopUp, LOST).unwrap().unwrap();
}

#[test]
fn a_payout_without_a_note_is_held_and_listed() {
    let (mut town, sent, _) = Town::having_lost(LEVEL_5, Call::Withdrawal);
    town.recover();
    assert_eq!((town.gain(SHOPPER), town.suspense()), (-AMOUNT.cast_signed(), [0, AMOUNT]));
    assert!(matches!(town.send(&sent), Some(Err(Rejection::PossibleRepeat { .. }))));
}

#[test]
fn refunds_without_notes_are_not_added_up_and_sent_again() {
    let mut town = Town::new(LEVEL_5);
    town.call(Call::PaymentOfCharge, LOST).unwrap().unwrap();
    let refund = |town: &mut Town| [3_000, 5_000].map(|units| town.refund(LOST, units));
    town.lose(refund);
    refund(&mut town);
    town.recover();
    town.wait(DAY_MS);
    assert_eq!(town.banks.sum(Bank::Cards), 8_000);
}

#[test]
fn autopay_takes_a_repayment_without_a_note_from_the_wallet_and_the_rest_from_the_card() {
    let (mut town, ..) = Town::having_lost(LEVEL_5, Call::CreditRepayment);
    town.recover();
    town.wait_until(midnight("02-11"));
    assert_eq!((town.banks.sum(Bank::Payers), town.owed(BORROWER).total()), (BILL, 0));
}

#[test]
fn a_closed_wallet_cannot_claim_a_refund_that_has_reached_its_card() {
    let mut town = Town::new(LEVEL_MAX);
    town.call(Call::PaymentOfCharge, LOST).unwrap().unwrap();
    let closure = town.close();
    town.lose(|town| town.refund(LOST, AMOUNT));
    town.recover();
    town.refund(LOST, AMOUNT);
    town.wait(HOUR_MS);
    assert_eq!((town.banks.sum(Bank::Cards), town.suspense()), (AMOUNT, [0, 0]));
    assert_eq!(town.live.order(closure).unwrap().balance, OPENING);
}

impl Town {
    /// What the command would say of the first payment: its target, and whether it waits for that.
    fn stranded(&self) -> Option<(String, bool)> {
        let payment = self.live.order(self.banks.rows[0].order()).unwrap();
        let said = wire::convert::stranded_payment(&payment, ledger::Time(0))?;
        Some((said.target.split('/').next()?.to_owned(), said.wait_end_time.is_some()))
    }
}

#[test]
fn a_payment_waits_for_its_charge_and_pays_it_when_its_call_is_repeated() {
    let (mut town, sent, first) = Town::having_lost(LEVEL_MAX, Call::PaymentOfCharge);
    town.recover();
    town.wait(5 * HOUR_MS);
    assert_eq!(town.stranded(), Some(("charges".to_owned(), true)));
    assert_eq!(town.send(&sent), first);
    assert_eq!((town.stranded(), town.gain(SHOPPER)), (None, 0));
    town.refund(LOST, AMOUNT);
    assert_eq!([Bank::Payers, Bank::Cards].map(|side| town.banks.sum(side)), [AMOUNT; 2]);
}

#[test]
fn a_lost_charge_with_a_refund_is_as_it_was_once_its_calls_are_repeated() {
    let mut town = Town::new(LEVEL_MAX);
    let sent = town.new_call(Call::PaymentOfCharge, LOST);
    let calls = |town: &mut Town| {
        let paid = town.send(&sent);
        town.refund(LOST, 5_000);
        (paid, town.gain(SHOPPER), town.banks.rows.len(), town.suspense())
    };
    let before = town.lose(calls);
    town.recover();
    assert_eq!(calls(&mut town), before);
}

#[test]
fn a_payment_whose_charge_never_returns_stays_in_the_wallet_less_its_refunds() {
    for refunded in [0, 5_000, AMOUNT] {
        let mut town = Town::new(LEVEL_MAX);
        town.lose(|town| {
            town.call(Call::PaymentOfCharge, LOST).unwrap().unwrap();
            (refunded > 0).then(|| town.refund(LOST, refunded))
        });
        town.recover();
        town.wait(DAY_MS + HOUR_MS);
        let payment =
            products::repayment::Body::of(&town.live.order(town.banks.rows[0].order()).unwrap());
        assert_eq!(payment.is_kept_after_restore(), refunded < AMOUNT);
        assert_eq!(town.stranded(), (refunded < AMOUNT).then(|| ("charges".to_owned(), false)));
        assert_eq!(
            (town.gain(SHOPPER), town.suspense()),
            ((AMOUNT - refunded).cast_signed(), [0, 0])
        );
    }
}

#[test]
fn a_payment_that_stays_in_its_wallet_after_a_second_restore_is_reported() {
    let (mut town, ..) = Town::having_lost(LEVEL_MAX, Call::PaymentOfCharge);
    town.recover();
    town.lose(|_| ());
    let restored_at = town.live.now;
    town.recover();
    town.wait(DAY_MS + HOUR_MS);
    let payment = town.live.order(town.banks.rows[0].order()).unwrap();
    let is_reported = |since| wire::convert::stranded_payment(&payment, since).is_some();
    assert_eq!([restored_at, town.live.now].map(is_reported), [true, false]);
}

#[test]
fn a_payment_that_went_back_to_its_card_does_not_reach_a_payee_that_would_take_it_now() {
    for is_paid in [false, true] {
        let mut town = Town::new(LEVEL_MAX);
        town.set_charge(LOST, true);
        town.lose(|town| {
            if is_paid {
                town.pay_charge(LOST);
            } else {
                town.set_charge(LOST, false);
            }
            town.pay_charge(LOST);
        });
        town.recover();
        town.wait(DAY_MS + HOUR_MS);
        let payments = town.banks.paid(Bank::Payers).map(|it| town.live.order(it.order()).unwrap());
        let results = Vec::from_iter(payments.map(|it| products::repayment::is_debited(&it)));
        assert_eq!(results, [Some(true), Some(false)][usize::from(!is_paid)..]);
        assert_eq!((town.gain(SHOPPER), town.suspense()), (0, [0, 0]));
        assert_eq!(town.banks.sum(Bank::Cards), AMOUNT);
    }
}

#[test]
fn what_was_refunded_cannot_be_spent_while_its_payment_waits() {
    let mut town = Town::new(LEVEL_MAX);
    town.spend_all();
    town.lose(|town| {
        town.call(Call::PaymentOfCharge, LOST).unwrap().unwrap();
        town.refund(LOST, 5_000);
    });
    town.recover();
    for ms in [0, MINUTE_MS, 5 * HOUR_MS] {
        town.wait(ms);
        assert_eq!(town.balance(SHOPPER), AMOUNT - 5_000);
    }
    town.spend_all();
    town.wait(DAY_MS);
    assert_eq!((town.balance(SHOPPER), town.suspense()), (0, [0, 0]));
}

#[test]
fn a_new_customers_payments_are_booked_when_the_wallet_and_the_line_are_back() {
    for call in [Call::NewWallet, Call::NewLine] {
        let mut town = Town::new(LEVEL_MAX);
        let (sent, account) = (town.new_call(call, LOST), newcomer(LOST));
        let books = |town: &Town| {
            let owed = (call == Call::NewLine).then(|| town.owed(account).principal);
            let is_own = |row: &&Row| row.call.amount.minor() / UNIT == LOST;
            (town.balance(account), owed, town.banks.rows.iter().filter(is_own).count())
        };
        let before = town.lose(|town| (town.send(&sent), books(town)));
        town.recover();
        town.wait(80 * DAY_MS);
        assert_eq!(town.stranded(), Some(("accounts".to_owned(), true)));
        assert_eq!((town.send(&sent), books(&town)), before, "{call:?}");
        assert_eq!((town.suspense(), town.live.total(AccountKind::Unclaimed)), ([0, 0], 0));
    }
}

#[test]
fn a_new_customers_service_order_is_not_collected_again() {
    let mut town = Town::new(LEVEL_MAX);
    town.lose(|town| town.first_ride(LOST));
    town.recover();
    town.wait(40 * DAY_MS);
    town.first_ride(LOST);
    town.wait(3 * DAY_MS);
    let order = service_order::Body::read(&town.live.order(service_order_id(LOST)).unwrap());
    assert_eq!(order.unwrap().state(town.live.now), ServiceOrderState::Done);
    assert_eq!((town.banks.sum(Bank::Payers), town.balance(newcomer(LOST))), (AMOUNT + BILL, 0));
}

#[test]
fn a_repayment_whose_debt_was_lost_too_pays_that_when_it_is_repeated() {
    let mut town = Town::new(LEVEL_MAX);
    town.lose(|town| (town.draw(AMOUNT), town.repay(AMOUNT)));
    town.wait(9 * HOUR_MS);
    town.recover();
    town.wait(5_000);
    assert_eq!(town.balance(DRAWER), AMOUNT);
    for owed in [0, AMOUNT] {
        town.draw(AMOUNT);
        assert_eq!((town.owed(DRAWER).total(), town.balance(DRAWER)), (owed, AMOUNT + owed));
    }
}

#[test]
fn a_note_from_before_the_ledgers_memory_books_nothing() {
    let (mut town, ..) = Town::having_lost(LEVEL_MAX, Call::TopUp);
    town.live.now = town.live.now.plus_ms(ledger::RETENTION_MS);
    town.recover();
    assert_eq!(town.gain(SHOPPER), 0);
}

#[test]
fn a_refund_that_had_no_note_cannot_be_spent_again_and_pays_its_case() {
    for (names_cards, is_repeated_first) in
        [(true, false), (true, true), (false, false), (false, true)]
    {
        let mut town = Town::new(LEVEL_5);
        town.banks.names_cards = names_cards;
        town.call(Call::PaymentOfCharge, LOST).unwrap().unwrap();
        town.spend_all();
        town.lose(|town| town.refund(LOST, 7_000));
        if is_repeated_first {
            town.refund(LOST, 7_000);
        }
        town.recover();
        town.wait(HOUR_MS);
        if !is_repeated_first {
            town.refund(LOST, 7_000);
        }
        assert_eq!((town.balance(SHOPPER), town.suspense()), (0, [0, 7_000]));
        town.name_wallet(1, SHOPPER);
        assert_eq!((town.balance(SHOPPER), town.suspense()), (0, [0, 0]), "{names_cards}");
        town.refund(LOST, 1_000);
        assert_eq!((town.balance(SHOPPER), town.banks.sum(Bank::Cards)), (1_000, 7_000));
    }
}

#[test]
fn a_draw_that_had_no_note_pays_its_case_when_it_is_repeated_to_the_wallet() {
    let (mut town, ..) = Town::having_lost(LEVEL_5, Call::CreditDraw);
    town.recover();
    town.wait(HOUR_MS);
    town.draw(AMOUNT);
    assert_eq!(town.balance(DRAWER), 0);
    town.name_wallet(0, DRAWER);
    assert_eq!(
        (town.owed(DRAWER).principal, town.balance(DRAWER), town.suspense()),
        (AMOUNT, 0, [0, 0])
    );
}

#[test]
fn a_backup_from_before_the_raise_reads_the_notes_of_later_payments() {
    let mut town = Town::new(LEVEL_5);
    let sent = town.new_call(Call::TopUp, LOST);
    let first = town.lose(|town| {
        town.lose(|_| ());
        town.recover();
        town.send(&sent)
    });
    town.recover();
    assert_eq!((town.send(&sent), town.gain(SHOPPER)), (first, AMOUNT.cast_signed()));
}

#[test]
fn a_bank_that_was_dropped_stops_only_its_own_cards() {
    let mut town = Town::new(LEVEL_MAX);
    for (call, number) in [(Call::Autopay, 3), (Call::Plan, 4)] {
        town.call(call, number).unwrap().unwrap();
    }
    // The planned card is at the second bank, and those of both autopays are at the first.
    town.live = town.live.restored_without(BANKS[1]);
    town.recover();
    town.wait_until(midnight("02-11"));
    assert_eq!([Bank::Payers, Bank::Cards].map(|side| town.banks.sum(side)), [BILL, UNIT]);
    assert_eq!(town.call(Call::TopUp, 2), None);
}
