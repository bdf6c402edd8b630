//! Protected and frozen wallets, and the limits of codes.

use ledger::{Authority, Command, Currency, FreezeScope};
use products::bank::Word;
use products::closure;
use products::credit::line::Autopay;
use products::credit::order::{Action, CreditEvent, Purchase};
use products::customer::wallet::{Payee, Verification, WalletAction, record_id};
use products::customer::{self, Proof, Way};

use super::{Borrower, THREE_PERIODS, draw, loan, purchase, repay};
use crate::cluster::person;
use crate::operations::CARD;
use crate::scene::{Party, minor};

const PASSWORD: Proof = Proof([1; 32]);
const AUTOPAY: Action = Action::SetAutopay { autopay: Autopay::Full, card: None };

impl Borrower {
    fn authorize(&mut self, payee: Payee, units: u64) {
        self.customer(&customer::Action::Wallet(WalletAction::Authorize {
            nonce: 7,
            verification: Verification::Password(PASSWORD),
            payments: vec![(payee, minor(units))],
            currency: Currency::CNY,
            ttl_ms: 60_000,
        }));
    }

    fn customer(&mut self, action: &customer::Action) {
        let Party { account, tenant } = self.scene.payer;
        let (order, action) = (record_id(tenant, account), action.encode());
        self.scene.ask(tenant, Command::Act { order, action }).unwrap();
    }
}

#[test]
fn a_protected_wallet_authorizes_every_use_once() {
    let mut it = Borrower::with_cards();
    it.ask(&draw(5_000, None)).unwrap();
    it.customer(&customer::Action::Password { old: None, new: Some(PASSWORD) });
    it.customer(&customer::Action::Wallet(WalletAction::Protect));
    let (wallet, shop, line) = (it.scene.payer.account, it.scene.payee.account, it.line.payee());
    for (action, payee) in [
        (Action::Pay(purchase(shop, 100)), Payee::Account(shop)),
        (draw(100, None), Payee::Account(wallet)),
        (loan(100, THREE_PERIODS), Payee::Account(wallet)),
        (draw(100, CARD), Payee::Card(CARD.unwrap())),
        (Action::CancelDraw(minor(100)), Payee::Account(line)),
        (Action::Settle { plan: 1, card: None, quoted: None }, Payee::Account(line)),
        (repay(100, None), Payee::Account(line)),
        (repay(100, CARD), Payee::Account(line)),
    ] {
        assert_eq!(it.refused(&action), "AUTHORIZATION_NEEDED", "{action:?}");
        it.authorize(payee, 100);
        it.ask(&action).unwrap();
        it.refused(&action);
    }
    it.bank_says(Word::Paid);
    assert_eq!(it.refused(&AUTOPAY), "PASSWORD_NEEDED");
    it.customer(&customer::Action::Prove(PASSWORD));
    it.ask(&AUTOPAY).unwrap();
    it.reach("02-09");
    assert_eq!(it.settled().receivables().principal, 0);
}

#[test]
fn a_returned_payment_gives_back_the_limit_of_codes() {
    let mut it = Borrower::with_cards();
    let scan = |payee| Action::Pay(Purchase { way: Way::StaticCode, ..purchase(payee, 30_000) });
    assert_eq!(it.refused(&scan(person(5))), "RETURNED");
    it.ask(&scan(it.scene.payee.account)).unwrap();
    assert_eq!(it.refused(&scan(it.scene.payee.account)), "LIMIT_EXCEEDED");
}

#[test]
fn a_frozen_wallet_borrows_nothing_and_repays_only_by_card() {
    let mut it = Borrower::with_cards();
    it.buy(50_000);
    it.ask(&AUTOPAY).unwrap();
    let Party { account, tenant } = it.scene.payer;
    let freeze = Command::Freeze { account, scope: FreezeScope::All, authority: Authority::Risk };
    it.scene.ask(tenant, freeze).unwrap();
    let pay = Action::Pay(purchase(it.scene.payee.account, 1));
    for action in [pay, draw(1, None), draw(1, CARD), repay(1, None)] {
        assert_eq!(it.refused(&action), "ACCOUNT_FROZEN", "{action:?}");
    }
    it.reach("02-09");
    assert!(it.events().contains(&CreditEvent::AutopayMissed { bill: 1, missing: 50_000 }));
    it.ask(&repay(50_000, CARD)).unwrap();
    it.bank_says(Word::Paid);
    assert_eq!((it.debt(), it.gained()), (0, 0));
}

#[test]
fn a_card_cannot_overpay_a_wallet_that_takes_no_money() {
    let mut it = Borrower::with_cards();
    it.buy(50_000);
    let Party { account, tenant } = it.scene.payer;
    let freeze = Command::Freeze { account, scope: FreezeScope::All, authority: Authority::Risk };
    it.scene.ask(tenant, freeze).unwrap();
    assert_eq!(it.refused(&repay(50_001, CARD)), "ACCOUNT_FROZEN");
    it.ask(&repay(50_000, CARD)).unwrap();
    assert_eq!(it.refused(&repay(1, CARD)), "ACCOUNT_FROZEN");
}

#[test]
fn a_cards_overpayment_counts_as_a_top_up() {
    let mut it = Borrower::with_cards();
    it.buy(400_000);
    it.customer(&customer::Action::Password { old: None, new: Some(PASSWORD) });
    it.customer(&customer::Action::Wallet(WalletAction::Protect));
    let attempts = [(500_000, Word::Declined), (500_000, Word::Paid), (1, Word::Paid)];
    let codes = attempts.map(|(units, word)| {
        it.authorize(Payee::Account(it.line.payee()), units);
        let outcome = it.ask(&repay(units, CARD));
        it.bank_says(word);
        outcome.err().map(|why| why.code())
    });
    assert_eq!((codes, it.gained()), ([None, None, Some("LIMIT_EXCEEDED")], 100_000));
}

#[test]
fn a_wallet_that_buys_on_credit_is_not_dormant() {
    let mut it = Borrower::with_cards();
    let Party { account, tenant } = it.scene.payer;
    let order = closure::Wallet { tenant, account }.closure();
    let terms = closure::Terms { account }.encode();
    let make = Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] };
    it.scene.ask(tenant, make).unwrap();
    let action = closure::Action::SetDormancy(Some(30)).encode();
    it.scene.ask(tenant, Command::Act { order, action }).unwrap();
    it.reach("01-20");
    it.buy(500);
    for (day, has_notice) in [("02-02", false), ("02-19", false), ("02-20", true)] {
        it.scene.restart();
        it.reach(day);
        let body = closure::Body::read(&it.scene.groups[0].order(&order).unwrap()).unwrap();
        assert_eq!(body.notice.is_some(), has_notice, "{day}");
    }
}
