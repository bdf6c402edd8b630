//! Four shards whose messages are delivered only on a test's command. The first three can take
//! joint steps.

use std::collections::BTreeMap;

use ledger::directory::{Name, Record};
use ledger::{
    AccountId, AccountKind, Amount, Batch, Books, ChildScan, ColdName, Command, Currency, Decided,
    Fetched, GroupEntry, GroupId, Ledger, Outcome, Parent, Participant, Request, RequestResult,
    Restore, ScopedKey, Shards, Slot, TenantId, Time, TransactionRecord, TransferId, compare,
    disagreements, parts,
};

use crate::world::{START, request};

pub(crate) const SHARDS: u16 = 4;
const GROUPED: u16 = 3;
pub(crate) const TENANT: TenantId = TenantId(5);

pub(crate) fn shards() -> Shards {
    Shards::new(SHARDS).unwrap()
}

/// Accounts are assigned to the shards round-robin.
pub(crate) fn account(number: u16) -> AccountId {
    let bits = 0x0192_0000_0000_7000_8000_0000_0000_0000 | u128::from(number) << 12;
    AccountId::in_slot(bits, shards().first_slot(number % SHARDS))
}

pub(crate) struct Net {
    pub(crate) ledgers: Vec<Ledger>,
    volumes: Vec<BTreeMap<Vec<u8>, Vec<u8>>>,
    pub(crate) at: Time,
    /// Whether requests go through the group's joint step.
    pub(crate) is_joint: bool,
    pub(crate) outcomes: BTreeMap<ScopedKey, Outcome>,
    keys: u64,
}

impl Net {
    pub(crate) fn new(level: u32) -> Self {
        let begin = |shard| {
            let mut ledger = Ledger::new(Books { shard, shards: shards() });
            ledger.start_at_level(level).unwrap();
            ledger
        };
        Self {
            ledgers: (0..SHARDS).map(begin).collect(),
            volumes: vec![BTreeMap::new(); SHARDS.into()],
            at: START,
            is_joint: false,
            outcomes: BTreeMap::new(),
            keys: 0,
        }
    }

    pub(crate) fn open(&mut self, number: u16, currency: Currency, minor: u64) {
        let (kind, opening) = (AccountKind::Wallet, Amount::from_minor(minor).ok());
        self.run(Command::Open { account: account(number), currency, kind, opening }).unwrap();
    }

    /// Opens an overdraft in yuan. A meta group exists just long enough to grant its limit, so this works once.
    pub(crate) fn open_overdraft(&mut self, number: u16, limit: u64) {
        let (account, currency, shard) = (account(number), Currency::CNY, number % SHARDS);
        self.run(Command::Open { account, currency, kind: AccountKind::Overdraft, opening: None })
            .unwrap();
        let key = self.send(Command::SetLimit { account, limit }).scoped_key();
        let mut meta = Ledger::new(Books { shard: shards().meta(), shards: shards() });
        meta.start_at_level(ledger::LEVEL_MAX).unwrap();
        let (name, record) = (Name::OverdraftCap(TENANT, currency), Record::Number(limit));
        let cap = request(1, Command::Direct { books: AccountId::from_u128(0), name, record });
        let mut requests = vec![Request { tenant: TenantId(0), ..cap }];
        requests.extend(self.ledgers[usize::from(shard)].deliveries(shards().meta(), 0));
        meta.apply(1, &Batch::new(self.at, requests).unwrap(), &meta.begin_fetch());
        self.step(shard, &Batch::new(self.at, meta.deliveries(shard, 0).collect()).unwrap());
        self.outcomes[&key].unwrap();
    }

    /// A transaction's latest record.
    pub(crate) fn record(&self, id: TransferId) -> TransactionRecord {
        let (scan, shard) = (ChildScan::newest(Parent::transaction(id)), usize::from(id.shard));
        let (recent, (from, to)) = (self.ledgers[shard].recent_children(&scan), scan.key_range());
        let stored = self.volumes[shard].range(from..to).next_back().map(|(_, it)| &it[..]);
        TransactionRecord::read(recent.first().map(|it| &it.value[..]).or(stored).unwrap()).unwrap()
    }

    /// An account's balance, and what is held of it.
    pub(crate) fn balance(&self, id: AccountId) -> (i128, u64) {
        let found = self.ledgers[usize::from(shards().shard(id.slot()))].account(&id).unwrap();
        (found.posted, found.held)
    }

    /// Sends a command, and carries messages until none is left.
    pub(crate) fn run(&mut self, command: Command) -> Outcome {
        let key = self.send(command).scoped_key();
        self.drain();
        self.outcomes[&key]
    }

    pub(crate) fn send(&mut self, command: Command) -> Request {
        self.keys += 1;
        let is_cut = matches!(command, Command::Cut { .. });
        let tenant = if is_cut { TenantId(0) } else { TENANT };
        let request = Request { tenant, ..request(self.keys, command) };
        self.submit(&request);
        request
    }

