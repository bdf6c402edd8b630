//! One replica's hash of its own books.
//!
//! Every replica runs the same steps, and only the leader proposes what they produce. A day's hash
//! always builds on the replicated seal of the day before, so one disagreement does not spread.
//!
//! A sealer keeps nothing on disk. A new one starts with the last sealed day, and one that is far
//! behind continues from the progress that the leader has logged.

use bincode::{Decode, Encode};
use ledger::days::{Chain, Date, Seal};
use ledger::{AuditEntry, Key, Ledger, Request, Sequence, Time, codec};

use crate::format::Audit;
use crate::hash::{DayHasher, Hash, Heads, encoded};
use crate::source::{Cursor, Read, Source, balances, corrupt, ended, sealed_hash};

/// Journal blocks in one step: 2 MiB, or 32,000 transfers. Unit tests use tiny limits to cross them.
const STEP_BLOCKS: u16 = if cfg!(test) { 2 } else { 512 };

/// Audit records in one step, which take about as long.
const STEP_RECORDS: u16 = if cfg!(test) { 2 } else { 2_048 };

/// Bytes hashed between two logged states: about a million transfers, or a second of catching up.
const PROGRESS_BYTES: u64 = if cfg!(test) { 8 << 10 } else { 64 << 20 };

/// The number of bytes that one audit record counts as.
const RECORD_BYTES: u64 = 1 << 10;

#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// Everything that was applied is hashed.
    Idle,
    More,
    /// The leader should propose this. Steps repeat it until the ledger shows it.
    Propose(Box<Request>),
    /// A day has been hashed and compared with its seal.
    Compared(Comparison),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Comparison {
    pub date: Date,
    pub own: Hash,
    pub sealed: Hash,
}

/// Hashes one replica's days in order.
#[derive(Debug, Default)]
pub struct Sealer {
    /// The ledger as it was last observed.
    chain: Chain,
    applied: (u64, Time),
    shards: u16,
    day: Option<Day>,
    has_started: bool,
    /// The last day that it continued from the leader's progress.
    resumed: Option<u64>,
    compared: u64,
}

#[derive(Debug)]
struct Day {
    number: u64,
    cursor: Cursor,
    hasher: DayHasher,
    bytes: u64,
    /// All entries before this index are hashed.
    hashed_to: u64,
}

/// The content of [`Chain::progress`].
#[derive(Encode, Decode)]
struct Progress {
    cursor: Cursor,
    heads: Heads,
    bytes: u64,
}

impl Sealer {
    /// Records the ledger's applied position. The next step reads no further.
    pub fn observe(&mut self, ledger: &Ledger) {
        self.chain.clone_from(ledger.chain());
        self.applied = (ledger.index(), ledger.now());
        self.shards = ledger.books().shards.count();
    }

    /// Does a bounded piece of work.
    ///
    /// # Errors
    /// When the books cannot be read. The next step then starts with the first unsealed day, so
    /// that sealing never waits for the archive.
    pub async fn step<S: Source>(&mut self, source: &S) -> Read<Step, S> {
        if self.chain.today.is_none() {
            return Ok(Step::Idle);
        }
        let is_retry = std::mem::replace(&mut self.has_started, true);
        let mut day = match self.day.take() {
            Some(day) => day,
            None if is_retry => Day::start(source, self.chain.sealed.saturating_add(1)).await?,
            None => Day::start(source, self.chain.sealed.max(1)).await?,
        };
        let logged = self.skip_ahead(&mut day);
        let step = if day.number < self.chain.open {
            self.step_ended(source, &mut day).await?
        } else {
            let (index, at) = self.applied;
            let end = Sequence { at, index: index.saturating_add(1), number: 0 };
            if !day.hash(source, end, self.chain.last_record).await? {
                Step::More
            } else if day.bytes >= logged.saturating_add(PROGRESS_BYTES) {
                propose(day.progress())
            } else {
                Step::Idle
            }
        };
        self.day = Some(day);
        Ok(step)
    }

