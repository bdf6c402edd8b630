//! Finishes the calls whose second step reads a statement, when the archive has failed it.
//!
//! The caller's retry finishes such a call too, so nothing is lost with the gateway.

use std::sync::Arc;
use std::time::Duration;

use backon::{BackoffBuilder, ExponentialBuilder};
use futures::future::BoxFuture;
use runtime::{Instant, sleep};
use tokio::sync::Semaphore;
use tonic::Status;
use wire::limits::DEADLINE_DEFAULT;
use wire::status::DecodedStatus;
use wire::{Failure, status};

use crate::api::Api;
use crate::deadline;
use crate::reads::needs_archive;

/// For each of a gateway's workers. Further steps are left to their callers.
const WAITING_MAX: usize = 4_096;

const PAUSES: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(Duration::from_secs(1))
    .with_max_delay(Duration::from_secs(30))
    .without_max_times();
const WAIT_MAX: Duration = Duration::from_secs(24 * 60 * 60);

pub(crate) fn room() -> Arc<Semaphore> {
    Arc::new(Semaphore::new(WAITING_MAX))
}

impl Api {
    /// Runs a call's second step. The first is in the log, so whatever stops this one leaves the
    /// outcome unknown.
    pub(super) async fn second_step<F>(&self, deadline: Instant, step: F) -> Result<(), Status>
    where
        F: for<'a> Fn(&'a Self, Instant) -> BoxFuture<'a, Result<(), Status>> + Send + 'static,
    {
        let Err(why) = step(self, deadline).await else { return Ok(()) };
        if !needs_archive(&why) {
            return Err(status::failure(Failure::OutcomeUnknown, None));
        }
        if let Ok(room) = Arc::clone(&self.waiting_steps).try_acquire_owned() {
            let (api, began) = (self.this.clone(), Instant::now());
            runtime::spawn(async move {
                let _room = room;
                for pause in PAUSES.build().take_while(|_| began.elapsed() < WAIT_MAX) {
                    sleep(pause).await;
                    let Some(api) = api.upgrade() else { return };
                    let attempt = step(&api, deadline::within(DEADLINE_DEFAULT));
                    if !attempt
                        .await
                        .is_err_and(|why| DecodedStatus::read(&why).failure().is_some())
                    {
                        return;
                    }
                }
            });
        }
        Err(status::failure_because(Failure::OutcomeUnknown, why.message()))
    }
}
