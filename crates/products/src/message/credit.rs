//! Messages between a credit line and other orders.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount, Rejection, Time, codec};

/// A message to a line. A score sends its own type, and the ledger announces a refund by its amount.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Message {
    /// Pays with credit, under an authorization that the sender has checked. The message comes back
    /// undelivered if the line refuses at once. Otherwise the sender gets one [`Collected`].
    Collect {
        /// The order that is paid, on any shard.
        payee: AccountId,
        /// The charge that will make its refunds.
        charge: AccountId,
        amount: Amount,
    },
    /// A bank or another shard has decided a pending activity.
    Resolved {
        /// The activity's encoded id.
        note: Vec<u8>,
        has_moved: bool,
    },
    /// The wallet was frozen or unfrozen, or has lost a card.
    WalletChanged,
    /// The sender is a bank payment that the lost cluster has made for this line.
    Recover {
        /// What the line gave the payment to keep.
        note: Vec<u8>,
        made_at: Time,
    },
}

impl Message {
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(96);
        codec::put_hot(self, &mut bytes);
        bytes
    }

    pub fn read(bytes: &[u8]) -> Result<Self, Rejection> {
        codec::get_hot(bytes).map_err(|_| Rejection::InvalidCommand)
    }
}

/// The answer to [`Message::Collect`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Collected {
    /// The order that was to be paid.
    pub payee: AccountId,
    /// Whether the payee accepted the money.
    pub is_paid: bool,
}

impl Collected {
    #[must_use]
    pub fn read(bytes: &[u8]) -> Option<Self> {
        codec::get_hot(bytes).ok()
    }
}
