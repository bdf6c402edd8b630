//! The bytes of an envelope and of its terms.

use super::order::encode;
use super::{Body, NewEnvelope, Terms};
use crate::stored::layout;

layout! {
    Body { sender, is_paid, envelope }
    then { ttl_ms }
}

layout! {
    NewEnvelope { terms }
    then { ttl_ms }
}

impl Terms {
    /// Encodes the terms with a lifetime, counted from the payment. It is at most [`OPEN_MS`], and
    /// 0 means that maximum.
    #[must_use]
    pub fn encode_lasting(&self, ttl_ms: u64) -> Vec<u8> {
        // The bytes of a `NewEnvelope`, without a copy of the named shares.
        if ttl_ms == 0 { encode(self) } else { encode(&(self, ttl_ms)) }
    }
}
