//! The delta encodings of postings, outcomes and arrivals. These bytes are part of feature level 3.

use super::fields::{Reader, put_change, put_id, put_number, put_value};
use crate::codec::Short;
use crate::history::cold::{ColdName, ColdRecord, Incoming, KeptOutcome};
use crate::history::journal::Posting;
use crate::model::amount::Amount;
use crate::model::id::{AccountId, Time, TransferId};
use crate::model::key::{Key, ScopedKey};
use crate::model::posting::JournalKind;
use crate::protocol::outcome::{Outcome, Posted};

/// A kind of record that is stored in runs.
pub(crate) trait Packed: Copy {
    /// The first bytes of its runs, if another kind has the same keys.
    const MARK: &[u8] = &[];

    fn name(&self) -> ColdName;

    /// Writes it as a single record.
    fn write(&self, to: &mut ColdRecord);

    /// Appends the value that [`Self::write`] gives it, if that needs no codec.
    #[inline(always)]
    fn put_short(&self, _to: &mut Short<'_>) -> Option<()> {
        None
    }

    /// What a run's first record is compared with. `None` for a name of another kind.
    fn origin(first: ColdName) -> Option<Self>;

    /// Whether it may follow another in a run.
    fn continues(&self, before: &Self) -> bool;

    fn pack(&self, before: &Self, to: &mut Short<'_>);

    /// Decodes the run's next record into `self`.
    fn advance(&mut self, from: &mut Reader<'_>) -> Option<()>;
}

const NO_ACCOUNT: AccountId = AccountId::from_u128(0);
const NO_TRANSFER: TransferId = TransferId { shard: 0, index: 0, position: 0 };

/// The flags of a posting. The first is the lowest bit of its line.
const CREDIT: u8 = 1;
/// Its leg, its kind or the transfer that it reverses has changed.
const NEW_KIND: u8 = 1 << 1;
const HAS_PART_OF: u8 = 1 << 2;
/// The balance has moved by the amount. With neither flag it is written out.
const RISES: u8 = 1 << 3;
const FALLS: u8 = 1 << 4;
const NEW_STEP: u8 = 1 << 5;

pub(super) const fn flag(is_set: bool, flag: u8) -> u8 {
    if is_set { flag } else { 0 }
}

impl Packed for Posting {
    fn name(&self) -> ColdName {
        ColdName::Posting(self.key)
    }

    fn write(&self, to: &mut ColdRecord) {
        to.set_posting(self);
    }

    #[inline(always)]
    fn put_short(&self, to: &mut Short<'_>) -> Option<()> {
        self.put_value(to);
        Some(())
    }

    fn origin(first: ColdName) -> Option<Self> {
        let ColdName::Posting(key) = first else { return None };
        let (counter, at, kind) = (NO_ACCOUNT, Time(0), JournalKind::Transfer);
        Some(Self { key, counter, amount: 0, balance: 0, at, kind, reverses: None, part_of: None })
    }

    #[inline]
    fn continues(&self, before: &Self) -> bool {
        self.key.account == before.key.account
    }

    #[inline(always)]
    fn pack(&self, before: &Self, to: &mut Short<'_>) {
        let is_same_kind = (self.key.line ^ before.key.line) & !CREDIT == 0
            && self.kind == before.kind
            && self.reverses == before.reverses;
        let flags = self.key.line & CREDIT
            | flag(!is_same_kind, NEW_KIND)
            | flag(self.part_of.is_some(), HAS_PART_OF)
            | flag(self.balance == before.balance.wrapping_add(self.amount.into()), RISES)
            | flag(self.balance == before.balance.wrapping_sub(self.amount.into()), FALLS)
            | flag(self.key.index != before.key.index || self.at != before.at, NEW_STEP);
        to.put([flags]);
        if flags & NEW_STEP != 0 {
            put_change(self.key.index, before.key.index, to);
            put_change(self.at.0, before.at.0, to);
        }
        put_number(self.key.position.into(), to);
        put_id(self.counter.to_u128(), before.counter.to_u128(), to);
        put_number(self.amount, to);
        if flags & (RISES | FALLS) == 0 {
            to.put_cold_signed(self.balance);
        }
        if flags & NEW_KIND != 0 {
            put_value(&(self.key.line & !CREDIT, self.kind, self.reverses), to);
        }
        if let Some(part_of) = self.part_of {
            put_number(part_of.shard.into(), to);
            put_change(part_of.index, before.part_of.map_or(self.key.index, |it| it.index), to);
            put_change(part_of.position.into(), self.key.position.into(), to);
        }
    }

    fn advance(&mut self, from: &mut Reader<'_>) -> Option<()> {
        let [flags] = from.bytes()?;
        if flags & NEW_STEP != 0 {
            self.key.index = from.change(self.key.index)?;
            self.at = Time(from.change(self.at.0)?);
        }
        self.key.position = from.number()?.try_into().ok()?;
        self.counter = AccountId::from_u128(from.id(self.counter.to_u128())?);
        self.amount = from.number()?;
        self.balance = match flags & (RISES | FALLS) {
            0 => from.value()?,
            FALLS => self.balance.wrapping_sub(self.amount.into()),
            _ => self.balance.wrapping_add(self.amount.into()),
        };
        if flags & NEW_KIND != 0 {
            (self.key.line, self.kind, self.reverses) = from.value()?;
        }
        self.key.line = self.key.line & !CREDIT | flags & CREDIT;
        let index_before = self.part_of.take().map_or(self.key.index, |it| it.index);
        if flags & HAS_PART_OF != 0 {
            self.part_of = Some(TransferId {
                shard: from.number()?.try_into().ok()?,
                index: from.change(index_before)?,
                position: from.change(self.key.position.into())?.try_into().ok()?,
            });
        }
        Some(())
    }
}

pub(super) type KeyedOutcome = (ScopedKey, KeptOutcome);

const _: () = assert!(size_of::<Outcome>() <= 48, "a packed outcome fits a `Short`");

impl Packed for KeyedOutcome {
    #[inline]
    fn name(&self) -> ColdName {
        ColdName::Outcome(self.0)
    }

    fn write(&self, to: &mut ColdRecord) {
        to.set_outcome(self.0, &self.1);
    }

    #[inline(always)]
    fn put_short(&self, to: &mut Short<'_>) -> Option<()> {
        self.1.put_posted(self.1.outcome.ok()?, to);
        Some(())
    }

    fn origin(first: ColdName) -> Option<Self> {
        let ColdName::Outcome(scoped) = first else { return None };
        let at = scoped.key.time().unwrap_or_default();
        let outcome = Ok(Posted { transfer: NO_TRANSFER, at });
        Some((scoped, KeptOutcome { fingerprint: 0, outcome, at }))
    }

    #[inline]
    fn continues(&self, (before, _): &Self) -> bool {
        *before == ScopedKey { key: before.key, ..self.0 }
    }

    /// A posted outcome is stored as its shard plus one, its step and its position. Any other
    /// outcome is stored as a zero followed by its full encoding.
    #[inline(always)]
    fn pack(&self, (key_before, before): &Self, to: &mut Short<'_>) {
        let (scoped, KeptOutcome { fingerprint, outcome, at }) = self;
        put_id(scoped.key.to_u128(), key_before.key.to_u128(), to);
        to.put(fingerprint.to_le_bytes());
        put_change(at.0, before.at.0, to);
        if let Some(Posted { transfer, .. }) = outcome.ok().filter(|posted| posted.at == *at) {
            put_number(u64::from(transfer.shard).saturating_add(1), to);
            put_change(transfer.index, before.outcome.map_or(0, |it| it.transfer.index), to);
            put_number(transfer.position.into(), to);
        } else {
            put_number(0, to);
            put_value(outcome, to);
        }
    }

    #[inline]
    fn advance(&mut self, from: &mut Reader<'_>) -> Option<()> {
        let (scoped, kept) = self;
        scoped.key = Key::from_u128(from.id(scoped.key.to_u128())?);
        kept.fingerprint = u128::from_le_bytes(from.bytes()?);
        kept.at = Time(from.change(kept.at.0)?);
        kept.outcome = match from.number()?.checked_sub(1) {
            Some(shard) => {
                let transfer = TransferId {
                    shard: shard.try_into().ok()?,
                    index: from.change(kept.outcome.map_or(0, |it| it.transfer.index))?,
                    position: from.number()?.try_into().ok()?,
                };
                Ok(Posted { transfer, at: kept.at })
            }
            None => from.value()?,
        };
        Some(())
    }
}

pub(super) type Arrival = (TransferId, Incoming);

impl Packed for Arrival {
    #[inline]
    fn name(&self) -> ColdName {
        ColdName::Incoming(self.0)
    }

    fn write(&self, to: &mut ColdRecord) {
        to.set(&self.name(), &self.1);
    }

    fn origin(first: ColdName) -> Option<Self> {
        let ColdName::Incoming(transfer) = first else { return None };
        let (amount, kind) = (Amount::from_minor(1).ok()?, JournalKind::Transfer);
        Some((
            transfer,
            Incoming { debit: NO_ACCOUNT, credit: NO_ACCOUNT, amount, kind, at: Time(0) },
        ))
    }

    #[inline]
    fn continues(&self, (before, _): &Self) -> bool {
        self.0.shard == before.shard
    }

    #[inline(always)]
    fn pack(&self, (name_before, before): &Self, to: &mut Short<'_>) {
        let (transfer, Incoming { debit, credit, amount, kind, at }) = self;
        let flags = flag(*kind != before.kind, NEW_KIND)
            | flag((transfer.index, *at) != (name_before.index, before.at), NEW_STEP);
        to.put([flags]);
        if flags & NEW_STEP != 0 {
            put_change(transfer.index, name_before.index, to);
            put_change(at.0, before.at.0, to);
        }
        put_number(transfer.position.into(), to);
        put_id(debit.to_u128(), before.debit.to_u128(), to);
        put_id(credit.to_u128(), before.credit.to_u128(), to);
        put_number(amount.minor(), to);
        if flags & NEW_KIND != 0 {
            put_value(kind, to);
        }
    }

    #[inline]
    fn advance(&mut self, from: &mut Reader<'_>) -> Option<()> {
        let ((transfer, incoming), [flags]) = (self, from.bytes()?);
        if flags & NEW_STEP != 0 {
            transfer.index = from.change(transfer.index)?;
            incoming.at = Time(from.change(incoming.at.0)?);
        }
        transfer.position = from.number()?.try_into().ok()?;
        incoming.debit = AccountId::from_u128(from.id(incoming.debit.to_u128())?);
        incoming.credit = AccountId::from_u128(from.id(incoming.credit.to_u128())?);
        incoming.amount = Amount::from_minor(from.number()?).ok()?;
        if flags & NEW_KIND != 0 {
            incoming.kind = from.value()?;
        }
        Some(())
    }
}
