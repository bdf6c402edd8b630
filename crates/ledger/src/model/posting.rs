//! Why a journal was written, and where a posting stands in its account's statement.

use std::hash::Hash;

use bincode::{Decode, Encode};

use crate::model::id::AccountId;

/// Why money moved. Encoded: kinds are only ever added at the end (A10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum JournalKind {
    /// An opening balance.
    Opening,
    /// A transfer, of one leg or many.
    Transfer,
    /// Held money that was posted.
    Post,
    /// The undoing of a transfer.
    Reversal,
    /// Money that another shard refused, back from it.
    Return,
    /// Money for an order, or from one.
    Order,
    /// Money from an order, back with whoever had paid it. No freeze stops it.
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

/// Where a posting stands: its account, and its place in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct PostingKey {
    /// The account.
    pub account: AccountId,
    /// The log index of the batch.
    pub index: u64,
    /// The request's place in the batch.
    pub position: u16,
    /// The line in the journal: twice the leg, plus one for a credit.
    pub line: u8,
}

impl PostingKey {
    /// Whether it is a credit.
    #[must_use]
    pub const fn is_credit(&self) -> bool {
        self.line % 2 == 1
    }
}