    /// Whether the last [`Comparison`] owes nothing to the leader's progress, which may be wrong.
    #[must_use]
    pub fn has_hashed_alone(&self) -> bool {
        self.resumed != Some(self.compared)
    }

    /// Continues from the logged progress if that is far ahead. Returns the bytes that it covers.
    fn skip_ahead(&mut self, day: &mut Day) -> u64 {
        let Ok(Progress { cursor, heads, bytes }) = codec::get_cold(&self.chain.progress) else {
            return 0;
        };
        let number = self.chain.sealed.saturating_add(1);
        if (number, bytes) > (day.number, day.bytes.saturating_add(PROGRESS_BYTES)) {
            *day = Day { number, cursor, hasher: DayHasher::resume(heads), bytes, hashed_to: 0 };
            self.resumed = Some(number);
        }
        bytes
    }

    async fn step_ended<S: Source>(&mut self, source: &S, day: &mut Day) -> Read<Step, S> {
        let (place, end) = ended(source, day.number).await?;
        if !day.hash(source, place, self.chain.last_record).await? {
            return Ok(Step::More);
        }
        let (number, date) = (day.number, end.date);
        let (opening, closing) = balances(source, number).await?;
        let own = day.hasher.finish(self.shards, &opening, &closing);
        if number > self.chain.sealed {
            return Ok(propose(AuditEntry::Seal(Seal { number, date, hash: own.0 })));
        }
        let sealed = sealed_hash(source, date).await?;
        *day = Day::start(source, number.saturating_add(1)).await?;
        self.compared = number;
        Ok(Step::Compared(Comparison { date, own, sealed }))
    }
}

fn propose(entry: AuditEntry) -> Step {
    let key = Key::from_digest(Hash::of(&encoded(&entry)).prefix());
    Step::Propose(Box::new(entry.request(key)))
}

impl Day {
    async fn start<S: Source>(source: &S, number: u64) -> Read<Self, S> {
        let cursor = Cursor::start(source, number).await?;
        Ok(Self { number, cursor, hasher: DayHasher::default(), bytes: 0, hashed_to: 0 })
    }

    /// Hashes one step of the records before `end`, and returns whether it reached `end`.
    async fn hash<S: Source>(
        &mut self,
        source: &S,
        end: Sequence,
        last_record: Option<Sequence>,
    ) -> Read<bool, S> {
        if self.hashed_to == end.index {
            return Ok(true);
        }
        let blocks = self.cursor.blocks(source, end.index, STEP_BLOCKS).await?;
        for block in &blocks {
            let (_, time_bytes) =
                codec::take_cold::<Time>(block.bytes()).map_err(|why| corrupt(why.to_string()))?;
            let (_, journals) = block.bytes().split_at(time_bytes);
            self.hasher.journals((block.index, block.at), journals);
            self.bytes = self.bytes.saturating_add(journals.len() as u64);
        }
        let mut is_all = blocks.len() < usize::from(STEP_BLOCKS);
        if last_record > Some(self.cursor.audit) {
            let records = self.cursor.audit_records(source, end, STEP_RECORDS).await?;
            is_all &= records.len() < usize::from(STEP_RECORDS);
            for (place, record) in records {
                self.hasher.audit(&Audit::new(place, record));
                self.bytes = self.bytes.saturating_add(RECORD_BYTES);
            }
        }
        if is_all {
            self.hashed_to = end.index;
        }
        Ok(is_all)
    }

    fn progress(&self) -> AuditEntry {
        let (heads, open_entry) = self.hasher.saved();
        let journal = open_entry.map_or(self.cursor.journal, |index| (index, 0));
        let cursor = Cursor { journal, ..self.cursor };
        let state = encoded(&Progress { cursor, heads, bytes: self.bytes });
        AuditEntry::Progress { number: self.number, state }
    }
}
