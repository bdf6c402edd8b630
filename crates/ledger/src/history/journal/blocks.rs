//! The journal in log order, from feature level 2 on.
//!
//! A record for each transfer would cost too much. So apply packs an entry's journals into
//! *blocks*, and writes each block as a child record. Blocks are keyed without their time, because
//! a transfer id has none.
//!
//! Each tenant of the entry also gets one *pointer*, keyed by time, that lists the blocks with its
//! postings. A small tenant's list therefore never reads through a large tenant's history.

use std::sync::Arc;

use super::Journal;
use super::booked::{BookedJournal, BookedLeg, put_transfer};
use crate::codec;
use crate::codec::Buffer;
use crate::feature::Feature;
use crate::history::children::{Child, ChildScan, Direction};
use crate::history::cold::Corrupt;
use crate::ledger::Ledger;
use crate::model::id::{TenantId, Time, TransferId};
use crate::model::posting::JournalKind;
use crate::protocol::child::{Family, Parent, Sequence};
use crate::value_dates::booking::{Dated, LegDates};

/// A block is closed at this size, about 64 legs. Four then fill a run, or a block of a volume.
const BLOCK_BYTES: usize = 3_900;

impl Parent {
    /// The blocks of the journal. Each is written by the entry that its sequence names.
    pub const JOURNAL: Self = Self { family: Family(70), owner: 0 };

    /// The pointers to the entries that debit an account of the tenant.
    #[must_use]
    pub fn paid_by(tenant: TenantId) -> Self {
        Self { family: Family(71), owner: tenant.0.into() }
    }

    /// The pointers to the entries that only credit accounts of the tenant.
    #[must_use]
    pub fn received_by(tenant: TenantId) -> Self {
        Self { family: Family(72), owner: tenant.0.into() }
    }
}

/// Consecutive journals of one log entry. Its bytes are the same on every replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JournalBlock {
    /// The entry's log time.
    pub at: Time,
    pub index: u64,
    /// The position of its first journal.
    pub position: u16,
    bytes: Arc<[u8]>,
}

impl JournalBlock {
    /// A scan for the blocks that begin at a log index and position, or later.
    #[must_use]
    pub fn scan_from(place: (u64, u16), limit: u16) -> ChildScan {
        let first = Sequence::of_journal(Time(0), place);
        ChildScan {
            after: Sequence { number: first.number.saturating_sub(1), ..first },
            before: Sequence { index: u64::MAX, ..first },
            ..ChildScan::new(Parent::JOURNAL, Direction::OldestFirst, limit)
        }
    }

    /// A scan for the only block that can hold the journal at a log index and position.
    #[must_use]
    pub fn scan_holding(place: (u64, u16)) -> ChildScan {
        let own = Sequence::of_journal(Time(0), place);
        ChildScan {
            after: Sequence { number: 0, ..own },
            before: Sequence { number: own.number.saturating_add(1), ..own },
            ..ChildScan::newest(Parent::JOURNAL)
        }
    }

    /// Decodes a child of [`Parent::JOURNAL`].
    pub fn read(child: Child) -> Result<Self, Corrupt> {
        let (index, position) = child.sequence.journal();
        let at = take(&mut child.value.as_ref())?;
        Ok(Self { at, index, position, bytes: child.value })
    }

    /// The positions of the blocks that a tenant's pointer lists. A backfilled pointer lists none.
    pub fn positions(pointer: &Child) -> impl Iterator<Item = u16> {
        pointer.value.as_chunks().0.iter().copied().map(u16::from_be_bytes)
    }

    /// The plain form: the time, then each journal's position, kind, reversed transfer and legs.
    #[must_use]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub fn journals(&self, shard: u16) -> Result<Vec<BookedJournal>, Corrupt> {
        let mut journals = Vec::new();
        self.visit(shard, |journal| journals.push(journal.clone()))?;
        Ok(journals)
    }

    /// Shows each of [`Self::journals`] in turn, in one buffer.
    pub fn visit(&self, shard: u16, mut each: impl FnMut(&BookedJournal)) -> Result<(), Corrupt> {
        let mut rest = self.bytes();
        let (id, at) = (TransferId { shard, index: self.index, position: 0 }, take(&mut rest)?);
        let (kind, legs) = (JournalKind::Transfer, Vec::with_capacity(1));
        let mut journal = BookedJournal { id, at, kind, reverses: None, legs };
        while !rest.is_empty() {
            let legs: u64;
            (journal.id.position, journal.kind, journal.reverses, legs) = take(&mut rest)?;
            journal.legs.clear();
            for _ in 0..legs {
                journal.legs.push(take(&mut rest)?);
            }
            each(&journal);
        }
        Ok(())
    }
}

pub(super) fn take<T: bincode::Decode<()>>(bytes: &mut &[u8]) -> Result<T, Corrupt> {
    let (value, length) =
        codec::take_cold(bytes).map_err(|error| Corrupt::new("journal", error.to_string()))?;
    *bytes = bytes.get(length..).unwrap_or_default();
    Ok(value)
}

/// Records that a tenant has a posting in a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Mention {
    tenant: TenantId,
    block: u16,
    is_debit: bool,
}

/// How journals are currently written. Value dates share one branch with the feature level, so they
/// cost a plain journal nothing.
#[derive(Debug, Default, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum BlockMode {
    Plain,
    /// Not at all: the entry began at level 1. The entry that raises the level is left to the backfill.
    #[default]
    Off,
    /// With one value date on all legs.
    Dated(Dated),
    /// With each leg's own dates.
    DatedLegs(Vec<LegDates>),
}

