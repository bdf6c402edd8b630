//! Which shards share a Raft log.
//!
//! A *group* is a run of neighbouring shards, and keeps that run for its whole life. A split or a
//! merge ends groups and starts others, in a higher *epoch*. A group's id is its run and its epoch.
//! So ids need no allocator and are never reused, and of two groups that share a shard, the one
//! with the higher epoch has replaced the other.

use std::fmt;
use std::ops::RangeInclusive;

use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::model::slots::Shards;

/// A Raft group. Ids are ordered by epoch, then by first shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GroupId {
    epoch: u16,
    first: u8,
    /// How many shards follow the first.
    more: u8,
}

impl GroupId {
    /// The group of one shard in epoch 0: the only kind below feature level 3. The meta group is always of this kind.
    #[must_use]
    pub const fn single(shard: u16) -> Self {
        let [first, _] = shard.to_le_bytes();
        Self { epoch: 0, first, more: 0 }
    }

    /// The group of a run of shards. `None` if the run is empty or too long, or the epoch is 0.
    #[must_use]
    pub fn new(shards: RangeInclusive<u16>, epoch: u16) -> Option<Self> {
        let first = u8::try_from(*shards.start()).ok()?;
        let more = u8::try_from(*shards.end()).ok()?.checked_sub(first)?;
        (epoch > 0).then_some(Self { epoch, first, more })
    }

    /// Its first shard. Operators see this as the group's number.
    #[must_use]
    pub const fn first(self) -> u16 {
        self.first as u16
    }

    #[must_use]
    pub const fn last(self) -> u16 {
        self.first().saturating_add(self.more as u16)
    }

    #[must_use]
    pub const fn shards(self) -> RangeInclusive<u16> {
        self.first()..=self.last()
    }

    /// Rises with each split or merge of its shards.
    #[must_use]
    pub const fn epoch(self) -> u16 {
        self.epoch
    }

    #[must_use]
    pub const fn has(self, shard: u16) -> bool {
        self.first() <= shard && shard <= self.last()
    }

    #[must_use]
    pub const fn overlaps(self, other: Self) -> bool {
        self.first() <= other.last() && other.first() <= self.last()
    }

    /// Whether this group has taken over a shard of the other, which has therefore ended.
    #[must_use]
    pub const fn supersedes(self, other: Self) -> bool {
        self.epoch > other.epoch && self.overlaps(other)
    }

    /// Whether this group can exist in a cluster with these shards.
    #[must_use]
    pub const fn is_of(self, shards: Shards) -> bool {
        match self.epoch {
            0 => self.more == 0 && self.first() <= shards.meta(),
            _ => self.last() < shards.count(),
        }
    }

    /// The encoding in the log and in messages. In epoch 0 this is the shard's number.
    #[must_use]
    pub const fn to_bits(self) -> u32 {
        let [low, high] = self.epoch.to_le_bytes();
        u32::from_le_bytes([self.first, self.more, low, high])
    }

    /// Reads [`Self::to_bits`]. Check an id from outside with [`Self::is_of`].
    #[must_use]
    pub const fn from_bits(bits: u32) -> Self {
        let [first, more, low, high] = bits.to_le_bytes();
        Self { epoch: u16::from_le_bytes([low, high]), first, more }
    }
}

/// Its shards: `5` or `0-7`.
impl fmt::Display for GroupId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.more {
            0 => write!(f, "{}", self.first),
            _ => write!(f, "{}-{}", self.first, self.last()),
        }
    }
}

impl Shards {
    /// Divides the shards into `groups` even runs. `None` unless each run gets a shard.
    #[must_use]
    pub fn runs(self, groups: u16) -> Option<Vec<RangeInclusive<u16>>> {
        let start = |group: u16| group.saturating_mul(self.count()).div_ceil(groups);
        let run = |group: u16| start(group)..=start(group.saturating_add(1)).saturating_sub(1);
        (1..=self.count()).contains(&groups).then(|| (0..groups).map(run).collect())
    }

    /// The groups of a new cluster, with the meta group last. Unless `groups` is below the shard
    /// count, each shard is its own group.
    #[must_use]
    pub fn first_groups(self, groups: Option<u16>) -> Vec<GroupId> {
        match groups.filter(|groups| *groups < self.count()).and_then(|groups| self.runs(groups)) {
            Some(runs) => {
                let groups = runs.into_iter().filter_map(|run| GroupId::new(run, 1));
                groups.chain([GroupId::single(self.meta())]).collect()
            }
            None => self.groups().map(GroupId::single).collect(),
        }
    }
}

/// Levels 1 and 2 encode a group as its shard's number. This value is not a shard number, and marks
/// that a whole id follows.
const WHOLE_ID: u16 = u16::MAX;

/// For bincode, which writes nothing around a tuple.
impl Serialize for GroupId {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        if *self == Self::single(self.first()) {
            (self.first(),).serialize(to)
        } else {
            (WHOLE_ID, self.to_bits()).serialize(to)
        }
    }
}

impl<'de> Deserialize<'de> for GroupId {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_tuple(2, IdVisitor)
    }
}

struct IdVisitor;

impl<'de> Visitor<'de> for IdVisitor {
    type Value = GroupId;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a group id")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut parts: A) -> Result<GroupId, A::Error> {
        let bits = match parts.next_element::<u16>()? {
            Some(WHOLE_ID) => parts.next_element()?,
            shard => shard.map(u32::from),
        };
        bits.map(GroupId::from_bits).ok_or_else(|| A::Error::custom("a group id ends early"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_layout_has_each_shard_once_in_even_groups() {
        for count in 1..=64 {
            let shards = Shards::new(count).unwrap();
            assert_eq!((shards.runs(0), shards.runs(count + 1)), (None, None));
            for wanted in 1..=count {
                let mut groups = shards.first_groups(Some(wanted));
                assert!(groups.iter().all(|group| group.is_of(shards)));
                assert_eq!(groups.pop().unwrap().to_bits(), u32::from(count), "the meta group");
                assert!(groups.iter().flat_map(|group| group.shards()).eq(0..count));
                let sizes = usize::from(count / wanted)..=usize::from(count.div_ceil(wanted));
                assert!(groups.iter().all(|group| sizes.contains(&group.shards().len())));
                assert_eq!(groups.len(), usize::from(wanted));
            }
            assert_eq!(shards.first_groups(Some(count)), shards.first_groups(None));
        }
    }
}
