//! The forms that writes have at older feature levels.
//!
//! Requests are built in their newest form. Just before it is sent, a request that also has an older form is given
//! that form if the cluster is at an older level. All its forms have one fingerprint, so a retry is recognised across a raise.
//!
//! An envelope is the exception. Below [`Feature::LocalEnvelopes`] its key selects its shard, which gives it another id, and it takes
//! two requests. A retry can cross the raise in either direction, and must find the first attempt's envelope. Both forms pay under
//! one key on the sender's shard, so the ledger lets only one of them move money, or else they take turns.

use ledger::{Command, Feature, Rejection, Request, ScopedKey, Slot};
use runtime::Instant;
use tonic::Status;
use wire::Failure;
use wire::convert::{self, EnvelopeShard, Intent, NewOrder, Refusal};

use super::call::{Caller, Sender};
use super::error::{Halt, WriteError, WriteResult, Written, unread};
use super::other_scope::{Sign, payer};
use super::pipeline::Writer;

impl Writer {
    /// Whether any request could need [`Self::fit_to_level`]. Owners are the newest thing that it removes.
    pub(super) fn may_need_fitting(&self) -> bool {
        !self.reads.is_proven(Feature::Owners)
    }

    /// Converts requests to the form that the cluster's level accepts. If no group answers, only
    /// the requests that depend on the level fail.
    pub(super) async fn fit_to_level(
        &self,
        intents: &mut [Result<Intent, Halt>],
        deadline: Instant,
    ) {
        if !self.may_need_fitting() {
            return;
        }
        self.lower(intents, Feature::Owners, has_owner, remove_owner, deadline).await;
        if !self.reads.is_proven(Feature::Attachments) {
            self.lower(
                intents,
                Feature::Attachments,
                has_optional_attachments,
                remove_optional_attachments,
                deadline,
            )
            .await;
        }
    }

    /// Lowers the requests that have an older form, unless a feature is in force.
    async fn lower(
        &self,
        intents: &mut [Result<Intent, Halt>],
        feature: Feature,
        has_older_form: fn(&Command) -> bool,
        lower: fn(&mut Request),
        deadline: Instant,
    ) {
        let slot_to_ask = |intent: &Result<Intent, Halt>| {
            let command = &intent.as_ref().ok()?.request.command;
            has_older_form(command).then(|| Slot::of(command.subject()))
        };
        let slots: Vec<Slot> = intents.iter().filter_map(slot_to_ask).collect();
        if slots.is_empty() {
            return;
        }
        let is_in_force = self.reads.has(feature, &slots, deadline).await;
        let is_in_force = is_in_force.map_err(|why| unread(&why));
        for intent in intents.iter_mut().filter(|intent| slot_to_ask(intent).is_some()) {
            match (is_in_force, intent) {
                (Ok(false), Ok(intent)) => lower(&mut intent.request),
                (Err(failure), intent) => *intent = Err(Halt::Failed(failure)),
                (Ok(_), _) => {}
            }
        }
    }

    /// Lets one of a call's keys be in flight at a time, where the ledger cannot be relied on to check the `other`. Returns the
    /// caller for the payment, or `KEY_REUSED` while an attempt with another source of funds has no outcome.
    ///
    /// Each [turn](convert::turn) goes to the key that asks first, and the next one begins when that key has its outcome.
    pub(super) async fn take_turn(
        &self,
        pay: &Intent,
        other: ScopedKey,
        caller: Caller,
    ) -> Result<Caller, WriteError> {
        let (reads, deadline, key) = (&self.reads, caller.deadline, pay.request.scoped_key());
        let own =
            reads.payment_key(key, caller.sender.unwrap_or(Sender::API_KEY), deadline).await?;
        // A turn is for one key, so a spare must not be chosen later.
        let caller = if own == key { caller.without_spare_key() } else { caller };
        if own == key && matches!(pay.request.command.detached(), Command::Defer(_)) {
            return Ok(caller);
        }
        let keys = [key, key.spare(None), other, other.spare(None)];
        let turn = |number, key| convert::turn(&pay.request, payer(pay), number, &key);
        for number in 0..keys.len() {
            if self.is_first(turn(number, own), deadline).await?
                || reads.is_known(&own, deadline).await?
            {
                return Ok(caller);
            }
            for rival in keys.into_iter().filter(|it| *it != own) {
                if self.is_first(turn(number, rival), deadline).await?
                    && !reads.is_known(&rival, deadline).await?
                {
                    return Err(Rejection::KeyReused.into());
                }
            }
        }
        Err(Rejection::KeyReused.into())
    }

