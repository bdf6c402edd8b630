//! Names the records that a batch needs from the volumes, because apply itself does no IO (A1).

use crate::accounts::freeze_orders::FreezeOrder;
use crate::history::cold::ColdName;
use crate::ledger::Ledger;
use crate::model::key::{Operation, ScopedKey};
use crate::orders::product::Input;
use crate::protocol::batch::{Batch, Command, Request};
use crate::protocol::message::Message;
use crate::protocol::message::two_phase::Kind;

impl Ledger {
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
            self.missing_for_request(request, &may_be_cold, &mut ask);
        }
        self.missing_for_fences(batch.fenced.iter().copied(), &may_be_cold, &mut ask);
    }

    #[inline(never)]
    fn missing_for_payers(
        &self,
        request: &Request,
        may_be_cold: &impl Fn(&ScopedKey) -> bool,
        ask: &mut impl FnMut(ColdName),
    ) {
        if let Command::Deliver { message: Some((_, Message::Transaction(message))), .. } =
            &request.command
            && let Kind::Fence(first, payers) = &message.kind
        {
            self.missing_for_fences(payers.iter().map(|it| first.of_payer(*it)), may_be_cold, ask);
        }
        let payers = request.other_payers().filter(|it| self.is_here(it));
        let keys = payers.map(|it| request.scoped_key().of_payer(it));
        self.missing_for_fences(keys, may_be_cold, ask);
    }

    fn missing_for_fences(
        &self,
        keys: impl Iterator<Item = ScopedKey>,
        may_be_cold: &impl Fn(&ScopedKey) -> bool,
        ask: &mut impl FnMut(ColdName),
    ) {
        for key in keys.flat_map(ScopedKey::read_by_fence) {
            self.missing_outcome(key, may_be_cold, ask);
        }
    }

    #[inline]
    fn missing_for_request(
        &self,
        request: &Request,
        may_be_cold: impl Fn(&ScopedKey) -> bool,
        mut ask: impl FnMut(ColdName),
    ) {
        self.missing_outcome(request.scoped_key(), &may_be_cold, &mut ask);
        if let Some(other) = self.other_key(request) {
            self.missing_outcome(other, &may_be_cold, &mut ask);
        }
        if let Some(creation) = request.creation() {
            self.missing_for_creation(creation, request, &may_be_cold, &mut ask);
        }
        self.missing_annotation(&request.command, &mut ask);
        match request.command.bare() {
            Command::Hold { hold, .. } | Command::Post { hold, .. } | Command::Void { hold } => {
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
                self.missing_for_payers(request, &may_be_cold, &mut ask);
            }
            Command::Freeze { account, .. }
            | Command::Unfreeze { account, .. }
            | Command::OperatorFreeze { account, .. } => {
                self.missing_newest(FreezeOrder::parent(request.tenant, *account), &mut ask);
            }
            Command::MultiTransfer { .. }
            | Command::Deliver { message: Some((_, Message::Transaction(_))), .. } => {
                self.missing_for_payers(request, &may_be_cold, &mut ask);
            }
            Command::Open { .. }
            | Command::Close { .. }
            | Command::Transfer { .. }
            | Command::ForgetKeys { .. }
            | Command::Deliver { .. }
            | Command::Cut { .. }
            | Command::Backfill { .. }
            | Command::Report { .. }
            | Command::WholeCut { .. }
            | Command::StateCut { .. }
            | Command::Deny { .. }
            | Command::Remember { .. }
            | Command::Allow(_)
            | Command::Attached(_)
            | Command::SetMetadata { .. }
            | Command::SetLimit { .. }
            | Command::PayIncome { .. }
            | Command::Defer(_) => {}
        }
    }

    #[allow(clippy::inline_always, reason = "its rare callers must not cost every request a call")]
    #[inline(always)]
    pub(super) fn missing_outcome(
        &self,
        scoped: ScopedKey,
        may_be_cold: &impl Fn(&ScopedKey) -> bool,
        ask: &mut impl FnMut(ColdName),
    ) {
        if matches!(scoped.operation, Operation::Deliver | Operation::Report) {
            return;
        }
        let is_missing = |key: &ScopedKey| {
            may_be_cold(key)
                && self.recent.outcome(key).is_none()
                && self.channels.by_key(&scoped).is_none()
        };
        if is_missing(&scoped) {
            ask(ColdName::Outcome(scoped));
        }
        if let Some(alias) = self.key_alias(&scoped).filter(is_missing) {
            ask(ColdName::Outcome(alias));
        }
    }
}
