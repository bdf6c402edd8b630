//! A card that is asked to pay an order is never debited beside another payment of it.

#![allow(clippy::unwrap_used, reason = "a test that panics has failed")]

use ledger::feature::{LEVEL_5, LEVEL_MAX};
use ledger::{
    AccountKind, Authority, Command, Currency, FreezeScope, Leg, OrderId, Outcome, Rejection,
};
use products::bank::Word;
use products::credit::order::{self as credit, Purchase};
use products::customer::{self, CardId, Identity, Payment, Way};
use products::repayment;
use products::score::BirthDate;
use products::tables::PAY_LATER;

use crate::cluster::person;
use crate::operations::{self as op, CARD, UNITS};
use crate::scene::{BANK, LAYOUTS, Layout, OPENING, Party, Scene, minor};

/// A charge whose payer's card is waiting for its bank.
struct Checkout {
    scene: Scene,
    charge: OrderId,
    record: OrderId,
}

impl Checkout {
    fn waiting(level: u32, layout: Layout) -> (Self, OrderId) {
        let mut scene = Scene::new(level, layout, 1);
        let (payer, payee) = (scene.payer, scene.payee);
        let (charge, record) =
            (op::charge(&mut scene, payee, UNITS), op::customer(&mut scene, payer));
        let mut it = Self { scene, charge, record };
        let payment = it.pay(CARD).unwrap().made(AccountKind::Repayment, record.slot());
        (it, payment)
    }

    fn act(&mut self, order: OrderId, action: Vec<u8>) -> Outcome {
        self.scene.ask(self.scene.payer.tenant, Command::Act { order, action })
    }

    fn pay(&mut self, from: Option<CardId>) -> Outcome {
        let (payee, amount, currency) = (self.charge.payee(), minor(UNITS), Currency::CNY);
        let (way, is_confirmed, until) = (Way::Online, false, None);
        let payment = Payment { payee, amount, currency, way, is_confirmed, from, until };
        self.act(self.record, customer::Action::Pay(payment).encode())
    }

    fn transfer(&mut self, from: Party) -> Outcome {
        self.scene.ask(from.tenant, op::pays(from, self.charge.payee(), UNITS))
    }

    fn pay_with_credit(&mut self) -> Outcome {
        let Party { account, tenant } = self.scene.payer;
        let identity = Identity { class: 3, is_name_checked: true, is_face_checked: true };
        let born = BirthDate::parse("1990-05-17").unwrap();
        self.act(self.record, customer::Action::Attest(identity, None, born).encode()).unwrap();
        let order = credit::line_id(tenant, account, PAY_LATER);
        let (product, decision) = (PAY_LATER.to_owned(), "D-1".to_owned());
        let terms = credit::Terms { account, product, bill_day: 1, decision, limit: OPENING };
        let open =
            Command::Make { order, currency: Currency::CNY, terms: terms.encode(), seed: [0; 32] };
        self.scene.ask(tenant, open).unwrap();
        let (payee, amount, way) = (self.charge.payee(), minor(UNITS), Way::Online);
        let purchase =
            Purchase { payee, amount, plan: None, way, is_confirmed: false, until: None };
        self.act(order, credit::Action::Pay(purchase).encode())
    }

    fn let_a_friend_pay(&mut self) {
        let friend = Party { account: person(2), ..self.scene.payer };
        self.scene.open(friend, UNITS);
        self.transfer(friend).unwrap();
    }

    /// The bank pays whatever it is asked. Returns what the wallet and the card have lost in the end.
    fn costs(&mut self) -> [i128; 2] {
        for _ in 0..4 {
            self.scene.bank_says(Word::Paid);
            self.scene.pass(1);
        }
        let [taken, returned] = [AccountKind::BankIn(BANK), AccountKind::BankOut(BANK)]
            .map(|it| self.scene.total(it).abs());
        let wallet = i128::from(OPENING).saturating_sub(self.scene.balance(self.scene.payer));
        [wallet, taken.saturating_sub(returned)]
    }
}

const PRICE: i128 = UNITS as i128;

#[test]
fn no_other_source_pays_while_the_bank_is_asked() {
    for layout in LAYOUTS {
        let (mut it, _) = Checkout::waiting(LEVEL_MAX, layout);
        it.scene.restart();
        let payer = it.scene.payer;
        let others =
            [it.pay(None), it.pay(Some(CardId(1))), it.transfer(payer), it.pay_with_credit()];
        assert_eq!(others, [Err(Rejection::PaymentInProgress); 4], "{layout:?}");
        assert_eq!(it.costs(), [0, PRICE]);
        assert_eq!(it.scene.total(AccountKind::Charge), PRICE);
    }
}

#[test]
fn the_balance_pays_once_the_bank_has_declined() {
    let (mut it, _) = Checkout::waiting(LEVEL_MAX, Layout::CrossShard);
    it.scene.bank_says(Word::Declined);
    it.pay(None).unwrap();
    assert_eq!(it.costs(), [PRICE, 0]);
}

#[test]
fn money_that_the_payee_refuses_goes_back_to_the_card() {
    for layout in LAYOUTS {
        for (level, costs) in [(LEVEL_5, [-PRICE, PRICE]), (LEVEL_MAX, [0, 0])] {
            let (mut it, _) = Checkout::waiting(level, layout);
            it.let_a_friend_pay();
            assert_eq!(it.costs(), costs, "{layout:?}");
        }
    }
}

#[test]
fn a_second_payment_from_before_the_raise_goes_back_to_its_card() {
    let (mut it, _) = Checkout::waiting(LEVEL_5, Layout::SameShard);
    it.pay(Some(CardId(1))).unwrap();
    it.scene.raise_level_to(ledger::feature::LEVEL_6);
    assert_eq!(it.pay(None), Err(Rejection::PaymentInProgress));
    assert_eq!(it.costs(), [0, PRICE]);
}

#[test]
fn refused_money_stays_in_a_wallet_that_was_frozen_on_its_way() {
    let (mut it, payment) = Checkout::waiting(LEVEL_MAX, Layout::CrossShard);
    it.let_a_friend_pay();
    let Party { account, tenant } = it.scene.payer;
    let action = repayment::Action::Hear(repayment::Bank::Payers, Word::Paid).encode();
    it.scene.submit(tenant, Command::Act { order: payment, action });
    let (scope, authority) = (FreezeScope::Debit, Authority::Risk);
    it.scene.submit(tenant, Command::Freeze { account, scope, authority });
    assert_eq!(it.costs(), [-PRICE, PRICE]);
    assert!(it.scene.home(account).order(&payment).unwrap().ended_at.is_some());
}

#[test]
fn a_leg_of_a_multi_transfer_pays_no_order() {
    for layout in LAYOUTS {
        let (mut it, _) = Checkout::waiting(LEVEL_MAX, layout);
        let Party { account, tenant } = it.scene.payer;
        let legs = vec![Leg { debit: account, credit: it.charge.payee(), amount: minor(UNITS) }];
        let command = Command::MultiTransfer { initiator: account, currency: Currency::CNY, legs };
        assert!(it.scene.ask(tenant, command).is_err(), "{layout:?}");
        assert_eq!(it.costs(), [0, PRICE]);
    }
}
