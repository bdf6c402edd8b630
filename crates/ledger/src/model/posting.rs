//! Why a journal was written, and where a posting stands in its account's statement.

use std::hash::Hash;

use bincode::{Decode, Encode};

use crate::model::id::AccountId;

/// Why money moved. The enum is encoded, so new variants go at the end (A10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum JournalKind {
    Opening,
    /// A transfer with one or more legs.
    Transfer,
    /// Held money that was posted.
    Post,
    Reversal,
    /// The return of a payment that another shard refused.
    Return,
    /// A payment to or from an order.
    Order,
    /// A refund from an order to its payer. Freezes do not block it.
    Refund,
    /// One shard's part of a transaction. From feature level 3.
    Transaction,
}

impl JournalKind {
    /// Whether [`crate::Command::Reverse`] may undo it.
    #[must_use]
    pub const fn is_reversible(self) -> bool {
        match self {
            Self::Transfer | Self::Post => true,
            Self::Opening
            | Self::Reversal
            | Self::Return
            | Self::Order
            | Self::Refund
            | Self::Transaction => false,
        }
    }
}

/// Identifies a posting by its account and its position in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct PostingKey {
    pub account: AccountId,
    /// The log index of the batch.
    pub index: u64,
    /// The request's position in the batch.
    pub position: u16,
    /// The line in the journal: twice the leg, plus one for a credit.
    pub line: u8,
}

impl PostingKey {
    #[must_use]
    pub const fn is_credit(&self) -> bool {
        self.line % 2 == 1
    }
}
