//! Envelopes on three real ledgers, with delayed cross-shard messages.
//!
//! Accounts are closed and frozen, keys are reused, checkpoints are taken and replicas restart. In
//! the end each envelope's money is with its receivers, one share each, or back with its sender.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

pub(crate) mod short_path;

use std::collections::BTreeMap;

use crate::world::{START, World, request};
use ledger::{
    AccountId, AccountKind, Amount, Authority, Blocker, Books, Command, Currency, EventPlace,
    FreezeScope, OrderId, Outcome, Rejection, RequestResult, ScopedKey, Shards, Slot, Time,
};
use products::envelope::{Action, OPEN_MS, PAY_MS, Share, Split, Terms};
use products::{Business, EventKind};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::strategy::ValueTree;

const SHARDS: u16 = 3;
const PEOPLE: u8 = 9;
const OPENING: u64 = 100_000;
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

#[derive(Clone, Debug)]
enum Step {
    /// Creates an envelope, and pays the exact total if `pays` is set.
    Send {
        from: u8,
        shares: u16,
        each: u64,
        split: u8,
        pays: bool,
    },
    /// Claims a share, twice if `again` is set.
    Open {
        envelope: usize,
        who: u8,
        again: bool,
    },
    /// Repeats an earlier request under the same key.
    Again(usize),
    Freeze(u8),
    Unfreeze(u8),
    /// Transfers an account's whole balance to the next account, and closes it.
    Leave(u8),
    Carry(u16, u16),
    Pass(u64),
    Checkpoint(u16),
    Restart(u16),
}

fn step() -> impl Strategy<Value = Step> {
    let send = (0..PEOPLE, 1..6_u16, 1..200_u64, 0..3_u8, prop::bool::weighted(0.9));
    let send = send.prop_map(|(from, shares, each, split, pays)| Step::Send {
        from,
        shares,
        each,
        split,
        pays,
    });
    let open = (any::<usize>(), 0..PEOPLE, any::<bool>());
    prop_oneof![
        4 => send,
        20 => open.prop_map(|(envelope, who, again)| Step::Open { envelope, who, again }),
        3 => any::<usize>().prop_map(Step::Again),
        1 => (0..PEOPLE).prop_map(Step::Freeze),
        1 => (0..PEOPLE).prop_map(Step::Unfreeze),
        1 => (0..PEOPLE).prop_map(Step::Leave),
        8 => (0..SHARDS, 0..SHARDS).prop_map(|(from, to)| Step::Carry(from, to)),
        3 => prop_oneof![1..1_000_u64, Just(PAY_MS), Just(OPEN_MS - 1), Just(OPEN_MS)].prop_map(Step::Pass),
        1 => (0..SHARDS).prop_map(Step::Checkpoint),
        1 => (0..SHARDS).prop_map(Step::Restart),
    ]
}

proptest! {
    #![proptest_config(crate::properties::sampled(256))]

    #[test]
    fn an_envelopes_money_is_opened_once_or_comes_back(steps in vec(step(), 1..80)) {
        let mut run = Run::new();
        for step in &steps {
            run.step(step);
        }
        run.finish();
        run.shards.iter().for_each(short_path::assert_is_the_general_one);
    }
}

/// Checks that the generated steps reach every possible outcome of an envelope.
#[test]
fn the_draws_reach_every_end_of_an_envelope() {
    let mut runner = proptest::test_runner::TestRunner::deterministic();
    let mut met: BTreeMap<&str, u32> = BTreeMap::new();
    for _ in 0..256 {
        let mut run = Run::new();
        for step in vec(step(), 1..80).new_tree(&mut runner).unwrap().current() {
            run.step(&step);
        }
        run.finish();
        for end in run.met {
            *met.entry(end).or_default() += 1;
        }
    }
    let ends = [
        "ENVELOPE_EMPTY",
        "ENVELOPE_EXPIRED",
        "ENVELOPE_FOR_OTHERS",
        "ORDER_NOT_FOUND",
        "ORDER_NOT_PAYABLE",
        "RETURNED",
        "opened",
        "opened again",
        "refunded",
        "unclaimed",
        "unclaimed for ever",
    ];
    for end in ends {
        assert!(met.contains_key(end), "no case reaches {end}: {met:#?}");
    }
}

struct Sent {
    id: OrderId,
    from: u8,
    total: u64,
    /// The idempotency key of its payment.
    payment: ScopedKey,
    shares: BTreeMap<u8, u32>,
}

struct Run {
    shards: Vec<World>,
    envelopes: Vec<Sent>,
    asked: Vec<(u64, Command)>,
    /// Final outcomes by key, each with the claimed share.
    outcomes: BTreeMap<ScopedKey, (Outcome, u32)>,
    closed: [bool; PEOPLE as usize],
    met: Vec<&'static str>,
}

