//! Two shards, their meta group, a clock and a bank. All history stays in memory.

use std::collections::{BTreeMap, BTreeSet};

use ledger::directory::{Name, NodeRecord, Record};
use ledger::{
    AccountId, Batch, Books, Child, ChildScan, Command, Direction, Key, Ledger, Order, OrderId,
    Outcome, Parent, Request, RequestResult, ScopedKey, Shards, TenantId, Time,
};
use products::bank::Word;
use products::repayment::{self, Bank};
use products::{Business, BusinessDate};

pub(crate) const OPERATOR: TenantId = TenantId(0);
const SHARDS: u16 = 2;
const BOOKS: AccountId = AccountId::from_u128(0);

/// More rounds than this at one instant mean that a timer or a message never ends.
const ROUNDS_MAX: usize = 2_000;

pub(crate) struct Cluster {
    pub(crate) groups: Vec<Ledger>,
    pub(crate) now: Time,
    /// The bank's answer. With `None` it pays, but only once time passes.
    pub(crate) bank: Option<Word>,
    /// What the bank has paid to each card, less what it took, by the card's token.
    pub(crate) cards: BTreeMap<String, i64>,
    /// The orders at whose deadlines the clock stops. Others catch up, which skips most nightly updates of scores.
    pub(crate) punctual: BTreeSet<OrderId>,
    bank_calls: Vec<OrderId>,
    /// An inquiry gets the same answer as its payment.
    bank_answers: BTreeMap<OrderId, Word>,
    outcomes: Vec<(ScopedKey, Outcome)>,
    keys: u128,
}

impl Cluster {
    pub(crate) fn new(level: u32, now: Time) -> Self {
        let shards = Shards::new(SHARDS).unwrap();
        let group = |shard| {
            let mut ledger = Ledger::new(Books { shard, shards }).with_products(&Business);
            ledger.start_at_level(level).unwrap();
            ledger
        };
        Self {
            groups: shards.groups().map(group).collect(),
            now,
            bank: Some(Word::Paid),
            cards: BTreeMap::new(),
            punctual: BTreeSet::new(),
            bank_calls: Vec::new(),
            bank_answers: BTreeMap::new(),
            outcomes: Vec::new(),
            keys: 0,
        }
    }

    pub(crate) fn today(&self) -> BusinessDate {
        BusinessDate::at(self.now)
    }

    pub(crate) fn level(&self) -> u32 {
        self.groups[0].directory().level()
    }

    pub(crate) fn home(&self, account: AccountId) -> &Ledger {
        &self.groups[usize::from(shard_of(account))]
    }

    /// Newest first.
    pub(crate) fn children(&self, order: OrderId, parent: Parent) -> Vec<Child> {
        let scan = ChildScan::new(parent, Direction::NewestFirst, 1_000);
        self.home(order.payee()).recent_children(&scan)
    }

    pub(crate) fn order(&self, id: OrderId) -> Option<Order> {
        let home = self.home(id.payee());
        home.order(&id).cloned().or_else(|| {
            let dormant = home.recent_children(&ChildScan::newest(id.dormant())).pop()?;
            Order::from_dormant(&dormant.value).unwrap()
        })
    }

    /// Runs a request and all that follows from it.
    pub(crate) fn ask(&mut self, request: Request) -> Outcome {
        let key = request.scoped_key();
        self.outcomes.clear();
        self.submit(request);
        self.settle();
        self.outcomes.iter().find(|(it, _)| *it == key).expect("every request gets an answer").1
    }

    pub(crate) fn command(&mut self, tenant: TenantId, command: Command) -> Outcome {
        let request = self.request(tenant, command);
        self.ask(request)
    }

    pub(crate) fn direct(&mut self, name: Name, record: Record) {
        self.command(OPERATOR, Command::Direct { books: BOOKS, name, record }).unwrap();
    }

