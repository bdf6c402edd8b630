//! Draws to a card and repayments from one, while the bank's outcome is unknown.

use ledger::AccountKind;
use ledger::feature::{LEVEL_5, LEVEL_MAX};
use products::bank::Word;
use products::credit::line::{Autopay, Prepayment, Pricing, Status};
use products::credit::order::{Action, ActivityId, ActivityState, CreditEvent, Instalments};

use super::{Borrower, LIMIT, THREE_PERIODS, draw, loan, midnight, repay};
use crate::operations::{self as op, CARD, pays};
use crate::scene::{BANK, Layout, OPENING, Scene, minor};

impl Borrower {
    /// The bank answers every pending card payment.
    pub(super) fn bank_says(&mut self, word: Word) {
        for (_, order) in self.body().pending().filter_map(|activity| activity.bank) {
            let found = self.scene.groups[0].order(&order).unwrap();
            let side = products::repayment::bank_call(&found).unwrap().side;
            let action = products::repayment::Action::Hear(side, word).encode();
            self.scene.ask(found.tenant, ledger::Command::Act { order, action }).unwrap();
        }
        self.run_timers();
    }
}

#[test]
fn a_draw_holds_the_limit_until_the_bank_decides() {
    for (word, paid) in [(Word::Paid, 40_000), (Word::Declined, 0)] {
        let mut it = Borrower::with_cards();
        it.ask(&draw(40_000, CARD)).unwrap();
        it.bank_says(Word::Processing);
        it.reach("01-20");
        it.scene.restart();
        assert_eq!(it.body().line.held(), 40_000);
        it.bank_says(word);
        assert_eq!((it.settled().available(), it.gained()), (LIMIT - paid, 0));
        assert_eq!(it.scene.total(AccountKind::BankOut(BANK)), paid.into());
        it.reach("02-01");
        assert_eq!(it.settled().receivables().interest, paid * 12 / 2_000);
    }
}

#[test]
fn a_card_repayment_counts_on_its_own_day_and_later_requests_on_theirs() {
    for (word, owed) in [(Word::Paid, 19_000), (Word::Declined, 69_100)] {
        let mut it = Borrower::with_cards();
        it.buy(50_000);
        it.jump(midnight("02-13").minus_ms(1));
        it.ask(&repay(50_000, CARD)).unwrap();
        it.ask(&draw(20_000, None)).unwrap();
        it.ask(&repay(1_000, None)).unwrap();
        assert_eq!((it.gained(), it.body().pending().count()), (19_000, 3));
        it.bank_says(word);
        assert_eq!((it.debt(), it.gained()), (owed, 19_000));
    }
}

#[test]
fn a_silent_bank_stops_the_clock_for_one_day_only() {
    let mut it = Borrower::with_cards();
    it.buy(50_000);
    it.jump(midnight("02-12"));
    it.ask(&repay(50_000, CARD)).unwrap();
    it.reach("02-13");
    assert_eq!(it.body().line.status(), Status::Suspended);
    it.bank_says(Word::Paid);
    assert_eq!(it.debt(), 100);
}

#[test]
fn a_late_confirmation_clears_the_default_that_its_repayment_would_have_averted() {
    for (level, requested, repaid, is_cleared) in [
        (LEVEL_MAX, "02-12", 50_000, true),
        (LEVEL_MAX, "02-12", 100, false),
        (LEVEL_MAX, "02-13", 50_000, false),
        (LEVEL_5, "02-12", 50_000, false),
    ] {
        let mut it = Borrower::of(Scene::new(level, Layout::CrossShard, 1));
        let payer = it.scene.payer;
        op::customer(&mut it.scene, payer);
        it.buy(50_000);
        it.jump(midnight(requested));
        it.ask(&repay(repaid, CARD)).unwrap();
        it.reach("02-16");
        assert_eq!(it.body().line.status(), Status::Suspended);
        it.bank_says(Word::Paid);
        assert_eq!(it.debt() == 50_000 - repaid, is_cleared, "{level} {requested} {repaid}");
        assert!(!is_cleared || it.body().line.status() == Status::Active);
    }
}

