//! Runs the rule of a command. Each rule checks everything, and then changes everything.

use crate::accounts::account::Account;
use crate::cross_shard::dispatch::Dispatch;
use crate::feature::Feature;
use crate::history::fetched::Fetched;
use crate::ledger::Ledger;
use crate::model::id::{AccountId, HoldId, OrderId};
use crate::model::key::Operation;
use crate::orders::execution::NewOrder;
use crate::protocol::batch::{Command, Leg, Request};
use crate::protocol::outcome::Answer;
use crate::protocol::rejection::Rejection;
use crate::snapshot::cuts::Extent;

impl Ledger {
    /// Applies a request that has no idempotency key. `None` for any other.
    #[inline]
    pub(super) fn apply_keyless(
        &mut self,
        position: u16,
        request: &Request,
        fetched: &Fetched,
    ) -> Option<Answer> {
        if let Command::Deliver { from, acked, message, .. } = &request.command {
            let answer =
                self.deliver(position, request.tenant, *from, *acked, message.as_ref(), fetched);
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

    /// Runs a command with its annotation and its value date. Returns its payments to other shards, if any.
    #[allow(
        clippy::inline_always,
        reason = "its cold second caller must not cost transfers a call"
    )]
    #[inline(always)]
    pub(super) fn run_annotated(
        &mut self,
        position: u16,
        request: &Request,
        fetched: &Fetched,
    ) -> Result<Option<Dispatch>, Rejection> {
        let annotating = self.begin_annotation(position, request, fetched);
        self.output.key = Some(request.key);
        let executed = match request.command.value_date() {
            None => self.run_command(position, request, fetched),
            Some(date) => {
                self.execute_dated(request, date, |it| it.run_command(position, request, fetched))
            }
        };
        self.output.key = None;
        if let Some(annotating) = annotating {
            self.end_annotation(&annotating, request, &executed);
        }
        executed
    }

    fn run_command(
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
                self.freeze_account(request, *account, *authority, *scope, fetched)?;
            }
            Command::Unfreeze { account, authority } => {
                self.unfreeze_account(request, *account, *authority, fetched)?;
            }
            Command::OperatorFreeze { account, scope } => {
                self.operator_freeze(request, *account, *scope, fetched)?;
            }
            Command::Close { account } => self.close(*tenant, *account)?,
            Command::SetLimit { account, limit } => {
                return self.set_limit(position, request, *account, *limit);
            }
            Command::PayIncome { payout, .. } => return self.pay_income(position, *tenant, payout),
            Command::SetMetadata { .. } => self.set_metadata(position, request, fetched)?,
            Command::Transfer { debit, credit, amount, currency } => {
                let leg = Leg { debit: *debit, credit: *credit, amount: *amount };
                let approval = self.approval_of_transfer(*tenant, &leg);
                return self.transfer(position, *tenant, None, approval, *currency, leg);
            }
            &Command::MultiTransfer { initiator, currency, ref legs } => {
                return self.multi_transfer(position, request, initiator, currency, legs, fetched);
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
            Command::Direct { name, record, .. } => self.direct(request, name, record, fetched)?,
            Command::Make { order, currency, terms, seed } => {
                let order = NewOrder { id: *order, currency: *currency, terms, seed };
                return self.make_order(position, request, order, fetched);
            }
            Command::Act { order, action } => {
                return self.run_action(position, request, *order, action, fetched);
            }
            Command::Remember { .. } if self.has(Feature::CardRecovery) => {}
            Command::Backfill { .. } | Command::Remember { .. } => Err(Rejection::InvalidCommand)?,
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
            Command::Deliver { .. } | Command::Report { .. } => unreachable!("these have no key"),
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
}
