//! The age of money in transit between shards.
//!
//! A payment carries no timestamp, and adding one would cost every payment. So each scrape notes
//! the last message number of every channel. A payment is at least as old as the first note that
//! includes it.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use ledger::Ledger;

/// The most notes for one channel. Payments after the last note appear younger than they are, until
/// the channel moves again.
const NOTES_MAX: usize = 64;

/// For each channel with unsettled payments: its last message at earlier readings.
#[derive(Debug, Default)]
pub(crate) struct InTransit(BTreeMap<(u16, u16), VecDeque<(u64, Instant)>>);

impl InTransit {
    /// The age of a shard's oldest unsettled payment.
    pub(crate) fn age(&mut self, ledger: &Ledger, now: Instant) -> Duration {
        let books = ledger.books();
        let ages = books.shards.groups().map(|peer| {
            self.note(
                (books.shard, peer),
                ledger.oldest_unsettled(peer),
                ledger.last_sent(peer),
                now,
            )
        });
        ages.max().unwrap_or_default()
    }

    fn note(
        &mut self,
        channel: (u16, u16),
        oldest: Option<u64>,
        last: u64,
        now: Instant,
    ) -> Duration {
        let Some(oldest) = oldest else {
            self.0.remove(&channel);
            return Duration::ZERO;
        };
        let notes = self.0.entry(channel).or_default();
        notes.retain(|(last, _)| *last >= oldest);
        if notes.len() < NOTES_MAX && notes.back().is_none_or(|(noted, _)| *noted < last) {
            notes.push_back((last, now));
        }
        notes.front().map_or(Duration::ZERO, |(_, at)| now.saturating_duration_since(*at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_channel_that_moves_but_falls_behind_shows_its_true_delay() {
        let (mut transit, start) = (InTransit::default(), Instant::now());
        let readings = [
            (Some(1), 100),
            (Some(50), 200),
            (Some(100), 300),
            (Some(101), 400),
            (None, 400),
            (Some(401), 401),
        ];
        let ages = (0..).zip(readings).map(|(turn, (oldest, last))| {
            transit.note((0, 1), oldest, last, start + Duration::from_secs(10 * turn)).as_secs()
        });
        assert_eq!(ages.collect::<Vec<_>>(), [0, 10, 20, 20, 0, 0]);
    }
}
