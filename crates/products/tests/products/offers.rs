//! Offers on three real ledgers, with delayed cross-shard messages. However acceptances, returns
//! and deadlines race, an offer's money ends with its receiver or its sender, as the outcomes
//! reported.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

use crate::cluster::{Cluster, PEOPLE, SHARDS, person};
use ledger::{
    AccountKind, Amount, Blocker, Command, Currency, EventPlace, OrderId, Outcome, Rejection,
    ScopedKey,
};
use products::EventKind;
use products::offer::{Action, Body, OPEN_MS, PAY_MS, State, Terms};
use proptest::collection::vec;
use proptest::prelude::*;

const OPENING: u64 = 100_000;

#[derive(Clone, Debug)]
enum Step {
    /// Creates an offer (sender, receiver, amount), and pays the exact amount if the flag is set.
    Send(u8, u8, u64, bool),
    /// An account tries to accept an offer.
    Accept(usize, u8),
    Return(usize),
    Carry(u16, u16),
    Pass(u64),
    Restart(u16),
}

fn step() -> impl Strategy<Value = Step> {
    let people = || 0..PEOPLE;
    prop_oneof![
        4 => (people(), people(), 1..500_u64, prop::bool::weighted(0.9))
            .prop_map(|(from, to, units, pays)| Step::Send(from, to, units, pays)),
        8 => (any::<usize>(), people()).prop_map(|(offer, who)| Step::Accept(offer, who)),
        3 => any::<usize>().prop_map(Step::Return),
        8 => (0..SHARDS, 0..SHARDS).prop_map(|(from, to)| Step::Carry(from, to)),
        3 => prop_oneof![1..1_000_u64, Just(PAY_MS), Just(OPEN_MS - 1), Just(OPEN_MS)]
            .prop_map(Step::Pass),
        1 => (0..SHARDS).prop_map(Step::Restart),
    ]
}

proptest! {
    #![proptest_config(crate::properties::sampled(256))]

    #[test]
    fn an_offers_money_has_one_end(steps in vec(step(), 1..80)) {
        let mut run = Run::new();
        for step in steps {
            run.step(&step);
        }
        run.finish();
    }
}

struct Sent {
    id: OrderId,
    from: u8,
    to: u8,
    amount: u64,
    /// The idempotency key of its payment.
    payment: ScopedKey,
    accepted: bool,
    returned: bool,
    /// Whether it was still open when it was returned.
    by_hand: bool,
}

struct Run {
    cluster: Cluster,
    offers: Vec<Sent>,
}

impl Run {
    fn new() -> Self {
        Self { cluster: Cluster::new(OPENING), offers: Vec::new() }
    }

    fn step(&mut self, step: &Step) {
        match *step {
            Step::Send(from, to, units, pays) => self.send(from, to, units, pays),
            Step::Accept(offer, who) if !self.offers.is_empty() => {
                let offer = offer % self.offers.len();
                let action = Action::Accept { receiver: person(who) };
                let accepted = self.answer(offer, action).is_ok();
                assert!(!accepted || who == self.offers[offer].to, "{who} accepts another's");
                self.offers[offer].accepted |= accepted;
            }
            Step::Return(offer) if !self.offers.is_empty() => {
                let offer = offer % self.offers.len();
                let was_open = self.state(offer) == Some(State::Open);
                let returned = self.answer(offer, Action::Return).is_ok();
                self.offers[offer].returned |= returned;
                self.offers[offer].by_hand |= returned && was_open;
            }
            Step::Accept(..) | Step::Return(_) => {}
            Step::Carry(from, to) => self.cluster.carry(from, to),
            Step::Pass(ms) => {
                for world in &mut self.cluster.shards {
                    world.at = world.at.plus_ms(ms);
                    world.decide(Vec::new());
                }
            }
            Step::Restart(shard) => self.cluster.shards[usize::from(shard)].restart(0),
        }
    }

    fn send(&mut self, from: u8, to: u8, units: u64, pays: bool) {
        let (sender, receiver) = (person(from), person(to));
        let number = u128::try_from(self.offers.len()).unwrap();
        let id = OrderId::new(AccountKind::Offer, number << 16, receiver.slot());
        let minor = |units| Amount::from_minor(units).unwrap();
        let currency = Currency::CNY;
        let terms = Terms { sender, receiver, amount: minor(units) }.encode();
        self.cluster.ask(Command::Make { order: id, currency, terms, seed: [0; 32] });
        let amount = minor(if pays { units } else { units + 1 });
        let credit = id.payee();
        let payment =
            self.cluster.ask(Command::Transfer { debit: sender, credit, amount, currency });
        let (accepted, returned, by_hand) = (false, false, false);
        self.offers.push(Sent {
            id,
            from,
            to,
            amount: units,
            payment,
            accepted,
            returned,
            by_hand,
        });
    }

    fn answer(&mut self, offer: usize, action: Action) -> Outcome {
        let order = self.offers[offer].id;
        let scoped = self.cluster.ask(Command::Act { order, action: action.encode() });
        self.cluster.outcomes[&scoped]
    }

    fn state(&mut self, offer: usize) -> Option<State> {
        let id = self.offers[offer].id;
        self.cluster.at(id.to_u128()).ledger.order(&id).map(|order| Body::of(order).state)
    }