const fn person(who: u8) -> AccountId {
    AccountId::from_u128(
        0x0192_0000_0000_7000_8000_0000_0000_0000 | (who as u128) << 12 | slot(who % 3) as u128,
    )
}

/// A slot of the shard: each has a third of them.
const fn slot(shard: u8) -> u16 {
    shard as u16 * 1_366
}

fn minor(amount: u64) -> Amount {
    Amount::from_minor(amount).unwrap()
}

impl Run {
    fn new() -> Self {
        let shards = Shards::new(SHARDS).unwrap();
        let world = |shard| World::with_products(Books { shard, shards }, &Business);
        let mut run = Self {
            shards: (0..SHARDS).map(world).collect(),
            envelopes: Vec::new(),
            asked: Vec::new(),
            outcomes: BTreeMap::new(),
            closed: [false; PEOPLE as usize],
            met: Vec::new(),
        };
        for who in 0..PEOPLE {
            let (account, currency) = (person(who), Currency::CNY);
            let (kind, opening) = (AccountKind::Wallet, Some(minor(OPENING)));
            run.ask(Command::Open { account, currency, kind, opening });
        }
        run
    }

    fn shard_of(&self, subject: u128) -> usize {
        let shards = self.shards[0].ledger.books().shards;
        usize::from(shards.shard(AccountId::from_u128(subject).slot()))
    }

    /// Sends a command under a new key.
    fn ask(&mut self, command: Command) -> ScopedKey {
        let key = u64::try_from(self.asked.len()).unwrap();
        self.asked.push((key, command.clone()));
        self.ask_as(key, command)
    }

    fn ask_as(&mut self, key: u64, command: Command) -> ScopedKey {
        let request = request(key, command);
        let scoped = request.scoped_key();
        let shard = self.shard_of(request.command.subject());
        let decided = self.shards[shard].decide(vec![request]);
        let share = decided.shares.first().map_or(0, |(position, share)| {
            assert_eq!(*position, 0);
            *share
        });
        if let [RequestResult::Now(answer)] = decided.answers[..] {
            self.learn(scoped, answer.outcome, share);
        }
        self.learn_finals(decided.finals);
        scoped
    }

    fn learn_finals(&mut self, finals: Vec<(ScopedKey, Outcome)>) {
        for (scoped, outcome) in finals {
            self.learn(scoped, outcome, 0);
        }
    }

    /// Checks that a key always has the same outcome and share.
    fn learn(&mut self, scoped: ScopedKey, outcome: Outcome, share: u32) {
        if let Err(rejection) = outcome {
            self.met.push(rejection.code());
        }
        let known = *self.outcomes.entry(scoped).or_insert((outcome, share));
        assert_eq!(known, (outcome, share), "{scoped:?}");
    }

    fn step(&mut self, step: &Step) {
        match *step {
            Step::Send { from, shares, each, split, pays } => {
                self.send(from, shares, each, split, pays);
            }
            Step::Open { envelope, who, again } if !self.envelopes.is_empty() => {
                let envelope = envelope % self.envelopes.len();
                self.open(envelope, who);
                if again {
                    self.open(envelope, who);
                }
            }
            Step::Again(which) => {
                let (key, command) = self.asked[which % self.asked.len()].clone();
                self.ask_as(key, command);
            }
            Step::Freeze(who) => {
                let (scope, authority) = (FreezeScope::All, Authority::Risk);
                self.ask(Command::Freeze { account: person(who), scope, authority });
            }
            Step::Unfreeze(who) => {
                let authority = Authority::Risk;
                self.ask(Command::Unfreeze { account: person(who), authority });
            }
            Step::Leave(who) => self.leave(who),
            Step::Carry(from, to) => self.carry(from, to),
            Step::Pass(ms) => self.pass(ms),
            Step::Checkpoint(shard) => self.shards[usize::from(shard)].checkpoint(),
            Step::Restart(shard) => self.shards[usize::from(shard)].restart(0),
            Step::Open { .. } => {}
        }
    }

    fn send(&mut self, from: u8, shares: u16, each: u64, split: u8, pays: bool) {
        let sender = person(from);
        let number = u128::try_from(self.envelopes.len()).unwrap();
        let shard = u8::try_from(number % 3).unwrap();
        let home = Slot::new(slot(shard)).unwrap();
        let id = OrderId::new(AccountKind::Envelope, number << 16, home);
        let total = each * u64::from(shares);
        let split = match split {
            0 => Split::Even,
            1 => Split::Lucky,
            _ => {
                let named = (0..u8::try_from(shares).unwrap()).map(|who| (from + who) % PEOPLE);
                let share = |who| Share { receiver: person(who), amount: minor(each) };
                Split::Directed(named.map(share).collect())
            }
        };
        let terms = Terms { sender, total: minor(total), shares, split }.encode();
        let currency = Currency::CNY;
        let seed = [u8::try_from(number % 251).unwrap(); 32];
        self.ask(Command::Make { order: id, currency, terms, seed });
        let amount = minor(if pays { total } else { total + 1 });
        let payment =
            self.ask(Command::Transfer { debit: sender, credit: id.payee(), amount, currency });
        self.envelopes.push(Sent { id, from, total, payment, shares: BTreeMap::new() });
    }

