//! Three shards and their meta group. They keep one log of all their entries, and every prefix of it is a backup.

use std::cell::RefCell;
use std::future::ready;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use ledger::directory::{CardGate, GateState};
use ledger::privacy::Secret;
use ledger::{
    AccountId, AccountKind, AuditEntry, Batch, Books, ChildScan, Command, Currency, Decided, Key,
    Ledger, Order, OrderId, Outcome, Request, RequestResult, ScopedKey, Shards, TenantId, Time,
};
use products::Business;
use products::repayment::{self, Origin};
use wire::convert::{Booked, ListedPayment, Pass, gate_opening, recover_payment};

use super::bank::{BANKS, Banks};
use crate::cluster::SHARDS;
use crate::scene::OPERATOR;

pub(super) const BOOKS: AccountId = AccountId::from_u128(0);
const META: usize = SHARDS as usize;

/// More rounds than this at one instant mean that a timer or a message never ends.
const ROUNDS_MAX: usize = 5_000;

#[derive(Clone)]
enum Entry {
    Applied(usize, Batch),
    /// A restore by a release that has gates, or by an earlier one.
    Restored {
        at: Time,
        has_gates: bool,
        /// The bank that its topology lacks.
        dropped: Option<u16>,
    },
}

pub(super) struct Cluster {
    first_level: u32,
    groups: Vec<Ledger>,
    pub(super) now: Time,
    log: Vec<Entry>,
    bank_calls: Vec<OrderId>,
    outcomes: Vec<(ScopedKey, Outcome)>,
}

/// The recovery was killed.
pub(super) struct Killed;

impl Cluster {
    pub(super) fn new(level: u32, now: Time) -> Self {
        let shards = Shards::new(SHARDS).unwrap();
        let group = |shard| {
            let mut ledger = Ledger::new(Books { shard, shards }).with_products(&Business);
            ledger.start_at_level(level).unwrap();
            ledger
        };
        let groups = shards.groups().map(group).collect();
        let (log, bank_calls, outcomes) = Default::default();
        Self { first_level: level, groups, now, log, bank_calls, outcomes }
    }

    /// The backup that has everything so far.
    pub(super) const fn backup(&self) -> usize {
        self.log.len()
    }

    pub(super) fn restored(&self, backup: usize, at: Time, has_gates: bool) -> Self {
        self.restored_by(backup, at, Entry::Restored { at, has_gates, dropped: None })
    }

    pub(super) fn restored_without(&self, bank: u16) -> Self {
        let at = self.now.plus_ms(1_000);
        self.restored_by(
            self.backup(),
            at,
            Entry::Restored { at, has_gates: true, dropped: Some(bank) },
        )
    }

    fn restored_by(&self, backup: usize, at: Time, restore: Entry) -> Self {
        let mut new = Self::new(self.first_level, at);
        for entry in self.log[..backup].iter().cloned().chain([restore]) {
            new.append(entry);
        }
        new
    }

    fn append(&mut self, entry: Entry) -> Option<Decided> {
        let decided = match &entry {
            Entry::Applied(group, batch) => {
                let ledger = &mut self.groups[*group];
                let fetched = ledger.begin_fetch();
                let decided = ledger.apply(ledger.index() + 1, batch, &fetched);
                assert_eq!(ledger.failed_steps(), 0, "a step of an order has failed");
                Some(decided)
            }
            Entry::Restored { at, has_gates, dropped } => {
                let (meta, shards) = self.groups.split_last_mut().unwrap();
                if *has_gates {
                    meta.shut_card_gates(BANKS.map(|bank| (bank, *dropped != Some(bank))), *at);
                    meta.mark_restore(at.0);
                }
                shards.iter_mut().for_each(|shard| shard.adopt_directory(meta));
                self.groups.iter_mut().for_each(|group| group.skip_to(at.0 * 1_000));
                None
            }
        };
        self.log.push(entry);
        decided
    }

    fn apply(&mut self, group: usize, requests: Vec<Request>) -> Vec<RequestResult> {
        let batch = Batch::new(self.now, requests).unwrap();
        let decided = self.append(Entry::Applied(group, batch)).unwrap();
        self.outcomes.extend(decided.finals);
        self.bank_calls.extend(decided.external_calls);
        decided.answers
    }

    /// A request under a key that no other has.
    pub(super) fn request(&self, tenant: TenantId, command: Command) -> Request {
        let number = u128::from(self.now.0) << 64 | self.log.len() as u128;
        Request { key: Key::from_digest(number.to_le_bytes()), tenant, command }
    }

    fn submit(&mut self, request: Request) {
        let (key, subject) =
            (request.scoped_key(), AccountId::from_u128(request.command.subject()));
        let group = if request.command.is_for_meta() { META } else { shard_of(subject) };
        if let [RequestResult::Now(answer)] = self.apply(group, vec![request])[..] {
            self.outcomes.push((key, answer.outcome));
        }
    }

