//! Three shards and a meta group, a payer and a payee, and a bank that answers when it is told to.

#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a test that panics has failed"
)]

use ledger::directory::{LEVEL_2, Name, NodeRecord, Record};
use ledger::{
    AMOUNT_MAX, AccountId, AccountKind, Amount, Books, Buckets, Command, Currency, Decided,
    Feature, OrderId, Outcome, Request, RequestResult, ScopedKey, Shards, TenantId,
};
use products::bank::Word;
use products::{Business, repayment};

use crate::cluster::{SHARDS, person};
use crate::world::{World, request};

pub(super) const OPERATOR: TenantId = TenantId(0);
pub(super) const OPENING: u64 = 100_000;
pub(super) const BANK: u16 = 7;
const BOOKS: AccountId = AccountId::from_u128(0);

#[derive(Clone, Copy, Debug)]
pub(super) struct Party {
    pub(super) account: AccountId,
    pub(super) tenant: TenantId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Layout {
    SameShard,
    CrossShard,
    /// Cross-shard, and each party's charges live in a bucket on another shard.
    Buckets,
}

pub(super) const LAYOUTS: [Layout; 3] = [Layout::SameShard, Layout::CrossShard, Layout::Buckets];

pub(super) struct Scene {
    pub(super) payer: Party,
    pub(super) payee: Party,
    pub(super) groups: Vec<World>,
    pub(super) outcomes: Vec<(ScopedKey, Outcome)>,
    bank_calls: Vec<OrderId>,
    keys: u64,
}

pub(super) fn minor(units: u64) -> Amount {
    Amount::from_minor(units).unwrap()
}

impl Scene {
    /// The payer belongs to tenant 1. Tenants 1 and 2 have the highest lending cap.
    pub(super) fn new(level: u32, layout: Layout, payee_tenant: u32) -> Self {
        let mut scene = Self::without_payee(level, layout, payee_tenant);
        scene.open(scene.payee, OPENING);
        if Feature::LendingCaps.is_on_at(level) {
            for tenant in [1, 2].map(TenantId) {
                let (name, record) =
                    (Name::LendingCap(tenant, Currency::CNY), Record::Number(AMOUNT_MAX));
                scene.submit(OPERATOR, Command::Direct { books: BOOKS, name, record });
            }
            scene.pass(0);
        }
        scene
    }

    pub(super) fn without_payee(level: u32, layout: Layout, payee_tenant: u32) -> Self {
        let shards = Shards::new(SHARDS).unwrap();
        let group = |shard| {
            let mut world = World::with_products(Books { shard, shards }, &Business);
            world.ledger.start_at_level(level).unwrap();
            world
        };
        let buckets = Buckets::new(if layout == Layout::Buckets { 4 } else { 1 }).unwrap();
        let party = |who, tenant| Party {
            account: person(who).with_buckets(buckets),
            tenant: TenantId(tenant),
        };
        let mut scene = Self {
            payer: party(0, 1),
            payee: party(if layout == Layout::SameShard { 3 } else { 1 }, payee_tenant),
            groups: shards.groups().map(group).collect(),
            outcomes: Vec::new(),
            bank_calls: Vec::new(),
            keys: 0,
        };
        scene.open(scene.payer, OPENING);
        scene
    }

    pub(super) fn open(&mut self, Party { account, tenant }: Party, opening: u64) {
        let (currency, kind) = (Currency::CNY, AccountKind::Wallet);
        let opening = Amount::from_minor(opening).ok();
        self.submit(tenant, Command::Open { account, currency, kind, opening });
    }

    fn shard_of(account: AccountId) -> usize {
        Shards::new(SHARDS).unwrap().shard(account.slot()).into()
    }

    pub(super) fn home(&self, account: AccountId) -> &World {
        &self.groups[Self::shard_of(account)]
    }

    /// Applies a request on its own shard, and delivers nothing.
    pub(super) fn submit(&mut self, tenant: TenantId, command: Command) -> ScopedKey {
        self.keys += 1;
        let subject = AccountId::from_u128(command.subject());
        let group = if command.is_for_meta() { SHARDS.into() } else { Self::shard_of(subject) };
        let request = Request { tenant, ..request(self.keys, command) };
        let key = request.scoped_key();
        if let [RequestResult::Now(answer)] = self.apply(group, vec![request]).answers[..] {
            self.outcomes.push((key, answer.outcome));
        }
        key
    }

