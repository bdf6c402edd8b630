//! Reads one page of stored events for a list request. All events except postings are stored, whole
//! or as references.

use ledger::lists::{Slice, Window, event_index};
use ledger::{AccountId, ColdName, Direction, Event, EventFilter, EventKey, Sequence, TenantId};

use crate::group::reads::ReadError;
use crate::replica::Replica;
use crate::shard::cold::of_account;

type Reports = Slice<(AccountId, Event)>;

impl Replica {
    /// The stored events of a tenant's accounts.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn tenant_reports(
        &self,
        tenant: TenantId,
        window: Window,
    ) -> Result<Reports, ReadError> {
        let events = self.tenant_events(tenant, window, EventFilter::WithoutPostings).await?;
        Ok(events.filter_map(|_, listed| Some((listed.account, listed.event))))
    }

    /// The stored events of one account of a tenant.
    ///
    /// # Errors
    /// When a volume cannot be read; the node then stops.
    pub async fn account_reports(
        &self,
        tenant: TenantId,
        account: AccountId,
        window: Window,
    ) -> Result<Reports, ReadError> {
        // An event's key has no time, so take the log bounds from the tenant's first and last
        // events in the window.
        // A window without a start needs no lower bound, which would be read from the oldest volume.
        let is_open = window.after == Sequence::MIN;
        let directions = [Direction::NewestFirst, Direction::OldestFirst];
        let ends = directions
            .into_iter()
            .take(if is_open { 1 } else { 2 })
            .map(|direction| Window { direction, limit: 1, ..window }.scan(event_index(tenant)));
        let ends = self.children(&ends.collect::<Vec<_>>()).await?.concat();
        let mut ends = ends.iter().map(|end| end.sequence).chain(is_open.then_some(Sequence::MIN));
        let (Some(last), Some(first)) = (ends.next(), ends.next()) else { return Ok(Slice::EMPTY) };
        let [first, last] = [first, last].map(|end| EventKey { account, place: end.into() });

        let recent = self.with_ledger(|ledger| ledger.reports(first..=last, window));
        let (lower, mut upper) = (ColdName::Event(first).key(), ColdName::Event(last).key());
        upper.push(0);
        let (shard, sought, limit) = (&self.shard, of_account(account), window.limit.into());
        let (cold, steps) = (shard.checkpoints.cold(), first.place.index..=last.place.index);
        let scanned = shard.offload.run(move || match window.direction {
            Direction::OldestFirst => cold.scan(&lower..&upper, steps, sought, limit),
            Direction::NewestFirst => {
                cold.scan_rev_within(&lower..&upper, steps, Some(sought), limit)
            }
        });
        let records = scanned.await.map_err(|error| self.failed(error))?;
        let older = self.read_reports(&records).await?.into_iter();
        let older = window.take(older.map(|(place, event)| (place.position(event.at), event)));
        Ok(window.union([recent, older]).filter_map(|_, event| Some((account, event))))
    }
}
