//! Finds the events that this shard must send to a tenant's endpoint.

use consensus::Replica;
use ledger::lists::Window;
use ledger::{Direction, EventId, Sequence, TenantId};
use products::endpoint::tenant::{Part, PartAction};
use products::endpoint::{Action, Body, Wanted};
use wire::lists::EventList;

use super::webhook_rounds::Found;
use crate::reads::tenant_events;

/// Events that one round looks at when there is a filter.
const SCANNED_MAX: u16 = 256;

/// Skipping costs a log entry, so if fewer events than this were filtered out, the next round scans
/// them again instead.
const SKIPPED_MIN: usize = 32;

/// Reads a round. `None` if the shard cannot be read now; the endpoint's timer tries again.
pub(super) async fn find(
    replica: &Replica,
    tenant: TenantId,
    body: &Body,
    part: &Part,
    wanted: &Wanted,
) -> Option<Found> {
    let read = |after: Sequence, limit: u16, without_postings: bool| {
        let after = replica.end_of_given_up(after.index).map_or(after, |end| end.max(after));
        let window = Window { after, ..Window::new(Direction::OldestFirst, limit) };
        tenant_events(replica, EventList { tenant, account: None, without_postings }, window)
    };
    let mut rows = Vec::new();
    for late in &wanted.late {
        let before = late.place.before().position(late.at);
        rows.extend(read(before, 1, false).await.ok()?.rows);
    }
    if wanted.new_max > 0 {
        let is_filtered = !part.types.patterns().is_empty();
        let limit = if is_filtered { SCANNED_MAX } else { u16::try_from(wanted.new_max).ok()? };
        let new = read(part.position, limit, !part.types.admits_postings()).await.ok()?;
        let last = new.rows.last().filter(|_| new.rows.len() >= SKIPPED_MIN);
        let end = new.scanned_to.or(last.map(|(position, _)| *position));
        let admitted = new.rows.into_iter().filter(|(_, event)| part.types.admits(&event.r#type));
        rows.extend(admitted.take(wanted.new_max));
        if let Some(to) = end.filter(|_| rows.is_empty()) {
            let action = Action::Part(PartAction::Skip { round: body.round, to });
            return Some(Found::Action(action));
        }
    }
    let shard = replica.shard();
    let id = |position: Sequence| EventId { shard, place: position.into(), at: position.at };
    Some(Found::Events(rows.into_iter().map(|(position, event)| (id(position), event)).collect()))
}
