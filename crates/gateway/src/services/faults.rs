//! Load and faults in the demo. The gateway checks the caller and the bounds; the demo owns the nodes and does the rest.

use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use tonic::{Request, Response, Status};
use wire::convert::{Refusal, invalid};
use wire::proto::v1;
use wire::proto::v1::faults_server::Faults;

use crate::api::{Api, refused};

/// The allowed target rates of a rush, in requests per second: from one envelope per round up to
/// what a laptop can sustain.
const RATES: RangeInclusive<u32> = 100..=20_000;

/// How long a rush may send. A forgotten one ends by itself.
const DURATIONS: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(600);

/// The owner of a cluster's nodes, which can break them. No method may block.
pub trait FaultInjector: fmt::Debug + Send + Sync {
    fn status(&self) -> v1::FaultStatus;

    /// Puts a node of [`Self::status`] in a condition.
    fn set_condition(&self, node: u64, condition: v1::NodeCondition);

    /// Starts a rush, unless one is running.
    fn start_rush(&self, requests_per_second: u32, duration: Duration);

    /// Ends the rush, if one is running.
    fn stop_rush(&self);

    /// Starts a change to this number of groups, unless one is running.
    fn start_scaling(&self, groups: u32);
}

#[derive(Debug)]
pub struct FaultsApi {
    pub api: Arc<Api>,
    /// Only the demo has one.
    pub injector: Option<Arc<dyn FaultInjector>>,
}

impl FaultsApi {
    fn injector<T>(&self, call: &Request<T>) -> Result<&dyn FaultInjector, Status> {
        self.api.authorize_operator(call)?;
        self.injector.as_deref().ok_or_else(|| refused(Refusal::DemoOnly))
    }
}

#[tonic::async_trait]
impl Faults for FaultsApi {
    async fn get_faults(
        &self,
        call: Request<v1::GetFaultsRequest>,
    ) -> Result<Response<v1::FaultStatus>, Status> {
        Ok(Response::new(self.injector(&call)?.status()))
    }

    async fn set_node_condition(
        &self,
        call: Request<v1::SetNodeConditionRequest>,
    ) -> Result<Response<v1::FaultStatus>, Status> {
        let (injector, asked) = (self.injector(&call)?, call.get_ref());
        if injector.status().nodes.iter().all(|node| node.node_id != asked.node_id) {
            let why = invalid::required_number(asked.node_id, "a node of this cluster");
            return Err(refused(Refusal::field("node_id", why)));
        }
        if asked.condition() == v1::NodeCondition::Unspecified {
            let why = invalid::choice(asked.condition, "running, stopped or cut_off");
            return Err(refused(Refusal::field("condition", why)));
        }
        injector.set_condition(asked.node_id, asked.condition());
        Ok(Response::new(injector.status()))
    }

    async fn start_rush(
        &self,
        call: Request<v1::StartRushRequest>,
    ) -> Result<Response<v1::FaultStatus>, Status> {
        let (injector, asked) = (self.injector(&call)?, call.get_ref());
        if !RATES.contains(&asked.requests_per_second) {
            let why = invalid::number(asked.requests_per_second, "100 to 20000");
            return Err(refused(Refusal::field("requests_per_second", why)));
        }
        let duration = asked.duration.and_then(|duration| Duration::try_from(duration).ok());
        let duration = duration.unwrap_or_default();
        if !DURATIONS.contains(&duration) {
            let why = invalid::number(duration.as_millis(), "1000 to 600000 ms");
            return Err(refused(Refusal::field("duration", why)));
        }
        injector.start_rush(asked.requests_per_second, duration);
        Ok(Response::new(injector.status()))
    }

    async fn stop_rush(
        &self,
        call: Request<v1::StopRushRequest>,
    ) -> Result<Response<v1::FaultStatus>, Status> {
        let injector = self.injector(&call)?;
        injector.stop_rush();
        Ok(Response::new(injector.status()))
    }

    async fn start_scaling(
        &self,
        call: Request<v1::StartScalingRequest>,
    ) -> Result<Response<v1::FaultStatus>, Status> {
        let (injector, groups) = (self.injector(&call)?, call.get_ref().groups);
        let shards = u32::from(self.api.router.shards().count());
        if !(1..=shards).contains(&groups) {
            let why = invalid::number(groups, format!("1 to {shards}, the number of shards"));
            return Err(refused(Refusal::field("groups", why)));
        }
        injector.start_scaling(groups);
        Ok(Response::new(injector.status()))
    }
}
