//! Payouts of income, and the messages about them and about overdraft caps.

use bincode::{Decode, Encode};

use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, TenantId, TransferId};
use crate::protocol::audit::Attribution;
use crate::protocol::rejection::Rejection;

/// What [`crate::Command::PayIncome`] pays.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct IncomePayout {
    /// The account that is paid, of any tenant.
    pub payee: AccountId,
    pub amount: Amount,
    pub currency: Currency,
    /// Each shard's [`crate::collected_income`] in one cut. A retry may bring other figures.
    pub collected: Vec<i64>,
}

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
    pub(crate) const fn minor(&self) -> u64 {
        self.to.saturating_sub(self.from)
    }
}
