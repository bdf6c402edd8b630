//! A ledger with in-memory volumes, checkpoints and a log: a replica without network or disk.

#![allow(dead_code, reason = "shared by several test binaries, each of which uses a part")]
#![allow(
    clippy::unwrap_used,
    clippy::arithmetic_side_effects,
    clippy::indexing_slicing,
    reason = "a panic is a test failure"
)]

use std::collections::BTreeMap;

use ledger::{
    AccountId, Answer, Batch, Books, Child, ChildScan, ColdName, ColdValue, Command, Decided,
    Event, EventFilter, EventPlace, Image, JournalBlock, Key, Ledger, Order, OrderId, Posting,
    PostingKey, Products, Request, RequestResult, Restore, Shards, Slot, TenantId, Time,
    cold_digest, event_ranges, made_at, posting_range,
};

/// The first of two shards.
pub(crate) const BOOKS: fn() -> Books = || Books { shard: 0, shards: Shards::new(2).unwrap() };

/// 2026-01-01T00:00:00Z.
pub(crate) const START: Time = Time(1_767_225_600_000);

/// [`START`], or the same date and time of day at another day offset.
pub(crate) fn start() -> Time {
    let day = ledger::days::Date::at_offset(START, ledger::DayOffset::DEFAULT);
    day.start().plus_ms(8 * 3_600_000)
}

/// A record in a volume, and the log time of the volume's last record.
#[derive(Clone)]
struct Filed {
    value: Vec<u8>,
    volume_newest: Option<Time>,
}

/// A checkpoint: pages, volumes, and how much of the log they cover.
#[derive(Clone)]
struct Generation {
    pages: Vec<(Vec<u8>, Vec<u8>)>,
    cold: BTreeMap<Vec<u8>, Filed>,
    covers: usize,
    cut_off: Time,
}

pub(crate) struct World {
    books: Books,
    products: Option<&'static dyn Products>,
    pub(crate) ledger: Ledger,
    pub(crate) at: Time,
    cold: BTreeMap<Vec<u8>, Filed>,
    log: Vec<(Vec<u8>, Decided)>,
    image: Option<Image>,
    /// Oldest first. Like a node, it keeps two.
    generations: Vec<Generation>,
    /// After a restore: the number of entries before it, and the step that it skipped to.
    pub(crate) restored: Option<(usize, u64)>,
}

impl World {
    pub(crate) fn new() -> Self {
        Self::of(BOOKS())
    }

    pub(crate) fn of(books: Books) -> Self {
        Self {
            books,
            products: None,
            ledger: Ledger::new(books),
            at: start(),
            cold: BTreeMap::new(),
            log: Vec::new(),
            image: None,
            generations: Vec::new(),
            restored: None,
        }
    }

    pub(crate) fn with_products(books: Books, products: &'static dyn Products) -> Self {
        let world = Self::of(books);
        let ledger = world.ledger.with_products(products);
        Self { ledger, products: Some(products), ..world }
    }

    /// Applies one batch as a replica does (encode, decode, fetch, apply), and then audits. No
    /// request may stay pending.
    pub(crate) fn apply(&mut self, requests: Vec<Request>) -> Vec<Answer> {
        let decided = self.decide(requests);
        let now = |said: RequestResult| said.now().expect("nothing here waits for another shard");
        decided.answers.into_iter().map(now).collect()
    }

    /// Like `apply`, but requests may stay pending.
    pub(crate) fn decide(&mut self, requests: Vec<Request>) -> Decided {
        self.append(Batch::new(self.at, requests).unwrap().encode().unwrap())
    }

    /// Applies an encoded batch, and keeps it in the log.
    pub(crate) fn append(&mut self, bytes: Vec<u8>) -> Decided {
        let decided = self.apply_entry(&bytes);
        self.ledger.audit().unwrap();
        self.log.push((bytes, decided.clone()));
        decided
    }

