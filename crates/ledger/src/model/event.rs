//! Events: the changes to accounts and their orders, in log order.
//!
//! Events let an account's owner follow charges, repayments and envelopes without polling. An
//! order's step may *report* to accounts, and the ledger stores each report permanently beside the
//! account's postings. Each posting also counts as an event, without being stored twice.
//!
//! A report to an account on another shard travels over the channel, behind any money. It enters
//! the channel in the entry that changes the order, and is stored exactly once.
//!
//! An event's id is its position: the shard, the log index, and its number within that entry. A
//! reader resumes after the last id that it saw, and misses nothing. The id also contains the time,
//! which keeps it unique when a restored cluster reuses log indexes.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::model::amount::Currency;
use crate::model::id::{AccountId, IdError, OrderId, TenantId, Time};
use crate::model::posting::PostingKey;

/// The largest encoded report: a refund with both numbers and an encrypted reason.
pub const REPORT_BYTES_MAX: usize = 320;

/// A journal's event numbers start at its position plus one, shifted left by this many bits.
const POSITION_SHIFT: u32 = 16;

/// The first 256 of those numbers are for the journal's lines. The rest, up to the next journal's,
/// are for reports.
const LINES: u32 = 256;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum EventFilter {
    #[default]
    All,
    /// Only reports, and no postings.
    WithoutPostings,
}

impl EventFilter {
    #[must_use]
    pub const fn new(without_postings: bool) -> Self {
        if without_postings { Self::WithoutPostings } else { Self::All }
    }
}

/// An event's position in its shard's log. Places sort in log order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct EventPlace {
    /// The log index of the batch.
    pub index: u64,
    /// Its number in that batch. Numbers increase, with gaps. A posting's is derived from its
    /// position and line.
    pub number: u32,
}

impl EventPlace {
    /// The last place before this one.
    #[must_use]
    pub const fn before(self) -> Self {
        match self.number.checked_sub(1) {
            Some(number) => Self { number, ..self },
            None => Self { index: self.index.saturating_sub(1), number: u32::MAX },
        }
    }

    /// The first place after this one.
    pub(crate) const fn next(self) -> Self {
        match self.number.checked_add(1) {
            Some(number) => Self { number, ..self },
            None => Self { index: self.index.saturating_add(1), number: 0 },
        }
    }

    /// A posting's place among the events.
    #[must_use]
    pub fn of_posting(PostingKey { index, position, line, .. }: PostingKey) -> Self {
        Self { index, number: first_line(position) | u32::from(line) }
    }

    /// The account's first possible posting key at or after this place.
    #[must_use]
    pub fn first_posting(self, account: AccountId) -> PostingKey {
        let [high, low, gap, line] = self.number.to_be_bytes();
        let next = u16::from_be_bytes([high, low]);
        let own = next.checked_sub(1).filter(|_| gap == 0);
        let (position, line) = own.map_or((next, 0), |position| (position, line));
        PostingKey { account, index: self.index, position, line }
    }
}

fn first_line(position: u16) -> u32 {
    u32::from(position.saturating_add(1)) << POSITION_SHIFT
}

/// Numbers one entry's reports so that they interleave with its postings in order of occurrence.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Numbering {
    next: u32,
}

impl Numbering {
    /// Advances past the journal at `position`.
    pub(crate) fn pass(&mut self, position: u16) {
        self.next = self.next.max(first_line(position));
    }

    /// The number of the next report.
    pub(crate) fn take(&mut self) -> u32 {
        let [high, low, gap, _] = self.next.to_be_bytes();
        let is_line_number = gap == 0 && [high, low] != [0, 0];
        let number = if is_line_number { self.next | LINES } else { self.next };
        self.next = number.checked_add(1).expect("an entry has fewer steps");
        number
    }
}

/// An event's id: its position in a shard's log, and its time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct EventId {
    pub shard: u16,
    pub place: EventPlace,
    pub at: Time,
}

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { shard, place: EventPlace { index, number }, at } = self;
        write!(f, "evt_{shard}-{index}-{number}-{}", at.0)
    }
}

impl FromStr for EventId {
    type Err = IdError;

    fn from_str(text: &str) -> Result<Self, IdError> {
        let numbers = text.strip_prefix("evt_").ok_or(IdError::Prefix("evt_"))?;
        let read = |text: &str| {
            let mut parts = text.split('-');
            let mut next = || parts.next()?.parse::<u64>().ok();
            let (shard, index, number, at) = (next()?, next()?, next()?, Time(next()?));
            let place = EventPlace { index, number: u32::try_from(number).ok()? };
            let id = Self { shard: u16::try_from(shard).ok()?, place, at };
            // Accept only the canonical spelling.
            (parts.next().is_none() && id.to_string() == format!("evt_{text}")).then_some(id)
        };
        read(numbers).ok_or(IdError::Event)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct EventKey {
    pub account: AccountId,
    pub place: EventPlace,
}

/// An order's report to an account, or one of the account's postings.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Event {
    /// The reporting order. For a posting, or a request without an order, this is the account's id.
    pub order: OrderId,
    pub at: Time,
    /// The content in the product's encoding, at most [`REPORT_BYTES_MAX`] bytes.
    pub what: Arc<[u8]>,
}

/// An order's report on its way to an account. It uses a channel if the account is on another
/// shard.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Notice {
    pub order: OrderId,
    pub tenant: TenantId,
    pub currency: Currency,
    pub to: AccountId,
    /// The content in the product's encoding, at most [`REPORT_BYTES_MAX`] bytes.
    pub what: Arc<[u8]>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_stand_between_postings_and_never_in_their_place() {
        let account = AccountId::from_u128(1);
        let key = |position, line| PostingKey { account, index: 7, position, line };
        let mut numbering = Numbering::default();
        let mut places = vec![EventPlace { index: 7, number: numbering.take() }];
        for position in [0, 1, 2_303] {
            numbering.pass(position);
            places.extend([0, 1, 255].map(|line| EventPlace::of_posting(key(position, line))));
            places.push(EventPlace { index: 7, number: numbering.take() });
        }
        assert!(places.is_sorted_by(|one, next| one < next), "{places:?}");

        // Enough reports to reach the numbers of later journals.
        for _ in 0..200_000 {
            let place = EventPlace { index: 7, number: numbering.take() };
            assert!(EventPlace::of_posting(place.first_posting(account)) > place);
        }
        for key in [key(0, 0), key(0, 255), key(2_303, 1)] {
            let place = EventPlace::of_posting(key);
            assert_eq!(place.first_posting(account), key);
            assert!(place.next().first_posting(account) > key);
        }
    }

    #[test]
    fn an_event_is_read_as_it_is_written() {
        let id = EventId { shard: 3, place: EventPlace { index: 1_042, number: 7 }, at: Time(9) };
        assert_eq!(id.to_string(), "evt_3-1042-7-9");
        assert_eq!("evt_3-1042-7-9".parse(), Ok(id));
        for bad in ["evt_3-1042", "evt_3-1042-7", "evt_03-1-7-9", "evt_3-+1-7-9", "3-1-7-9"] {
            assert!(bad.parse::<EventId>().is_err(), "{bad}");
        }
    }
}
