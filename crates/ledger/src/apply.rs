//! Applying a log entry. Money moves in [`Ledger::apply`] and nowhere else (A2).
//!
//! Each request takes three steps:
//!
//! 1. If its idempotency key already has an outcome, that outcome is replayed (A4).
//! 2. Whatever the command names is brought up to log time, so that overdue holds expire first.
//! 3. The command checks everything, then changes everything.
//!
//! A rejection is stored under the key like a success. It changes nothing else, except counters of
//! failed attempts such as wrong passwords.

pub(crate) mod joint_step;
mod lookahead;
mod resume;

use std::collections::BTreeSet;

use crate::accounts::account::Account;
use crate::accounts::funding::Funding;
use crate::accounts::hold::{Hold, HoldState};
use crate::accounts::protection::Approval;
use crate::apply::lookahead::Lookahead;
use crate::cross_shard::dispatch::Dispatch;
use crate::directory::LevelUnknown;
use crate::feature::Feature;
use crate::history::cold::{ColdName, KeptOutcome};
use crate::history::fetched::Fetched;
use crate::ledger::{Ledger, TIMERS_PER_BATCH_MAX};
use crate::model::account_kind::AccountKind;
use crate::model::amount::Currency;
use crate::model::credential::CredentialKind;
use crate::model::id::{AccountId, HoldId, OrderId, Time};
use crate::model::key::{KEY_SKEW_MS, Key, Operation, ScopedKey};
use crate::orders::execution::NewOrder;
use crate::orders::mailbox::Round;
use crate::orders::product::Input;
use crate::plant::Plant;
use crate::protocol::batch::{Batch, Command, Leg, Request};
use crate::protocol::outcome::{Answer, Decided, Posted, Said};
use crate::protocol::rejection::Rejection;
use crate::snapshot::cuts::Extent;

/// The state that `begin_step` passes to `end_step`.
pub(crate) struct OpenStep {
    requests: usize,
    funding: Vec<(Currency, Funding)>,
    filed: BTreeSet<(Time, OrderId)>,
    round: Round,
    orders_digest: u128,
}

impl Ledger {
    /// [`Self::try_apply`] for a log that this build wrote itself, as in tests and benchmarks.
    ///
    /// # Panics
    /// Whenever [`Self::try_apply`] panics or returns an error.
    pub fn apply(&mut self, index: u64, batch: &Batch, fetched: &Fetched) -> Decided {
        self.try_apply(index, batch, fetched)
            .expect("the log has only levels that this build knows")
    }

    /// Applies one committed batch. Returns one answer per request, in order, and the final
    /// outcomes of earlier pending requests.
    ///
    /// # Errors
    /// If a request raises the feature level above what this release knows. Nothing after that
    /// request is applied, now or later, and the replica must stop.
    ///
    /// # Panics
    /// If the index does not increase, if `fetched` was read for another state, or if a control
    /// account differs from the sum of its open orders (I5). The replica must stop instead of
    /// answering.
    pub fn try_apply(
        &mut self,
        index: u64,
        batch: &Batch,
        fetched: &Fetched,
    ) -> Result<Decided, LevelUnknown> {
        let step = self.begin_step(index, batch, fetched)?;
        let mut answers = Vec::with_capacity(step.requests);
        let lookahead = Lookahead::of(batch.requests(), self);
        for ((request, fingerprint), position) in batch.items().zip(0_u16..) {
            lookahead.prefetch(position, |_| Some(self));
            answers.push(self.apply_once(position, request, fingerprint, fetched, None));
            self.unknown_level.map_or(Ok(()), Err)?;
        }
        let decided = self.end_step(step, answers.len(), fetched);
        Ok(Decided { answers, ..decided })
    }

