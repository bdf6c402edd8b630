//! Reads one page of stored events for a list request. All events except postings are stored.

use std::collections::BTreeMap;

use ledger::lists::{Slice, Window, event_index};
use ledger::{
    AccountId, ColdName, ColdValue, Corrupt, Direction, Event, EventKey, EventPlace, Sequence,
    TenantId,
};
use storage::store::{LogIndex, Page};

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
        let indexed = self.children(&[window.scan(event_index(tenant))]).await?;
        let keys = window.ids(Slice::EMPTY, indexed).filter_map(|position, id| {
            Some(EventKey { account: AccountId::from_u128(id), place: position.into() })
        });
        let (mut events, mut missing) = (BTreeMap::new(), Vec::new());
        for &(_, key) in &keys.rows {
            match self.with_ledger(|ledger| ledger.reports(key..=key, window)).rows.pop() {
                Some((_, event)) => drop(events.insert(key, event)),
                None => missing.push(ColdName::Event(key)),
            }
        }
        for found in self.look_up(missing).await? {
            if let (ColdName::Event(key), ColdValue::Event(event)) = found {
                events.insert(key, event);
            }
        }
        Ok(keys.filter_map(|_, key| Some((key.account, events.remove(&key)?))))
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
        let ends = [Direction::OldestFirst, Direction::NewestFirst]
            .map(|direction| Window { direction, limit: 1, ..window }.scan(event_index(tenant)));
        let ends = self.children(&ends).await?.concat();
        let [first, last] = ends.as_slice() else { return Ok(Slice::EMPTY) };
        let [first, last] =
            [first, last].map(|end| EventKey { account, place: EventPlace::from(end.sequence) });

        let recent = self.with_ledger(|ledger| ledger.reports(first..=last, window));
        let (lower, mut upper) = (ColdName::Event(first).key(), ColdName::Event(last).key());
        upper.push(0);
        let (shard, sought, limit) = (&self.shard, of_account(account), window.limit.into());
        let cold = shard.checkpoints.cold();
        let scanned = shard.offload.run(move || match window.direction {
            Direction::OldestFirst => {
                cold.scan((&lower, &upper), LogIndex(first.place.index), (sought, limit))
            }
            Direction::NewestFirst => cold.scan_rev(&upper, &lower, Some(sought), limit),
        });
        let records = scanned.await.map_err(|error| self.failed(error))?;
        let older = window.slice(read(&records).map_err(|error| self.corrupt(error))?);
        Ok(window.union([recent, older]).filter_map(|_, event| Some((account, event))))
    }
}

fn read(records: &[Page]) -> Result<Vec<(Sequence, Event)>, Corrupt> {
    let mut events = Vec::with_capacity(records.len());
    for (key, value) in records {
        let name = ColdName::parse(key)?;
        if let (ColdName::Event(key), ColdValue::Event(event)) =
            (name, ColdValue::read(&name, value)?)
        {
            events.push((key.place.position(event.at), event));
        }
    }
    Ok(events)
}
