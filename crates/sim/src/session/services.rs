//! Calls of a gateway's real gRPC services, repeated until the answer is final.

use std::time::Duration;

use access::Token;
use futures::future::BoxFuture;
use gateway::Api;
use gateway::simulated::admits;
use ledger::Time;
use runtime::{Instant, simulated};
use tonic::{Request, Response, Status};
use wire::catalogue::Kind;
use wire::status::DecodedStatus;

use super::{GRACE, PATIENCE_MS, Session, WITHIN_MS_MIN};

/// Short, so that a gateway that is cut off gets many calls.
const ADMISSION_MAX: Duration = Duration::from_millis(150);

/// A unary method of a service.
type Method<Q, A> = fn(&Api, Request<Q>) -> BoxFuture<'_, Result<Response<A>, Status>>;

impl Session {
    pub(crate) fn has_gateways(&self) -> bool {
        !self.gateways.ids().is_empty()
    }

    pub(crate) fn gateway_ids(&self) -> Vec<u64> {
        self.gateways.ids()
    }

    /// Whether a gateway admits a customer's session. `None` if it cannot tell soon.
    pub(crate) async fn is_admitted(&self, gateway: u64, token: &Token) -> Option<bool> {
        let (life, api) = self.gateways.services(gateway)?;
        let check = life.live(async {
            let now = Time(self.cluster.plan.calendar.honest_ms());
            admits(&api, token, now, Instant::now().checked_add(ADMISSION_MAX)?).await.ok()
        });
        simulated::timeout(ADMISSION_MAX, check).await.flatten()
    }

    /// Calls a method at any gateway, and retries failures. An error is the code of a rejection.
    pub(crate) async fn call<Q: Clone + Send + Sync, A: Send>(
        &mut self,
        message: Q,
        method: Method<Q, A>,
    ) -> Result<A, &'static str> {
        loop {
            match self.call_once(message.clone(), method).await {
                Some(Ok(answer)) => return Ok(answer.into_inner()),
                Some(Err(status)) => match DecodedStatus::read(&status) {
                    DecodedStatus::Coded { entry, .. } if entry.kind == Kind::Rejection => {
                        return Err(entry.code);
                    }
                    error => match error.failure() {
                        Some(failure) => self.take(failure),
                        None => self.oracle.report_violation(format!(
                            "a valid call was refused: {}",
                            status.message()
                        )),
                    },
                },
                None => {}
            }
            let pause = self.rng.time(10, 200);
            simulated::sleep(pause).await;
        }
    }

    /// `None` if no answer came in time. The method is then dropped wherever it is, as when a caller hangs up.
    async fn call_once<Q: Send, A: Send>(
        &mut self,
        message: Q,
        method: Method<Q, A>,
    ) -> Option<Result<Response<A>, Status>> {
        let id = self.rng.pick(&self.gateways.ids())?;
        let within = self.rng.time(WITHIN_MS_MIN, PATIENCE_MS.into());
        let mut request = Request::new(message);
        request.set_timeout(within);
        let ((there, back), gateways) = (self.ways(id), &self.gateways);
        let call = async {
            simulated::sleep(there?).await;
            let (life, api) = gateways.services(id)?;
            let answer = life.live(method(&api, request)).await;
            simulated::sleep(back?).await;
            Some(answer)
        };
        simulated::timeout(within.saturating_add(GRACE), call).await.flatten()
    }
}
