//! Sends and handles the messages about caps and distributed income.

use crate::ledger::Ledger;
use crate::protocol::message::Message;
use crate::protocol::treasury::{LendingMessage, LoanBook, TreasuryMessage};

impl Ledger {
    pub(super) fn send_treasury(&mut self, peer: u16, message: TreasuryMessage) {
        self.channels.send(peer, Message::Treasury(Box::new(message)));
    }

    pub(super) fn send_lending(&mut self, peer: u16, book: LoanBook, message: LendingMessage) {
        self.send_treasury(peer, TreasuryMessage::Lending(book, message));
    }

    fn take_lending(&mut self, from: u16, book: LoanBook, message: LendingMessage) {
        match (message, self.is_meta()) {
            (LendingMessage::Used { usage, left }, true) => {
                self.take_usage(book, from, usage, left);
            }
            (LendingMessage::Ask { waiter, minor }, true) if waiter.shard == from => {
                self.decide_waiter(book, waiter, minor);
            }
            (LendingMessage::Allot(minor), false) => self.lending.allot(book, minor),
            (LendingMessage::Recall, false) => self.lending.release(book, 0, self.now),
            // An answer needs the entry's fetched records, so apply hands it to `run_waiter`.
            _ => {}
        }
    }

    /// Applies a message, which is then settled like a notice. A message for the other kind of
    /// group has no further effect.
    #[cold]
    pub(crate) fn take_treasury(
        &mut self,
        position: u16,
        from: u16,
        number: u64,
        message: &TreasuryMessage,
    ) {
        self.output.unanswered.push((from, number, None));
        match (message, self.is_meta()) {
            (TreasuryMessage::Reserve(raise), true) => {
                let reserved = self.reserve_cap(raise);
                self.send_treasury(from, TreasuryMessage::Reserved(raise.clone(), reserved));
            }
            (&TreasuryMessage::Release { tenant, currency, minor }, true) => {
                self.release_cap(tenant, currency, minor);
            }
            (TreasuryMessage::Reserved(raise, reserved), false) => {
                self.finish_raise(raise, *reserved);
            }
            (&TreasuryMessage::Distribute { currency, total }, false) => {
                self.distribute(position, currency, total);
            }
            (&TreasuryMessage::Lending(book, message), _) => self.take_lending(from, book, message),
            (TreasuryMessage::Reserve(_) | TreasuryMessage::Release { .. }, false)
            | (TreasuryMessage::Reserved(..) | TreasuryMessage::Distribute { .. }, true) => {}
        }
    }
}
