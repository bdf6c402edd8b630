//! An account's events, from volumes and memory as one sequence.

use ledger::{AccountId, Event, EventFilter, EventId, EventPlace, Time, event_ranges};

use crate::group::reads::ReadError;
use crate::replica::Replica;
use crate::replica::references::posting_key;
use crate::shard::cold::of_account;

/// The page size when searching for the events after a given time.
const EVENTS_AT_ONCE: usize = 1_000;

impl Replica {
    /// Up to `limit` of an account's events after a position, oldest first: from the volumes, and
    /// then from memory.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn events(
        &self,
        account: AccountId,
        after: EventPlace,
        (filter, limit): (EventFilter, usize),
    ) -> Result<Vec<(EventPlace, Event)>, ReadError> {
        // Read memory first, and use the volumes only for older events, which are complete. For
        // entries applied meanwhile, a scan could find a posting but miss the report before it.
        let (recent, index) = self
            .with_ledger(|ledger| (ledger.events(account, after, filter, limit), ledger.index()));
        let unapplied = EventPlace { index: index.saturating_add(1), number: 0 };
        let before = recent.first().map_or(unapplied, |(place, _)| *place);
        let ranges = event_ranges(account, after, before, filter);
        let shard = &self.shard;
        let cold = shard.checkpoints.cold();
        // The end of a step may be the end of an archived volume, which need not be read then.
        let first = after.index.saturating_add((after.number == u32::MAX).into());
        let scan = move |(lower, upper): (Vec<u8>, Vec<u8>)| {
            cold.scan(&lower..&upper, first..=before.index, of_account(account), limit)
        };
        let scan_all = move || ranges.into_iter().map(scan).collect::<Result<Vec<_>, _>>();
        let scanned = shard.offload.run(scan_all).await.map_err(|error| self.failed(error))?;

        let (postings, reports): (Vec<_>, Vec<_>) =
            scanned.into_iter().flatten().partition(|(key, _)| posting_key(key).is_some());
        let postings = self.read_postings(&postings).await?;
        let mut events = self.read_reports(&reports).await?;
        self.with_ledger(|ledger| events.extend(postings.iter().map(|it| ledger.event_of(it))));
        events.sort_by_key(|(place, _)| *place);
        events.extend(recent);
        events.truncate(limit);
        Ok(events)
    }

    /// Like [`Self::events`], after an event that the caller has seen. If this log has a different
    /// event at that position, because it was restored or is another shard's, returns the events
    /// with a later time.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn events_since(
        &self,
        account: AccountId,
        seen: EventId,
        (filter, limit): (EventFilter, usize),
    ) -> Result<Vec<(EventPlace, Event)>, ReadError> {
        // A position in older history than its time, such as none at all, is not that event's.
        let known = if seen.place.index < self.first_step_since(seen.at) {
            Vec::new()
        } else {
            self.events(account, seen.place.before(), (EventFilter::All, 1)).await?
        };
        let is_it = |(place, event): &(EventPlace, Event)| {
            *place == seen.place && event.at == seen.at && seen.shard == self.shard()
        };
        if known.first().is_some_and(is_it) {
            return self.events(account, seen.place, (filter, limit)).await;
        }
        // Search the postings first. Anything applied after that search is at or after the position
        // that it returns.
        let index = self.place_at(account, seen.at.plus_ms(1)).await?.index;
        let posting = EventPlace { index, number: 0 };
        let first =
            self.report_after(account, seen.at).await?.map_or(posting, |it| it.min(posting));
        // There may be older reports between that position and the first later posting.
        let (mut after, mut later) = (first.before(), Vec::new());
        while later.len() < limit {
            let page = self.events(account, after, (filter, EVENTS_AT_ONCE)).await?;
            let Some((last, _)) = page.last() else { break };
            after = *last;
            later.extend(page.into_iter().filter(|(_, event)| event.at > seen.at));
        }
        later.truncate(limit);
        Ok(later)
    }

    /// The position of an account's first report after `at`.
    async fn report_after(
        &self,
        account: AccountId,
        at: Time,
    ) -> Result<Option<EventPlace>, ReadError> {
        let index = self.first_step_since(at.plus_ms(1)).saturating_sub(1);
        let mut after = EventPlace { index, number: u32::MAX };
        loop {
            let page =
                self.events(account, after, (EventFilter::WithoutPostings, EVENTS_AT_ONCE)).await?;
            let Some((last, _)) = page.last() else { return Ok(None) };
            after = *last;
            if let Some((place, _)) = page.iter().find(|(_, event)| event.at > at) {
                return Ok(Some(*place));
            }
        }
    }
}