    /// Runs a request and all that follows from it. `None` if it must be sent again.
    pub(super) fn ask(&mut self, request: Request, banks: &mut Banks) -> Option<Outcome> {
        let key = request.scoped_key();
        self.outcomes.clear();
        self.submit(request);
        self.settle(banks);
        self.outcomes.iter().find(|(it, _)| *it == key).map(|(_, outcome)| *outcome)
    }

    /// Stops at every deadline of a shard.
    pub(super) fn wait_until(&mut self, end: Time, banks: &mut Banks) {
        while self.now < end {
            let deadlines = self.groups[..META].iter().filter_map(Ledger::next_timer);
            self.now = deadlines.fold(end, Time::min).max(self.now.plus_ms(1));
            self.settle(banks);
        }
    }

    fn settle(&mut self, banks: &mut Banks) {
        if self.groups[META].needs_entropy() {
            let entry = Box::new(AuditEntry::Entropy(Secret(u128::from(self.now.0).to_le_bytes())));
            self.apply(META, vec![self.request(OPERATOR, Command::Audit { books: BOOKS, entry })]);
        }
        let is_quiet = |_| !(self.deliver() || self.run_timer() || self.call_bank(banks));
        assert!((0..ROUNDS_MAX).any(is_quiet), "the cluster never comes to rest");
    }

    /// A few steps wait for the next millisecond.
    fn run_timer(&mut self) -> bool {
        let soon = self.now.plus_ms(1);
        let is_due = |ledger: &Ledger| ledger.next_timer().is_some_and(|due| due <= soon);
        let Some(group) = self.groups.iter().position(is_due) else { return false };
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
            let deliver = Command::Deliver { books: BOOKS, from, acked, message };
            self.apply(to.into(), vec![self.request(OPERATOR, deliver)]);
            true
        })
    }

    fn call_bank(&mut self, banks: &mut Banks) -> bool {
        let Some(id) = self.bank_calls.pop() else { return false };
        let order = self.order(id).unwrap();
        let Some(call) = repayment::bank_call(&order) else { return true };
        let origin = Origin::of(&order, &call, self.home(id.payee()).directory());
        for word in banks.answer(&call, origin, self.now) {
            let action = repayment::Action::Hear(call.side, word).encode();
            self.submit(self.request(order.tenant, Command::Act { order: id, action }));
        }
        true
    }

    pub(super) fn gate(&self, bank: u16) -> Option<CardGate> {
        self.groups[META].directory().card_gate(bank).filter(|gate| gate.state == GateState::Shut)
    }

    /// Does what `paycore repayment recover` does, but is killed after so many requests.
    pub(super) fn recover(&mut self, banks: &mut Banks, mut requests: u64) -> Result<(), Killed> {
        let restore = self.groups[META].directory().restore();
        for pass in [Pass::Returns, Pass::Income, Pass::Payouts] {
            for bank in BANKS {
                let Some(gate) = self.gate(bank) else { continue };
                let epoch = banks.fence(bank, restore, gate);
                let list = banks.list(bank, gate, self.now);
                for listed in &list {
                    let booked = self.book(listed, pass, bank, banks, &mut requests)?;
                    assert!(!matches!(booked, Booked::Rejected(_)), "{booked:?}: {listed:?}");
                }
                if pass == Pass::Payouts {
                    let open = CardGate { epoch, state: GateState::Opened(self.now), ..gate };
                    self.ask(gate_opening(bank, open).request, banks).unwrap().unwrap();
                }
            }
        }
        Ok(())
    }

    fn book(
        &mut self,
        listed: &ListedPayment,
        pass: Pass,
        bank: u16,
        banks: &mut Banks,
        requests: &mut u64,
    ) -> Result<Booked, Killed> {
        let directory = self.groups[META].directory().clone();
        let state = RefCell::new((self, banks, requests));
        let send = |request| {
            let (cluster, banks, left) = &mut *state.borrow_mut();
            **left = left.checked_sub(1).ok_or(Killed)?;
            Ok(cluster.ask(request, banks).expect("a recovery waits for nothing"))
        };
        let booking =
            pin!(recover_payment(listed, Some(pass), bank, &directory, |it| ready(send(it))));
        match booking.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(booked) => booked,
            Poll::Pending => unreachable!("every answer is ready"),
        }
    }

    pub(super) fn home(&self, account: AccountId) -> &Ledger {
        &self.groups[shard_of(account)]
    }

    pub(super) fn order(&self, id: OrderId) -> Option<Order> {
        let home = self.home(id.payee());
        home.order(&id).cloned().or_else(|| {
            let dormant = home.recent_children(&ChildScan::newest(id.dormant())).pop()?;
            Order::from_dormant(&dormant.value).unwrap()
        })
    }

    /// The size of an internal account's balance.
    pub(super) fn total(&self, kind: AccountKind) -> u64 {
        let parts = self.groups.iter().filter_map(|it| it.totals().get(&(Currency::CNY, kind)));
        parts.sum::<i128>().unsigned_abs().try_into().unwrap()
    }

    pub(super) fn audit(&self) {
        self.groups.iter().for_each(|ledger| ledger.audit().unwrap());
    }
}

fn shard_of(account: AccountId) -> usize {
    Shards::new(SHARDS).unwrap().shard(account.slot()).into()
}
