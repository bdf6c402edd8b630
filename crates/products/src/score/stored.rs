//! The stored form of terms, actions, bodies, messages and history.

use super::Body;
use crate::stored::layout;

layout! {
    Body {
        account, opened_at, uncounted_before, guardian_consent, inputs, updated_at, score, zone,
        sub_scores, evidence, incidents, sanctions, announced, last_incident, meter, payments,
        on_time,
    }
    then { is_watched, is_listed, unpaid }
}

/// Gives types an `encode` and a `read` function, with a version byte in front.
macro_rules! encoded {
    ($($name:ty),+) => {$(
        impl $name {
            /// Encodes the value, with its version byte.
            #[must_use]
            pub fn encode(&self) -> Vec<u8> {
                let mut bytes = Vec::with_capacity(128);
                ledger::codec::put_cold(&(crate::stored::Version2, self), &mut bytes);
                bytes
            }

            /// Reads what [`Self::encode`] wrote. `None` for other bytes.
            #[must_use]
            pub fn read(bytes: &[u8]) -> Option<Self> {
                let (crate::stored::Version2, value) = ledger::codec::get_cold(bytes).ok()?;
                Some(value)
            }
        }
    )+};
}

pub(super) use encoded;
