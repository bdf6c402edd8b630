//! Views of red envelopes, shared between the callers that accept a stale answer.
//!
//! In a rush, thousands of people look at the same few envelopes. All reads of one envelope within
//! a short period share a single result, so the nodes' work depends on the number of envelopes and
//! not on the number of callers.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use ledger::{OrderId, TenantId};
use runtime::{Instant, timeout_at};
use tokio::sync::OnceCell;
use tonic::Status;
use wire::proto::v1;
use wire::{Failure, status};

/// How long a view is shared, and so what sharing adds to its lag: less than a person notices.
const PERIOD: Duration = Duration::from_millis(25);

/// The most views in one period. With a hundred shares each, they take about 12 MB.
const VIEWS_MAX: usize = 1_024;

type View = Arc<OnceCell<v1::Envelope>>;

/// The views of the current period.
#[derive(Debug, Default)]
pub(super) struct EnvelopeViews(Mutex<Period>);

#[derive(Debug, Default)]
struct Period {
    began: Option<Instant>,
    views: HashMap<(TenantId, OrderId), View>,
}

impl EnvelopeViews {
    /// The period's view of an envelope, from `read` if there is none yet. An error is not shared.
    pub(super) async fn get(
        &self,
        tenant: TenantId,
        envelope: OrderId,
        deadline: Instant,
        read: impl Future<Output = Result<v1::Envelope, Status>>,
    ) -> Result<v1::Envelope, Status> {
        let view = self.view(tenant, envelope);
        match timeout_at(deadline, view.get_or_try_init(|| read)).await {
            Ok(view) => view.cloned(),
            Err(_late) => Err(status::failure(Failure::DeadlinePassed, None)),
        }
    }

    fn view(&self, tenant: TenantId, envelope: OrderId) -> View {
        let mut period = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        let is_over =
            period.began.is_none_or(|began| now.saturating_duration_since(began) >= PERIOD);
        if is_over || period.views.len() >= VIEWS_MAX {
            period.began = Some(now);
            period.views.clear();
        }
        Arc::clone(period.views.entry((tenant, envelope)).or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Looks at an envelope with a read that takes a millisecond and finds `shares`, or nothing.
    async fn look(views: &EnvelopeViews, tenant: u32, shares: Option<u32>) -> Option<u32> {
        let read = async {
            runtime::sleep(Duration::from_millis(1)).await;
            let share_count = shares.ok_or_else(|| Status::not_found(""))?;
            Ok(v1::Envelope { share_count, ..Default::default() })
        };
        let deadline = Instant::now().checked_add(Duration::from_secs(1)).unwrap();
        let view = views.get(TenantId(tenant), OrderId::from_u128(1), deadline, read).await;
        view.ok().map(|envelope| envelope.share_count)
    }

    #[tokio::test(start_paused = true)]
    async fn a_tenant_shares_one_read_for_a_period() {
        let views = EnvelopeViews::default();
        assert_eq!(look(&views, 1, None).await, None);
        let together = tokio::join!(look(&views, 1, Some(1)), look(&views, 1, Some(2)));
        assert_eq!(together, (Some(1), Some(1)));
        assert_eq!(look(&views, 2, None).await, None, "another tenant must not see it");
        runtime::sleep(PERIOD).await;
        assert_eq!(look(&views, 1, Some(3)).await, Some(3));
    }
}
