//! Refuses a cursor whose reader has seen events that were lost in a restore.
//!
//! Each position in an event cursor is either an event's position or just a time. Events are never
//! removed, and a restored log reuses no index. So a position whose event is missing must come from
//! the lost period. This check needs no record of the restore, and works for cursors from every
//! release.

use futures::future::try_join_all;
use ledger::lists::Window;
use ledger::{Direction, EventId, Sequence, Time};
use runtime::Instant;
use tonic::Status;
use wire::convert::{self, Refusal, TenantContext};
use wire::lists::{EventList, List};
use wire::proto::v1;

use super::{Reads, refused};

/// A restore moves a log past this index, which normal growth never reaches.
const RESTORED_INDEX_MIN: u64 = 1 << 40;

impl Reads {
    /// Checks each shard's position in a list of events that is read oldest first.
    pub(crate) async fn check_cursor(
        &self,
        list: &List,
        positions: &[(u16, Sequence)],
        deadline: Instant,
    ) -> Result<(), Status> {
        let checks =
            positions.iter().map(|&(shard, at)| self.lost_since(shard, list, at, deadline));
        let lost = try_join_all(checks.collect::<Vec<_>>()).await?;
        let Some(mut since) = lost.into_iter().flatten().min() else { return Ok(()) };
        let mut until = since;
        for &(shard, position) in positions {
            // The reader may be further behind on another shard, and must not skip those events.
            let unread = Window::new(Direction::OldestFirst, 1).past(position);
            let unread = self.first_position(shard, list, unread, deadline).await?;
            since = unread.map_or(since, |unread| since.min(unread.at));
            until = until.max(position.at);
        }
        Err(refused(Refusal::CursorLost { since, until }))
    }

    /// [`Self::events`] after an event id that a caller sent.
    pub(crate) async fn events_after_cursor(
        &self,
        context: TenantContext<'_>,
        asked: &v1::ListEventsRequest,
        deadline: Instant,
    ) -> Result<(v1::ListEventsResponse, usize), Status> {
        let page = self.events(context, asked, deadline).await?;
        if applied_index(&page.0) >= RESTORED_INDEX_MIN {
            Box::pin(self.check_event_id(context, asked, deadline)).await?;
        }
        Ok(page)
    }

    async fn check_event_id(
        &self,
        context: TenantContext<'_>,
        asked: &v1::ListEventsRequest,
        deadline: Instant,
    ) -> Result<(), Status> {
        let id = convert::event_id("after", &asked.after).map_err(refused)?;
        if id.place.index == 0 || id.shard >= self.router.shards().count() {
            return Ok(());
        }
        // An id without a time is read by its place alone.
        let after = EventId { place: id.place.before(), at: Time(0), ..id }.to_string();
        let request =
            v1::ListEventsRequest { after, page_size: 1, without_postings: false, ..asked.clone() };
        let (found, _) = self.events(context, &request, deadline).await?;
        let is_lagging = asked.stale_ok && applied_index(&found) < id.place.index;
        if is_lagging || found.events.first().is_some_and(|event| event.id == asked.after) {
            return Ok(());
        }
        // The id of another account's event is valid, and stands for its time.
        let all = EventList { tenant: context.tenant, account: None, without_postings: false };
        let (list, position) = (List::Events(all), id.place.position(id.at));
        let since = self.lost_since(id.shard, &list, position, deadline).await?;
        since.map_or(Ok(()), |since| Err(refused(Refusal::CursorLost { since, until: id.at })))
    }

    /// If a shard has no event at a position, the time of its last event before that.
    async fn lost_since(
        &self,
        shard: u16,
        list: &List,
        position: Sequence,
        deadline: Instant,
    ) -> Result<Option<Time>, Status> {
        if position.index == 0 {
            return Ok(None);
        }
        let next = Sequence { number: position.number.saturating_add(1), ..position };
        let window = Window::new(Direction::NewestFirst, 1).past(next);
        Ok(match self.first_position(shard, list, window, deadline).await? {
            Some(kept) if kept == position => None,
            // A higher index was written after the restore, while the old cluster still ran.
            Some(kept) if kept.index < position.index => Some(kept.at),
            Some(_) | None => Some(Time(0)),
        })
    }

    /// The position in a window of one row, even if the list does not show that row.
    async fn first_position(
        &self,
        shard: u16,
        list: &List,
        window: Window,
        deadline: Instant,
    ) -> Result<Option<Sequence>, Status> {
        let slice = self.list_slice::<v1::Event>(shard, list, window, deadline).await?;
        Ok(slice.rows.first().map(|(position, _)| *position).or(slice.scanned_to))
    }
}

fn applied_index(page: &v1::ListEventsResponse) -> u64 {
    page.position.map_or(0, |position| position.index)
}