    /// Skips to a step, as a restore does. A restart then needs a later checkpoint.
    pub(crate) fn restore_at(&mut self, step: u64) {
        self.ledger.skip_to(step);
        self.restored = Some((self.log.len(), step));
    }

    pub(crate) fn entries(&self) -> Vec<Vec<u8>> {
        self.log.iter().map(|(bytes, _)| bytes.clone()).collect()
    }

    /// The pages of the newest checkpoint.
    pub(crate) fn pages(&self) -> &[(Vec<u8>, Vec<u8>)] {
        &self.generations.last().unwrap().pages
    }

    fn apply_entry(&mut self, bytes: &[u8]) -> Decided {
        let batch = Batch::decode(bytes).unwrap();
        let mut names = Vec::new();
        self.ledger.missing(&batch, |name| names.push(name));
        let mut fetched = self.ledger.begin_fetch();
        for name in names {
            if let Some(value) = self.look_up(&name) {
                fetched.put(name, value).unwrap();
            }
        }
        let index = self.ledger.index() + 1;
        self.ledger.apply(index, &batch, &fetched)
    }

    /// Like the real store, skips volumes whose keys are all older.
    fn look_up(&self, name: &ColdName) -> Option<&[u8]> {
        if let ColdName::Newest(parent) = name {
            let (from, to) = ChildScan::newest(*parent).key_range();
            return Some(&self.cold.range(from..to).next_back()?.1.value);
        }
        let filed = self.cold.get(&name.key())?;
        let skipped = made_at(&name.key()).is_some_and(|made| filed.volume_newest < Some(made));
        (!skipped).then_some(filed.value.as_slice())
    }

    /// Writes a checkpoint, evicts, and restarts from it.
    pub(crate) fn checkpoint(&mut self) {
        self.freeze();
        self.seal();
        self.restart(0);
    }

    /// Takes an image, unless one is being written.
    pub(crate) fn freeze(&mut self) {
        if self.image.is_none() {
            self.image = Some(self.ledger.freeze());
        }
    }

    /// Discards the image that was being written, as after a disk error.
    pub(crate) fn abandon(&mut self) {
        self.image = None;
    }

    /// Finishes writing the image, if there is one, and evicts its history.
    pub(crate) fn seal(&mut self) {
        let Some(image) = self.image.take() else { return };
        let volume_newest =
            image.history().records().filter_map(|record| made_at(&record.key)).max();
        let mut sum = 0_u128;
        let mut before = Vec::new();
        for record in image.history().records() {
            assert!(record.key > before, "keys are strictly ascending");
            before.clone_from(&record.key);
            sum = sum.wrapping_add(cold_digest(&record.key, &record.value).unwrap());
            let filed = Filed { value: record.value, volume_newest };
            if let Some(older) = self.cold.insert(record.key.clone(), filed) {
                let at = decided_at(&record.key, &older.value).expect("history is written once");
                assert!(at < self.ledger.cut_off(), "only a forgotten key is reused");
            }
        }
        assert_eq!(sum, image.history().digest());
        assert_is_stored_whole(image.history());
        let (entries, step) = self.restored.unwrap_or_default();
        self.generations.push(Generation {
            pages: image.pages().collect(),
            cold: self.cold.clone(),
            covers: entries + usize::try_from(image.index() - step).unwrap(),
            cut_off: image.cut_off(),
        });
        if self.generations.len() > 2 {
            self.generations.remove(0);
        }
        let digest = self.ledger.digest();
        self.ledger.evict(image.history().number());
        assert_eq!(self.ledger.digest(), digest, "what leaves memory stays in the digest");
    }

