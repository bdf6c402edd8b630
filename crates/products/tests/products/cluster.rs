//! A test cluster of three real ledgers with six accounts. The test decides when cross-shard
//! messages are delivered.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic fails the test"
)]

use std::collections::BTreeMap;

use ledger::{
    AccountId, AccountKind, Amount, Books, Command, Currency, Outcome, RequestResult, ScopedKey,
    Shards, Slot,
};
use products::Business;

use crate::world::{World, request};

pub(crate) const SHARDS: u16 = 3;
pub(crate) const PEOPLE: u8 = 6;

/// Each shard has a third of the slots.
pub(crate) const fn person(who: u8) -> AccountId {
    let slot = who as u128 % 3 * 1_366;
    AccountId::from_u128(0x0192_0000_0000_7000_8000_0000_0000_0000 | (who as u128) << 12 | slot)
}

pub(crate) struct Cluster {
    pub(crate) shards: Vec<World>,
    /// The outcomes that are known so far.
    pub(crate) outcomes: BTreeMap<ScopedKey, Outcome>,
    pub(crate) asked: u64,
}

impl Cluster {
    /// Opens each account with this balance, in minor units.
    pub(crate) fn new(opening: u64) -> Self {
        let shards = Shards::new(SHARDS).unwrap();
        let world = |shard| World::with_products(Books { shard, shards }, &Business);
        let shards = (0..SHARDS).map(world).collect();
        let mut cluster = Self { shards, outcomes: BTreeMap::new(), asked: 0 };
        for who in 0..PEOPLE {
            let (account, currency) = (person(who), Currency::CNY);
            let opening = Some(Amount::from_minor(opening).unwrap());
            cluster.ask(Command::Open { account, currency, kind: AccountKind::Wallet, opening });
        }
        cluster
    }

    /// The shard that owns an id.
    pub(crate) fn at(&mut self, subject: u128) -> &mut World {
        let shards = self.shards[0].ledger.books().shards;
        &mut self.shards[usize::from(shards.shard(AccountId::from_u128(subject).slot()))]
    }

    pub(crate) fn ask(&mut self, command: Command) -> ScopedKey {
        self.asked += 1;
        let request = request(self.asked, command);
        let (scoped, subject) = (request.scoped_key(), request.command.subject());
        let decided = self.at(subject).decide(vec![request]);
        if let [RequestResult::Now(answer)] = decided.answers[..] {
            self.outcomes.insert(scoped, answer.outcome);
        }
        self.outcomes.extend(decided.finals);
        scoped
    }

    pub(crate) fn carry(&mut self, from: u16, to: u16) {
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
            self.outcomes.extend(decided.finals);
        }
    }
}
