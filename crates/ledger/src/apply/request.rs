//! The phases of one request. [`Ledger::apply_once`] lists them in order.
//!
//! | Phase | What it does | Ends the request if |
//! | --- | --- | --- |
//! | Replay | Looks the idempotency key up (A4) | the key is in use; or it is free, and stays so, because the signature does not hold |
//! | Admit | Checks that the request can be decided now | it cannot; the key stays free |
//! | Execute | Runs the command, audits it, and pays other shards | it waits for them; the key is pending |
//! | Record | Stores the outcome | |
//!
//! A rejection is stored under the key like a success. It changes nothing else, except counters of failed attempts such as wrong
//! passwords. Only a [deferral](Rejection::deferral), [`Rejection::MethodNotEnabled`] and [`Rejection::TableChanged`] are not stored, so
//! that the call can be sent again.

use crate::accounts::plain_transfer::Progress;
use crate::cross_shard::dispatch::Dispatch;
use crate::feature::Feature;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::id::Time;
use crate::model::key::{KEY_SKEW_MS, ScopedKey};
use crate::plant::Plant;
use crate::protocol::batch::{Command, Request};
use crate::protocol::outcome::{Answer, Outcome, Posted, RequestResult};
use crate::protocol::rejection::Rejection;

/// A request at its position in an entry.
pub(super) struct Attempt<'a> {
    pub(super) position: u16,
    pub(super) request: &'a Request,
    pub(super) key: ScopedKey,
    pub(super) fingerprint: u128,
    pub(super) fetched: &'a Fetched,
}

/// What earlier requests have done with an attempt's key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum KeyUse {
    Free,
    /// The same request waits for another shard.
    Pending,
    /// The same request has this outcome.
    Answered(Outcome),
    /// A different request has the key.
    Taken,
}

const PENDING: RequestResult = RequestResult::Later { replayed: false };

const fn answer(outcome: Outcome) -> RequestResult {
    RequestResult::Now(Answer { outcome, replayed: false })
}

impl Ledger {
    /// Executes a request the first time its key is seen, and replays the outcome afterwards.
    /// `neighbour` is the payee's ledger, if it may be paid directly.
    pub(super) fn apply_once(
        &mut self,
        position: u16,
        request: &Request,
        fingerprint: u128,
        fetched: &Fetched,
        neighbour: Option<&mut Self>,
    ) -> RequestResult {
        if let Some(answer) = self.apply_keyless(position, request, fetched) {
            return RequestResult::Now(answer);
        }
        let key = request.scoped_key();
        let mut attempt = Attempt { position, request, key, fingerprint, fetched };
        if let Some(said) = self.replay(&attempt) {
            if self.erased_at().is_some() {
                self.note_retry(&request.command, fetched);
            }
            return said;
        }
        if let Err(said) = self.admit(&attempt) {
            return said;
        }
        let Some(result) = self.execute(&mut attempt, neighbour) else { return PENDING };
        answer(self.record_outcome(&attempt, result))
    }

    /// Answers a request whose key is in use. A creation that travels with the request has a key of its own, and is decided first,
    /// unless the request is new and its signature does not hold.
    #[inline]
    fn replay(&mut self, attempt: &Attempt<'_>) -> Option<RequestResult> {
        let Attempt { position, request, fetched, .. } = *attempt;
        let key_use = self.key_use(attempt);
        if let Some(signature) = request.signature().filter(|_| key_use == KeyUse::Free)
            && let Err(why) = self.check_signature(request, signature)
        {
            return Some(answer(Err(why)));
        }
        if let Some(creation) = request.creation()
            && let Some(rejected) = self.create_first(attempt, creation, key_use)
        {
            return Some(RequestResult::Now(rejected));
        }
        match key_use {
            KeyUse::Free => None,
            KeyUse::Taken => Some(answer(Err(Rejection::KeyReused))),
            KeyUse::Pending => {
                self.replay_renumbering(request, self.pending(&attempt.key));
                Some(RequestResult::Later { replayed: true })
            }
            KeyUse::Answered(outcome) => {
                if let (Command::Act { order, action }, Ok(posted)) =
                    (request.command.bare(), outcome)
                {
                    self.replay_share(position, *order, action, fetched);
                    if self.directory.has_card_gates() {
                        self.wake_bank_payment(*order, posted);
                    }
                }
                self.replay_renumbering(request, outcome.ok().map(|posted| posted.transfer));
                Some(RequestResult::Now(Answer { outcome, replayed: true }))
            }
        }
    }

    #[inline]
    fn key_use(&self, attempt: &Attempt<'_>) -> KeyUse {
        let Attempt { request, ref key, fingerprint, fetched, .. } = *attempt;
        let (stored, if_same) = if let Some((_, pending)) = self.channels.by_key(key) {
            (pending.fingerprint, KeyUse::Pending)
        } else if let Some(kept) = self.kept(key, fetched) {
            (kept.fingerprint, KeyUse::Answered(kept.outcome))
        } else {
            let is_used =
                |other| self.pending(&other).is_some() || self.kept(&other, fetched).is_some();
            let is_taken = self.other_key(request).is_some_and(is_used);
            return if is_taken { KeyUse::Taken } else { KeyUse::Free };
        };
        let is_same = self.is_retry(stored, fingerprint, &request.command, fetched);
        if is_same { if_same } else { KeyUse::Taken }
    }

