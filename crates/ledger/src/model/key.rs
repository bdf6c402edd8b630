//! Idempotency keys.
//!
//! A key is either the client's UUIDv7 or the hash of a free-form text. Both are 16 bytes, and the
//! UUID version digit distinguishes them. Only a UUIDv7 has a timestamp, which lets a lookup skip
//! older history.
//!
//! A key's scope is (tenant, operation, subject), so the same text for another account or operation
//! is a different key. For each scoped key, the ledger stores the outcome and a *fingerprint* of
//! the request's business fields.

use bincode::{Decode, Encode};

use crate::model::date::DAY_MS;
use crate::model::id::{TenantId, Time};

/// How far a UUIDv7 key's timestamp may be ahead of log time: 10 minutes. A key further ahead is
/// [early](crate::Feature::EarlyKeys).
pub const KEY_SKEW_MS: u64 = 10 * 60 * 1_000;

pub(super) const VERSION_SHIFT: u32 = 76;
const VERSION_MASK: u128 = 0xf << VERSION_SHIFT;
pub(super) const VARIANT_SHIFT: u32 = 62;
const VARIANT_MASK: u128 = 0b11 << VARIANT_SHIFT;
const VARIANT: u128 = 0b10 << VARIANT_SHIFT;
const TIME_SHIFT: u32 = 80;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct Key(u128);

impl Key {
    /// `None` if the bits are not a UUIDv7.
    #[must_use]
    pub fn from_uuid_v7(bits: u128) -> Option<Self> {
        let is_v7 = bits & VERSION_MASK == 7 << VERSION_SHIFT && bits & VARIANT_MASK == VARIANT;
        is_v7.then_some(Self(bits))
    }

    /// A key from the first 16 bytes of a cryptographic hash of a free-form text. The version digit
    /// is set to 8, so that a hash is never mistaken for a UUIDv7.
    #[must_use]
    pub fn from_digest(digest: [u8; 16]) -> Self {
        let bits = u128::from_be_bytes(digest) & !VERSION_MASK & !VARIANT_MASK;
        Self(bits | 8 << VERSION_SHIFT | VARIANT)
    }

    /// The timestamp of a UUIDv7 key.
    #[inline]
    #[must_use]
    pub fn time(self) -> Option<Time> {
        let is_v7 = self.0 & VERSION_MASK == 7 << VERSION_SHIFT;
        is_v7.then(|| Time(u64::try_from(self.0 >> TIME_SHIFT).expect("48 bits fit")))
    }

    #[must_use]
    pub const fn to_u128(self) -> u128 {
        self.0
    }

    /// The inverse of [`Self::to_u128`], without validation.
    #[must_use]
    pub const fn from_u128(bits: u128) -> Self {
        Self(bits)
    }
}

impl std::fmt::Debug for Key {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

/// The kind of a request, which is part of its key's scope. The same key may thus be used for a
/// transfer and for a hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum Operation {
    Open,
    Freeze,
    Unfreeze,
    Close,
    /// A transfer with one or more legs.
    Transfer,
    Hold,
    Post,
    Void,
    Reverse,
    /// Advancing the retention cut-off.
    ForgetKeys,
    /// Delivering a message from another shard. It has no key.
    Deliver,
    /// Starting a consistent cut.
    Cut,
    /// Writing into the directory.
    Direct,
    /// Reporting to the directory. It has no key.
    Report,
    /// Creating an order.
    Make,
    /// Acting on an order, or setting an account's metadata.
    Act,
    /// Recording that a payment waits for the payer's identity check.
    Challenge,
    /// Recording that a payment waits for a risk review.
    Review,
    #[cfg(next_level)]
    Extend,
}

impl Operation {
    pub(crate) const fn changes_freeze(self) -> bool {
        matches!(self, Self::Freeze | Self::Unfreeze)
    }
}

/// A key with its scope, under which the ledger stores an outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct ScopedKey {
    pub key: Key,
    /// The id of the account, hold or order that the request acts on.
    pub subject: u128,
    pub tenant: TenantId,
    pub operation: Operation,
}

impl ScopedKey {
    /// The key with other version or variant bits, which are fixed in every key that a caller can send.
    pub(super) const fn flipped(self, bits: u128) -> Self {
        Self { key: Key(self.key.0 ^ bits), ..self }
    }

    /// A key without a time that stands for this UUIDv7 alone.
    pub(crate) const fn untimed(self) -> Self {
        self.flipped(0b100 << VERSION_SHIFT)
    }
}

/// The minimum retention of keys, ended holds and transfers: 400 days, which is a year plus a
/// month's margin.
pub const RETENTION_MS: u64 = 400 * DAY_MS;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_uuid_v7_has_a_time() {
        let v7 = 0x0192_3456_789a_7bcd_8123_4567_89ab_cdef;
        let key = Key::from_uuid_v7(v7).unwrap();
        assert_eq!(key.time(), Some(Time(0x0192_3456_789a)));
        assert_eq!(Key::from_uuid_v7(v7 ^ (1 << VERSION_SHIFT)), None, "version 6");
        assert_eq!(Key::from_uuid_v7(v7 & !VARIANT_MASK), None, "another variant");
        // A hash that happens to look like a UUIDv7 still gets no time.
        let hashed = Key::from_digest(v7.to_be_bytes());
        assert_eq!(hashed.time(), None);
        assert_ne!(hashed, key);
    }
}