    fn open(&mut self, envelope: usize, who: u8) {
        let id = self.envelopes[envelope].id;
        let action = Action::Open { receiver: person(who) }.encode();
        let scoped = self.ask(Command::Act { order: id, action });
        if let (Ok(_), share) = self.outcomes[&scoped] {
            assert!(share > 0, "an opened envelope gives something");
            let again = self.envelopes[envelope].shares.insert(who, share);
            assert!(again.is_none_or(|again| again == share), "one share for {who}");
            self.met.push(if again.is_some() { "opened again" } else { "opened" });
        }
    }

    fn leave(&mut self, who: u8) {
        let (debit, credit) = (person(who), person((who + 3) % PEOPLE));
        let balance = self.balance(who);
        if let Ok(amount) = Amount::from_minor(u64::try_from(balance).unwrap()) {
            self.ask(Command::Transfer { debit, credit, amount, currency: Currency::CNY });
        }
        let closed = self.ask(Command::Close { account: debit });
        self.closed[usize::from(who)] |= self.outcomes[&closed].0.is_ok();
    }

    fn balance(&self, who: u8) -> i128 {
        let shard = self.shard_of(person(who).to_u128());
        self.shards[shard].ledger.account(&person(who)).unwrap().posted
    }

    fn carry(&mut self, from: u16, to: u16) {
        if from == to {
            return;
        }
        let after = self.shards[usize::from(to)].ledger.inbox(from);
        let acked = self.shards[usize::from(from)].ledger.inbox(to);
        let messages: Vec<_> = self.shards[usize::from(from)].ledger.outbox(to, after).collect();
        let books = AccountId::in_slot(0, Slot::new(to * 1_366).unwrap());
        for numbered in messages {
            let message = Some((numbered.number, numbered.message));
            let deliver = Command::Deliver { books, from, acked, message };
            let decided = self.shards[usize::from(to)].decide(vec![request(0, deliver)]);
            self.learn_finals(decided.finals);
        }
    }

    fn pass(&mut self, ms: u64) {
        for world in &mut self.shards {
            world.at = world.at.plus_ms(ms);
            world.decide(Vec::new());
        }
    }

    /// An account's events for an envelope.
    fn told(&self, who: u8, envelope: OrderId) -> Vec<EventKind> {
        let shard = self.shard_of(person(who).to_u128());
        let events = self.shards[shard].events(person(who), EventPlace::default()).into_iter();
        let of = events.filter(|(_, event)| event.order == envelope);
        of.map(|(_, event)| EventKind::read(&event.what).unwrap()).collect()
    }

    fn total(&self, kind: AccountKind) -> i128 {
        let of = |world: &World| world.ledger.totals().get(&(Currency::CNY, kind)).copied();
        self.shards.iter().filter_map(of).sum()
    }

    fn settle(&mut self) {
        for _ in 0..4 {
            for from in 0..SHARDS {
                for to in 0..SHARDS {
                    self.carry(from, to);
                }
            }
        }
    }

    /// Unfreezes all accounts, delivers all messages, and advances until every envelope has ended.
    fn finish(&mut self) {
        self.settle();
        if self.total(AccountKind::Unclaimed) > 0 {
            self.met.push("unclaimed");
        }
        for who in 0..PEOPLE {
            self.step(&Step::Unfreeze(who));
        }
        for _ in 0..3 {
            self.pass(DAY_MS);
            self.settle();
        }
        assert_eq!(self.total(AccountKind::Envelope), 0, "no envelope has anything left");
        let unclaimed = self.total(AccountKind::Unclaimed);
        if unclaimed > 0 {
            self.met.push("unclaimed for ever");
            assert!(self.closed.contains(&true), "only a closed account leaves it unclaimed");
        }
        let people: i128 = (0..PEOPLE).map(|who| self.balance(who)).sum();
        let suspense = self.total(AccountKind::Suspense);
        let all = i128::from(OPENING) * i128::from(PEOPLE);
        assert_eq!(people + unclaimed + suspense, all, "nothing is lost or doubled");
        self.check_shares();
        for who in 0..PEOPLE {
            let closed = self.ask(Command::Close { account: person(who) });
            if let (Err(Rejection::AccountInUse { blockers }), _) = self.outcomes[&closed] {
                assert!(blockers.iter().all(|blocker| blocker != Blocker::Sent), "{who} is kept");
            }
        }
    }

