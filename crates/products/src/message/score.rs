//! What a score record and other orders send each other. None of it contains the score.

use bincode::{Decode, Encode};
use ledger::{AccountId, OrderId, SubKind, TenantId, Time};

use crate::model::ids;
use crate::stored::encoded;

/// The id of an account's score record, which is on the account's shard.
#[must_use]
pub fn record_id(tenant: TenantId, account: AccountId) -> OrderId {
    let bits = ids::record_id(tenant, account).to_u128();
    OrderId::of_kind(SubKind::Score.into(), bits, account.slot())
}

/// A message to a score record, from a service order or a credit line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Message {
    /// Requests a [`Decision`], which is sent back.
    Gate(Gate),
    /// An order or a bill was paid on time.
    OnTime { at: Time },
    /// An order or a bill is in default. The sender reports each default once.
    Defaulted {
        at: Time,
        /// The unpaid amount, in minor units.
        amount: u64,
    },
    /// The sender's defaults from `from` up to and including `until` no longer stand.
    Withdrawn { from: Time, until: Time },
    /// A credit purchase was refunded, so it is no payment. Sent only with safeguards.
    Refunded,
    /// The sender's default was for no more than this, in minor units.
    Lowered { amount: u64 },
}

/// A request for a benefit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Gate {
    pub benefit: Benefit,
    /// The minimum score that the service accepts.
    pub threshold: u16,
    /// The order's risk fund, in minor units.
    pub amount: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Benefit {
    /// A service without its deposit.
    DepositWaiver,
    /// Use first and pay later. The red zone suspends it.
    PayLater,
}

/// The answer to a [`Gate`]. A merchant may see all of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Decision {
    /// Names the decision in the customer's history. Zero if there is no score.
    pub id: u64,
    /// Why the benefit is refused. `None` if it is granted.
    pub refused: Option<ReasonClass>,
    /// The next daily update.
    pub valid_until: Time,
}

/// Why a benefit is refused, as far as a merchant may know.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ReasonClass {
    /// The customer has no score.
    NotOpened,
    /// The score is below the service's threshold.
    BelowThreshold,
    /// The customer may only place smaller orders.
    AmountRestricted,
    /// The red zone, a freeze, the blacklist, or overdue debt.
    Suspended,
}

/// A message from a score record to the customer's credit line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum CreditMessage {
    /// The score was opened. The line reports its bills that were paid on time or defaulted.
    Opened {
        /// The start of the six months that count.
        since: Time,
    },
    /// The score has risen. The same uplift can come again, and applies once.
    Uplift {
        /// How far the limit may exceed the approved one, in parts per million.
        ppm: u32,
    },
    /// An appeal against one of the line's defaults was upheld, so its marks are withdrawn. From feature level 3.
    /// From level 4, a service order gets it too.
    Upheld {
        incident: u32,
        /// When the bill defaulted.
        at: Time,
    },
}

impl Decision {
    /// Its public id: `dec_` and 16 hex digits.
    #[must_use]
    pub fn name(&self) -> String {
        format!("dec_{:016x}", self.id)
    }

    /// The decision to assume when a [`Gate`] cannot be delivered.
    #[must_use]
    pub const fn not_opened(now: Time) -> Self {
        Self { id: 0, refused: Some(ReasonClass::NotOpened), valid_until: now }
    }
}

impl ReasonClass {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::NotOpened => "not_opened",
            Self::BelowThreshold => "below_threshold",
            Self::AmountRestricted => "amount_restricted",
            Self::Suspended => "suspended",
        }
    }
}

encoded!(Message, Decision, CreditMessage);
