//! The naive model of overdrafts and assets: one table of balances and limits, against two shards and the meta group.

use ledger::directory::{LEVEL_3, Name, Record};
use ledger::{
    AMOUNT_MAX, AccountId, AccountKind, Amount, Books, Command, Currency, HoldId, Rejection,
    Request, RequestResult, Shards, Slot, TenantId,
};
use proptest::collection::vec;
use proptest::prelude::*;

use crate::world::{World, request};

const META: usize = 2;
const BOOKS: AccountId = AccountId::from_u128(0);

/// Each account's tenant, kind and currency. Even ones are on the first shard.
const ACCOUNTS: [(u32, AccountKind, &str); 10] = [
    (1, AccountKind::Overdraft, "CNY"),
    (1, AccountKind::Overdraft, "CNY"),
    (1, AccountKind::External, "CNY"),
    (1, AccountKind::Wallet, "CNY"),
    (2, AccountKind::Overdraft, "CNY"),
    (1, AccountKind::External, "PTS/0"),
    (1, AccountKind::Wallet, "PTS/0"),
    (1, AccountKind::Overdraft, "PTS/0"),
    (2, AccountKind::External, "PTS/0"),
    (2, AccountKind::Wallet, "PTS/0"),
];

#[derive(Clone, Debug)]
enum Step {
    Pay(usize, usize, u64),
    Hold(usize, usize, u64),
    Limit(usize, u64),
    Cap(u32, u64),
    Close(usize),
    /// Changes of limits, each followed by one delivery between two groups.
    Race(Vec<(usize, u64, usize, usize)>),
    Restart,
}

fn step() -> impl Strategy<Value = Step> {
    let (any, limit) = (|| 0..ACCOUNTS.len(), || 0..120_u64);
    let pair = || prop_oneof![(0..5_usize, 0..5_usize), (5..10_usize, 5..10_usize), (any(), any())];
    prop_oneof![
        8 => (pair(), 1..60_u64).prop_map(|((from, to), minor)| Step::Pay(from, to, minor)),
        2 => (pair(), 1..30_u64).prop_map(|((from, to), minor)| Step::Hold(from, to, minor)),
        6 => (any(), limit()).prop_map(|(which, limit)| Step::Limit(which, limit)),
        1 => (1..3_u32, 0..250_u64).prop_map(|(tenant, cap)| Step::Cap(tenant, cap)),
        1 => any().prop_map(Step::Close),
        2 => vec((0..3_usize, limit(), 0..=META, 0..=META), 2..8).prop_map(Step::Race),
        1 => Just(Step::Restart),
    ]
}

proptest! {
    #![proptest_config(crate::properties::sampled(128))]

    #[test]
    fn overdrafts_and_assets_behave_as_in_a_naive_ledger(steps in vec(step(), 1..40)) {
        let mut run = Run::new();
        for step in &steps {
            run.step(step);
            run.compare();
        }
    }
}

#[derive(Clone, Copy, Default)]
struct Naive {
    posted: i128,
    held: u64,
    limit: u64,
    is_closed: bool,
}

impl Naive {
    fn spendable(self) -> i128 {
        self.posted - i128::from(self.held) + i128::from(self.limit)
    }
}

struct Run {
    groups: [World; 3],
    keys: u64,
    naive: [Naive; 10],
    /// By tenant.
    caps: [u64; 3],
}

fn id(which: usize) -> AccountId {
    let number = which as u128;
    AccountId::in_slot(
        0x0192_0000_0000_7000_8000 << 48 | number << 12,
        Slot::of(number % 2 * 2_048),
    )
}

fn currency(which: usize) -> Currency {
    Currency::from_code(ACCOUNTS[which].2).unwrap()
}

/// The accounts under a tenant's cap.
fn capped(tenant: u32) -> impl Iterator<Item = usize> {
    (0..5).filter(move |which| ACCOUNTS[*which].0 == tenant)
}

/// Whether one account may pay another, although all tenants may pay each other.
fn may_pay(from: usize, to: usize) -> bool {
    let is_own = ACCOUNTS[from].0 == ACCOUNTS[to].0;
    currency(from) == currency(to) && (is_own || !currency(from).is_asset())
}

