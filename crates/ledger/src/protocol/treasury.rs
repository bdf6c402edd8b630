//! Payouts of income, and the messages about them and about caps.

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

/// The content of `Message::Treasury`. The enum is encoded, so new variants go at the end (A10).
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
    /// Never sent below level 4.
    Lending(LoanBook, LendingMessage),
}

/// The credit lines that share a lending cap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct LoanBook {
    pub tenant: TenantId,
    pub currency: Currency,
}

/// A message about a lending cap, in minor units. New variants go at the end (A10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum LendingMessage {
    /// A shard reports its lending, and what is left of its allowance.
    Used { usage: CapUsage, left: u64 },
    /// A shard asks for an amount that exceeds its allowance.
    Ask { waiter: TransferId, minor: u64 },
    /// The meta group grants all of that amount, or zero.
    Answer { waiter: TransferId, granted: u64 },
    /// The meta group adds to a shard's allowance.
    Allot(u64),
    /// The meta group takes a shard's allowance back.
    Recall,
}

/// A shard's use of a lending cap since its last report, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Encode, Decode)]
pub struct CapUsage {
    /// What was lent, less what was repaid.
    pub change: i64,
    /// The allowance that was used or given back.
    pub released: u64,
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
