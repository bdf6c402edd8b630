//! Webhook endpoints on the real ledger. For any responses and leader changes, every event of an
//! account is sent until it is accepted or given up.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

mod accounts;
mod backlog;
mod options;

use std::collections::BTreeSet;

use crate::world::{World, request};
use ledger::{
    AccountId, AccountKind, Amount, Books, Command, Currency, Decided, Event, EventFilter, EventId,
    EventPlace, OrderId, Outcome, Rejection, Shards,
};
use products::endpoint::{
    AGAIN_S, Action, Attempt, Body, LATE_MAX, LOG_MAX, Lane, State, Task, Terms, Wanted,
    begins_after,
};
use products::{Business, EventKind, Rate, merchant};
use proptest::collection::vec;
use proptest::prelude::*;

const SHOP: AccountId = person(0);
const CUSTOMER: AccountId = person(1);
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

const fn person(who: u8) -> AccountId {
    AccountId::from_u128(0x0192_0000_0000_7000_8000_0000_0000_0000 | (who as u128) << 12)
}

fn endpoint() -> OrderId {
    OrderId::new(AccountKind::Endpoint, SHOP.to_u128(), SHOP.slot())
}

fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

struct Run {
    world: World,
    asked: u64,
    charges: Vec<OrderId>,
    taken: BTreeSet<EventPlace>,
    given_up: BTreeSet<EventPlace>,
}

impl Run {
    /// A shop whose endpoint is created after its first two charges.
    fn new() -> Self {
        let books = Books { shard: 0, shards: Shards::new(1).unwrap() };
        let world = World::with_products(books, &Business);
        let mut run = Self {
            world,
            asked: 0,
            charges: Vec::new(),
            taken: BTreeSet::new(),
            given_up: BTreeSet::new(),
        };
        for account in [SHOP, CUSTOMER] {
            let (currency, kind, opening) =
                (Currency::CNY, AccountKind::Wallet, Some(minor(1_000_000)));
            run.ask(Command::Open { account, currency, kind, opening }).unwrap();
        }
        run.charge(2);
        let terms = Terms { account: SHOP, url: "https://shop.example/".to_owned() };
        let seed = begins_after(run.world.ledger.index());
        let (order, currency) = (endpoint(), Currency::CNY);
        run.ask(Command::Make { order, currency, terms: terms.encode(), seed }).unwrap();
        run
    }

    fn decide(&mut self, command: Command) -> Decided {
        self.asked += 1;
        // A key's version replaces bits 12 to 15 of this number.
        self.world.decide(vec![request(self.asked << 16, command)])
    }

    fn ask(&mut self, command: Command) -> Outcome {
        self.decide(command).answers[0].now().unwrap().outcome
    }

    fn act(&mut self, action: &Action) -> Outcome {
        self.ask(Command::Act { order: endpoint(), action: action.encode() })
    }

    /// Creates and pays `count` charges, with two events each.
    fn charge(&mut self, count: usize) {
        for _ in 0..count {
            let (order, currency) = (
                OrderId::new(AccountKind::Charge, u128::from(self.asked) << 16, SHOP.slot()),
                Currency::CNY,
            );
            // With profit sharing, settlement and its event come only after 30 days.
            let (fee, share_cap, amount) = (Rate::ZERO, Rate::from_ppm(1).unwrap(), minor(100));
            let terms = merchant::Terms { merchant: SHOP, amount, fee, share_cap }.encode();
            self.ask(Command::Make { order, currency, terms, seed: [0; 32] }).unwrap();
            let (debit, credit) = (CUSTOMER, order.payee());
            let paid = self.decide(Command::Transfer { debit, credit, amount, currency });
            assert_eq!(paid.reported.len(), 1, "the leader is notified");
            self.charges.push(order);
        }
    }

    fn refund(&mut self, which: usize) {
        let Some(which) = which.checked_rem(self.charges.len()) else { return };
        let action = merchant::Action::Refund(minor(1)).encode();
        let _ = self.ask(Command::Act { order: self.charges[which], action });
    }

    fn all(&self, account: AccountId) -> Vec<(EventPlace, Event)> {
        self.world.events_of(account, EventPlace::default(), EventFilter::All, usize::MAX)
    }

