//! Events: what orders have reported to accounts, in the order of the log.
//!
//! Whoever owns an account wants to hear what becomes of what he has charged, repaid or sent, and not ask for it. So a step of an order
//! may report something to accounts, and the ledger keeps that for ever beside their postings. Plain transfers are not reported: the
//! account's statement has them.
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

use crate::amount::Currency;
use crate::id::{AccountId, IdError, OrderId, TenantId, Time};

/// Bytes of a report at the most.
pub const REPORT_BYTES_MAX: usize = 256;

/// Where an event stands in its shard's log. In the order of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct EventPlace {
    /// The log index of the batch.
    pub index: u64,
    /// Its number among the events of that batch.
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

/// What an order has reported to an account.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct Event {
    /// The order; where a request is reported that names none, its account.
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
    fn an_event_is_read_as_it_is_written() {
        let id = EventId { shard: 3, place: EventPlace { index: 1_042, number: 7 }, at: Time(9) };
        assert_eq!(id.to_string(), "evt_3-1042-7-9");
        assert_eq!("evt_3-1042-7-9".parse(), Ok(id));
        for bad in ["evt_3-1042", "evt_3-1042-7", "evt_03-1-7-9", "evt_3-+1-7-9", "3-1-7-9"] {
            assert!(bad.parse::<EventId>().is_err(), "{bad}");
        }
    }
}