    /// Checks I5 against the outcomes and events.
    fn check_shares(&mut self) {
        let mut refunded = false;
        for Sent { id, from, total, payment, shares } in &self.envelopes {
            let opened: u64 = shares.values().map(|share| u64::from(*share)).sum();
            let is_paid = self.outcomes[payment].0.is_ok();
            assert!(opened <= if is_paid { *total } else { 0 }, "{id} from {from}");
            refunded |= is_paid && opened < *total;
            let end = match Amount::from_minor(total - opened) {
                Ok(rest) => EventKind::EnvelopeExpired { rest },
                Err(_) => EventKind::EnvelopeEmptied { total: minor(*total) },
            };
            let mut told = self.told(*from, *id);
            told.retain(|told| {
                !matches!(told, EventKind::EnvelopeOpened { .. } | EventKind::UnclaimedKept { .. })
            });
            let made = EventKind::EnvelopeCreated { total: minor(*total) };
            let closed = [made, EventKind::EnvelopeClosed { amount: minor(*total) }];
            let life = [made, EventKind::EnvelopePaid { total: minor(*total) }, end];
            assert_eq!(
                told,
                if is_paid { &life[..] } else { &closed },
                "{from} gets each event of {id} once"
            );
        }
        if refunded {
            self.met.push("refunded");
        }
    }
}

/// The worked example: three shares of ten yuan, a stranger's payment, and the deadline to the millisecond.
#[test]
fn an_envelope_from_creation_to_expiry() {
    let mut run = Run::new();
    run.send(0, 3, 334, 0, true);
    run.settle();
    let (order, sender) = (run.envelopes[0].id, person(0));
    assert_eq!(run.balance(0), i128::from(OPENING) - 1_002);
    run.open(0, 1);
    run.open(0, 1);
    run.settle();
    assert_eq!(run.balance(1), i128::from(OPENING) + 334);
    assert_eq!(run.told(1, order), [EventKind::EnvelopeOpened { share: minor(334) }]);
    let (amount, currency) = (minor(1_002), Currency::CNY);
    let twice = Command::Transfer { debit: sender, credit: order.payee(), amount, currency };
    let twice = run.ask(twice);
    assert_eq!(run.outcomes[&twice].0, Err(Rejection::OrderNotPayable), "paid once");
    run.pass(OPEN_MS - 1);
    run.open(0, 2);
    run.pass(1);
    run.open(0, 3);
    run.settle();
    assert_eq!(run.envelopes[0].shares, BTreeMap::from([(1, 334), (2, 334)]));
    assert_eq!(run.balance(0), i128::from(OPENING) - 668, "the third share is back");
    let statement = run.shards[0].statement(sender);
    assert_eq!(statement.len(), 3, "opening, envelope, refund");
    assert!(statement[..2].iter().all(|line| line.counter == order.payee()));
    assert_eq!(run.shards[0].at, Time(START.0 + OPEN_MS));
}

/// Any caller can derive the ids of a shard's system accounts.
#[test]
fn a_system_account_cannot_claim() {
    let mut run = Run::new();
    run.send(0, 2, 5, 0, true);
    run.settle();
    let order = run.envelopes[0].id;
    let shards = run.shards[0].ledger.books().shards;
    for shard in 0..SHARDS {
        for kind in [AccountKind::Envelope, AccountKind::Unclaimed, AccountKind::DueTo(1)] {
            let receiver = kind.system_id(Currency::CNY, shards.first_slot(shard));
            let action = Action::Open { receiver }.encode();
            let claimed = run.ask(Command::Act { order, action });
            assert_eq!(run.outcomes[&claimed].0, Err(Rejection::AccountNotFound), "{kind:?}");
        }
    }
    let action = Action::Open { receiver: order.payee() }.encode();
    let claimed = run.ask(Command::Act { order, action });
    assert_eq!(run.outcomes[&claimed].0, Err(Rejection::AccountNotFound));
    run.finish();
}

/// An unclaimed share blocks closing the account, because it could never be paid afterwards.
#[test]
fn an_unclaimed_share_blocks_closing() {
    let mut run = Run::new();
    run.send(0, 1, 5, 0, true);
    run.step(&Step::Freeze(3));
    run.open(0, 3);
    let close = |run: &mut Run| {
        let scoped = run.ask(Command::Close { account: person(3) });
        let (Err(Rejection::AccountInUse { blockers }), _) = run.outcomes[&scoped] else {
            panic!()
        };
        blockers.iter().collect::<Vec<_>>()
    };
    assert_eq!(close(&mut run), [Blocker::Balance, Blocker::Unclaimed]);
    run.step(&Step::Unfreeze(3));
    run.pass(DAY_MS);
    assert_eq!(close(&mut run), [Blocker::Balance]);
    assert_eq!(run.balance(3), i128::from(OPENING) + 5);
}