    fn body(&self) -> Body {
        Body::of(self.world.ledger.order(&endpoint()).unwrap())
    }

    /// The attempts of the next round. The receiver cycles through `answers`.
    fn attempts(&self, answers: &[u16]) -> Vec<Attempt> {
        let level = self.world.ledger.directory().level();
        let Some(Task::Send(Wanted { account, late, after, filter, new_max })) =
            self.body().task(Lane::Main, self.world.at, level)
        else {
            return Vec::new();
        };
        let all = self.all(account);
        let is_late = |place: &EventPlace| late.iter().any(|event| event.place == *place);
        let again = all.iter().filter(|(place, _)| is_late(place));
        let new = self.world.events_of(account, after, filter, new_max);
        let answers = answers.iter().copied().cycle();
        let sent = again.chain(&new).zip(answers);
        sent.map(|((place, event), status)| {
            let event = EventId { shard: 0, place: *place, at: event.at };
            Attempt { event, status, pause_s: 0 }
        })
        .collect()
    }

    /// Runs one round. Returns `false` if there was nothing to send.
    fn round(&mut self, answers: &[u16]) -> bool {
        let (round, attempts) = (self.body().round, self.attempts(answers));
        if attempts.is_empty() {
            return false;
        }
        let taken = attempts.iter().filter(|attempt| attempt.status == 200);
        self.taken.extend(taken.map(|attempt| attempt.event.place));
        let sent = Action::Sent { round, attempts };
        self.act(&sent).unwrap();
        // A duplicate report from a second leader changes nothing.
        let body = self.body();
        self.act(&sent).unwrap();
        assert_eq!(self.body(), body);
        assert!(body.late.len() <= LATE_MAX && body.log.len() <= LOG_MAX);
        let given_up = body.log.iter().filter(|sent| sent.is_given_up);
        self.given_up.extend(given_up.map(|sent| sent.event.place));
        true
    }

    fn pass(&mut self, ms: u64) -> Decided {
        self.world.at = self.world.at.plus_ms(ms);
        self.world.decide(Vec::new())
    }
}

#[test]
fn events_are_sent_from_then_on_and_once_more_when_asked() {
    let mut run = Run::new();
    assert!(!run.round(&[200]), "earlier events are not sent");
    run.charge(20);
    run.world.checkpoint();
    run.charge(1);
    assert!(run.round(&[200]) && run.round(&[200]) && !run.round(&[200]));
    assert_eq!((run.taken.len(), run.body().late.len()), (42, 0));
    run.taken.clear();
    run.act(&Action::Replay(EventPlace::default())).unwrap();
    while run.round(&[200]) {}
    assert_eq!(run.taken.len(), 47, "every event so far");
    let first = run.world.events(SHOP, EventPlace::default()).remove(1).1;
    let paid = EventKind::ChargePaid { payer: CUSTOMER, amount: minor(100) };
    assert_eq!((EventKind::read(&first.what), first.order), (Some(paid), run.charges[0]));
}

#[test]
fn a_failed_event_is_retried_for_a_day_and_blocks_no_other() {
    let mut run = Run::new();
    run.charge(2);
    assert!(run.round(&[200, 500, 200, 200]));
    assert_eq!(run.taken.len(), 3);
    for again_s in AGAIN_S {
        assert_eq!(run.body().late.len(), 1);
        assert!(!run.round(&[500]), "no retry for {again_s} s");
        let decided = run.pass(again_s * 1_000);
        assert_eq!(decided.external_calls, [endpoint()], "the timer starts the retry");
        assert!(run.round(&[500]));
    }
    let body = run.body();
    assert!(body.late.is_empty() && body.log.last().unwrap().is_given_up);
    assert_eq!(
        run.pass(60 * 60 * 1_000).external_calls,
        [endpoint()],
        "the timer checks for unsent events"
    );
    assert!(!run.round(&[200]));
}