    pub(super) fn outcome(&self, key: ScopedKey) -> Option<Outcome> {
        self.outcomes.iter().find(|(known, _)| *known == key).map(|(_, outcome)| *outcome)
    }

    pub(super) fn ask(&mut self, tenant: TenantId, command: Command) -> Outcome {
        let key = self.submit(tenant, command);
        self.pass(1);
        self.outcome(key).unwrap()
    }

    /// As [`Self::ask`], under the key of an earlier request.
    pub(super) fn ask_again(&mut self, key: u64, tenant: TenantId, command: Command) -> Outcome {
        let next = std::mem::replace(&mut self.keys, key - 1);
        self.outcomes.clear();
        let outcome = self.ask(tenant, command);
        self.keys = next;
        outcome
    }

    /// The key of the latest request.
    pub(super) const fn last_key(&self) -> u64 {
        self.keys
    }

    /// As [`Self::ask`], for a step that tenant isolation may reject.
    pub(super) fn attempt(&mut self, party: Party, command: Command) {
        self.submit(party.tenant, command);
        self.pass(1);
    }

    fn apply(&mut self, group: usize, requests: Vec<Request>) -> Decided {
        let decided = self.groups[group].decide(requests);
        self.outcomes.extend(&decided.finals);
        self.bank_calls.extend(&decided.external_calls);
        decided
    }

    /// Lets time pass, and delivers all messages.
    pub(super) fn pass(&mut self, ms: u64) {
        for group in 0..self.groups.len() {
            let world = &mut self.groups[group];
            world.at = world.at.plus_ms(ms);
            if world.ledger.next_timer().is_some_and(|due| due <= world.at) {
                self.apply(group, Vec::new());
            }
        }
        while self.deliver_to_orders()
            || (0..=SHARDS).any(|from| (0..=SHARDS).any(|to| self.deliver(from, to)))
        {}
    }

    /// Returns whether a shard's mailbox had messages.
    pub(super) fn deliver_to_orders(&mut self) -> bool {
        let group = self.groups.iter().position(|world| world.ledger.has_messages());
        group.map(|group| self.apply(group, Vec::new())).is_some()
    }

    /// Returns whether there was a message.
    pub(super) fn deliver(&mut self, from: u16, to: u16) -> bool {
        let sender = &self.groups[usize::from(from)].ledger;
        let (after, acked) = (self.groups[usize::from(to)].ledger.inbox(from), sender.inbox(to));
        let Some(next) = sender.outbox(to, after).next() else { return false };
        let message = Some((next.number, next.message));
        self.apply(
            to.into(),
            vec![request(0, Command::Deliver { books: BOOKS, from, acked, message })],
        );
        true
    }

    /// The bank answers the calls that it has had so far.
    pub(super) fn bank_says(&mut self, word: Word) {
        for order in std::mem::take(&mut self.bank_calls) {
            let found = &self.home(order.payee()).order(&order).unwrap();
            let (tenant, side) = (found.tenant, repayment::bank_call(found).unwrap().side);
            let action = repayment::Action::Hear(side, word).encode();
            self.ask(tenant, Command::Act { order, action }).unwrap();
        }
    }

    pub(super) fn direct(&mut self, name: Name, record: Record) -> Outcome {
        self.ask(OPERATOR, Command::Direct { books: BOOKS, name, record })
    }

    pub(super) fn set_pair(&mut self, record: Record) {
        self.direct(Name::tenant_pair(self.payee.tenant, self.payer.tenant), record).unwrap();
    }

    pub(super) fn raise_level(&mut self) {
        self.raise_level_to(LEVEL_2);
    }

    pub(super) fn raise_level_to(&mut self, level: u32) {
        let address = "node:1".to_owned();
        let node = NodeRecord { disk: [1; 16], address, level_max: level, is_retired: false };
        let (name, record) = (Name::Node(1), Record::Node(node));
        self.ask(OPERATOR, Command::Report { books: BOOKS, name, record }).unwrap();
        self.direct(Name::Level, Record::Level(level)).unwrap();
    }

    /// Restarts every group from a checkpoint.
    pub(super) fn restart(&mut self) {
        self.groups.iter_mut().for_each(World::checkpoint);
    }

    pub(super) fn balance(&self, Party { account, .. }: Party) -> i128 {
        self.home(account).ledger.account(&account).map_or(0, |account| account.posted)
    }

    pub(super) fn total(&self, kind: AccountKind) -> i128 {
        self.groups
            .iter()
            .filter_map(|world| world.ledger.totals().get(&(Currency::CNY, kind)))
            .sum()
    }
}
