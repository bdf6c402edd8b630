//! The delta encodings of records that are mostly key: references and short child records. These
//! bytes are part of feature level 4.

use super::fields::{Reader, put_change, put_number};
use super::kinds::Packed;
use crate::codec::Short;
use crate::history::cold::{ColdName, ColdRecord};
use crate::model::event::{EventKey, EventPlace};
use crate::model::id::Time;
use crate::model::posting::PostingKey;
use crate::protocol::child::{Parent, Sequence};

/// Appends a place in the log. The high half of its number is mostly a position, which grows, and
/// the low half a line, which repeats.
#[inline(always)]
pub(super) fn put_place(place: EventPlace, before: EventPlace, to: &mut Short<'_>) {
    let ([high, low], [high_before, low_before]) = (halves(place.number), halves(before.number));
    let (is_new_step, is_new_low) = (place.index != before.index, low != low_before);
    let distance = if is_new_step { high } else { high.wrapping_sub(high_before) };
    put_number(u64::from(distance) << 2 | u64::from(is_new_low) << 1 | u64::from(is_new_step), to);
    if is_new_step {
        put_change(place.index, before.index, to);
    }
    if is_new_low {
        put_number(low.into(), to);
    }
}

impl Reader<'_> {
    pub(super) fn place(&mut self, before: EventPlace) -> Option<EventPlace> {
        let (head, [high, low]) = (self.number()?, halves(before.number));
        let (index, high) =
            if head & 1 == 0 { (before.index, high) } else { (self.change(before.index)?, 0) };
        let low = if head & 2 == 0 { low } else { self.number()?.try_into().ok()? };
        let high = high.wrapping_add((head >> 2).try_into().ok()?);
        Some(EventPlace { index, number: whole(high, low) })
    }
}

const fn halves(number: u32) -> [u16; 2] {
    let [a, b, c, d] = number.to_le_bytes();
    [u16::from_le_bytes([c, d]), u16::from_le_bytes([a, b])]
}

fn whole(high: u16, low: u16) -> u32 {
    u32::from(high) << u16::BITS | u32::from(low)
}

fn line_place(key: &PostingKey) -> EventPlace {
    EventPlace { index: key.index, number: whole(key.position, key.line.into()) }
}

impl Packed for PostingKey {
    /// No whole posting has these flags.
    const MARK: &[u8] = &[0xff];

    fn name(&self) -> ColdName {
        ColdName::Posting(*self)
    }

    fn write(&self, to: &mut ColdRecord) {
        to.set_key(&self.name());
    }

    fn origin(first: ColdName) -> Option<Self> {
        if let ColdName::Posting(key) = first { Some(key) } else { None }
    }

    #[inline]
    fn continues(&self, before: &Self) -> bool {
        self.account == before.account
    }

    #[inline(always)]
    fn pack(&self, before: &Self, to: &mut Short<'_>) {
        put_place(line_place(self), line_place(before), to);
    }

    fn advance(&mut self, from: &mut Reader<'_>) -> Option<()> {
        let EventPlace { index, number } = from.place(line_place(self))?;
        let [position, line] = halves(number);
        *self = Self { index, position, line: line.try_into().ok()?, ..*self };
        Some(())
    }
}

impl Packed for EventKey {
    fn name(&self) -> ColdName {
        ColdName::Event(*self)
    }

    fn write(&self, to: &mut ColdRecord) {
        to.set_key(&self.name());
    }

    fn origin(first: ColdName) -> Option<Self> {
        if let ColdName::Event(key) = first { Some(key) } else { None }
    }

    #[inline]
    fn continues(&self, before: &Self) -> bool {
        self.account == before.account
    }

    #[inline(always)]
    fn pack(&self, before: &Self, to: &mut Short<'_>) {
        put_place(self.place, before.place, to);
    }

    fn advance(&mut self, from: &mut Reader<'_>) -> Option<()> {
        self.place = from.place(self.place)?;
        Some(())
    }
}

/// A child record that is no longer than an id, such as an entry of an index.
#[derive(Clone, Copy, Debug)]
pub(super) struct ShortChild {
    parent: Parent,
    sequence: Sequence,
    value: [u8; Self::BYTES_MAX],
    len: u8,
}

impl ShortChild {
    const BYTES_MAX: usize = size_of::<u128>();

    /// `None` if the value is too long.
    #[inline]
    pub(super) fn new(parent: Parent, sequence: Sequence, bytes: &[u8]) -> Option<Self> {
        let mut value = [0; Self::BYTES_MAX];
        value.get_mut(..bytes.len())?.copy_from_slice(bytes);
        Some(Self { parent, sequence, value, len: bytes.len().try_into().ok()? })
    }
}

impl Packed for ShortChild {
    fn name(&self) -> ColdName {
        ColdName::Child(self.parent, self.sequence)
    }

    fn write(&self, to: &mut ColdRecord) {
        let value = self.value.get(..self.len.into()).unwrap_or_default();
        to.set_child(self.parent, self.sequence, value);
    }

    fn origin(first: ColdName) -> Option<Self> {
        let ColdName::Child(parent, sequence) = first else { return None };
        Self::new(parent, sequence, &[])
    }

    #[inline]
    fn continues(&self, before: &Self) -> bool {
        self.parent == before.parent
    }

    #[inline(always)]
    fn pack(&self, before: &Self, to: &mut Short<'_>) {
        let is_new_time = self.sequence.at != before.sequence.at;
        to.put([self.len << 1 | u8::from(is_new_time)]);
        if is_new_time {
            put_change(self.sequence.at.0, before.sequence.at.0, to);
        }
        put_place(self.sequence.into(), before.sequence.into(), to);
        to.put_first(self.value, self.len);
    }

    fn advance(&mut self, from: &mut Reader<'_>) -> Option<()> {
        let ([head], Time(at)) = (from.bytes()?, self.sequence.at);
        let at = Time(if head & 1 == 0 { at } else { from.change(at)? });
        let sequence = from.place(self.sequence.into())?.position(at);
        *self = Self::new(self.parent, sequence, from.0.split_off(..usize::from(head >> 1))?)?;
        Some(())
    }
}