#[test]
fn a_receiver_that_is_gone_misses_nothing() {
    let mut run = Run::new();
    run.charge(75);
    while run.round(&[0]) {}
    assert_eq!(run.body().late.len(), LATE_MAX, "new events wait for room to retry");
    run.pass(60_000);
    while run.round(&[200]) {
        run.pass(60_000);
    }
    assert_eq!(run.taken.len(), 150);

    run.charge(1);
    assert!(run.round(&[410]));
    assert_eq!(run.body().state, State::Gone);
    run.charge(1);
    assert!(!run.round(&[200]) && run.pass(DAY_MS).external_calls.is_empty());
    run.act(&Action::Set("https://new.example/".to_owned())).unwrap();
    while run.round(&[200]) {}
    assert_eq!(run.taken.len(), 154);
    assert_eq!(run.act(&Action::Set(String::new())), Err(Rejection::InvalidCommand));
    run.act(&Action::Stop).unwrap();
    run.charge(1);
    assert!(!run.round(&[200]));
}

#[test]
fn the_results_of_an_outdated_round_are_ignored() {
    let mut run = Run::new();
    run.charge(2);
    let sent = Action::Sent { round: run.body().round, attempts: run.attempts(&[410]) };
    run.act(&Action::Set("https://new.example/".to_owned())).unwrap();
    let late = run.decide(Command::Act { order: endpoint(), action: sent.encode() });
    assert_eq!(late.external_calls, [endpoint()], "a new round starts at once");
    assert_eq!((run.body().state, run.body().late.len()), (State::On, 0));
    let sent = Action::Sent { round: run.body().round, attempts: run.attempts(&[200]) };
    run.act(&Action::Replay(EventPlace::default())).unwrap();
    run.act(&sent).unwrap();
    while run.round(&[200]) {}
    assert_eq!(run.taken.len(), 9);
}

#[derive(Clone, Debug)]
enum Step {
    Charge(usize),
    Refund(usize),
    Transfer,
    Round(Vec<u16>),
    Pass(u64),
    Stop,
    Set,
    Rotate,
    Replay(usize),
    Checkpoint,
    Restart,
}

fn step() -> impl Strategy<Value = Step> {
    let answer = || prop_oneof![4 => Just(200_u16), 3 => Just(500), 1 => Just(0)];
    prop_oneof![
        4 => (1..12_usize).prop_map(Step::Charge),
        2 => any::<usize>().prop_map(Step::Refund),
        3 => Just(Step::Transfer),
        6 => vec(answer(), 1..8).prop_map(Step::Round),
        3 => prop_oneof![Just(1), Just(15_000), Just(600_000), Just(20_000_000)].prop_map(Step::Pass),
        1 => Just(Step::Stop),
        2 => Just(Step::Set),
        1 => Just(Step::Rotate),
        1 => any::<usize>().prop_map(Step::Replay),
        1 => Just(Step::Checkpoint),
        1 => Just(Step::Restart),
    ]
}

proptest! {
    #![proptest_config(crate::properties::sampled(128))]

    #[test]
    fn none_is_left_out(steps in vec(step(), 1..60)) {
        let mut run = Run::new();
        let begins = run.body().after;
        let url = "https://shop.example/".to_owned();
        for step in steps {
            match step {
                Step::Charge(count) => run.charge(count),
                Step::Refund(which) => run.refund(which),
                Step::Transfer => drop(run.ask(accounts::transfer(CUSTOMER, SHOP, 1))),
                Step::Round(answers) => drop(run.round(&answers)),
                Step::Pass(ms) => drop(run.pass(ms)),
                Step::Stop => drop(run.act(&Action::Stop)),
                Step::Set => drop(run.act(&Action::Set(url.clone()))),
                Step::Rotate => drop(run.act(&Action::Rotate)),
                Step::Replay(which) => {
                    let events = run.world.events(SHOP, EventPlace::default());
                    let (after, _) = events[which % events.len()];
                    run.act(&Action::Replay(after)).unwrap();
                }
                Step::Checkpoint => run.world.checkpoint(),
                Step::Restart => run.world.restart(0),
            }
        }
        run.act(&Action::Set(url)).unwrap();
        loop {
            while run.round(&[200]) {}
            if run.body().late.is_empty() {
                break;
            }
            run.pass(30_000_000);
        }
        let is_done = |place| run.taken.contains(place) || run.given_up.contains(place);
        let events = run.all(SHOP);
        let missed: Vec<_> =
            events.iter().filter(|(place, _)| *place > begins && !is_done(place)).collect();
        prop_assert!(missed.is_empty(), "{missed:?}");
        prop_assert!(events.windows(2).all(|two| two[0].0 < two[1].0));
    }
}
