//! Direct payments between the shards of a group, beside messages that are delivered late.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that panics has failed"
)]

mod greetings;
mod midnight;
mod plain_legs;

use std::collections::BTreeMap;

use ledger::{
    AccountId, AccountKind, Amount, Authority, Batch, Books, ChildScan, ColdName, Command,
    Currency, Fetched, FreezeScope, GroupEntry, GroupId, LEVEL_MAX, Ledger, OrderId, Participant,
    Products, Rejection, Request, RequestResult, Shards, compare,
};
use products::Business;
use products::envelope::{Action, Split, Terms};
use proptest::prelude::*;

use crate::properties::sampled;
use crate::world::{START, request};

const SHARDS: u16 = 3;
const ACCOUNTS: u16 = 9;
const OPENING: u64 = 1_000;

fn shards() -> Shards {
    Shards::new(SHARDS).unwrap()
}

fn account(number: u16) -> AccountId {
    AccountId::in_slot(u128::from(number + 1) << 20, shards().first_slot(number % SHARDS))
}

fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

fn pay(from: u16, credit: AccountId, units: u64) -> Command {
    Command::Transfer {
        debit: account(from),
        credit,
        amount: minor(units),
        currency: Currency::CNY,
    }
}

fn envelope() -> OrderId {
    OrderId::new(AccountKind::Envelope, 1 << 20, account(0).slot())
}

fn make(sender: u16) -> Command {
    let terms = Terms { sender: account(sender), total: minor(50), shares: 5, split: Split::Even };
    let (order, terms) = (envelope(), terms.encode());
    Command::Make { order, currency: Currency::CNY, terms, seed: [0; 32] }
}

fn claim(receiver: u16) -> Command {
    Command::Act {
        order: envelope(),
        action: Action::Open { receiver: account(receiver) }.encode(),
    }
}

fn freeze(number: u16) -> Command {
    Command::Freeze {
        account: account(number),
        scope: FreezeScope::All,
        authority: Authority::User,
    }
}

struct Group {
    ledgers: Vec<Ledger>,
    volumes: Vec<BTreeMap<Vec<u8>, Vec<u8>>>,
    requests: Vec<Request>,
}

impl Group {
    /// Account 0 has paid for an envelope with five shares of 10.
    fn new() -> Self {
        let mut group = Self::opened(&Business, LEVEL_MAX);
        group.apply([make(0), pay(0, envelope().payee(), 50)]);
        group
    }

    fn opened(products: &'static dyn Products, level: u32) -> Self {
        let ledger = |shard| {
            let mut ledger = Ledger::new(Books { shard, shards: shards() }).with_products(products);
            ledger.start_at_level(level).unwrap();
            ledger
        };
        let (ledgers, volumes) = (0..SHARDS).map(|it| (ledger(it), BTreeMap::new())).unzip();
        let mut group = Self { ledgers, volumes, requests: Vec::new() };
        let (currency, kind, opening) = (Currency::CNY, AccountKind::Wallet, Some(minor(OPENING)));
        group.apply((0..ACCOUNTS).map(|it| Command::Open {
            account: account(it),
            currency,
            kind,
            opening,
        }));
        group
    }

    fn fetch(&self, place: usize, batch: &Batch) -> Fetched {
        let (ledger, volume) = (&self.ledgers[place], &self.volumes[place]);
        let mut fetched = ledger.begin_fetch();
        ledger.missing(batch, |name| {
            let value = if let ColdName::Newest(parent) = name {
                let (from, to) = ChildScan::newest(parent).key_range();
                volume.range(from..to).next_back().map(|(_, value)| value)
            } else {
                volume.get(&name.key())
            };
            value.into_iter().for_each(|value| fetched.put(name, value).unwrap());
        });
        fetched
    }

    fn apply(&mut self, commands: impl IntoIterator<Item = Command>) -> Vec<RequestResult> {
        let keyed = (self.requests.len() as u64..).zip(commands);
        let requests: Vec<_> = keyed.map(|(key, command)| request(key, command)).collect();
        self.requests.extend_from_slice(&requests);
        let mut entry = GroupEntry::new(GroupId::new(0..=SHARDS - 1, 1).unwrap());
        entry
            .read(&Batch::new(START, requests).unwrap().encode().unwrap(), &self.ledgers[0])
            .unwrap();
        let fetched: Vec<_> =
            (0..SHARDS.into()).map(|it| self.fetch(it, entry.batch(it))).collect();
        let all = self.ledgers.iter_mut().zip(&fetched);
        let mut all: Vec<_> =
            all.map(|(it, fetched)| Some(Participant::new(it, fetched))).collect();
        let (answers, _) = entry.apply(&mut all).unwrap();
        self.ledgers.iter().for_each(|ledger| ledger.audit().unwrap());
        answers
    }

    /// Returns whether the channel had messages.
    fn deliver(&mut self, from: u16, to: u16) -> bool {
        let (after, mut batch) = (self.ledgers[usize::from(to)].inbox(from), Batch::empty(START));
        batch.add_deliveries(self.ledgers[usize::from(from)].deliveries(to, after));
        let fetched = self.fetch(to.into(), &batch);
        let ledger = &mut self.ledgers[usize::from(to)];
        let answers = ledger.apply(ledger.index() + 1, &batch, &fetched).answers;
        assert!(answers.iter().all(|said| said.now().unwrap().outcome.is_ok()), "{answers:?}");
        !answers.is_empty()
    }

