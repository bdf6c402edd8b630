//! Sends and handles the messages about overdraft caps and distributed income.

use crate::ledger::Ledger;
use crate::protocol::message::Message;
use crate::protocol::treasury::TreasuryMessage;

impl Ledger {
    pub(super) fn send_treasury(&mut self, peer: u16, message: TreasuryMessage) {
        self.channels.send(peer, Message::Treasury(Box::new(message)));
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
            (TreasuryMessage::Reserve(_) | TreasuryMessage::Release { .. }, false)
            | (TreasuryMessage::Reserved(..) | TreasuryMessage::Distribute { .. }, true) => {}
        }
    }
}
