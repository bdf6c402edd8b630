//! The cluster's clock at the gateway: reading it, and advancing a test clock.
//!
//! A gateway keeps no copy of a test clock. It asks the meta group's leader whenever it needs the time, so every gateway sees
//! an advance as soon as it is complete.

use std::time::Duration;

use futures::future::try_join_all;
use ledger::{AuditAction, Time};
use runtime::{Instant, sleep};
use tonic::{Request, Response, Status};
use wire::audit_log::record_once;
use wire::convert::{Refusal, advance_target, timestamp};
use wire::proto::cluster::ClockAnswer;
use wire::proto::v1;
use wire::proto::v1::clock_server::Clock;
use wire::{Failure, status};

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::deadline;

/// How often the groups are asked whether they have caught up with an advance.
const POLL_EVERY: Duration = Duration::from_millis(10);

/// How many hops between shards an advance waits for while other traffic keeps the channels busy. A service order takes six to
/// learn the funding order and ask the wallet and the credit line, and two more to report its default.
const HOPS_MAX: usize = 8;

impl Api {
    /// The time that the gateway decides by: the cluster's test clock if it has one, and otherwise this machine's clock.
    pub(crate) async fn now(&self, deadline: Instant) -> Result<Time, Status> {
        if !self.has_test_clock {
            return Ok(Time(runtime::wall_ms()));
        }
        // Boxed, so that the calls of an ordinary cluster do not grow by this future.
        Ok(Time(Box::pin(self.meta_clock(deadline)).await?.now_ms))
    }

    pub(crate) async fn read_clock(&self, deadline: Instant) -> Result<v1::ClockReading, Status> {
        let ClockAnswer { now_ms, is_test_clock, .. } = self.meta_clock(deadline).await?;
        Ok(v1::ClockReading { time: Some(timestamp(Time(now_ms))), is_test_clock })
    }

    /// Advances the test clock, and waits until every group has done what came due.
    pub(crate) async fn advance_test_clock(
        &self,
        grant: &Grant,
        request: &v1::AdvanceClockRequest,
        deadline: Instant,
    ) -> Result<v1::ClockReading, Status> {
        grant.check_operates().map_err(refused)?;
        let clock = self.meta_clock(deadline).await?;
        if !clock.is_test_clock {
            return Err(refused(Refusal::TestClockAbsent));
        }
        let target = advance_target(request, Time(clock.now_ms)).map_err(refused)?;
        if target > Time(clock.now_ms) {
            let detail = format!("advanced the test clock to {}", timestamp(target));
            self.record(record_once(AuditAction::Clock, detail, grant.attribution()), deadline)
                .await?;
        }
        let advanced = async {
            self.catch_up(target, deadline).await?;
            self.read_clock(deadline).await
        };
        // One leader may already have moved its clock, in which case all the others will follow.
        advanced.await.map_err(|_| status::failure(Failure::OutcomeUnknown, None))
    }

    async fn meta_clock(&self, deadline: Instant) -> Result<ClockAnswer, Status> {
        self.reads.clock(self.router.shards().meta(), None, deadline).await
    }

    /// Waits until no timer up to `target` is left, and the messages that those timers sent have arrived. The deadline ends the
    /// wait: a read that begins after it fails.
    async fn catch_up(&self, target: Time, deadline: Instant) -> Result<(), Status> {
        let mut awaited: Option<Vec<ClockAnswer>> = None;
        let mut hops = 0_usize;
        loop {
            let ask = |group| self.reads.clock(group, Some(target), deadline);
            let groups = try_join_all(self.router.shards().groups().map(ask)).await?;
            let is_hop_over = groups.iter().all(|group| group.has_caught_up)
                && awaited.as_ref().is_none_or(|sent| has_arrived(sent, &groups));
            if is_hop_over {
                if hops == HOPS_MAX || has_arrived(&groups, &groups) {
                    return Ok(());
                }
                (awaited, hops) = (Some(groups), hops.saturating_add(1));
            }
            sleep(POLL_EVERY).await;
        }
    }
}

/// Whether every message that the groups had sent in `earlier` was applied in `later`. Both are in the order of the groups.
fn has_arrived(earlier: &[ClockAnswer], later: &[ClockAnswer]) -> bool {
    earlier.iter().enumerate().all(|(from, sender)| {
        let applied = later.iter().map(|receiver| receiver.applied.get(from).copied().unwrap_or(0));
        sender.sent.iter().zip(applied).all(|(sent, applied)| *sent <= applied)
    })
}

#[tonic::async_trait]
impl Clock for Api {
    async fn get_clock(
        &self,
        call: Request<v1::GetClockRequest>,
    ) -> Result<Response<v1::ClockReading>, Status> {
        let grant = self.authenticate(&call)?;
        grant.charge_one().map_err(status::rate_limited)?;
        self.read_clock(deadline::of_call(call.metadata())).await.map(Response::new)
    }

    async fn advance_clock(
        &self,
        call: Request<v1::AdvanceClockRequest>,
    ) -> Result<Response<v1::ClockReading>, Status> {
        let grant = self.authenticate(&call)?;
        grant.charge_one().map_err(status::rate_limited)?;
        let deadline = deadline::of_call(call.metadata());
        self.advance_test_clock(&grant, call.get_ref(), deadline).await.map(Response::new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_has_arrived_when_its_receiver_has_applied_it() {
        let group = |sent: [u64; 2], applied: [u64; 2]| ClockAnswer {
            sent: sent.to_vec(),
            applied: applied.to_vec(),
            ..ClockAnswer::default()
        };
        let paid = [group([0, 5], [0, 0]), group([0, 0], [4, 0])];
        let answered = [group([0, 5], [0, 0]), group([1, 0], [5, 0])];
        assert!(!has_arrived(&paid, &paid));
        assert!(has_arrived(&paid, &answered));
        assert!(!has_arrived(&answered, &answered), "the answer is still on its way");
    }
}