    /// Restarts from the newest checkpoint or an older one, and replays the log after it.
    pub(crate) fn restart(&mut self, generations_back: usize) {
        let digest = self.ledger.digest();
        self.image = None;
        let from = self.generations.len().checked_sub(generations_back + 1);
        let covers = match from.map(|from| self.generations[from].clone()) {
            Some(Generation { pages, cold, covers, .. }) => {
                let mut restore = Restore::new(self.books);
                // Only the order of the accounts' pages matters.
                let (accounts, others): (Vec<_>, Vec<_>) =
                    pages.iter().partition(|(name, _)| name[0] == b'a');
                for (name, value) in others.into_iter().rev().chain(accounts) {
                    restore.page(name, value).unwrap();
                }
                self.ledger = self.begin(restore.finish().unwrap());
                self.cold = cold;
                covers
            }
            None => {
                self.ledger = self.begin(Ledger::new(self.books));
                self.cold.clear();
                0
            }
        };
        self.generations.truncate(from.map_or(0, |from| from + 1));
        let log = std::mem::take(&mut self.log);
        for (bytes, decided) in &log[covers..] {
            assert_eq!(self.apply_entry(bytes), *decided, "a replay answers as before");
        }
        self.log = log;
        assert_eq!(self.ledger.digest(), digest, "a restart changes nothing");
    }

    fn begin(&self, ledger: Ledger) -> Ledger {
        match self.products {
            Some(products) => ledger.with_products(products),
            None => ledger,
        }
    }

    /// Drops the forgotten records that `chosen` selects from the volumes. It uses the newest
    /// checkpoint's cut-off, because a restart from there may need later records.
    pub(crate) fn drop_forgotten(&mut self, mut chosen: impl FnMut() -> bool) {
        let cut_off = self.generations.last().map_or(Time(0), |newest| newest.cut_off);
        self.cold.retain(|key, filed| {
            decided_at(key, &filed.value).is_none_or(|at| at >= cut_off) || !chosen()
        });
    }

    /// The account's whole statement, newest first, from memory and volumes.
    pub(crate) fn statement(&self, account: AccountId) -> Vec<Posting> {
        let mut postings = self.ledger.postings(&account, None, usize::MAX);
        let (from, to) = posting_range(account);
        let cold = self.cold.range(from..to).rev();
        postings.extend(cold.map(|(key, filed)| self.posting(key, &filed.value)));
        postings
    }

    /// Decodes a posting of the volumes, or reads a reference from its journal.
    fn posting(&self, key: &[u8], value: &[u8]) -> Posting {
        let (Ok(ColdName::Posting(PostingKey { index, position, line, .. })), []) =
            (ColdName::parse(key), value)
        else {
            return Posting::from_cold(key, value).unwrap();
        };
        let block = self.children(&JournalBlock::scan_holding((index, position))).remove(0);
        let journals = JournalBlock::read(block).unwrap().journals(self.books.shard).unwrap();
        journals.iter().find(|it| it.id.position == position).unwrap().posting(line).unwrap()
    }

    /// An account's reports after a place, oldest first, from volumes and memory.
    pub(crate) fn events(&self, account: AccountId, after: EventPlace) -> Vec<(EventPlace, Event)> {
        self.events_of(account, after, EventFilter::WithoutPostings, usize::MAX)
    }

    pub(crate) fn events_of(
        &self,
        account: AccountId,
        after: EventPlace,
        filter: EventFilter,
        limit: usize,
    ) -> Vec<(EventPlace, Event)> {
        let recent = self.ledger.events(account, after, filter, limit);
        let end = EventPlace { index: u64::MAX, number: 0 };
        let before = recent.first().map_or(end, |(place, _)| *place);
        let read = |(key, filed): (&Vec<u8>, &Filed)| {
            let name = ColdName::parse(key).unwrap();
            match (name, ColdValue::read(&name, &filed.value).unwrap()) {
                (ColdName::Event(key), ColdValue::Event(event)) => (key.place, event),
                (ColdName::Event(key), ColdValue::Reference) => {
                    let name = ColdName::Posting(key.posting()).key();
                    let credit = self.posting(&name, &self.cold[&name].value);
                    (key.place, self.ledger.payout_event(&credit).unwrap())
                }
                _ => self.ledger.event_of(&self.posting(key, &filed.value)),
            }
        };
        let ranges = event_ranges(account, after, before, filter).into_iter();
        let mut old: Vec<_> =
            ranges.flat_map(|(from, to)| self.cold.range(from..to)).map(read).collect();
        old.sort_by_key(|(place, _)| *place);
        old.into_iter().chain(recent).take(limit).collect()
    }

