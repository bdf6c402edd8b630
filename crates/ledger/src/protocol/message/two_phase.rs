//! The messages of two-phase commit, between a transaction's coordinator and its other shards.

use bincode::{Decode, Encode};

use crate::model::amount::{Amount, Currency};
use crate::model::id::{AccountId, TenantId, TransferId};
use crate::model::key::ScopedKey;
use crate::model::transaction_state::TransactionState;
use crate::model::value_date::ValueDate;
use crate::protocol::message::payment::Origin;
use crate::protocol::rejection::Rejection;
use crate::protocol::rejection::cause::LegCause;
use crate::protocol::transaction::{TransactionLeg, TransactionMode};

/// A transaction, or the legs of it that concern one shard.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Part {
    pub(crate) tenant: TenantId,
    /// The paying side, if tenant isolation applies.
    pub(crate) origin: Option<Origin>,
    pub(crate) mode: TransactionMode,
    pub(crate) reverses: Option<TransferId>,
    pub(crate) value_date: Option<ValueDate>,
    /// In posting order, each with its index in the request. A reversal's legs carry the indexes of
    /// the legs that they undo.
    pub(crate) legs: Vec<(u8, TransactionLeg)>,
}

/// Amounts by the indexes that a [`Part`] gives its legs.
pub(crate) type LegAmounts = Vec<(u8, Amount)>;

/// Payers' balances less their holds, in minor units, and at most what their legs could take.
pub(crate) type Funds = Vec<(AccountId, i64)>;

/// Which legs take only what their payers have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) enum Flexible {
    /// Those in this bitmask.
    Legs(u64),
    /// All, and this account pays the shortfall.
    Forced(AccountId),
}

/// A leg that a shard cannot accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub(crate) struct Veto {
    leg: u8,
    cause: LegCause,
}

impl Veto {
    pub(crate) const fn debit(leg: u8, why: Rejection) -> Self {
        Self { leg, cause: LegCause { number: why.number(), is_credit: false } }
    }

    pub(crate) const fn credit(leg: u8, why: Rejection) -> Self {
        Self { leg, cause: LegCause { number: why.number(), is_credit: true } }
    }
}

impl From<Veto> for Rejection {
    fn from(Veto { leg, cause }: Veto) -> Self {
        if cause.number == Self::KeyReused.number() {
            return Self::KeyReused;
        }
        Self::LegRejected { leg: leg.into(), cause }
    }
}

/// A step of the commit protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct TransactionMessage {
    pub(crate) id: TransferId,
    pub(crate) kind: Kind,
}

/// The enum is encoded, so new variants go at the end (A10).
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) enum Kind {
    Prepare(Part),
    /// Asks whether a held part may be posted.
    Confirm,
    /// The answer to `Prepare` and `Confirm`.
    Vote(Option<Veto>),
    /// Carries the net gain of the receiver's accounts, in minor units of each currency.
    Commit(Vec<(Currency, i64)>),
    Abort,
    /// The answer to `Commit` and `Abort`.
    Done,
    /// `Commit` from feature level 4, with the day on which the coordinator posted its part.
    CommitOn(Vec<(Currency, i64)>, ValueDate),
    /// Asks a shard to hold what the payers of flexible legs have.
    Reserve(Part, Flexible),
    /// The answer to `Reserve`, unless that is a veto.
    Reserved(Funds),
    /// `Prepare` in place of a reservation, with the amounts that the request named.
    PrepareSized(Part, LegAmounts),
    /// `CommitOn` for only these amounts of a held part.
    CommitPart(Vec<(Currency, i64)>, Option<ValueDate>, LegAmounts),
    /// Has no answer.
    Report(StateReport),
    /// Uses up the first payer's key for these payers. It precedes the first question, and has no answer but a veto.
    Fence(ScopedKey, Vec<AccountId>),
}

/// A held transaction's new state, for the events of its payers on the receiving shard.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct StateReport {
    pub(crate) state: TransactionState,
    pub(crate) value_date: Option<ValueDate>,
    pub(crate) payers: Vec<AccountId>,
}

impl TransactionMessage {
    /// The money in flight in this message, which the sender has booked as due to the receiver.
    pub(crate) fn money(&self) -> &[(Currency, i64)] {
        if let Kind::Commit(money) | Kind::CommitOn(money, _) | Kind::CommitPart(money, ..) =
            &self.kind
        {
            money
        } else {
            &[]
        }
    }
}
