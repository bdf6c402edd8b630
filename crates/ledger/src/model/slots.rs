//! Routing: account → slot → shard, by a fixed formula that every node and gateway shares.
//!
//! An id's last 12 bits select one of 4,096 slots, and each shard owns a contiguous range of slots.
//! The number of shards is fixed when the cluster is created. A cluster scales by moving shards to
//! new nodes, never by moving slots between shards.

use std::fmt;

/// The low bits of an id that hold its slot.
pub(crate) const SLOT_BITS: u32 = 12;

pub const SLOTS: u16 = 1 << SLOT_BITS;

pub const SHARDS_MAX: u16 = 64;

/// A unit of placement, 0 … 4,095. All accounts of one owner share a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Slot(u16);

impl Slot {
    /// `None` for 4,096 and above.
    #[must_use]
    pub fn new(number: u16) -> Option<Self> {
        (number < SLOTS).then_some(Self(number))
    }

    /// The slot in the low 12 bits of an id or of an owner's hash.
    #[must_use]
    pub fn of(bits: u128) -> Self {
        let last = bits & u128::from(SLOTS.wrapping_sub(1));
        Self(u16::try_from(last).expect("12 bits fit"))
    }

    #[must_use]
    pub const fn number(self) -> u16 {
        self.0
    }
}

/// A cluster's shard count: 1 … [`SHARDS_MAX`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shards(u16);

impl Shards {
    /// `None` outside 1 … [`SHARDS_MAX`].
    #[must_use]
    pub fn new(count: u16) -> Option<Self> {
        (1..=SHARDS_MAX).contains(&count).then_some(Self(count))
    }

    #[must_use]
    pub const fn count(self) -> u16 {
        self.0
    }

    /// The meta group's number, which follows the last shard's. It has a ledger and channels like a
    /// shard, but no slots.
    #[must_use]
    pub const fn meta(self) -> u16 {
        self.0
    }

    /// The numbers of all ledgers: the shards and then the meta group.
    pub fn groups(self) -> impl Iterator<Item = u16> {
        0..=self.0
    }

    /// The shard that owns a slot. The ranges differ in size by at most one slot.
    #[must_use]
    pub fn shard(self, slot: Slot) -> u16 {
        // At most 4,095 × 64, so this cannot overflow.
        let shard = u32::from(slot.0).wrapping_mul(u32::from(self.0)) >> SLOT_BITS;
        u16::try_from(shard).expect("below the number of shards")
    }

    /// The first slot of a shard, which holds its system accounts.
    #[must_use]
    pub fn first_slot(self, shard: u16) -> Slot {
        let slots = u32::from(SLOTS);
        let first = u32::from(shard).wrapping_mul(slots).div_ceil(u32::from(self.0));
        Slot(u16::try_from(first.min(slots.wrapping_sub(1))).expect("below 4,096"))
    }
}

impl fmt::Display for Slot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_shard_owns_an_even_run_that_begins_with_its_first_slot() {
        for count in [1, 2, 3, 7, 16, 64] {
            let shards = Shards::new(count).unwrap();
            let mut owned = vec![0_u32; usize::from(count)];
            for number in 0..SLOTS {
                owned[usize::from(shards.shard(Slot(number)))] += 1;
            }
            let (least, most) = (owned.iter().min().unwrap(), owned.iter().max().unwrap());
            assert!(most - least <= 1, "{count} shards: {least} … {most} slots");
            for shard in 0..count {
                let first = shards.first_slot(shard);
                assert_eq!(shards.shard(first), shard);
                assert!(first.0 == 0 || shards.shard(Slot(first.0 - 1)) == shard - 1);
            }
        }
        assert_eq!(Shards::new(2).unwrap().groups().collect::<Vec<_>>(), [0, 1, 2]);
        assert_eq!(Shards::new(0), None);
        assert_eq!(Shards::new(65), None);
    }
}