#[test]
fn late_autopay_waits_for_the_bank_in_each_month() {
    let mut it = Borrower::with_cards();
    it.ask(&Action::SetAutopay { autopay: Autopay::Full, card: CARD }).unwrap();
    it.ask(&loan(30_000, THREE_PERIODS)).unwrap();
    it.reach("04-20");
    for word in [Word::Paid, Word::Paid, Word::Declined] {
        assert_eq!(it.body().line.status(), Status::Active);
        it.bank_says(word);
    }
    assert!(it.events().contains(&CreditEvent::AutopayMissed { bill: 3, missing: 10_230 }));
    assert_eq!((it.debt(), it.settled().status()), (10_230, Status::Suspended));
    assert_eq!(it.scene.total(AccountKind::BankIn(BANK)), 20_460);
}

#[test]
fn a_plan_that_is_settled_twice_returns_the_cards_money_to_the_wallet() {
    let mut it = Borrower::with_cards();
    it.ask(&loan(20_000, Instalments { periods: 3, pricing: Pricing::Daily })).unwrap();
    it.reach("01-11");
    let settle = |card, quoted| Action::Settle { plan: 1, card, quoted: Some(minor(quoted)) };
    assert_eq!(it.refused(&settle(CARD, 20_090)), "QUOTE_EXPIRED");
    it.ask(&settle(CARD, 20_100)).unwrap();
    it.ask(&settle(None, 20_100)).unwrap();
    it.bank_says(Word::Paid);
    assert_eq!((it.debt(), it.gained()), (0, 20_000));
}

#[test]
fn a_repayment_bounces_once_and_a_spent_overpayment_becomes_debt() {
    let mut it = Borrower::with_cards();
    it.buy(50_000);
    let by_card = ActivityId::Request(it.ask(&repay(60_000, CARD)).unwrap().transfer);
    assert_eq!(it.refused(&Action::Bounce(by_card)), "CARD_REPAYMENT_NOT_FOUND");
    it.bank_says(Word::Paid);
    let (payer, payee) = (it.scene.payer, it.scene.payee);
    it.scene.ask(payer.tenant, pays(payer, payee.account, OPENING + 3_000)).unwrap();
    it.scene.restart();
    it.ask(&Action::Bounce(by_card)).unwrap();
    assert_eq!((it.debt(), it.scene.balance(payer)), (53_000, 0));
    assert_eq!(it.scene.total(AccountKind::BankIn(BANK)), 0);
    assert_eq!(it.activities().last().unwrap().state, ActivityState::Bounced);
    it.scene.restart();
    assert_eq!(it.refused(&Action::Bounce(by_card)), "ALREADY_BOUNCED");
}

#[test]
fn a_debit_that_comes_after_its_failure_goes_to_the_wallet() {
    let mut it = Borrower::with_cards();
    it.buy(50_000);
    it.ask(&repay(50_000, CARD)).unwrap();
    it.bank_says(Word::Declined);
    it.scene.bank_says(Word::Paid);
    assert_eq!((it.debt(), it.gained()), (50_000, 50_000));
}

#[test]
fn overlapping_prepayments_do_not_extend_the_wait() {
    let mut it = Borrower::with_cards();
    it.ask(&loan(30_000, THREE_PERIODS)).unwrap();
    let prepay = Action::Prepay { plan: 1, amount: minor(1), card: CARD, how: Prepayment::Shorten };
    for time in [midnight("02-13").minus_ms(60_000), midnight("02-14").minus_ms(120_000)] {
        it.jump(time);
        it.ask(&prepay).unwrap();
    }
    it.reach("02-14");
    assert_eq!(it.body().line.status(), Status::Suspended);
}
