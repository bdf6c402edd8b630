//! The state behind the public services, and what they share.

use std::sync::{Arc, Weak};

use access::{Callbacks, PasskeyOrigins, TokenLimits};
use tokio::sync::{Semaphore, watch};
use tonic::{Request, Response, Status};
use wire::card_banks::CardBanks;
use wire::convert::{Banks, ChargeTariff, Refusal, ToIntent};
use wire::limits::{BATCH_READS_MAX, BATCH_REQUESTS_MAX};
use wire::proto::v1;
use wire::{Failure, status};

use crate::auth::{Access, Grant};
use crate::cluster_check::Findings;
use crate::directory::Follower;
use crate::leases::Leases;
use crate::priority;
use crate::reads::Reads;
use crate::services::buckets::Merchants;
use crate::services::events::Watchers;
use crate::services::passwords::Passwords;
use crate::services::turn::Turns;
use crate::trial_balance::Reporter;
use crate::write::{Caller, Router, Writer, Written};

/// The state behind the public services. Each service is implemented on it.
#[derive(Debug)]
pub struct Api {
    pub access: Access,
    pub router: Arc<Router>,
    pub reads: Arc<Reads>,
    pub writer: Arc<Writer>,
    pub(crate) follower: Arc<Follower>,
    pub(crate) draining: watch::Sender<bool>,
    /// The banks whose cards can be repaid.
    pub banks: Banks,
    /// The client for card queries to those banks, if configured.
    pub card_banks: Option<Arc<dyn CardBanks>>,
    pub(crate) findings: Arc<Findings>,
    pub(crate) tariff: ChargeTariff,
    /// The keys that sign webhooks. Without them, webhooks are disabled.
    pub(crate) callbacks: Option<Callbacks>,
    /// Computes payment password proofs. Without it, payment passwords are disabled.
    pub(crate) passwords: Option<Passwords>,
    pub(crate) token_limits: Arc<TokenLimits>,
    pub(crate) leases: Arc<Leases>,
    /// See [`crate::Options::public_url`].
    pub(crate) public_url: String,
    pub(crate) origins: PasskeyOrigins,
    pub(crate) has_test_clock: bool,
    /// The open event streams.
    pub(crate) watchers: Arc<Watchers>,
    /// A cache of merchants' buckets, filled as charges pass through this gateway.
    pub(crate) merchants: Merchants,
    /// Serializes full exports. A shard keeps only one whole cut, so concurrent exports would evict
    /// each other's.
    pub(crate) turns: Turns,
    pub(crate) reporter: Arc<Reporter>,
    /// For work that outlives its call.
    pub(crate) this: Weak<Self>,
    /// Room for second steps that wait for the archive.
    pub(crate) waiting_steps: Arc<Semaphore>,
}

impl Api {
    /// Authorizes and carries out the only request of a unary call.
    pub(crate) async fn one<T: ToIntent>(
        &self,
        call: Request<T>,
    ) -> Result<Response<v1::Posted>, Status> {
        respond(self.write_one(call).await)
    }

    /// Like [`Self::one`], for a method that looks at the error.
    pub(crate) async fn write_one<T: ToIntent>(&self, call: Request<T>) -> Written {
        let (grant, caller) = self.authorize_write(&call)?;
        self.write_authorized(&grant, call.get_ref(), caller).await
    }

    /// Carries out a request that needs no step but its own.
    pub(crate) async fn write_authorized(
        &self,
        grant: &Grant,
        asked: &impl ToIntent,
        caller: Caller,
    ) -> Written {
        let intent = grant.read(asked)?;
        self.router.take_turn(grant.tenant, priority::of(&intent.request.command)).await?;
        self.writer.write(Ok(intent), caller).await
    }

    /// Authorizes and carries out a lending decision.
    pub(crate) async fn decide<T: ToIntent>(
        &self,
        call: Request<T>,
    ) -> Result<Response<v1::Posted>, Status> {
        let (grant, caller) = self.authorize_lender(&call)?;
        let intent = grant.read(call.get_ref()).map(|intent| grant.attribute(intent));
        respond(self.writer.write(intent, caller).await)
    }

    /// Turns true when the gateway starts to drain.
    pub(crate) fn draining(&self) -> watch::Receiver<bool> {
        self.draining.subscribe()
    }

    /// Completes when the gateway starts to drain or is dropped.
    pub fn until_draining(&self) -> impl Future<Output = ()> + use<> {
        let mut draining = self.draining();
        async move { drop(draining.wait_for(|draining| *draining).await) }
    }

    /// Refuses new requests, and tells streams to answer what is in flight and end.
    pub fn drain(&self) {
        self.router.drain();
        self.draining.send_replace(true);
    }
}

/// A write's result as the answer to a gRPC call.
pub(crate) fn respond(written: Written) -> Result<Response<v1::Posted>, Status> {
    Ok(Response::new(written?))
}

/// The gRPC status of an invalid or forbidden request.
#[expect(clippy::needless_pass_by_value, reason = "`map_err` passes the error by value")]
pub fn refused(refusal: Refusal) -> Status {
    status::refusal(&refusal)
}

/// The status for a request whose reply did not arrive before the gateway stopped.
pub(crate) fn unknown() -> Status {
    status::failure(Failure::OutcomeUnknown, None)
}

/// Checks the size of a batch.
pub fn check_batch(requests: usize) -> Result<(), Refusal> {
    match requests {
        1..=BATCH_REQUESTS_MAX => Ok(()),
        _ => Err(Refusal::BatchTooLarge(requests)),
    }
}

/// Checks the size of a batch or a frame that may have reads.
pub fn check_batch_with_reads(requests: usize, reads: usize) -> Result<(), Refusal> {
    if reads == 0 {
        return check_batch(requests);
    }
    for (field, count) in [("reads", reads), ("requests", requests)] {
        if count > BATCH_READS_MAX {
            let why =
                format!("has {count} items; send at most {BATCH_READS_MAX} in a batch with reads");
            return Err(Refusal::field(field, why));
        }
    }
    Ok(())
}
