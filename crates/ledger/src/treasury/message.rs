//! Messages about overdraft caps and distributed income.

use bincode::{Decode, Encode};

use crate::cross_shard::channels::Message;
use crate::history::audit_log::Attribution;
use crate::ledger::Ledger;
use crate::model::amount::Currency;
use crate::model::id::{AccountId, TenantId, TransferId};
use crate::model::rejection::Rejection;

/// The content of [`Message::Treasury`]. The enum is encoded, so new variants go at the end (A10).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum TreasuryMessage {
    /// A shard asks the meta group for a part of a tenant's cap.
    Reserve(LimitRaise),
    /// The meta group's answer to `Reserve`.
    Reserved(LimitRaise, Result<(), Rejection>),
    /// A shard gives a part of a cap back.
    Release {
        tenant: TenantId,
        currency: Currency,
        /// In minor units.
        minor: u64,
    },
    /// The first shard has paid out income, of which the receiver had earned a part.
    Distribute {
        currency: Currency,
        /// The receiver's part of all payouts so far, in minor units.
        total: u64,
    },
}

/// A request for a higher overdraft limit, which waits for the meta group.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct LimitRaise {
    /// The pending request.
    pub request: TransferId,
    pub account: AccountId,
    pub tenant: TenantId,
    pub currency: Currency,
    /// Its limit when the request was made, in minor units.
    pub from: u64,
    /// The requested limit, in minor units.
    pub to: u64,
    /// The actor and reason, for the audit log.
    pub by: Attribution,
}

impl LimitRaise {
    /// The part of the cap that it needs.
    pub(super) const fn minor(&self) -> u64 {
        self.to.saturating_sub(self.from)
    }
}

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