    /// Delivers all messages, lets every offer expire, and checks the balances.
    fn finish(&mut self) {
        for _ in 0..3 {
            for _ in 0..4 {
                (0..SHARDS)
                    .for_each(|from| (0..SHARDS).for_each(|to| self.cluster.carry(from, to)));
            }
            self.step(&Step::Pass(OPEN_MS));
        }
        let mut expected = [i128::from(OPENING); PEOPLE as usize];
        for Sent { id, from, to, amount, payment, accepted, returned, by_hand } in &self.offers {
            assert!(!(*accepted && *returned), "{id} was both accepted and returned");
            let is_paid = self.cluster.outcomes.get(payment).is_some_and(Result::is_ok);
            assert!(is_paid || !accepted, "{id} was accepted unpaid");
            self.check_told(*id, *amount, *from, *to, is_paid.then_some((*accepted, *by_hand)));
            if *accepted {
                expected[usize::from(*from)] -= i128::from(*amount);
                expected[usize::from(*to)] += i128::from(*amount);
            }
        }
        for (who, expected) in (0..PEOPLE).zip(expected) {
            let id = person(who);
            assert_eq!(self.cluster.at(id.to_u128()).ledger.account(&id).unwrap().posted, expected);
        }
        for world in &self.cluster.shards {
            let left = world.ledger.totals().get(&(Currency::CNY, AccountKind::Offer));
            assert_eq!(left.copied().unwrap_or(0), 0, "an ended offer holds no money");
        }
    }
}

impl Run {
    /// The receiver gets the event of the payment, and both sides get one event for the end.
    fn check_told(&self, id: OrderId, amount: u64, from: u8, to: u8, paid: Option<(bool, bool)>) {
        let amount = Amount::from_minor(amount).unwrap();
        let end = paid.map(|(accepted, by_hand)| match (accepted, by_hand) {
            (true, _) => EventKind::OfferAccepted { amount },
            (false, true) => EventKind::OfferReturned { amount },
            (false, false) => EventKind::OfferExpired { amount },
        });
        let opened = end.map(|_| EventKind::OfferPaid { payer: person(from), amount });
        // An offer to oneself is never created.
        let life =
            [EventKind::OfferCreated { amount }, end.unwrap_or(EventKind::OfferClosed { amount })];
        assert_eq!(
            self.told(from, id),
            if from == to { &[][..] } else { &life },
            "{id}: its sender"
        );
        let heard: Vec<_> = opened.into_iter().chain(end).collect();
        assert_eq!(self.told(to, id), heard, "{id}: its receiver");
    }

    fn told(&self, who: u8, offer: OrderId) -> Vec<EventKind> {
        let shards = self.cluster.shards[0].ledger.books().shards;
        let world = &self.cluster.shards[usize::from(shards.shard(person(who).slot()))];
        let events = world.events(person(who), EventPlace::default()).into_iter();
        let of = events.filter(|(_, event)| event.order == offer);
        let told = of.map(|(_, event)| EventKind::read(&event.what).unwrap());
        told.filter(|told| !matches!(told, EventKind::UnclaimedKept { .. })).collect()
    }
}

/// The deadline to the millisecond, and the outcomes of repeated and late actions.
#[test]
fn an_offer_from_creation_to_expiry() {
    let mut run = Run::new();
    for _ in 0..3 {
        run.step(&Step::Send(0, 3, 700, true));
    }
    let (mine, others) =
        (Action::Accept { receiver: person(3) }, Action::Accept { receiver: person(1) });
    assert_eq!(run.answer(0, others), Err(Rejection::OfferForAnother));
    assert!(run.answer(0, mine).is_ok());
    assert!(run.answer(0, mine).is_ok(), "a repeat under another key succeeds");
    assert_eq!(run.answer(0, Action::Return), Err(Rejection::OfferEnded));
    assert!(run.answer(1, Action::Return).is_ok());
    assert_eq!(run.answer(1, mine), Err(Rejection::OfferEnded));
    let has = |run: &mut Run, who| {
        run.cluster.at(person(who).to_u128()).ledger.account(&person(who)).unwrap().posted
    };
    assert_eq!(has(&mut run, 3), i128::from(OPENING) + 700);
    assert_eq!(has(&mut run, 0), i128::from(OPENING) - 1_400, "the second is back at once");
    run.step(&Step::Pass(OPEN_MS - 1));
    assert_eq!(run.state(2), Some(State::Open));
    run.step(&Step::Pass(1));
    assert_eq!(run.state(2), Some(State::Returned));
    assert_eq!(run.answer(2, mine), Err(Rejection::OfferEnded));
    assert_eq!(has(&mut run, 0), i128::from(OPENING) - 700);
}

#[test]
fn an_open_offer_blocks_closing_its_receiver() {
    let mut run = Run::new();
    run.step(&Step::Send(0, 3, 700, true));
    let close = |run: &mut Run| {
        let scoped = run.cluster.ask(Command::Close { account: person(3) });
        let Err(Rejection::AccountInUse { blockers }) = run.cluster.outcomes[&scoped] else {
            panic!()
        };
        blockers.iter().collect::<Vec<_>>()
    };
    assert_eq!(close(&mut run), [Blocker::Balance, Blocker::Offers]);
    run.answer(0, Action::Return).unwrap();
    assert_eq!(close(&mut run), [Blocker::Balance]);
}
