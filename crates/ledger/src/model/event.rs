//! Events: what has happened to accounts and to their orders, in the order of the log.
//!
//! Whoever owns an account wants to hear what becomes of what he has charged, repaid or sent, and not ask for it. So a step of an order
//! may report something to accounts, and the ledger keeps that for ever beside their postings. Each posting is an event too, which is not
//! kept a second time.
//!
//! To an account of another shard a report goes over the channel, like money and behind it: it joins the channel in the entry in which the
//! order changes, and is kept there once.
//!
//! An event is named by its place: shard, log index, and its number among the events of that entry. Whoever has seen it asks for those
//! after it, and misses none. Its time is part of its name, too: where a restored log begins anew, no other event has this one.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::model::amount::Currency;
use crate::model::id::{AccountId, IdError, OrderId, TenantId, Time};
use crate::model::posting::PostingKey;

/// Bytes of a report at the most.
pub const REPORT_BYTES_MAX: usize = 256;

/// Where a journal's events are numbered from: one more than its position, shifted by so many bits.
const POSITION_SHIFT: u32 = 16;

/// So many numbers from there on are its lines'; those up to the next journal's are for reports.
const LINES: u32 = 256;

/// Selects among an account's events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum EventFilter {
    /// Every one.
    #[default]
    All,
    /// Only what was reported.
    WithoutPostings,
}

impl EventFilter {
    /// The one that leaves postings out, or does not.
    #[must_use]
    pub const fn new(without_postings: bool) -> Self {
        if without_postings { Self::WithoutPostings } else { Self::All }
    }
}

/// Where an event stands in its shard's log. In the order of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct EventPlace {
    /// The log index of the batch.
    pub index: u64,
    /// Its number in that batch. Numbers rise, with gaps: a posting's follows from its position and line.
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

    /// Where a posting stands among the events.
    #[must_use]
    pub fn of_posting(PostingKey { index, position, line, .. }: PostingKey) -> Self {
        Self { index, number: first_line(position) | u32::from(line) }
    }

    /// The first posting that an account could have here or later.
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

/// Numbers the reports of one entry: between its postings, as they happen.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Numbering {
    next: u32,
}

impl Numbering {
    /// A journal was written at a position.
    pub(crate) fn pass(&mut self, position: u16) {
        self.next = self.next.max(first_line(position));
    }

    /// The number of the next report.
    pub(crate) fn take(&mut self) -> u32 {
        let [high, low, gap, _] = self.next.to_be_bytes();
        let is_a_lines = gap == 0 && [high, low] != [0, 0];
        let number = if is_a_lines { self.next | LINES } else { self.next };
        self.next = number.checked_add(1).expect("an entry has fewer steps");
        number
    }
}

/// An event's name: where it stands, and when it happened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct EventId {
    /// The shard whose log has it.
    pub shard: u16,
    /// Where it stands there.
    pub place: EventPlace,
    /// When, in log time.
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
            // One spelling for each.
            (parts.next().is_none() && id.to_string() == format!("evt_{text}")).then_some(id)
        };
        read(numbers).ok_or(IdError::Event)
    }
}

/// An event's name among the records: whose it is, and where it stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct EventKey {
    /// The account that it was reported to.
    pub account: AccountId,
    /// Where it stands.
    pub place: EventPlace,
}

/// What an order has reported to an account, or one of its postings.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Event {
    /// The order; of a posting, and where a request is reported that names none, the account.
    pub order: OrderId,
    /// When, in log time.
    pub at: Time,
    /// What, as its product writes it: [`REPORT_BYTES_MAX`] at the most.
    pub what: Arc<[u8]>,
}

/// What an order says to an account, on its way there: over a channel, where the account lives on another shard.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Notice {
    /// The order.
    pub order: OrderId,
    /// Whose the order is.
    pub tenant: TenantId,
    /// In what its money is.
    pub currency: Currency,
    /// To whom.
    pub to: AccountId,
    /// What, as its product writes it: [`REPORT_BYTES_MAX`] at the most.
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

        // So many that they reach the places of later journals.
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
