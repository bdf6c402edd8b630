//! The action, event and timer of the `next_level` build exist from its level on, and not before.
#![cfg(next_level)]
#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::arithmetic_side_effects,
    reason = "a test that cannot go on has failed"
)]

use ledger::directory::{LEVEL_NEXT, Name, Record};
use ledger::{
    AccountId, AccountKind, Amount, Batch, Books, Command, Currency, Key, Ledger, Message, OrderId,
    Rejection, Request, Shards, Slot, TenantId, Time,
};
use products::Business;
use products::offer::{Action, OPEN_MS, Terms};

const START: Time = Time(1_767_225_600_000);
const SENDER: AccountId = AccountId::from_u128(1 << 20);
const RECEIVER: AccountId = AccountId::from_u128(2 << 20);

fn offer(number: u128) -> OrderId {
    OrderId::new(AccountKind::Offer, number << 12, Slot::of(0))
}

fn remind(number: u128) -> Command {
    Command::Act { order: offer(number), action: Action::Remind.encode() }
}

/// One shard at the level before the next, with an open offer.
struct Shard(Ledger);

impl Shard {
    fn new() -> Self {
        let books = Books { shard: 0, shards: Shards::new(1).unwrap() };
        let mut shard = Self(Ledger::new(books).with_products(&Business));
        shard.0.start_at_level(LEVEL_NEXT - 1).unwrap();
        let (currency, kind) = (Currency::CNY, AccountKind::Wallet);
        for account in [SENDER, RECEIVER] {
            let opening = Amount::from_minor(1_000).ok();
            shard.ask(Command::Open { account, currency, kind, opening }).unwrap();
        }
        shard.send(1);
        shard
    }

    /// Applies a batch, and counts the receiver's new events.
    fn apply(&mut self, at: Time, command: Option<Command>) -> Result<usize, Rejection> {
        let index = self.0.index() + 1;
        let key = Key::from_u128(index.into());
        let request = command.map(|command| Request { key, tenant: TenantId(0), command });
        let batch = Batch::new(at, request.into_iter().collect()).unwrap();
        let fetched = self.0.begin_fetch();
        let decided = self.0.apply(index, &batch, &fetched);
        self.0.audit().unwrap();
        decided.answers.iter().try_for_each(|said| said.now().unwrap().outcome.map(drop))?;
        Ok(decided.reported.iter().filter(|(_, account)| *account == RECEIVER).count())
    }

    fn ask(&mut self, command: Command) -> Result<usize, Rejection> {
        self.apply(START, Some(command))
    }

    fn send(&mut self, number: u128) {
        let (order, currency) = (offer(number), Currency::CNY);
        let amount = Amount::from_minor(5).unwrap();
        let terms = Terms { sender: SENDER, receiver: RECEIVER, amount }.encode();
        self.ask(Command::Make { order, currency, terms, seed: [0; 32] }).unwrap();
        let pay = Command::Transfer { debit: SENDER, credit: order.payee(), amount, currency };
        self.ask(pay).unwrap();
    }

    fn raise(&mut self) {
        let record = Record::Level(LEVEL_NEXT);
        let message = Some((1, Message::Record { name: Name::Level, version: 1, record }));
        let books = AccountId::from_u128(0);
        self.ask(Command::Deliver { books, from: 1, acked: 0, message }).unwrap();
    }

    fn due(&self, number: u128) -> Option<Time> {
        self.0.order(&offer(number)).unwrap().due
    }
}

#[test]
fn the_action_is_rejected_like_unknown_bytes_until_the_level_is_raised() {
    assert_eq!(remind(1).level(&Business), LEVEL_NEXT);
    let mut shard = Shard::new();
    assert_eq!(shard.ask(remind(1)), Err(Rejection::InvalidCommand));
    assert_eq!(shard.ask(remind(2)), Err(Rejection::OrderNotFound));
    shard.raise();
    assert_eq!(shard.ask(remind(1)), Ok(1));
}

#[test]
fn the_timer_is_set_only_for_offers_that_are_paid_at_the_level() {
    let (half, end) = (START.plus_ms(OPEN_MS / 2), START.plus_ms(OPEN_MS));
    let mut shard = Shard::new();
    shard.raise();
    shard.send(2);
    assert_eq!([shard.due(1), shard.due(2)], [Some(end), Some(half)]);
    assert_eq!(shard.apply(half, None), Ok(1), "one reminder");
    assert_eq!([shard.due(1), shard.due(2)], [Some(end); 2]);
    assert_eq!(shard.apply(end, None), Ok(2), "both expire");
}
