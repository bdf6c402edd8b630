//! The ledgers of a cluster at the newest feature level, with the real products and without Raft.

use std::hint::black_box;

use ledger::batch::RunWriter;
use ledger::directory::{Name, Record};
use ledger::privacy::Secret;
use ledger::{
    AccountId, AccountKind, Batch, Books, Command, Currency, Decided, Key, LEVEL_MAX, Ledger,
    Request, RequestResult, Shards, Slot, TenantId, Time,
};
use ledger::{AuditEntry, GroupEntry, GroupId, Participant};
use products::Business;

use crate::callgrind::count;
use crate::work::{ACCOUNTS, NOW, TRANSFERS_PER_BATCH, opening};

/// Successful operations since counting began.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    /// Requests that were posted in their own entry.
    pub(crate) local: u64,
    /// Requests that were posted when another shard answered.
    pub(crate) remote: u64,
    pub(crate) shares: u64,
}

pub(crate) struct Cluster {
    shards: Shards,
    /// The shards, then the meta group.
    pub(crate) groups: Vec<Ledger>,
    pub(crate) tally: Tally,
    is_counting: bool,
}

/// A single shard in which every account can pay, and its log index.
#[must_use]
pub fn bank() -> (Ledger, u64) {
    let ledger = Cluster::new(1).groups.swap_remove(0);
    let index = ledger.index();
    (ledger, index)
}

impl Cluster {
    /// A cluster in which all accounts are open.
    pub(crate) fn new(shards: u16) -> Self {
        let shards = Shards::new(shards).expect("a few shards");
        let group = |shard| {
            let mut ledger = Ledger::new(Books { shard, shards }).with_products(&Business);
            ledger.start_at_level(LEVEL_MAX).expect("this build's level");
            ledger
        };
        let groups = shards.groups().map(group).collect();
        let mut cluster = Self { shards, groups, tally: Tally::default(), is_counting: false };
        cluster.apply(shards.meta(), Vec::new());
        for shard in 0..shards.count() {
            let entropy = AuditEntry::Entropy(Secret([7; 16]));
            cluster.apply(shard, vec![entropy.request(Key::from_digest([7; 16]))]);
        }
        cluster.submit((0..ACCOUNTS).map(opening));
        cluster
    }

    /// Ends the preparation, and drops its history.
    pub(crate) fn start_counting(&mut self) {
        for ledger in &mut self.groups {
            let history = ledger.freeze_history();
            ledger.evict(history.number());
        }
        (self.tally, self.is_counting) = (Tally::default(), true);
    }

    /// Publishes a table that is in force at once.
    pub(crate) fn publish(&mut self, name: &str, content: &str) {
        let (name, record) = (Name::Table(name.into(), Time(0)), Record::Table(content.into()));
        let command = Command::Direct { books: AccountId::from_u128(0), name, record };
        let request = Request { key: Key::from_digest([8; 16]), tenant: TenantId(0), command };
        self.apply(self.shards.meta(), vec![request]);
        self.deliver_all();
    }

    /// The ledger that has an account.
    pub(crate) fn home(&self, account: AccountId) -> &Ledger {
        let shard = usize::from(self.shards.shard(account.slot()));
        self.groups.get(shard).expect("a shard of this cluster")
    }

    /// Applies requests in full batches, each on its own shard, and delivers the messages that follow. All must succeed.
    pub(crate) fn submit(&mut self, requests: impl Iterator<Item = Request>) {
        let (requests, shards): (Vec<_>, _) = (requests.collect(), self.shards);
        let batch_len = usize::try_from(TRANSFERS_PER_BATCH).expect("a small number");
        for shard in 0..shards.count() {
            let home = |request: &Request| shards.shard(Slot::of(request.command.subject()));
            let own: Vec<_> = requests.iter().filter(|it| home(it) == shard).cloned().collect();
            for batch in own.chunks(batch_len) {
                let decided = self.apply(shard, batch.to_vec());
                add(
                    &mut self.tally.local,
                    decided.answers.iter().filter_map(RequestResult::now).count(),
                );
                self.deliver_all();
            }
        }
    }

