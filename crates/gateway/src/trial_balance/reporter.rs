//! What a gateway's reports share: their turns, and the balances carried forward.

use std::time::Duration;

use ledger::TenantId;
use runtime::{Instant, sleep, timeout_at};
use tokio::sync::{Mutex, Semaphore};
use tonic::Status;
use wire::{Failure, status};

use super::carried::CarriedCache;
use crate::pool::PerTenant;

/// Each running report keeps its tenant's account ids in memory.
const RUNNING_MAX: usize = 2;

/// The least time between two reports' cuts. Shards keep only a few cuts, and a tenant must not
/// push out the one that an audit is reading.
const CUT_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(crate) struct Reporter {
    pub(crate) carried: CarriedCache,
    tenants: PerTenant<Semaphore>,
    running: Semaphore,
    last_cut: Mutex<Option<Instant>>,
}

impl Default for Reporter {
    fn default() -> Self {
        Self {
            carried: CarriedCache::default(),
            tenants: PerTenant::new(),
            running: Semaphore::new(RUNNING_MAX),
            last_cut: Mutex::default(),
        }
    }
}

impl Reporter {
    /// Waits until a report may begin, and returns a guard. A tenant runs one at a time, so that
    /// it cannot keep the others waiting.
    pub(crate) async fn take_turn(
        &self,
        tenant: TenantId,
        deadline: Instant,
    ) -> Result<impl Send, Status> {
        let turn = async {
            let own = self.tenants.get(tenant, || Semaphore::new(1)).acquire_owned().await;
            let running = self.running.acquire().await;
            let mut last_cut = self.last_cut.lock().await;
            if let Some(last) = *last_cut {
                sleep(CUT_INTERVAL.saturating_sub(last.elapsed())).await;
            }
            *last_cut = Some(Instant::now());
            (own, running)
        };
        let busy =
            |_| status::failure_because(Failure::DeadlinePassed, "other reports are running");
        timeout_at(deadline, turn).await.map_err(busy)
    }
}