    /// The result of a scan, from memory and volumes.
    pub(crate) fn children(&self, scan: &ChildScan) -> Vec<Child> {
        let mut found = self.ledger.recent_children(scan);
        let (from, to) = scan.key_range();
        let cold = self.cold.range(from..).take_while(|(key, _)| **key < to);
        scan.merge(&mut found, cold.map(|(key, it)| Child::from_cold(key, &it.value).unwrap()));
        found
    }

    /// An order: in memory, dormant or ended.
    pub(crate) fn order(&self, id: &OrderId) -> Option<Order> {
        let newest = self.children(&ChildScan::newest(id.dormant())).pop();
        let dormant = newest.and_then(|child| Order::from_dormant(&child.value).unwrap());
        self.ledger.order(id).cloned().or(dormant).or_else(|| {
            let ColdValue::Order(ended) = self.cold(&ColdName::Order(*id))? else { return None };
            Some(ended)
        })
    }

    /// The keys and values in the volumes, from `lower` on and below `upper`.
    pub(crate) fn records(
        &self,
        lower: &[u8],
        upper: &[u8],
    ) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> {
        let range = self.cold.range(lower.to_vec()..upper.to_vec());
        range.map(|(key, filed)| (key.clone(), filed.value.clone()))
    }

    pub(crate) fn cold(&self, name: &ColdName) -> Option<ColdValue> {
        let filed = self.cold.get(&name.key())?;
        Some(ColdValue::read(name, &filed.value).unwrap())
    }
}

/// Checks that the packed volume unpacks to the history's records.
fn assert_is_stored_whole(history: &ledger::History) {
    let mut expected = history.records();
    let mut check = |key: &[u8], value: &[u8]| {
        let record = expected.next().unwrap();
        assert_eq!((key, value), (&*record.key, &*record.value));
    };
    let stored = history.store(|stored| match stored {
        ledger::runs::Stored::Record { key, value } => {
            check(key, value);
            Ok(())
        }
        ledger::runs::Stored::Run { first, packed, .. } => {
            ledger::runs::unpack(first, packed, &mut check)
                .filter(|()| history.is_packed())
                .ok_or(())
        }
    });
    assert_eq!((stored, expected.next()), (Ok(()), None));
}

/// When an outcome was decided, or a hold or an order ended. `None` for other records.
fn decided_at(key: &[u8], value: &[u8]) -> Option<Time> {
    let name = ColdName::parse(key).unwrap();
    match ColdValue::read(&name, value).unwrap() {
        ColdValue::Outcome(kept) => Some(kept.at),
        ColdValue::Hold(hold) => hold.ended_at,
        ColdValue::Order(order) => order.ended_at,
        ColdValue::Reversal(_)
        | ColdValue::Legs(..)
        | ColdValue::Reference
        | ColdValue::Posting(_)
        | ColdValue::Incoming(_)
        | ColdValue::Child(_)
        | ColdValue::Event(_) => None,
    }
}

/// A request of the operator under a free-form key.
pub(crate) fn request(key: u64, command: Command) -> Request {
    let mut digest = [0x5a; 16];
    digest[..8].copy_from_slice(&key.to_be_bytes());
    Request { key: Key::from_digest(digest), tenant: TenantId(0), command }
}

/// An account by a small number, all in one slot.
pub(crate) fn account(number: u128) -> AccountId {
    AccountId::in_slot(0x0192_0000_0000_7000_8000_0000_0000_0000 | number << 12, Slot::of(0))
}