    fn settle(&mut self) {
        while (0..SHARDS).any(|from| (0..SHARDS).any(|to| self.deliver(from, to))) {}
    }

    fn balance(&self, number: u16) -> i128 {
        self.ledgers[usize::from(number % SHARDS)].account(&account(number)).unwrap().posted
    }

    fn outcome(&self, request: &Request) -> ledger::Outcome {
        self.ledgers.iter().find_map(|ledger| ledger.outcome(&request.scoped_key())).unwrap()
    }
}

#[test]
fn money_arrives_before_the_next_request_of_the_entry() {
    let mut group = Group::new();
    let answers = group.apply([pay(2, account(1), 700), claim(1), pay(1, account(0), 1_710)]);
    assert!(answers.iter().all(|said| said.now().unwrap().outcome.is_ok()), "{answers:?}");
    assert_eq!([0, 1, 2].map(|number| group.balance(number)), [2_660, 0, 300]);
    assert!(group.ledgers.iter().all(|ledger| ledger.unread().is_empty()));

    let transfer = answers[2].now().unwrap().outcome.unwrap().transfer;
    group.apply([Command::Reverse { credit: account(0), transfer }]);
    group.settle();
    assert_eq!([0, 1].map(|number| group.balance(number)), [950, 1_710]);
}

#[test]
fn a_refused_payment_comes_back_and_is_not_overtaken() {
    let mut group = Group::new();
    let answers = group.apply([pay(0, account(ACCOUNTS + 1), 5), pay(0, account(1), 7)]);
    assert_eq!(answers, [RequestResult::Later { replayed: false }; 2]);
    group.settle();
    let [.., refused, _] = group.requests.as_slice() else { unreachable!() };
    assert!(matches!(group.outcome(refused), Err(Rejection::Returned { .. })));
    assert_eq!([0, 1].map(|number| group.balance(number)), [943, 1_007]);
}

#[test]
fn a_cut_adds_up_when_its_shard_is_paid_right_after_it() {
    let mut group = Group::new();
    group.apply([
        Command::Cut { books: account(0), cut: 1 },
        pay(1, account(0), 5),
        pay(0, account(2), 7),
    ]);
    group.settle();
    assert_cut_adds_up(&group);
}

#[test]
fn only_shares_and_their_answers_can_wait() {
    for (commands, can_wait) in
        [(vec![claim(1)], true), (vec![claim(1), pay(0, account(1), 5)], false)]
    {
        let requests = (100..).zip(commands).map(|(key, command)| request(key, command)).collect();
        let mut batch = Batch::new(START, requests).unwrap();
        for (mut ledger, peer) in Group::new().ledgers.into_iter().zip([1, 0]) {
            let decided = ledger.apply(ledger.index() + 1, &batch, &ledger.begin_fetch());
            assert!(decided.sent_to.iter().eq([peer]));
            assert!(decided.can_wait.iter().eq(can_wait.then_some(peer)));
            batch = Batch::empty(START);
            batch.add_deliveries(ledger.deliveries(peer, 0));
        }
    }
}

fn assert_cut_adds_up(group: &Group) {
    let parts =
        group.ledgers.iter().filter_map(|it| Some((it.books().shard, it.cut_of(1)?.clone())));
    let parts: BTreeMap<_, _> = parts.collect();
    assert!(parts.len() == group.ledgers.len() && parts.values().all(ledger::Cut::is_finished));
    assert_eq!(compare(&parts), []);
}

fn commands() -> impl Strategy<Value = Command> {
    prop_oneof![
        30 => (0..ACCOUNTS, 0..=ACCOUNTS, 1..600_u64).prop_map(|(from, to, units)| pay(from, account(to), units)),
        4 => (0..=ACCOUNTS).prop_map(claim),
        1 => (0..ACCOUNTS).prop_map(freeze),
        1 => (0..SHARDS).prop_map(|shard| Command::Cut { books: account(shard), cut: 1 }),
    ]
}

proptest! {
    #![proptest_config(sampled(400))]

    #[test]
    fn balances_follow_the_outcomes_and_cuts_add_up(
        entries in prop::collection::vec((prop::collection::vec(commands(), 0..6), any::<[bool; 9]>()), 1..20),
    ) {
        let mut group = Group::new();
        for (commands, channels) in entries {
            group.apply(commands);
            for (channel, _) in (0..).zip(channels).filter(|(_, is_delivered)| *is_delivered) {
                group.deliver(channel / SHARDS, channel % SHARDS);
            }
        }
        group.apply([Command::Cut { books: account(0), cut: 1 }]);
        group.settle();
        assert_cut_adds_up(&group);

        let mut claimed: BTreeMap<_, _> = (0..ACCOUNTS).map(|it| (account(it), group.balance(it) - i128::from(OPENING))).collect();
        for request in group.requests.iter().filter(|request| group.outcome(request).is_ok()) {
            if let Command::Transfer { debit, credit, amount, .. } = request.command {
                claimed.entry(debit).and_modify(|it| *it += i128::from(amount.minor()));
                claimed.entry(credit).and_modify(|it| *it -= i128::from(amount.minor()));
            }
        }
        prop_assert!(claimed.values().all(|units| [0, 10].contains(units)), "{claimed:?}");
        let total = |kind| group.ledgers[0].totals().get(&(Currency::CNY, kind)).copied().unwrap_or(0);
        prop_assert_eq!(claimed.values().sum::<i128>() + total(AccountKind::Envelope) + total(AccountKind::Unclaimed), 50);
    }
}
