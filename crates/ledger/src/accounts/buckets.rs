//! Buckets spread a large merchant's charges and pending funds over the cluster.
//!
//! An account's id encodes its bucket count in place of the UUIDv7 timestamp. So every gateway puts
//! a charge into the same bucket without a lookup, and a retry finds it there. A bucket's id is the
//! merchant's id in another slot. The first bucket is the merchant's own id, and ordinary accounts
//! have only that one.

use crate::ledger::Ledger;
use crate::model::account_kind::AccountKind;
use crate::model::id::{AccountId, TenantId};
use crate::model::slots::{SHARDS_MAX, SLOTS, Slot};

/// The first five bytes of an id with buckets: `BUCKT`. The sixth is the count. As a timestamp,
/// this is the year 4281.
const MARK: u128 = 0x42_55_43_4b_54;
const MARK_SHIFT: u32 = 88;
const COUNT_SHIFT: u32 = 80;

/// How many buckets a merchant has: 1 … [`SHARDS_MAX`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Buckets(u16);

impl Buckets {
    /// The count of an ordinary account.
    pub const ONE: Self = Self(1);

    /// `None` outside 1 … [`SHARDS_MAX`].
    #[must_use]
    pub fn new(count: u32) -> Option<Self> {
        u16::try_from(count).ok().filter(|count| (1..=SHARDS_MAX).contains(count)).map(Self)
    }

    #[must_use]
    pub const fn count(self) -> u16 {
        self.0
    }
}

/// The open orders for an account, or for one of its buckets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Unsettled {
    pub orders: u32,
    /// Their total balance, in minor units.
    pub balance: u128,
}

impl Ledger {
    /// A tenant's unpaid or unsettled charges in one bucket of this shard (MPN 未结算).
    #[must_use]
    pub fn pending_in(&self, tenant: TenantId, bucket: AccountId) -> Unsettled {
        self.orders.unsettled(&(bucket, tenant, AccountKind::Charge))
    }
}

impl AccountId {
    /// An id in the same slot with this bucket count. Returns `self` if the count already matches.
    #[must_use]
    pub fn with_buckets(self, buckets: Buckets) -> Self {
        if buckets == self.buckets() {
            return self;
        }
        let rest = self.to_u128() & !(u128::MAX << COUNT_SHIFT);
        Self::from_u128(MARK << MARK_SHIFT | u128::from(buckets.0) << COUNT_SHIFT | rest)
    }

    /// The bucket count, which never changes.
    #[must_use]
    pub fn buckets(self) -> Buckets {
        let [count, ..] = (self.to_u128() >> COUNT_SHIFT).to_le_bytes();
        let is_marked = self.to_u128() >> MARK_SHIFT == MARK;
        Buckets::new(count.into()).filter(|_| is_marked).unwrap_or(Buckets::ONE)
    }

    /// The bucket that a hash falls into. Buckets are evenly spaced over the slots, and thus over
    /// any number of shards.
    #[must_use]
    pub fn bucket(self, hash: u128) -> Self {
        let count = u128::from(self.buckets().0);
        let number = hash.checked_rem(count).unwrap_or(0);
        let distance = number.saturating_mul(SLOTS.into()).checked_div(count).unwrap_or(0);
        Self::in_slot(self.to_u128(), Slot::of(self.to_u128().wrapping_add(distance)))
    }

    /// All of the account's buckets, starting with its own id.
    pub fn all_buckets(self) -> impl Iterator<Item = Self> {
        (0..self.buckets().0).map(move |number| self.bucket(number.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::slots::Shards;

    const SHOP: AccountId = AccountId::from_u128(0x0192_0000_0004_7000_8000_0000_dead_beef);

    #[test]
    fn an_ordinary_account_is_its_only_bucket() {
        assert_eq!((SHOP.with_buckets(Buckets::ONE), SHOP.bucket(77)), (SHOP, SHOP));
        assert!(SHOP.all_buckets().eq([SHOP]));
        assert_eq!([0, 65, 65_537].map(Buckets::new), [None; 3]);
    }

    #[test]
    fn buckets_are_spread_evenly_over_the_shards() {
        let shop = SHOP.with_buckets(Buckets::new(8).unwrap());
        assert_eq!(shop.to_string(), "acc_4255434b5408700080000000deadbeef");
        assert_eq!(shop.bucket(0), shop);
        let shards = Shards::new(4).unwrap();
        let homes: Vec<_> = shop.all_buckets().map(|bucket| shards.shard(bucket.slot())).collect();
        assert_eq!(homes, [3, 0, 0, 1, 1, 2, 2, 3]);
    }
}