    /// Advances log time, and does the work that precedes the requests.
    pub(crate) fn begin_step(
        &mut self,
        index: u64,
        batch: &Batch,
        fetched: &Fetched,
    ) -> Result<OpenStep, LevelUnknown> {
        self.unknown_level.map_or(Ok(()), Err)?;
        assert!(index > self.index, "entry {index} after entry {}", self.index);
        assert_eq!(
            fetched.evictions, self.evictions,
            "records left memory between fetch and apply"
        );
        self.index = index;
        let orders_digest = self.orders.digest();
        let wake_budget = self.wake_budget(batch);
        let last_step_at = self.now;
        // A new leader may stamp a time before that of an entry it has not applied yet (A7).
        self.now = self.now.max(batch.at());
        #[cfg(feature = "planted")]
        if Plant::WallClock.is_on() {
            self.now = self.now.plus_ms(crate::plant::wall_clock_ms());
        }
        self.retention.passes(self.now, index);
        let funding = self.funding_due();
        self.roll_day();
        self.cuts.pass(self.now);
        self.expire_cut_image();
        self.begin_blocks();
        if !self.unindexed.is_empty() {
            self.index_dated_postings(last_step_at, fetched);
        }
        let filed = self.wake_orders(batch, wake_budget, fetched);
        Ok(OpenStep {
            requests: batch.requests().len(),
            funding,
            filed,
            round: self.mailbox.begin_round(),
            orders_digest,
        })
    }

    /// Does the work that follows the requests, which have used `positions` positions. The caller
    /// fills in the answers.
    pub(crate) fn end_step(
        &mut self,
        step: OpenStep,
        positions: usize,
        fetched: &Fetched,
    ) -> Decided {
        let OpenStep { requests, funding, filed, round, orders_digest } = step;
        self.migrate(requests);
        self.expire_due();
        self.time_out_transactions();
        let settled = self.settle_due(requests, positions, round, fetched);
        let steps = requests.saturating_add(settled.into());
        let settled = settled.saturating_add(self.sleep_orders(steps, &filed));
        self.send_due_heartbeat();
        self.report_due_lending();
        self.answer_peers();
        self.answer_meta();
        self.post_funding(&funding);
        self.flush_blocks();
        self.total_changes.flush(&mut self.totals);
        // Most steps change neither side of this comparison.
        if (self.total_changes.take_has_others() || self.orders.digest() != orders_digest)
            && let Err(violation) = self.audit_controls()
        {
            panic!("entry {}: {violation}", self.index);
        }
        self.live_index.flush();
        let (sent_to, can_wait) = self.channels.take_sent_to();
        std::mem::take(&mut self.output).into_decided(sent_to, can_wait, settled)
    }

    /// Calls `ask` for every record that the batch needs and that is not in memory. The caller
    /// looks them up in the volumes and adds those it finds to the value from
    /// [`Self::begin_fetch`]. Any other record is treated as nonexistent.
    pub fn missing(&self, batch: &Batch, ask: impl FnMut(ColdName)) {
        self.missing_among(batch, |_| true, ask);
    }

