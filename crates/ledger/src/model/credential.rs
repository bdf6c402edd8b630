//! Restricted credentials, and the idempotency keys that they use.
//!
//! A credential shares its account's keys with the tenant, so that a payment that both send pays once. It could thus take a key that
//! the tenant is about to use for something else. So the ledger leaves a *mark* under each key that a credential is first to use, and
//! a gateway that finds another caller's mark may send the request again under a *spare* key.
//!
//! Both differ from their key in the version or variant bits of a UUID, which are fixed in every key that a caller can send.

use bincode::{Decode, Encode};
use strum::EnumIter;

use crate::model::key::{ScopedKey, VARIANT_SHIFT, VERSION_SHIFT};

/// A credential that is bound to one account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode, EnumIter)]
pub enum CredentialKind {
    /// The owner of a protected wallet.
    Session,
    /// A merchant's server.
    MerchantKey,
}

impl CredentialKind {
    const fn bits(self) -> u128 {
        match self {
            Self::Session => 1,
            Self::MerchantKey => 2,
        }
    }
}

impl ScopedKey {
    /// The key that has an outcome if a credential of this kind was first to use this one.
    #[must_use]
    pub const fn mark(self, kind: CredentialKind) -> Self {
        self.flipped(kind.bits() << VERSION_SHIFT)
    }

    /// The key that a caller gets when another has taken this one. An API key has no `credential`.
    #[must_use]
    pub fn spare(self, credential: Option<CredentialKind>) -> Self {
        self.flipped(credential.map_or(0b11, CredentialKind::bits) << VARIANT_SHIFT)
    }

    /// The key of which this is a [spare](Self::spare), or else this key.
    pub(crate) const fn original(self) -> Self {
        let variant = (self.key.to_u128() >> VARIANT_SHIFT) & 0b11;
        self.flipped((variant ^ 0b10) << VARIANT_SHIFT)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use strum::IntoEnumIterator as _;

    use super::*;
    use crate::model::id::TenantId;
    use crate::model::key::{Key, Operation};

    #[test]
    fn marks_spares_and_untimed_keys_differ_from_each_other_and_from_every_callers_key() {
        let hashed = Key::from_digest([9; 16]);
        let timed = Key::from_uuid_v7(hashed.to_u128() ^ 0xf << VERSION_SHIFT).unwrap();
        let mut all = BTreeSet::new();
        for key in [hashed, timed] {
            let own = ScopedKey { key, subject: 1, tenant: TenantId(1), operation: Operation::Act };
            let callers = [None, Some(CredentialKind::Session), Some(CredentialKind::MerchantKey)];
            let spares = callers.map(|caller| own.spare(caller));
            for used in spares.into_iter().chain([own]) {
                assert_eq!(used.key.time(), key.time());
                all.extend(CredentialKind::iter().map(|kind| used.mark(kind).key));
                all.extend(key.time().map(|_| used.untimed().key));
            }
            all.extend(spares.map(|spare| spare.key));
        }
        assert_eq!(all.len(), 26);
        for key in all {
            assert_eq!(Key::from_uuid_v7(key.to_u128()), None);
            assert_ne!(Key::from_digest(key.to_u128().to_be_bytes()), key);
        }
    }
}