    /// Applies requests in full batches to all shards as one group, and delivers the messages that follow.
    pub(crate) fn submit_to_group(&mut self, requests: &[Request]) {
        let mut entry = GroupEntry::new(self.group_id());
        for batch in requests.chunks(usize::try_from(TRANSFERS_PER_BATCH).expect("a small number"))
        {
            let shards = self.groups.split_last_mut().expect("there is a meta group").1;
            let bytes =
                Batch::new(NOW, batch.to_vec()).and_then(|it| it.encode()).expect("a small batch");
            let mut apply = || {
                entry
                    .read(&bytes, shards.first().expect("a shard"))
                    .expect("it was encoded just now");
                let fetched: Vec<_> = shards
                    .iter()
                    .enumerate()
                    .map(|(place, it)| fetch(it, entry.batch(place)))
                    .collect();
                let all = shards
                    .iter_mut()
                    .zip(&fetched)
                    .map(|(it, fetched)| Some(Participant::new(it, fetched)));
                entry.apply(&mut all.collect::<Vec<_>>()).expect("this build's level")
            };
            let (answers, decided) = if self.is_counting { count(apply) } else { apply() };
            add(
                &mut self.tally.local,
                answers.iter().filter_map(|said| said.now()?.outcome.ok()).count(),
            );
            add(&mut self.tally.shares, decided.iter().map(|it| it.shares.len()).sum());
            self.deliver_all();
        }
    }

    /// The group of all shards.
    pub(crate) fn group_id(&self) -> GroupId {
        GroupId::new(0..=self.shards.count().saturating_sub(1), 1).expect("a few shards")
    }

    fn deliver_all(&mut self) {
        let shards = self.shards;
        while shards.groups().any(|from| shards.groups().any(|to| self.deliver(from, to))) {}
    }

    pub(crate) fn total(&self, kind: AccountKind) -> i128 {
        self.groups.iter().filter_map(|ledger| ledger.totals().get(&(Currency::CNY, kind))).sum()
    }

    /// Returns whether there were messages.
    fn deliver(&mut self, from: u16, to: u16) -> bool {
        let after = self.group(to).inbox(from);
        let (mut records, mut count) = (RunWriter::default(), 0_u32);
        for request in self.group(from).deliveries(to, after) {
            records.push(&request, true).expect("a short record");
            count = count.saturating_add(1);
        }
        if count > 0 {
            let head = Batch::head(NOW.plus_ms(self.group(to).index()), count);
            self.apply_bytes(to, &[&head, records.bytes()].concat());
        }
        count > 0
    }

    fn apply(&mut self, group: u16, requests: Vec<Request>) -> Decided {
        let at = NOW.plus_ms(self.group(group).index());
        let batch = Batch::new(at, requests).expect("a small batch");
        self.apply_bytes(group, &batch.encode().expect("short records"))
    }

    fn apply_bytes(&mut self, group: u16, entry: &[u8]) -> Decided {
        let (is_counting, ledger) = (self.is_counting, self.group(group));
        let mut apply = || apply_entry(ledger, entry);
        let decided = if is_counting { count(apply) } else { apply() };
        for answer in decided.answers.iter().filter_map(RequestResult::now) {
            assert!(answer.outcome.is_ok() && !answer.replayed, "{answer:?}");
        }
        assert_eq!(decided.finals.iter().find(|(_, outcome)| outcome.is_err()), None);
        assert_eq!(decided.failed_step, None);
        add(&mut self.tally.remote, decided.finals.len());
        add(&mut self.tally.shares, decided.shares.len());
        decided
    }

    fn group(&mut self, group: u16) -> &mut Ledger {
        self.groups.get_mut(usize::from(group)).expect("a group of this cluster")
    }
}

/// Decodes and applies a committed entry, as a replica does.
fn apply_entry(ledger: &mut Ledger, entry: &[u8]) -> Decided {
    let batch = Batch::decode(entry).expect("it was encoded just now");
    ledger.apply(ledger.index().saturating_add(1), &batch, &fetch(ledger, &batch))
}

/// All keys and orders are new, so no volume is read.
fn fetch(ledger: &Ledger, batch: &Batch) -> ledger::Fetched {
    ledger.missing_among(batch, |scoped| scoped.key.time().is_none(), |name| _ = black_box(name));
    ledger.begin_fetch()
}

const fn add(sum: &mut u64, count: usize) {
    *sum = sum.saturating_add(count as u64);
}
