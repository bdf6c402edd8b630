//! Early keys: those that read as a UUIDv7 from the future. One MD5 in 64 does, and so does the key of a client with a fast clock.
//!
//! A lookup skips history whose keys are all older than its own, so one early key in a volume would keep every later lookup from
//! skipping it. An early key's outcome is therefore stored under an [untimed](ScopedKey::untimed) form of the key. The key itself, and
//! all ids that derive from it, stay as they are on every release.
//!
//! A retry must find that outcome also once the key's time has come, when it looks like any fresh key. So the ledger remembers the
//! minutes of its early keys, and looks for both forms of a key from such a minute.

use std::sync::Arc;

use bincode::{Decode, Encode};

use crate::collections::table::{Page, Record, Table};
use crate::hash;
use crate::model::id::Time;
use crate::model::key::ScopedKey;

/// 15 May 2109. Every key from then on counts as early, so its minute is not remembered. That is 99 % of the digests that read as a
/// UUIDv7, and it bounds the minutes at 73 million. A shard remembers one for every 7,000 MD5 keys.
const HORIZON: Time = Time(1 << 42);

/// Minutes since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Minute(u64);

impl Minute {
    const fn of(time: Time) -> Self {
        Self(time.0 / 60_000)
    }
}

impl Record for Minute {
    type Id = Self;

    fn id(&self) -> Self {
        *self
    }
}

/// The minutes before the horizon that have an early key.
#[derive(Debug)]
pub(crate) struct EarlyKeys {
    minutes: Table<Minute>,
    /// No early key is older, which spares most keys the table.
    first: Time,
    digest: u128,
}

impl EarlyKeys {
    pub(crate) fn new() -> Self {
        Self { minutes: Table::new(), first: HORIZON, digest: 0 }
    }

    /// The other key under which an outcome may be stored, if this one may have been early.
    #[inline(always)]
    pub(crate) fn alias(&self, scoped: &ScopedKey) -> Option<ScopedKey> {
        let time = scoped.key.time().filter(|time| *time >= self.first)?;
        (time >= HORIZON || self.minutes.contains(&Minute::of(time))).then(|| scoped.untimed())
    }

    #[cold]
    pub(crate) fn add(&mut self, time: Time) {
        if time < HORIZON {
            self.add_minute(Minute::of(time));
        }
    }

    pub(crate) fn add_minute(&mut self, minute: Minute) {
        if !self.minutes.contains(&minute) {
            self.minutes.put(minute);
            self.first = self.first.min(Time(minute.0.saturating_mul(60_000)));
            self.digest = self.digest.wrapping_add(hash::part(&minute));
        }
    }

    pub(crate) const fn digest(&self) -> u128 {
        self.digest
    }

    pub(crate) fn image(&mut self) -> Vec<Arc<Page<Minute>>> {
        self.minutes.image()
    }
}