    /// Whether no different request has used this one's key before.
    async fn is_first(&self, request: Intent, deadline: Instant) -> Result<bool, WriteError> {
        match self.send(request, deadline).await {
            Err(WriteError::Rejected { why, .. }) => Ok(why != Rejection::KeyReused),
            sent => sent.map(|_| true),
        }
    }

    /// Sends an envelope. `on` builds its requests for either shard.
    pub(crate) async fn send_envelope(
        &self,
        local: NewOrder,
        on: impl Fn(EnvelopeShard) -> Result<NewOrder, Refusal>,
        caller: Caller,
    ) -> Written {
        use EnvelopeShard::{OfKey, OfSender};
        let deadline = caller.deadline;
        let id = |shard| on(shard).ok()?.id();
        let made_on = |shards: &[_]| Sign::Created(shards.iter().copied().filter_map(id).collect());
        if self.reads.has_only_local_envelopes()
            || Box::pin(self.may_move(&on(OfKey)?, deadline)).await?
        {
            let mut pay = self.judge(local.pay, &caller).await?;
            // A denial takes no creation, so a blocked payment creates no envelope.
            if let Some(make) = &local.make {
                pay.request.create_first(&make.request.command);
            }
            match self.pay_once(pay, || made_on(&[OfSender, OfKey]), caller.clone()).await {
                // The sender's shard has not heard of the raise yet.
                Err(WriteError::Failed(Failure::LevelTooLow)) => {}
                sent if sent.is_rejected(Rejection::KeyReused) => {
                    return Box::pin(self.replay(on(OfKey)?, deadline)).await;
                }
                sent => return sent,
            }
        }
        let in_two_steps = async {
            let (pay, is_new) = self.make_for_payment(on(OfKey)?, &caller).await?;
            // An envelope that this very call has created is no sign of an earlier send.
            let shards: &[_] = if is_new { &[OfSender] } else { &[OfSender, OfKey] };
            self.pay_once(pay, || made_on(shards), caller).await
        };
        match Box::pin(in_two_steps).await {
            sent if sent.is_rejected(Rejection::KeyReused) => {
                Box::pin(self.replay(on(OfSender)?, deadline)).await
            }
            sent => sent,
        }
    }

    /// Whether the envelope may be on its sender's shard: the feature is in force, and no earlier
    /// attempt has created it on its key's shard.
    async fn may_move(&self, of_key: &NewOrder, deadline: Instant) -> Result<bool, Status> {
        let slots = [Slot::of(of_key.pay.request.command.subject())];
        Ok(self.reads.has(Feature::LocalEnvelopes, &slots, deadline).await?
            && !self.is_sent(of_key.make.as_ref(), deadline).await?)
    }

    /// Gets the outcome of a call that took the other form, or else `KEY_REUSED`. Only requests whose
    /// keys are already used are sent, so nothing changes.
    async fn replay(&self, NewOrder { make, pay }: NewOrder, deadline: Instant) -> Written {
        if !self.is_sent(Some(&pay), deadline).await? {
            return Err(Rejection::KeyReused.into());
        }
        // Only the creation's fingerprint covers the terms. A denied payment has no creation.
        if self.is_sent(make.as_ref(), deadline).await?
            && let Some(make) = make
        {
            self.send(make, deadline).await?;
        }
        self.send(pay, deadline).await
    }

    async fn is_sent(&self, intent: Option<&Intent>, deadline: Instant) -> Result<bool, Status> {
        let Some(intent) = intent else { return Ok(false) };
        self.reads.is_known(&intent.request.scoped_key(), deadline).await
    }
}

#[inline]
fn has_owner(command: &Command) -> bool {
    command.attachments().is_some_and(|it| it.owner.is_some())
}

fn remove_owner(request: &mut Request) {
    request.attach(|attachments| attachments.owner = None);
}

#[inline]
fn has_optional_attachments(command: &Command) -> bool {
    matches!(command, Command::OperatorFreeze { .. })
        || command.attachments().is_some_and(|it| it.attribution.is_some() || it.batch.is_some())
}

/// Removes what a node of the first release cannot decode.
fn remove_optional_attachments(request: &mut Request) {
    if let Some(plain) = request.command.bare().plain_freeze() {
        *request.command.bare_mut() = plain;
    }
    request.attach(|attachments| {
        attachments.attribution = None;
        attachments.batch = None;
    });
}
