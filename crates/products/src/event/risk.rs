//! What a verdict of the risk engine is about.

use bincode::{Decode, Encode};
use ledger::{HoldId, Key, OrderId, TransferId};

use crate::model::card::CardId;

/// The subject of a verdict. It is encoded, so variants are only added at the end (A10).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Judged {
    /// The order that was created, paid or shared.
    Order(OrderId),
    Transfer(TransferId),
    Hold(HoldId),
    /// A card's autopay or repayment plan.
    Autopay(CardId),
    /// A deferred payment, which has no id yet except its idempotency key.
    Request(Key),
}
