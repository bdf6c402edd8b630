//! Requests and messages that exceed their shard's allowance, and wait for the meta group.
//!
//! Nothing of a waiter has been executed. It runs at the position of the meta group's answer, where
//! every rule is checked again, and a second shortage is final.

use super::{Lending, Waiter};
use crate::history::cold::ColdName;
use crate::ledger::Ledger;
use crate::model::id::{OrderId, TransferId};
use crate::orders::product::Input;
use crate::protocol::batch::{Batch, Command};
use crate::protocol::message::Message;
use crate::protocol::rejection::Rejection;
use crate::protocol::treasury::{LendingMessage, LoanBook, TreasuryMessage};

/// The most waiters of a shard: one full batch of credit requests.
const WAITERS_MAX: usize = 8_192;

impl Waiter {
    pub(crate) fn line(&self) -> OrderId {
        match self {
            Self::Request(request) => OrderId::from_u128(request.command.subject()),
            Self::Message(message) => message.to,
        }
    }
}

impl Lending {
    #[inline]
    pub(crate) fn has_waiters(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// The waiters that a batch brings answers for.
    pub(crate) fn answered_in(&self, batch: &Batch) -> Vec<&Waiter> {
        if !self.has_waiters() {
            return Vec::new();
        }
        let answers = batch.requests().iter().filter_map(|request| answer_in(&request.command));
        answers.filter_map(|(_, waiter, _)| self.waiting.get(&waiter)).collect()
    }
}

fn answer_in(command: &Command) -> Option<(LoanBook, TransferId, u64)> {
    if let Command::Deliver { message: Some((_, Message::Treasury(message))), .. } = command
        && let TreasuryMessage::Lending(book, LendingMessage::Answer { waiter, granted }) =
            **message
    {
        return Some((book, waiter, granted));
    }
    None
}

impl Ledger {
    /// Asks the meta group for the amount that an input lacked, unless no answer could help.
    #[cold]
    pub(crate) fn wait_for_cap(
        &mut self,
        position: u16,
        input: Waiter,
        requested: u64,
    ) -> Result<LoanBook, Rejection> {
        let exceeded = Rejection::LendingCapExceeded { requested };
        let book = self.orders.get(&input.line()).ok_or(exceeded)?.loan_book();
        if self.cap_of(book) < Some(requested) {
            return Err(exceeded);
        }
        if self.lending.waiting.len() >= WAITERS_MAX {
            return Err(Rejection::LendingCapBusy);
        }

        let waiter = self.transfer_at(position);
        self.lending.waiting.insert(waiter, input);
        self.report_lending();
        let ask = LendingMessage::Ask { waiter, minor: requested };
        self.send_lending(self.books.shards.meta(), book, ask);
        Ok(book)
    }

    pub(crate) fn missing_for_waiters(&self, batch: &Batch, ask: &mut impl FnMut(ColdName)) {
        for waiter in self.lending.answered_in(batch) {
            if let Waiter::Request(request) = waiter
                && let Command::Act { order, action } = request.command.bare()
            {
                self.missing_annotation(&request.command, ask);
                self.missing_order(*order, Input::Action(action), ask);
            }
        }
    }

    /// Runs the waiter that a delivery answers, if any, and gives back the part of the grant that
    /// it does not use.
    pub(crate) fn run_waiter(
        &mut self,
        delivery: &Command,
        run: impl FnOnce(&mut Self, TransferId, Waiter),
    ) {
        let Some((book, id, granted)) = answer_in(delivery) else { return };
        let Some(waiter) = self.lending.waiting.remove(&id) else { return };
        let before = self.lending.allowance(book);
        self.lending.allot(book, granted);
        run(self, id, waiter);
        self.lending.release(book, before, self.now);
    }
}
