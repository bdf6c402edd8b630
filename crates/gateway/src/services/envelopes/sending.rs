//! Sends an envelope. One request creates and pays it, on its sender's shard.
//!
//! Below [`Feature::LocalEnvelopes`] the key selects the shard, and so gives the envelope another
//! id. A retry can cross the raise, and must find the first attempt's envelope. Both forms pay under
//! one key on the sender's shard, so the ledger lets only one of them move money.

use ledger::{Feature, Rejection, Slot};
use rand::TryRng;
use rand::rngs::SysRng;
use runtime::Instant;
use tonic::Status;
use wire::convert::{EnvelopeShard, Intent, NewOrder, new_envelope};
use wire::proto::v1;
use wire::status::Said;
use wire::{Failure, status};

use crate::api::{Api, refused};
use crate::auth::Grant;
use crate::call::Caller;

impl Api {
    pub(crate) async fn create_envelope(
        &self,
        grant: &Grant,
        asked: &v1::CreateEnvelopeRequest,
        caller: Caller,
    ) -> Result<v1::Posted, Status> {
        let mut seed = [0; 32];
        // Without a secure seed, a random split would be predictable.
        let drawn = SysRng.try_fill_bytes(&mut seed);
        drawn.map_err(|_| status::failure(Failure::Overloaded, None))?;
        let on = |shard| new_envelope(asked, grant.context(), seed, shard).map_err(refused);
        let (local, deadline) = (on(EnvelopeShard::OfSender)?, caller.deadline);
        if let Some(payer) = local.pay.payer.filter(|_| asked.is_within_limits) {
            Box::pin(self.ensure_customer(grant, &asked.idempotency_key, payer, &caller)).await?;
        }
        if self.reads.has_only_local_envelopes()
            || Box::pin(self.may_move(&on(EnvelopeShard::OfKey)?, deadline)).await?
        {
            match self.send_as_one(local, caller.clone()).await {
                // The sender's shard has not heard of the raise yet.
                Err(why) if has_code(&why, Failure::LevelTooLow.code()) => {}
                Err(why) if has_code(&why, Rejection::KeyReused.code()) => {
                    return Box::pin(self.replay(on(EnvelopeShard::OfKey)?, why, deadline)).await;
                }
                sent => return sent,
            }
        }
        match Box::pin(self.make_and_pay(on(EnvelopeShard::OfKey)?, caller)).await {
            Err(why) if has_code(&why, Rejection::KeyReused.code()) => {
                Box::pin(self.replay(on(EnvelopeShard::OfSender)?, why, deadline)).await
            }
            sent => sent,
        }
    }

    /// A denial takes no attachments, so a blocked payment creates no envelope.
    async fn send_as_one(&self, new: NewOrder, caller: Caller) -> Result<v1::Posted, Status> {
        let mut pay = self.judged(new.pay, &caller).await?;
        if let Some(make) = &new.make {
            pay.request.create_first(&make.request.command);
        }
        self.send(pay, caller).await
    }

    /// Whether the envelope may be on its sender's shard: the feature is in force, and no earlier
    /// attempt has created it on its key's shard.
    async fn may_move(&self, of_key: &NewOrder, deadline: Instant) -> Result<bool, Status> {
        let slots = [Slot::of(of_key.pay.request.command.subject())];
        Ok(self.reads.has(Feature::LocalEnvelopes, &slots, deadline).await?
            && !self.is_sent(of_key.make.as_ref(), deadline).await?)
    }

    /// Gets the outcome of a call that took the other form, or else returns `reused`. Only requests
    /// whose keys are already used are sent, so nothing changes.
    async fn replay(
        &self,
        NewOrder { make, pay }: NewOrder,
        reused: Status,
        deadline: Instant,
    ) -> Result<v1::Posted, Status> {
        if !self.is_sent(Some(&pay), deadline).await? {
            return Err(reused);
        }
        // Only the creation's fingerprint covers the terms. A denied payment has no creation.
        if self.is_sent(make.as_ref(), deadline).await?
            && let Some(make) = make
        {
            self.send(make, deadline.into()).await?;
        }
        self.send(pay, deadline.into()).await
    }

    async fn is_sent(&self, intent: Option<&Intent>, deadline: Instant) -> Result<bool, Status> {
        let Some(intent) = intent else { return Ok(false) };
        self.reads.is_known(&intent.request.scoped_key(), deadline).await
    }
}

fn has_code(status: &Status, code: &str) -> bool {
    matches!(Said::read(status), Said::Coded { entry, .. } if entry.code == code)
}
