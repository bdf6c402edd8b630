//! The details in the events of a charge.

use bincode::{Decode, Encode};
use ledger::TransferId;

/// What the event of a refund or of a returned share carries from feature level 2 on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct EventDetails {
    /// The change to the merchant's account, in minor units.
    pub net: i64,
    /// As in the refund's record.
    pub returned_fee: u64,
    /// The transfer of the refund, if one was recorded.
    pub refund: Option<TransferId>,
    /// As in the refund's record.
    pub out_refund_no: String,
    /// As in the refund's record.
    pub reason: String,
}
