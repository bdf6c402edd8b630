//! The leader's part of the [`Backfill`]: it reads the next old records from its own volumes.

use std::collections::{BTreeMap, BTreeSet};

use ledger::{Backfill, BackfillStep, ChildScan, Ledger, Request, Sequence};
use storage::store::{Cold, Page, StoreError};

use crate::group::reads::ReadError;
use crate::replica::Replica;

/// The maximum number of old records per entry, which then takes about as long to apply as a full
/// batch.
const RECORDS_MAX: usize = 2_048;

impl Replica {
    /// The requests of the backfill's next entry. An entry without any advances log time.
    ///
    /// # Errors
    /// When no checkpoint can be written now, or a volume cannot be read; the latter stops the node.
    pub async fn next_backfill(&self) -> Result<Vec<Request>, ReadError> {
        // Old history includes the whole millisecond in which the feature level was raised.
        let due = |ledger: &Ledger| ledger.backfill().filter(|it| it.at < ledger.now()).cloned();
        let Some(backfill) = self.with_ledger(due) else { return Ok(Vec::new()) };
        if self.with_ledger(|ledger| ledger.has_history_until(backfill.at)) {
            self.group.checkpoint().await.map_err(|_no_room| ReadError::Overloaded)?;
            return Ok(Vec::new());
        }
        let shard = &self.shard;
        let (cold, left) = (shard.checkpoints.cold(), backfill.clone());
        let records = shard.offload.run(move || next_records(&cold, &left)).await;
        let records = records.map_err(|error| self.failed(error))?;
        let steps = self.with_ledger(|ledger| ledger.plan_backfill(&backfill, &records));
        let mut steps = steps.map_err(|error| self.corrupt(error))?;
        self.remove_written(&mut steps).await?;
        Ok(steps.into_iter().map(BackfillStep::request).collect())
    }

    async fn remove_written(&self, steps: &mut [BackfillStep]) -> Result<(), ReadError> {
        let shared: Vec<_> = steps.iter().flat_map(BackfillStep::shared_children).collect();
        let scans = shared.iter().map(|&(parent, own)| ChildScan {
            after: Sequence { number: own.number.saturating_sub(1), ..own },
            before: Sequence { number: own.number.saturating_add(1), ..own },
            ..ChildScan::newest(parent)
        });
        let scans: Vec<_> = scans.collect();
        let found = self.children(&scans).await?.into_iter().zip(shared);
        let written: BTreeSet<_> =
            found.filter_map(|(found, key)| found.first().map(|_| key)).collect();
        for step in steps {
            step.children.retain(|&(parent, sequence, _)| !written.contains(&(parent, sequence)));
        }
        Ok(())
    }
}

/// The records with the lowest remaining keys, across all volumes with old history.
fn next_records(cold: &Cold, backfill: &Backfill) -> Result<Vec<Page>, StoreError> {
    let volumes = cold.volumes();
    let mut lowest = BTreeMap::new();
    for volume in volumes.iter().filter(|it| it.facts().interval.first_ms.0 <= backfill.at.0) {
        for record in backfill.ranges().flat_map(|(lower, upper)| volume.range(lower, upper)) {
            let (key, value) = record?;
            let is_highest = lowest.last_key_value().is_some_and(|(last, _)| *last < key);
            if lowest.len() >= RECORDS_MAX && is_highest {
                break;
            }
            lowest.insert(key, value);
            if lowest.len() > RECORDS_MAX {
                lowest.pop_last();
            }
        }
    }
    Ok(lowest.into_iter().collect())
}