    /// The [other key](crate::Attachments::other_key) of the request's call, if it names one.
    #[inline]
    pub(super) fn other_key(&self, request: &Request) -> Option<ScopedKey> {
        request.command.attachments()?.other_key.filter(|_| self.has(Feature::OtherScopes))
    }

    /// Stops a new request that cannot be decided. Nothing is stored for it.
    #[inline]
    fn admit(&self, &Attempt { request, fetched, .. }: &Attempt<'_>) -> Result<(), RequestResult> {
        if self.needs_original(request, fetched) {
            return Err(RequestResult::NeedsOriginal);
        }
        if self.directory.has_card_gates() && self.waits_for_cards(request) {
            return Err(RequestResult::CardsWaiting);
        }
        // The outcome of a key from before the retention cut-off may have been deleted.
        let cut_off = self.retention.cut_off();
        let is_too_old = |made| made < cut_off.plus_ms(KEY_SKEW_MS);
        if cut_off > Time(0) && request.key.time().is_some_and(is_too_old) {
            return Err(answer(Err(Rejection::KeyTooOld { cut_off })));
        }
        Ok(())
    }

    /// Runs a new request. `None` if it is now pending: on its payees' shards, on a merchant's buckets or on a lending cap.
    #[inline]
    fn execute(
        &mut self,
        attempt: &mut Attempt<'_>,
        mut neighbour: Option<&mut Self>,
    ) -> Option<Result<(), Rejection>> {
        let Attempt { position, request, fetched, .. } = *attempt;
        if let Some(receiver) = neighbour.as_deref_mut()
            && self.pay_claim(position, request, fetched, receiver)
        {
            return Some(Ok(()));
        }

        let executed = match self.pay_transfer(position, request, neighbour.as_deref_mut()) {
            Some(Progress::Posted) => return Some(Ok(())),
            Some(Progress::Debited(away)) => Ok(Some(away)),
            None => self.run_generally(attempt)?,
        };
        let is_paid = neighbour.is_some_and(|to| self.pay_directly(position, &executed, to));
        match executed {
            Ok(Some(away)) if !is_paid => {
                self.dispatch(position, attempt.key, attempt.fingerprint, away);
                None
            }
            Ok(_) => Some(Ok(())),
            Err(why) => self.reject(attempt, why).map(Err),
        }
    }

    /// Runs a request that no short path has taken. `None` if it must wait for a merchant's buckets.
    #[inline(never)]
    fn run_generally(
        &mut self,
        attempt: &mut Attempt<'_>,
    ) -> Option<Result<Option<Dispatch>, Rejection>> {
        let Attempt { position, request, fetched, .. } = *attempt;
        let is_plain = is_plain(&request.command);
        if !is_plain {
            self.mark_key(request);
            self.begin_signed(request);
            self.note_reported_payees(request);
            self.output.owner = request.command.attachments().and_then(|it| it.owner);
            attempt.fingerprint = self.begin_text(&request.command, attempt.fingerprint, fetched);
        }
        let executed = self.run_annotated(position, request, fetched);
        (is_plain || !self.publish(attempt, executed.is_ok())).then_some(executed)
    }

    /// Audits and reports a request that has run. Returns whether it must wait for a merchant's buckets.
    pub(super) fn publish(&mut self, attempt: &Attempt<'_>, is_done: bool) -> bool {
        let Attempt { position, request, key, fingerprint, fetched } = *attempt;
        if is_done {
            self.audit_request(position, request, fetched);
        }
        self.end_text();
        self.end_signed();
        self.output.owner = None;
        self.output.reported_payees = None;
        self.output.receipt = None;
        if !(is_done && request.command.is_reported()) {
            return false;
        }
        self.report_done(position, request, fetched);
        key.operation.changes_freeze() && self.await_buckets(position, key, fingerprint)
    }

    /// Audits a rejection and returns it, unless the request can wait for a part of its lending cap.
    fn reject(&mut self, attempt: &Attempt<'_>, mut why: Rejection) -> Option<Rejection> {
        if let Rejection::LendingCapExceeded { requested } = why {
            why = self.suspend(attempt, requested).err()?;
        }
        self.audit_rejection(attempt.position, attempt.request, why, attempt.fetched);
        Some(why)
    }

    /// Stores the outcome under the key, and returns it.
    #[inline]
    pub(super) fn record_outcome(
        &mut self,
        attempt: &Attempt<'_>,
        result: Result<(), Rejection>,
    ) -> Outcome {
        let outcome = result.map(|()| {
            if let Command::Remember { posted, .. } = attempt.request.command {
                return posted;
            }
            Posted { transfer: self.transfer_at(attempt.position), at: self.now }
        });
        let is_forgotten = |why: Rejection| {
            matches!(why, Rejection::MethodNotEnabled | Rejection::TableChanged)
                || (why.deferral().is_some() && !Plant::FinalChallenge.is_on())
                || Plant::ForgetRejections.is_on()
        };
        if !result.is_err_and(is_forgotten) {
            self.keep_outcome(attempt.key, attempt.fingerprint, outcome);
        }
        outcome
    }
}

/// Without attachments, transfers, envelopes and claims have no text, and are neither audited nor reported.
#[inline]
fn is_plain(command: &Command) -> bool {
    matches!(command, Command::Transfer { .. })
        || matches!(command, Command::Make { order, .. } | Command::Act { order, .. }
            if order.kind() == Some(AccountKind::Envelope))
}