    /// Like [`Self::missing`], but skips the keys for which `may_be_cold` is false. It must be true
    /// for every key that is in a volume, or that request is executed again.
    pub fn missing_among(
        &self,
        batch: &Batch,
        may_be_cold: impl Fn(&ScopedKey) -> bool,
        mut ask: impl FnMut(ColdName),
    ) {
        self.missing_dormant(batch, &mut ask);
        self.missing_for_messages(&mut ask);
        self.missing_for_waiters(batch, &mut ask);
        if !self.unindexed.is_empty() {
            self.missing_nodes(&mut ask);
        }
        for request in batch.requests() {
            self.missing_outcome(request.scoped_key(), &may_be_cold, &mut ask);
            if let Some(creation) = request.creation() {
                self.missing_for_creation(creation, request, &may_be_cold, &mut ask);
            }
            self.missing_annotation(&request.command, &mut ask);
            match request.command.bare() {
                Command::Hold { hold, .. }
                | Command::Post { hold, .. }
                | Command::Void { hold } => {
                    if self.hold(hold).is_none() {
                        ask(ColdName::Hold(*hold));
                    }
                }
                #[cfg(next_level)]
                Command::Extend { hold, .. } => {
                    if self.hold(hold).is_none() {
                        ask(ColdName::Hold(*hold));
                    }
                }
                Command::Make { order, terms, .. } => {
                    self.missing_order(*order, Input::Terms(terms), &mut ask);
                }
                Command::Act { order, action } => {
                    self.missing_order(*order, Input::Action(action), &mut ask);
                }
                Command::Direct { name, .. } => {
                    Self::missing_creation(name).into_iter().for_each(&mut ask);
                }
                Command::Reverse { credit, transfer } => {
                    self.missing_transfer(*credit, *transfer, &mut ask);
                    self.missing_value_date(*transfer, &mut ask);
                    self.missing_range(&mut ask);
                }
                Command::Audit { .. } => self.missing_range(&mut ask),
                Command::Transaction { action, .. } => {
                    self.missing_for_transaction(action, &mut ask);
                }
                Command::Open { .. }
                | Command::Freeze { .. }
                | Command::Unfreeze { .. }
                | Command::OperatorFreeze { .. }
                | Command::Close { .. }
                | Command::Transfer { .. }
                | Command::MultiTransfer { .. }
                | Command::ForgetKeys { .. }
                | Command::Deliver { .. }
                | Command::Cut { .. }
                | Command::Backfill { .. }
                | Command::Report { .. }
                | Command::WholeCut { .. }
                | Command::StateCut { .. }
                | Command::Deny { .. }
                | Command::Allow(_)
                | Command::Attached(_)
                | Command::SetMetadata { .. }
                | Command::SetLimit { .. }
                | Command::PayIncome { .. }
                | Command::Defer(_) => {}
            }
        }
    }

    #[inline]
    pub(crate) fn missing_outcome(
        &self,
        scoped: ScopedKey,
        may_be_cold: &impl Fn(&ScopedKey) -> bool,
        ask: &mut impl FnMut(ColdName),
    ) {
        let is_missing = !matches!(scoped.operation, Operation::Deliver | Operation::Report)
            && may_be_cold(&scoped)
            && self.recent.outcome(&scoped).is_none()
            && self.channels.by_key(&scoped).is_none();
        if is_missing {
            ask(ColdName::Outcome(scoped));
        }
    }

    /// Executes a request the first time its key is seen, and replays the outcome afterwards.
    /// `neighbour` is the payee's ledger, if it may be paid directly.
    pub(crate) fn apply_once(
        &mut self,
        position: u16,
        request: &Request,
        mut fingerprint: u128,
        fetched: &Fetched,
        mut neighbour: Option<&mut Self>,
    ) -> Said {
        if let Some(answer) = self.apply_keyless(position, request, fetched) {
            return Said::Now(answer);
        }
        if let Some(creation) = request.creation()
            && let Some(no) = self.create_first(position, creation, request, fingerprint, fetched)
        {
            return Said::Now(no);
        }
        let scoped = request.scoped_key();
        let now = |outcome| Said::Now(Answer { outcome, replayed: false });
        let is_retry = |stored| self.is_retry(stored, fingerprint, &request.command, fetched);
        if let Some((_, pending)) = self.channels.by_key(&scoped) {
            return if is_retry(pending.fingerprint) {
                Said::Later { replayed: true }
            } else {
                now(Err(Rejection::KeyReused))
            };
        }
        match self.kept(&scoped, fetched) {
            Some(kept) if is_retry(kept.fingerprint) => {
                if let (Command::Act { order, action }, Ok(_)) =
                    (request.command.bare(), &kept.outcome)
                {
                    self.replay_share(position, *order, action, fetched);
                }
                Said::Now(Answer { outcome: kept.outcome, replayed: true })
            }
            Some(_) => now(Err(Rejection::KeyReused)),
            None if self.needs_original(request, fetched) => Said::NeedsOriginal,
            None => {
                if let Err(too_old) = self.check_key(request.key) {
                    return now(Err(too_old));
                }
                let is_plain = is_plain(&request.command);
                if !is_plain {
                    self.mark_key(request);
                    fingerprint = self.begin_text(&request.command, fingerprint, fetched);
                }
                let executed =
                    match neighbour.take_if(|to| self.claim(position, request, fetched, to)) {
                        Some(_) => Ok(None),
                        None => self.execute_annotated(position, request, fetched),
                    };
                if !is_plain
                    && self.finish_request(
                        position,
                        request,
                        executed.is_ok(),
                        fingerprint,
                        fetched,
                    )
                {
                    return Said::Later { replayed: false };
                }
                let is_paid =
                    neighbour.is_some_and(|to| self.pay_directly(position, &executed, to));
                match executed {
                    Ok(Some(dispatch)) if !is_paid => {
                        self.dispatch(position, scoped, fingerprint, dispatch);
                        return Said::Later { replayed: false };
                    }
                    Ok(_) => {}
                    Err(why) => return self.reject(position, request, fingerprint, why, fetched),
                }
                let outcome = Ok(Posted { transfer: self.transfer_at(position), at: self.now });
                let kept = KeptOutcome { fingerprint, outcome, at: self.now };
                self.recent.keep_outcome(scoped, kept);
                now(outcome)
            }
        }
    }

