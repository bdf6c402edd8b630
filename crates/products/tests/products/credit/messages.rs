//! What a line exchanges with a score and with an order that collects from it.

use ledger::directory::LEVEL_2;
use ledger::{
    AccountId, Command, Currency, Effect, EventRules, Input, Order, OrderId, OrderKind, Present,
    Product, Products, Rejection, Step, SubKind, Trigger,
};
use products::Business;
use products::credit::order::{Collected, Message, line_id};
use products::score::{self, CreditMessage};
use products::tables::{CASH_LOAN, PAY_LATER};

use super::{Borrower, LIMIT, midnight, repay};
use crate::cluster::person;
use crate::scene::{Layout, OPENING, Scene, minor};
use crate::world::World;

/// Stands in for scores and bookmarks. It sends each action to the line, and keeps the last answer.
#[derive(Debug)]
struct Relay;

impl Product for Relay {
    fn decide(
        &self,
        order: &Order,
        trigger: Trigger<'_>,
        _: Present<'_>,
    ) -> Result<Step, Rejection> {
        Ok(if let Trigger::Asked(message) = trigger {
            let line = line_id(order.tenant, person(0), PAY_LATER);
            Step::unchanged(order).with(Effect::Send(line, message.to_vec()))
        } else if let Trigger::Received { message, .. } = trigger {
            Step::new(message.to_vec(), None)
        } else if let Trigger::Undelivered { why, .. } = trigger {
            Step::new(why.code().into(), None)
        } else {
            Step::new(vec![0], None).with(Effect::Meter(person(0)))
        })
    }

    fn level(&self, _: Input<'_>) -> u32 {
        LEVEL_2
    }
}

impl EventRules for Relay {}

impl Products for Relay {
    fn product(&self, kind: OrderKind) -> Option<&dyn Product> {
        let is_relay = matches!(kind, OrderKind::Sub(SubKind::Score | SubKind::Bookmark));
        if is_relay { Some(self) } else { Business.product(kind) }
    }
}

impl Borrower {
    fn with_relays(layout: Layout) -> Self {
        let mut scene = Scene::without_payee(LEVEL_2, layout, 1);
        scene.groups[0] = World::with_products(scene.groups[0].ledger.books(), &Relay);
        scene.groups[0].ledger.start_at_level(LEVEL_2).unwrap();
        scene.open(scene.payer, OPENING);
        scene.open(scene.payee, OPENING);
        Self::of(scene)
    }

    fn send_from(&mut self, order: OrderId, action: Vec<u8>) {
        let make = Command::Make { order, currency: Currency::CNY, terms: vec![0], seed: [0; 32] };
        self.scene.submit(self.scene.payer.tenant, make);
        self.scene.ask(self.scene.payer.tenant, Command::Act { order, action }).unwrap();
    }

    fn heard_by(&self, order: OrderId) -> Vec<u8> {
        self.scene.groups[0].order(&order).unwrap().body.to_vec()
    }

    fn score_id(&self) -> OrderId {
        score::record_id(self.scene.payer.tenant, self.scene.payer.account)
    }
}

#[test]
fn a_score_lifts_the_limit_once_and_within_the_exposure_cap() {
    let mut it = Borrower::with_relays(Layout::SameShard);
    it.apply_for(it.scene.payer, CASH_LOAN, 20_000_000 - 570_000).unwrap();
    for (ppm, limit) in [(100_000, 550_000), (100_000, 550_000), (300_000, 570_000), (0, 570_000)] {
        it.send_from(it.score_id(), CreditMessage::Uplift { ppm }.encode());
        assert_eq!((it.settled().limit(), it.body().approved), (limit, LIMIT));
    }
}

#[test]
fn a_score_gets_earlier_bills_when_it_opens_and_later_ones_at_once() {
    let mut it = Borrower::with_relays(Layout::SameShard);
    it.buy(20_000);
    it.reach("02-05");
    it.ask(&repay(20_000, None)).unwrap();
    it.buy(30_000);
    it.reach("02-20");
    it.send_from(it.score_id(), CreditMessage::Opened { since: midnight("01-01") }.encode());
    let heard = |it: &Borrower| score::Message::read(&it.heard_by(it.score_id())).unwrap();
    assert_eq!(heard(&it), score::Message::OnTime { at: midnight("02-05") });
    it.reach("03-20");
    assert_eq!(heard(&it), score::Message::Defaulted { at: midnight("03-13"), amount: 30_000 });
}

#[test]
fn a_collection_is_always_answered() {
    for layout in [Layout::SameShard, Layout::CrossShard] {
        let mut it = Borrower::with_relays(layout);
        let collector = OrderId::of_kind(SubKind::Bookmark.into(), 0, person(0).slot());
        let charge = it.charge(100).payee();
        let mut collect = |payee: AccountId, units| {
            it.send_from(
                collector,
                Message::Collect { payee, charge, amount: minor(units) }.encode(),
            );
            it.heard_by(collector)
        };
        assert_eq!(collect(charge, LIMIT + 1), b"CREDIT_LIMIT_EXCEEDED");
        for (payee, is_paid) in [(person(5), false), (charge, true)] {
            assert_eq!(Collected::read(&collect(payee, 100)), Some(Collected { payee, is_paid }));
        }
        assert_eq!(it.debt(), 100);
    }
}
