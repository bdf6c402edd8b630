//! Reads one page of stored events for a list request. All events except postings are stored, whole
//! or as references.

use std::collections::BTreeMap;

use ledger::lists::{Slice, Window, event_index};
use ledger::{
    AccountId, ColdName, ColdValue, Direction, Event, EventKey, EventPlace, Sequence, TenantId,
};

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
        // The entry of a reference names no account.
        let keys = window.children(indexed.concat()).filter_map(|position, entry| {
            let account =
                entry.value.first_chunk().map(|id| AccountId::from_u128(u128::from_be_bytes(*id)));
            Some(account.map(|account| EventKey { account, place: position.into() }))
        });
        let (mut events, mut missing, mut references) = (BTreeMap::new(), Vec::new(), Vec::new());
        for &(position, key) in &keys.rows {
            let Some(key) = key else {
                references.push(position);
                continue;
            };
            match self.with_ledger(|ledger| ledger.reports(key..=key, window)).rows.pop() {
                Some((_, event)) => drop(events.insert(key.place, (key.account, event))),
                None => missing.push(ColdName::Event(key)),
            }
        }
        for found in self.look_up(missing).await? {
            if let (ColdName::Event(key), ColdValue::Event(event)) = found {
                events.insert(key.place, (key.account, event));
            }
        }
        let names: Vec<_> = references.iter().map(|it| self.transfer_at(it.journal())).collect();
        let journals = self.journals_named(&names).await?;
        for (position, name) in references.into_iter().zip(&names) {
            let credit = journals.get(name).and_then(|it| it.posting(EventKey::PAYOUT_LINE));
            events.insert(position.into(), self.payout_event(position.into(), credit)?);
        }
        Ok(keys.filter_map(|position, _| events.remove(&EventPlace::from(position))))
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
