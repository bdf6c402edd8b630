//! Messages about overdraft caps and distributed income.

use bincode::{Decode, Encode};

use crate::cross_shard::channels::Message;
use crate::history::audit_log::Attribution;
use crate::ledger::Ledger;
use crate::model::amount::Currency;
use crate::model::id::{AccountId, TenantId, TransferId};
use crate::model::rejection::Rejection;

/// What [`Message::Treasury`] says. Encoded: variants are only ever added at the end (A10).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum TreasuryMessage {
    /// A shard asks the meta group for a part of a tenant's cap.
    Reserve(LimitRaise),
    /// The meta group has reserved it, or says why not.
    Reserved(LimitRaise, Result<(), Rejection>),
    /// A shard gives a part of a cap back.
    Release {
        /// Whose cap.
        tenant: TenantId,
        /// In which currency.
        currency: Currency,
        /// How much, in minor units.
        minor: u64,
    },
    /// The first shard has paid out income, of which the receiver had earned a part.
    Distribute {
        /// In which currency.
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
    /// The account.
    pub account: AccountId,
    /// Its tenant.
    pub tenant: TenantId,
    /// Its currency.
    pub currency: Currency,
    /// Its limit when the request was made, in minor units.
    pub from: u64,
    /// The limit that was asked for, in minor units.
    pub to: u64,
    /// Who asked, for the audit log.
    pub by: Attribution,
}

impl LimitRaise {
    /// What it takes of the cap.
    pub(super) const fn minor(&self) -> u64 {
        self.to.saturating_sub(self.from)
    }
}

impl Ledger {
    pub(super) fn send_treasury(&mut self, peer: u16, message: TreasuryMessage) {
        self.channels.send(peer, Message::Treasury(Box::new(message)));
    }

    /// Takes a message, which is then settled like a notice. One that is not meant for this kind of group changes nothing else.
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