    pub(crate) fn submit(&mut self, request: &Request) {
        let shard = shards().shard(Slot::of(request.command.subject()));
        let batch = Batch::new(self.at, vec![request.clone()]).unwrap();
        let answers = if self.is_joint && shard < GROUPED {
            self.joint_step(&batch)
        } else {
            self.step(shard, &batch)
        };
        if let [RequestResult::Now(answer)] = answers[..] {
            self.note(request.scoped_key(), answer.outcome);
        }
    }

    fn note(&mut self, key: ScopedKey, outcome: Outcome) {
        assert_eq!(*self.outcomes.entry(key).or_insert(outcome), outcome, "a key has one outcome");
    }

    fn fetch(&self, shard: u16, batch: &Batch) -> Fetched {
        let (ledger, volume) =
            (&self.ledgers[usize::from(shard)], &self.volumes[usize::from(shard)]);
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

    fn step(&mut self, shard: u16, batch: &Batch) -> Vec<RequestResult> {
        let batch = Batch::decode(&batch.encode().unwrap()).unwrap();
        let fetched = self.fetch(shard, &batch);
        let ledger = &mut self.ledgers[usize::from(shard)];
        let Decided { answers, finals, .. } = ledger.apply(ledger.index() + 1, &batch, &fetched);
        ledger.audit().unwrap();
        finals.into_iter().for_each(|(key, outcome)| self.note(key, outcome));
        answers
    }

    fn joint_step(&mut self, batch: &Batch) -> Vec<RequestResult> {
        let mut entry = GroupEntry::new(GroupId::new(0..=GROUPED - 1, 1).unwrap());
        entry.read(&batch.encode().unwrap(), &self.ledgers[0]).unwrap();
        let fetched: Vec<_> =
            (0..GROUPED).map(|it| self.fetch(it, entry.batch(it.into()))).collect();
        let taking_part =
            self.ledgers.iter_mut().zip(&fetched).enumerate().map(|(place, (ledger, it))| {
                (entry.work(place) > 0).then(|| Participant::new(ledger, it))
            });
        let (answers, results) = entry.apply(&mut taking_part.collect::<Vec<_>>()).unwrap();
        self.ledgers.iter().for_each(|ledger| ledger.audit().unwrap());
        for (key, outcome) in results.into_iter().flat_map(|it| it.finals) {
            self.note(key, outcome);
        }
        answers
    }

    /// Carries some messages, beginning with `repeated` ones that have arrived before. Returns whether any was new.
    pub(crate) fn carry(&mut self, from: u16, to: u16, repeated: u64, count: usize) -> bool {
        let inbox = self.ledgers[usize::from(to)].inbox(from);
        let messages =
            self.ledgers[usize::from(from)].deliveries(to, inbox.saturating_sub(repeated));
        let messages: Vec<_> = messages.take(count).collect();
        if !messages.is_empty() {
            self.step(to, &Batch::new(self.at, messages).unwrap());
        }
        self.ledgers[usize::from(to)].inbox(from) > inbox
    }

    pub(crate) fn drain(&mut self) {
        let pairs = || (0..SHARDS).flat_map(|from| (0..SHARDS).map(move |to| (from, to)));
        while pairs().filter(|(from, to)| self.carry(*from, *to, 0, 2_048)).count() > 0 {}
    }

    /// Advances time. A shard takes a step only if one of its timers is due.
    pub(crate) fn wait(&mut self, ms: u64) {
        self.at = self.at.plus_ms(ms);
        for shard in 0..SHARDS {
            if self.ledgers[usize::from(shard)].next_timer().is_some_and(|due| due <= self.at) {
                self.step(shard, &Batch::empty(self.at));
            }
        }
    }

    /// Writes a shard's checkpoint, and restarts from it with all history in volumes.
    pub(crate) fn restart(&mut self, shard: u16) {
        let ledger = &mut self.ledgers[usize::from(shard)];
        let (image, mut restore) = (ledger.freeze(), Restore::new(ledger.books()));
        let records = image.history().records().map(|record| (record.key, record.value));
        self.volumes[usize::from(shard)].extend(records);
        image.pages().for_each(|(name, value)| restore.page(&name, &value).unwrap());
        *ledger = restore.finish().unwrap();
    }

    /// Checks what a backup checks: the shards agree on the money between them.
    pub(crate) fn check_standing(&self) {
        let standings = (0..).zip(self.ledgers.iter().map(Ledger::standing)).collect();
        assert_eq!(compare(&parts(&standings)), []);
        assert_eq!(disagreements(&standings), []);
    }

    /// Checks a cut if every shard has finished it, and returns whether they had.
    pub(crate) fn check_cut(&self, number: u64) -> bool {
        let finished =
            |ledger: &Ledger| ledger.cut_of(number).filter(|it| it.is_finished()).cloned();
        let cuts: BTreeMap<_, _> = (0..).zip(self.ledgers.iter().filter_map(finished)).collect();
        let is_whole = cuts.len() == usize::from(SHARDS);
        if is_whole {
            assert_eq!(compare(&cuts), []);
        }
        is_whole
    }
}