    /// Audits and reports an executed request. Returns whether it must wait for a merchant's buckets.
    fn finish_request(
        &mut self,
        position: u16,
        request: &Request,
        is_done: bool,
        fingerprint: u128,
        fetched: &Fetched,
    ) -> bool {
        if is_done {
            self.audit_request(position, request, fetched);
        }
        self.end_text();
        if !(is_done && request.command.is_reported()) {
            return false;
        }
        self.report_done(position, request, fetched);
        let scoped = request.scoped_key();
        scoped.operation.changes_freeze() && self.await_buckets(position, scoped, fingerprint)
    }

    /// Stores a rejection, unless the request can wait for a part of its lending cap.
    fn reject(
        &mut self,
        position: u16,
        request: &Request,
        fingerprint: u128,
        mut why: Rejection,
        fetched: &Fetched,
    ) -> Said {
        if let Rejection::LendingCapExceeded { requested } = why {
            match self.suspend(position, request, fingerprint, requested) {
                Ok(()) => return Said::Later { replayed: false },
                Err(refusal) => why = refusal,
            }
        }
        self.audit_rejection(position, request, why, fetched);
        if !Plant::ForgetRejections.is_on() {
            let kept = KeptOutcome { fingerprint, outcome: Err(why), at: self.now };
            self.recent.keep_outcome(request.scoped_key(), kept);
        }
        Said::Now(Answer { outcome: Err(why), replayed: false })
    }

    /// Applies a request that has no idempotency key. `None` for any other.
    #[inline]
    fn apply_keyless(
        &mut self,
        position: u16,
        request: &Request,
        fetched: &Fetched,
    ) -> Option<Answer> {
        if let Command::Deliver { from, acked, message, .. } = &request.command {
            let answer = self.deliver(position, request.tenant, *from, *acked, message.as_ref());
            if answer.outcome.is_ok() && !answer.replayed {
                self.annotate_payer(*from, &request.command, fetched);
                if self.lending.has_waiters() {
                    self.resume(position, &request.command, fetched);
                }
            }
            return Some(answer);
        }
        if let Command::Backfill { step, .. } = &request.command {
            return Some(self.apply_backfill(position, step));
        }
        if let Command::Report { name, record, .. } = &request.command {
            return Some(self.report(position, request.tenant, name, record));
        }
        None
    }

    /// The restricted credential that sent a command, if one did.
    #[inline]
    pub(crate) fn credential_of(&self, command: &Command) -> Option<CredentialKind> {
        command.attachments()?.credential.filter(|_| self.has(Feature::RestrictedCredentials))
    }

    /// Leaves a [mark](ScopedKey::mark) if a restricted credential sent the request.
    #[inline]
    fn mark_key(&mut self, request: &Request) {
        if let Some(kind) = self.credential_of(&request.command) {
            let outcome = Err(Rejection::KeyReused);
            let mark = KeptOutcome { fingerprint: 0, outcome, at: self.now };
            self.recent.keep_outcome(request.scoped_key().mark(kind), mark);
        }
    }