impl BlockMode {
    /// The value date of each leg. Legs that an order posts during a dated request have none.
    fn dates(&self, journal: &Journal<'_>) -> Vec<LegDates> {
        let is_of_order = matches!(journal.kind, JournalKind::Order | JournalKind::Refund);
        match self {
            Self::DatedLegs(dates) => dates.clone(),
            Self::Dated(dated) if !is_of_order => vec![LegDates::from(*dated); journal.legs.len()],
            Self::Dated(_) | Self::Plain | Self::Off => vec![LegDates::NONE; journal.legs.len()],
        }
    }
}

/// The buffers of the entry that is being applied. They are empty between entries.
#[derive(Debug, Default)]
pub(crate) struct BlockWriter {
    pub(crate) mode: BlockMode,
    block: Buffer,
    position: u16,
    mentions: Vec<Mention>,
}

impl BlockWriter {
    #[inline]
    fn open_block(&mut self, position: u16, now: Time) {
        if self.block.is_empty() {
            self.position = position;
            self.block.append(|to| to.put_cold(now.0));
        }
    }

    #[inline(always)]
    fn mention(&mut self, owner: Option<TenantId>, is_debit: bool) {
        let Some(tenant) = owner else { return };
        let block = self.position;
        match self.mentions.last_mut() {
            Some(last) if (last.tenant, last.block) == (tenant, block) => last.is_debit |= is_debit,
            Some(_) | None => self.mentions.push(Mention { tenant, block, is_debit }),
        }
    }
}

impl Ledger {
    pub(crate) fn begin_blocks(&mut self) {
        let is_on = self.has(Feature::Journals);
        self.blocks.mode = if is_on { BlockMode::Plain } else { BlockMode::Off };
    }

    pub(crate) fn append_to_block(&mut self, position: u16, journal: &Journal<'_>) {
        let Journal { kind, legs, reverses } = *journal;
        if matches!(self.blocks.mode, BlockMode::Plain) {
            self.append_legs(position, kind, reverses, legs.iter().map(BookedLeg::of));
        } else if !matches!(self.blocks.mode, BlockMode::Off) {
            self.append_dated(position, journal);
        }
    }

    /// Appends a journal without value dates.
    #[inline(always)]
    pub(super) fn append_legs(
        &mut self,
        position: u16,
        kind: JournalKind,
        reverses: Option<TransferId>,
        legs: impl ExactSizeIterator<Item = BookedLeg>,
    ) {
        let writer = &mut self.blocks;
        writer.open_block(position, self.now);
        writer.block.append(
            #[inline(always)]
            |to| {
                to.put_cold(position);
                to.put([kind as u8]);
                put_transfer(reverses, to);
                to.put_cold(legs.len() as u64);
            },
        );
        for leg in legs {
            writer.block.append(
                #[inline(always)]
                |to| leg.put(to),
            );
            writer.mention(leg.debit.owner(), true);
            writer.mention(leg.credit.owner(), false);
        }
        if writer.block.len() >= BLOCK_BYTES {
            self.close_block();
        }
    }

    #[cold]
    fn append_dated(&mut self, position: u16, journal: &Journal<'_>) {
        let (id, writer) = (self.transfer_at(position), &mut self.blocks);
        let (Journal { kind, reverses, .. }, dates) = (*journal, writer.mode.dates(journal));
        let mut legs: Vec<BookedLeg> = journal.legs.iter().map(BookedLeg::of).collect();
        writer.open_block(position, self.now);
        for (leg, own) in legs.iter_mut().zip(&dates) {
            let owners = [leg.debit.owner(), leg.credit.owner()];
            leg.value_date = owners.into_iter().find_map(|it| own.of(it?)).map(|it| it.date);
            writer.mention(leg.debit.owner(), true);
            writer.mention(leg.credit.owner(), false);
        }
        let mut bytes = Vec::new();
        codec::put_cold(&(position, kind, reverses, &legs), &mut bytes);
        writer.block.extend(&bytes);
        if writer.block.len() >= BLOCK_BYTES {
            self.close_block();
        }
        self.record_dates(
            journal,
            &BookedJournal { id, at: self.now, kind, reverses, legs },
            &dates,
        );
    }

    /// Writes the open block and the pointers: at the end of an entry, and before a state cut within one.
    pub(crate) fn flush_blocks(&mut self) {
        if !self.blocks.block.is_empty() {
            self.close_block();
        }
        let BlockWriter { block: positions, mentions, .. } = &mut self.blocks;
        mentions.sort_unstable();
        for own in mentions.chunk_by(|one, next| one.tenant == next.tenant) {
            let Some(&Mention { tenant, block, .. }) = own.first() else { continue };
            let has_paid = own.iter().any(|mention| mention.is_debit);
            let parent =
                if has_paid { Parent::paid_by(tenant) } else { Parent::received_by(tenant) };
            let blocks = own.chunk_by(|one, next| one.block == next.block).filter_map(<[_]>::first);
            blocks.for_each(|mention| positions.append(|to| to.put(mention.block.to_be_bytes())));
            let sequence = Sequence::of_journal(self.now, (self.index, block));
            self.recent.keep_child(self.now, (parent, sequence), positions.bytes());
            positions.clear();
        }
        mentions.clear();
    }

    fn close_block(&mut self) {
        let BlockWriter { block, position, .. } = &mut self.blocks;
        let sequence = Sequence::of_journal(Time(0), (self.index, *position));
        self.recent.keep_child(self.now, (Parent::JOURNAL, sequence), block.bytes());
        block.clear();
    }
}