impl Run {
    fn new() -> Self {
        let group = |shard| {
            let mut world = World::of(Books { shard, shards: Shards::new(2).unwrap() });
            world.ledger.start_at_level(LEVEL_3).unwrap();
            world
        };
        let mut run =
            Self { groups: [0, 1, 2].map(group), keys: 0, naive: Default::default(), caps: [0; 3] };
        run.direct(Name::AllTenants, Record::Allowed).unwrap();
        for tenant in [1, 2] {
            run.direct(Name::Asset(TenantId(tenant), currency(5)), Record::Allowed).unwrap();
            run.step(&Step::Cap(tenant, 150));
        }
        for (which, (_, kind, _)) in ACCOUNTS.into_iter().enumerate() {
            let currency = currency(which);
            run.ask(which, Command::Open { account: id(which), currency, kind, opening: None })
                .unwrap();
            if currency.is_asset() && kind == AccountKind::External {
                run.naive[which].limit = AMOUNT_MAX;
            }
        }
        run
    }

    fn step(&mut self, step: &Step) {
        match *step {
            Step::Pay(from, to, minor) => self.pay(from, to, minor),
            Step::Hold(from, to, minor) => self.hold(from, to, minor),
            Step::Limit(which, limit) => {
                let found = self.ask(which, Command::SetLimit { account: id(which), limit });
                assert_eq!(found, self.set_limit(which, limit));
            }
            Step::Cap(tenant, cap) => {
                let name = Name::OverdraftCap(TenantId(tenant), Currency::CNY);
                let (found, used) = (self.direct(name, Record::Number(cap)), self.used(tenant));
                assert_eq!(
                    found,
                    if cap < used { Err(Rejection::LimitInUse { used }) } else { Ok(()) }
                );
                if found.is_ok() {
                    self.caps[tenant as usize] = cap;
                }
            }
            Step::Close(which) => {
                let Naive { posted, held, is_closed, .. } = self.naive[which];
                let is_done = self.ask(which, Command::Close { account: id(which) }).is_ok();
                assert_eq!(is_done, (posted, held, is_closed) == (0, 0, false));
                if is_done {
                    self.naive[which] = Naive { is_closed: true, ..Naive::default() };
                }
            }
            Step::Race(ref changes) => self.race(changes),
            Step::Restart => self.groups.iter_mut().for_each(World::checkpoint),
        }
    }

    fn can_spend(&self, from: usize, to: usize, minor: u64) -> bool {
        from != to && !self.naive[from].is_closed && self.naive[from].spendable() >= minor.into()
    }

    fn pay(&mut self, from: usize, to: usize, minor: u64) {
        let (amount, currency) = (Amount::from_minor(minor).unwrap(), currency(from));
        let found =
            self.ask(from, Command::Transfer { debit: id(from), credit: id(to), amount, currency });
        let is_paid =
            self.can_spend(from, to, minor) && may_pay(from, to) && !self.naive[to].is_closed;
        assert_eq!(found.is_ok(), is_paid, "{found:?}");
        if is_paid {
            self.naive[from].posted -= i128::from(minor);
            self.naive[to].posted += i128::from(minor);
        }
    }

    /// A hold for a payee that cannot be paid is posted at once, and the post must fail to pay it.
    fn hold(&mut self, from: usize, to: usize, minor: u64) {
        let (amount, currency) = (Amount::from_minor(minor).unwrap(), currency(from));
        let hold = HoldId::in_slot(u128::from(self.keys) << 12, id(from).slot());
        let (debit, credit, timeout_ms) = (id(from), id(to), 1_000);
        let found =
            self.ask(from, Command::Hold { debit, hold, credit, amount, currency, timeout_ms });
        let (is_payable, is_remote) =
            (may_pay(from, to) && !self.naive[to].is_closed, from % 2 != to % 2);
        assert_eq!(found.is_ok(), self.can_spend(from, to, minor) && (is_payable || is_remote));
        if found.is_ok() && is_payable {
            self.naive[from].held += minor;
        } else if found.is_ok() {
            assert!(
                self.ask(from, Command::Post { hold, amount: None, release_rest: true }).is_err()
            );
        }
    }

    fn set_limit(&mut self, which: usize, limit: u64) -> Result<(), Rejection> {
        let (before, (tenant, kind, _)) = (self.naive[which], ACCOUNTS[which]);
        let used = u64::try_from(i128::from(before.held) - before.posted).unwrap_or(0);
        let available = self.caps[tenant as usize] - self.used(tenant);
        let requested = limit.saturating_sub(before.limit);
        if before.is_closed {
            Err(Rejection::AccountClosed)
        } else if kind == AccountKind::Wallet {
            Err(Rejection::LimitNotAllowed)
        } else if used > limit {
            Err(Rejection::LimitInUse { used })
        } else if requested > available && !currency(which).is_asset() {
            Err(Rejection::OverdraftCapExceeded { available, requested })
        } else {
            self.naive[which].limit = limit;
            Ok(())
        }
    }