    /// Rejects a key whose timestamp is before the retention cut-off, because its outcome may have
    /// been deleted.
    fn check_key(&self, key: Key) -> Result<(), Rejection> {
        let cut_off = self.retention.cut_off();
        let too_old = |made| cut_off > Time(0) && made < cut_off.plus_ms(KEY_SKEW_MS);
        if key.time().is_some_and(too_old) { Err(Rejection::KeyTooOld { cut_off }) } else { Ok(()) }
    }

    #[allow(
        clippy::inline_always,
        reason = "its cold second caller must not cost transfers a call"
    )]
    #[inline(always)]
    fn execute_annotated(
        &mut self,
        position: u16,
        request: &Request,
        fetched: &Fetched,
    ) -> Result<Option<Dispatch>, Rejection> {
        let annotating = self.begin_annotation(position, request, fetched);
        let executed = match request.command.value_date() {
            None => self.execute(position, request, fetched),
            Some(date) => {
                self.execute_dated(request, date, |it| it.execute(position, request, fetched))
            }
        };
        if let Some(annotating) = annotating {
            self.end_annotation(&annotating, request, &executed);
        }
        executed
    }

    /// Runs a command. Returns its payments to other shards, if any, for the caller to dispatch.
    fn execute(
        &mut self,
        position: u16,
        request: &Request,
        fetched: &Fetched,
    ) -> Result<Option<Dispatch>, Rejection> {
        let (tenant, command) = (&request.tenant, request.command.bare());
        self.touch(command);
        match command {
            Command::Open { account, currency, kind, opening } => {
                let protected = request.command.attachments().and_then(|it| it.protected);
                let new = Account::new(*account, *tenant, *currency, *kind, self.now);
                self.open(position, new, *opening, protected)?;
                self.record_owner(request, *account, *currency);
            }
            Command::Freeze { account, scope, authority } => {
                self.freeze_account(request, *account, *authority, *scope)?;
            }
            Command::Unfreeze { account, authority } => {
                self.unfreeze_account(*tenant, *account, *authority)?;
            }
            Command::OperatorFreeze { account, scope } => {
                self.operator_freeze(*tenant, *account, *scope)?;
            }
            Command::Close { account } => self.close(*tenant, *account)?,
            Command::SetLimit { account, limit } => {
                return self.set_limit(position, request, *account, *limit);
            }
            Command::PayIncome { payout, .. } => return self.pay_income(position, *tenant, payout),
            Command::SetMetadata { .. } => self.set_metadata(position, request, fetched)?,
            Command::Transfer { debit, credit, amount, currency } => {
                let leg = Leg { debit: *debit, credit: *credit, amount: *amount };
                return self.transfer(position, *tenant, None, Approval::Needed, *currency, leg);
            }
            Command::MultiTransfer { initiator, currency, legs } => {
                return self.multi_transfer(position, *tenant, *initiator, *currency, legs);
            }
            Command::Hold { .. } => self.place_hold(*tenant, command, fetched)?,
            Command::Post { .. } => return self.post_hold(position, *tenant, command, fetched),
            Command::Void { hold } => self.void_hold(*tenant, *hold, fetched)?,
            Command::Reverse { credit, transfer } => {
                return self.reverse(position, request, *credit, *transfer, fetched);
            }
            Command::Transaction { subject, action } => {
                return self.transact(position, request, *subject, action, fetched);
            }
            Command::ForgetKeys { books, before } => self.forget_keys(*tenant, *books, *before)?,
            Command::Cut { cut, .. } => self.cut(position, request, *cut, Extent::Sums)?,
            Command::WholeCut { cut, .. } => self.cut(position, request, *cut, Extent::Whole)?,
            Command::StateCut { cut, .. } => self.cut(position, request, *cut, Extent::State)?,
            Command::Direct { name, record, .. } => self.direct(*tenant, name, record, fetched)?,
            Command::Make { order, currency, terms, seed } => {
                let order = NewOrder { id: *order, currency: *currency, terms, seed };
                return self.make_order(position, request, order, fetched);
            }
            Command::Act { order, action } => {
                return self.run_action(position, request, *order, action, fetched);
            }
            Command::Backfill { .. } => return Err(Rejection::InvalidCommand),
            Command::Audit { entry, .. } => self.write_audit_entry(*tenant, entry, fetched)?,
            Command::Deny { subject, .. } => {
                self.index_denial(*tenant, *subject, request.key);
                return Err(Rejection::RiskDenied);
            }
            Command::Defer(deferred) => self.check_payer(*tenant, deferred.payer)?,
            Command::Allow(_) | Command::Attached(_) => unreachable!("wrappers do not nest"),
            #[cfg(next_level)]
            Command::Extend { hold, timeout_ms } => {
                self.extend_hold(*tenant, *hold, *timeout_ms, fetched)?;
            }
            Command::Deliver { .. } | Command::Report { .. } => {
                unreachable!("handled before the key lookup")
            }
        }
        Ok(None)
    }

    /// Brings the records that a command names up to log time.
    fn touch(&mut self, command: &Command) {
        match command.operation() {
            Operation::Open
            | Operation::ForgetKeys
            | Operation::Deliver
            | Operation::Cut
            | Operation::Direct
            | Operation::Report
            | Operation::Make
            | Operation::Challenge
            | Operation::Review => {}
            Operation::Act => self.touch_record(OrderId::from_u128(command.subject())),
            Operation::Post | Operation::Void => {
                self.touch_hold(HoldId::from_u128(command.subject()));
            }
            #[cfg(next_level)]
            Operation::Extend => self.touch_hold(HoldId::from_u128(command.subject())),
            Operation::Freeze
            | Operation::Unfreeze
            | Operation::Close
            | Operation::Transfer
            | Operation::Hold
            | Operation::Reverse => self.touch_account(AccountId::from_u128(command.subject())),
        }
        if let Command::MultiTransfer { legs, .. } = command {
            for leg in legs {
                self.touch_account(leg.debit);
            }
        }
    }

    pub(crate) fn touch_account(&mut self, id: AccountId) {
        // Usually no hold is overdue, which saves the lookup by account.
        if self.holds.first_due(self.now).is_none() || Plant::DeadlineByTimer.is_on() {
            return;
        }
        loop {
            let first = self.holds.due_of(id, self.now).next().map(|hold| hold.id);
            let Some(due) = first else { return };
            self.expire(due);
        }
    }

    fn touch_hold(&mut self, id: HoldId) {
        let is_due = |hold: &Hold| hold.is_reserving() && hold.expires_at <= self.now;
        if self.holds.get(&id).is_some_and(is_due) && !Plant::DeadlineByTimer.is_on() {
            self.expire(id);
        }
    }

    /// Expires a bounded number of overdue holds that no request named. A late timer delays an
    /// event but never changes a decision.
    fn expire_due(&mut self) {
        for _ in 0..TIMERS_PER_BATCH_MAX {
            let first = self.holds.first_due(self.now).map(|hold| hold.id);
            let Some(due) = first else { return };
            self.expire(due);
        }
    }

    fn expire(&mut self, id: HoldId) {
        let hold = *self.holds.get(&id).expect("only active holds fall due");
        let account = self.accounts.get(&hold.debit).expect("a hold's account exists").account;

        self.write_account(account.after_release(hold.remaining, true), None);
        self.release_hold(&hold, &hold, HoldState::Expired);
    }
}

/// Without attachments, transfers, envelopes and claims have no text, and are neither audited nor reported.
#[inline]
fn is_plain(command: &Command) -> bool {
    matches!(command, Command::Transfer { .. })
        || matches!(command, Command::Make { order, .. } | Command::Act { order, .. }
            if order.kind() == Some(AccountKind::Envelope))
}
