//! The stored form of terms, actions, bodies, messages and history.

/// Gives types an `encode` and a `read` function, with a version byte in front.
macro_rules! encoded {
    ($($name:ty),+) => {$(
        impl $name {
            /// Encodes the value, with its version byte.
            #[must_use]
            pub fn encode(&self) -> Vec<u8> {
                let mut bytes = Vec::with_capacity(128);
                ledger::codec::put_cold(&(crate::versioned::Version2, self), &mut bytes);
                bytes
            }

            /// Reads what [`Self::encode`] wrote. `None` for other bytes.
            #[must_use]
            pub fn read(bytes: &[u8]) -> Option<Self> {
                let (crate::versioned::Version2, value) = ledger::codec::get_cold(bytes).ok()?;
                Some(value)
            }
        }
    )+};
}

pub(super) use encoded;