    pub(crate) fn raise_level(&mut self, level: u32) {
        let address = "node:1".to_owned();
        let node = NodeRecord { disk: [1; 16], address, level_max: level, is_retired: false };
        let (name, record) = (Name::Node(1), Record::Node(node));
        self.command(OPERATOR, Command::Report { books: BOOKS, name, record }).unwrap();
        self.direct(Name::Level, Record::Level(level));
    }

    pub(crate) fn wait_until(&mut self, end: Time) {
        let bank = self.bank;
        self.bank = bank.or(Some(Word::Paid));
        self.settle();
        while self.now < end {
            let deadlines = self.punctual.iter().filter_map(|id| self.order(*id)?.due);
            self.now = deadlines.fold(end, Time::min).max(self.now.plus_ms(1));
            self.settle();
        }
        self.bank = bank;
    }

    fn request(&mut self, tenant: TenantId, command: Command) -> Request {
        self.keys += 1;
        Request { key: Key::from_digest(self.keys.to_le_bytes()), tenant, command }
    }

    fn submit(&mut self, request: Request) {
        let (key, subject) =
            (request.scoped_key(), AccountId::from_u128(request.command.subject()));
        let group = if request.command.is_for_meta() { SHARDS } else { shard_of(subject) };
        if let [RequestResult::Now(answer)] = self.apply(group, vec![request])[..] {
            self.outcomes.push((key, answer.outcome));
        }
    }

    fn apply(&mut self, group: u16, requests: Vec<Request>) -> Vec<RequestResult> {
        let ledger = &mut self.groups[usize::from(group)];
        let (batch, fetched) = (Batch::new(self.now, requests).unwrap(), ledger.begin_fetch());
        let decided = ledger.apply(ledger.index() + 1, &batch, &fetched);
        assert_eq!(ledger.failed_steps(), 0, "a step of an order has failed");
        self.outcomes.extend(decided.finals);
        self.bank_calls.extend(decided.external_calls);
        decided.answers
    }

    fn settle(&mut self) {
        let is_quiet = |_| !(self.deliver() || self.run_timer() || self.answer_bank_call());
        assert!((0..ROUNDS_MAX).any(is_quiet), "the cluster never comes to rest");
    }

    /// A few steps wait for the next millisecond.
    fn run_timer(&mut self) -> bool {
        let soon = self.now.plus_ms(1);
        let Some(group) = (0..=SHARDS).find(|group| {
            let ledger = &self.groups[usize::from(*group)];
            ledger.has_messages() || ledger.next_timer().is_some_and(|due| due <= soon)
        }) else {
            return false;
        };
        self.now = soon;
        self.apply(group, Vec::new());
        true
    }

    fn deliver(&mut self) -> bool {
        (0..=SHARDS).flat_map(|from| (0..=SHARDS).map(move |to| (from, to))).any(|(from, to)| {
            let sender = &self.groups[usize::from(from)];
            let (after, acked) = (self.groups[usize::from(to)].inbox(from), sender.inbox(to));
            let Some(next) = sender.outbox(to, after).next() else { return false };
            let message = Some((next.number, next.message));
            let request =
                self.request(OPERATOR, Command::Deliver { books: BOOKS, from, acked, message });
            self.apply(to, vec![request]);
            true
        })
    }

    fn answer_bank_call(&mut self) -> bool {
        let Some(word) = self.bank.filter(|_| !self.bank_calls.is_empty()) else { return false };
        let id = self.bank_calls.remove(0);
        let order = self.order(id).unwrap();
        let Some(call) = repayment::bank_call(&order) else { return true };
        let is_new = !self.bank_answers.contains_key(&id);
        let word = *self.bank_answers.entry(id).or_insert(word);
        if is_new && word == Word::Paid {
            let sign = if call.side == Bank::Payers { -1 } else { 1 };
            *self.cards.entry(call.card).or_default() += sign * call.amount.minor().cast_signed();
        }
        let action = repayment::Action::Hear(call.side, word).encode();
        let request = self.request(order.tenant, Command::Act { order: id, action });
        self.submit(request);
        true
    }
}

fn shard_of(account: AccountId) -> u16 {
    Shards::new(SHARDS).unwrap().shard(account.slot())
}
