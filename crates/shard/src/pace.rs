//! Keeps entries small while merchants' payments share a group with a backlog.
//!
//! Priority ends at the log, where a payment waits for every entry in flight, and a checkout takes several entries in turn. Four full
//! entries are tens of milliseconds of work. So while such payments arrive, entries shrink until they land nearly as fast as on an
//! idle group. Distance between the replicas delays every entry alike, and shrinks none.

use std::time::Duration;

use ledger::batch::BATCH_REQUESTS_MAX;

/// How much longer than the term's fastest entry one may take.
const DELAY_MAX: Duration = Duration::from_millis(12);

/// In a smaller entry, its own cost would take over a fifth of the group's rate. It is about 500 transfers, or 100 signed sends.
const BYTES_MIN: usize = 28 << 10;

const SIZE_MIN: usize = 64;

/// Entries of at most this many records have shrunk because work queues behind work, which more of them in flight would only lengthen.
const SHRUNK: usize = 1_024;
const SHRUNK_IN_FLIGHT_MAX: usize = 2;

/// A slow entry shrinks the next by an eighth, and a fast one lets it grow by this much.
const GROWTH: usize = 32;

/// If no entry lands sooner, the time goes into distance and not into work.
const DISTANT: Duration = Duration::from_millis(10);

/// How long a merchant's payment counts as a sign of more.
const EXPECTED_FOR_MS: u64 = 3_000;

/// The size of a leader term's entries.
#[derive(Debug)]
pub(crate) struct Pace {
    size: usize,
    fastest: Duration,
    /// Until when entries are limited, by the replica's clock.
    until_ms: u64,
}

impl Default for Pace {
    fn default() -> Self {
        Self { size: BATCH_REQUESTS_MAX, fastest: Duration::MAX, until_ms: 0 }
    }
}

impl Pace {
    pub(crate) const fn note_merchant(&mut self, now_ms: u64) {
        self.until_ms = now_ms.saturating_add(EXPECTED_FOR_MS);
    }

    /// Takes note of how long an entry took from its proposal to its result. An entry far below the size does not show that
    /// a larger one would be fast.
    pub(crate) fn landed(&mut self, records: usize, bytes: usize, took: Duration) {
        self.fastest = self.fastest.min(took);
        if took > self.fastest.saturating_add(DELAY_MAX) {
            if bytes >= BYTES_MIN {
                let size = self.size.min(records);
                self.size = size.saturating_sub(size / 8).max(SIZE_MIN);
            }
        } else if records >= self.size / 2 {
            self.size = self.size.saturating_add(GROWTH).min(BATCH_REQUESTS_MAX);
        }
    }

    pub(crate) fn is_distant(&self) -> bool {
        self.fastest >= DISTANT
    }

    /// Whether another entry may join those `in_flight`.
    pub(crate) const fn has_room(&self, in_flight: usize, now_ms: u64) -> bool {
        in_flight < SHRUNK_IN_FLIGHT_MAX || self.size(now_ms) > SHRUNK
    }

    /// The number of records at which the next entry ends.
    pub(crate) const fn size(&self, now_ms: u64) -> usize {
        if now_ms < self.until_ms { self.size } else { BATCH_REQUESTS_MAX }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The size after a hundred full entries, each of which takes the distance plus `micros` for every record in flight.
    fn settled(distance_ms: u64, micros: u32, record_bytes: usize) -> Pace {
        let (mut pace, distance) = (Pace::default(), Duration::from_millis(distance_ms));
        pace.note_merchant(0);
        pace.landed(1, 1, distance);
        for _ in 0..100 {
            let in_flight = pace.size(0).saturating_mul(4) as u64;
            let work = Duration::from_micros(in_flight).saturating_mul(micros);
            pace.landed(
                pace.size(0),
                pace.size(0).saturating_mul(record_bytes),
                distance.saturating_add(work),
            );
        }
        pace
    }

    #[test]
    fn a_lull_lets_no_entry_grow() {
        let mut pace = settled(1, 50, 56);
        let before = pace.size(0);
        (0..100).for_each(|_| pace.landed(3, 168, Duration::from_millis(1)));
        assert_eq!(pace.size(0), before);
    }

    #[test]
    fn entries_shrink_for_a_backlog_but_not_for_distance_and_only_beside_merchants() {
        let (distant, busy) = (settled(60, 0, 56), settled(1, 50, 56));
        assert!(distant.size(0) == BATCH_REQUESTS_MAX && distant.has_room(3, 0));
        assert!((512..700).contains(&settled(60, 5, 56).size(0)));
        assert!((448..512).contains(&busy.size(0)) && busy.has_room(1, 0) && !busy.has_room(2, 0));
        assert!((84..96).contains(&settled(1, 50, 300).size(0)));
        assert!(
            busy.size(EXPECTED_FOR_MS) == BATCH_REQUESTS_MAX && busy.has_room(3, EXPECTED_FOR_MS)
        );
    }
}