    /// Whichever changes win, the cap holds at every moment, and each account ends with a limit that was granted.
    fn race(&mut self, changes: &[(usize, u64, usize, usize)]) {
        let mut sent = Vec::new();
        for &(which, limit, from, to) in changes {
            let request =
                self.submit(which % 2, 1, Command::SetLimit { account: id(which), limit });
            sent.push((which, limit, request));
            self.deliver(from, to);
            let limits: u64 = capped(1).map(|which| self.limit(which)).sum();
            let (cap, used) = self.cap(1);
            assert!(limits <= used && used <= cap, "{limits}, {used}, {cap}");
        }
        self.settle();
        for which in 0..3 {
            let ledger = &self.groups[which % 2].ledger;
            let own = sent.iter().filter(|it| it.0 == which);
            let granted = own.filter(|it| ledger.outcome(&it.2.scoped_key()).unwrap().is_ok());
            let granted: Vec<_> = granted.map(|it| it.1).collect();
            if !granted.is_empty() {
                self.naive[which].limit = self.limit(which);
                assert!(granted.contains(&self.limit(which)), "{granted:?}");
            }
        }
    }

    fn compare(&self) {
        for (which, naive) in self.naive.iter().enumerate() {
            let ledger = &self.groups[which % 2].ledger;
            let found = ledger.with_limit(ledger.account(&id(which)).unwrap());
            let seen = (found.account.posted, found.account.held, found.limit);
            assert_eq!(seen, (naive.posted, naive.held, naive.limit), "account {which}");
            assert_eq!(i128::from(found.spendable()), naive.spendable(), "account {which}");
        }
        for tenant in [1, 2] {
            assert_eq!(self.cap(tenant), (self.caps[tenant as usize], self.used(tenant)));
            let points = (5..10).filter(|which| ACCOUNTS[*which].0 == tenant);
            assert_eq!(points.map(|which| self.naive[which].posted).sum::<i128>(), 0);
        }
    }

    fn used(&self, tenant: u32) -> u64 {
        capped(tenant).map(|which| self.naive[which].limit).sum()
    }

    fn cap(&self, tenant: u32) -> (u64, u64) {
        self.groups[META].ledger.directory().overdraft_cap(TenantId(tenant), Currency::CNY)
    }

    fn limit(&self, which: usize) -> u64 {
        let ledger = &self.groups[which % 2].ledger;
        ledger.with_limit(ledger.account(&id(which)).unwrap()).limit
    }

    fn direct(&mut self, name: Name, record: Record) -> Result<(), Rejection> {
        self.finish(META, 0, Command::Direct { books: BOOKS, name, record })
    }

    fn ask(&mut self, which: usize, command: Command) -> Result<(), Rejection> {
        self.finish(which % 2, ACCOUNTS[which].0, command)
    }

    /// The outcome is read from a retry.
    fn finish(&mut self, group: usize, tenant: u32, command: Command) -> Result<(), Rejection> {
        let request = self.submit(group, tenant, command);
        self.settle();
        let answers = self.groups[group].decide(vec![request]).answers;
        let [RequestResult::Now(answer)] = answers[..] else { panic!("the request still waits") };
        assert!(answer.replayed);
        answer.outcome.map(drop)
    }

    fn submit(&mut self, group: usize, tenant: u32, command: Command) -> Request {
        self.keys += 1;
        let request = Request { tenant: TenantId(tenant), ..request(self.keys, command) };
        self.groups[group].decide(vec![request.clone()]);
        request
    }

    fn settle(&mut self) {
        while (0..=META).any(|from| (0..=META).any(|to| self.deliver(from, to))) {}
    }

    /// Returns whether there was a message.
    fn deliver(&mut self, from: usize, to: usize) -> bool {
        let (sender, receiver) = (&self.groups[from].ledger, &self.groups[to].ledger);
        let (from, peer) = (sender.books().shard, receiver.books().shard);
        let Some(next) = sender.outbox(peer, receiver.inbox(from)).next() else { return false };
        let (acked, message) = (sender.inbox(peer), Some((next.number, next.message)));
        self.groups[to]
            .decide(vec![request(0, Command::Deliver { books: BOOKS, from, acked, message })]);
        true
    }
}
