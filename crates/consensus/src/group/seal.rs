//! The seal, which is the entry that ends a group, and the rules for when a leader logs one.
//!
//! A seal is final: later entries have no effect. A *split* is one seal, which names the
//! successors. In a *merge*, every group but the first *yields*, and the first group's seal then
//! names them as its *donors*. A yield names no successor, so exactly one log decides where a shard
//! goes, and nothing ever has to be undone. A donor belongs to the live group whose shards directly
//! precede its own.

use std::fmt;

use bytes::Bytes;
use ledger::GroupId;
use serde::{Deserialize, Serialize};

use crate::group::checkpoint::Meta;
use crate::raft::{Membership, codec};

/// The first byte of a seal. A batch begins with its format's version, which is far lower.
const TAG: u8 = 254;

/// A successor's log begins this many indexes after its predecessors' seals. The directory orders
/// placements by log index, and a leader may log a few more entries before it has applied the seal.
const INDEX_GAP: u64 = 1_000;

/// Stored in logs: variants are only added at the end (A10).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Seal {
    /// The shards wait to be absorbed by the preceding group. `towards` is the merge that the
    /// operator requested.
    Yield { towards: GroupId },
    /// Other groups take over the shards of this group and of its donors.
    Replace(Succession),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Succession {
    pub(crate) donors: Vec<GroupId>,
    pub(crate) successors: Vec<GroupId>,
    /// The highest index of a donor's seal.
    pub(crate) donors_index: u64,
    /// The last successor's [`Meta::boundary`].
    pub(crate) boundary: u16,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sealed {
    pub(crate) seal: Seal,
    pub(crate) index: u64,
    /// The membership at the seal, which the successors start with.
    pub(crate) membership: Membership,
}

impl Seal {
    pub(crate) fn encode(&self) -> Bytes {
        [&[TAG], &codec::encode(self)[..]].concat().into()
    }

    /// `None` if the payload is not a seal. A damaged seal then fails to decode as a batch, which
    /// stops the node.
    pub(crate) fn decode(payload: &[u8]) -> Option<Self> {
        codec::decode(payload.strip_prefix(&[TAG])?).ok()
    }

    /// Splits a group before each of these shards. `None` unless they are ascending and follow the
    /// group's first shard.
    pub(crate) fn split(group: GroupId, boundary: u16, before: &[u16]) -> Option<Self> {
        let epoch = group.epoch().checked_add(1).filter(|_| !before.is_empty())?;
        let firsts = std::iter::once(group.first()).chain(before.iter().copied());
        let lasts = before.iter().map(|next| next.checked_sub(1)).chain([Some(group.last())]);
        let successors = firsts.zip(lasts).map(|(first, last)| GroupId::new(first..=last?, epoch));
        let successors = successors.collect::<Option<_>>()?;
        Some(Self::Replace(Succession {
            donors: Vec::new(),
            successors,
            donors_index: 0,
            boundary,
        }))
    }
}

impl fmt::Display for Seal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Yield { towards } => write!(f, "merging into {towards}"),
            Self::Replace(Succession { successors, .. }) => {
                let names: Vec<_> = successors.iter().map(GroupId::to_string).collect();
                write!(f, "replaced by {}", names.join(", "))
            }
        }
    }
}

impl Succession {
    /// The index after which the successors' logs begin.
    pub(crate) fn origin_index(&self, seal_index: u64) -> u64 {
        seal_index.max(self.donors_index).saturating_add(INDEX_GAP)
    }

    /// Where each successor begins.
    pub(crate) fn origins(&self, sealed: &Sealed) -> Vec<Meta> {
        let index = self.origin_index(sealed.index);
        let origin = |group: &GroupId| Meta {
            boundary: if self.successors.last() == Some(group) {
                self.boundary
            } else {
                group.epoch()
            },
            ..Meta::origin(*group, index, sealed.membership.clone())
        };
        self.successors.iter().map(origin).collect()
    }
}

/// A group that has yielded, as one replica reports it. That replica may not know that the group
/// was absorbed long ago.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Donor {
    pub(crate) id: GroupId,
    pub(crate) towards: GroupId,
    pub(crate) index: u64,
    pub(crate) boundary: u16,
}

/// The seal that a live group must log to absorb these donors, if any. If `is_overdue`, the group
/// does not wait for the merge's remaining donors.
pub(crate) fn answer_donors(
    group: GroupId,
    boundary: u16,
    donors: &[Donor],
    is_overdue: bool,
) -> Option<Seal> {
    let mut merges = donors.iter().map(|donor| donor.towards);
    if let Some(towards) =
        merges.find(|towards| towards.supersedes(group) && towards.first() < group.first())
    {
        return Some(Seal::Yield { towards });
    }
    let mut merge =
        Succession { donors: Vec::new(), successors: Vec::new(), donors_index: 0, boundary };
    let (mut last, mut wanted, mut epoch) =
        (group.last(), group.last(), group.epoch().checked_add(1)?);
    // Skip a donor whose epoch is older than the preceding boundary: it was already absorbed, and
    // its shards were split off again.
    while let Some(donor) = donors.iter().find(|donor| {
        donor.id.first() == last.saturating_add(1) && donor.id.epoch() >= merge.boundary
    }) {
        merge.donors.push(donor.id);
        (merge.donors_index, merge.boundary) =
            (merge.donors_index.max(donor.index), donor.boundary);
        (last, wanted, epoch) =
            (donor.id.last(), wanted.max(donor.towards.last()), epoch.max(donor.towards.epoch()));
    }
    merge.successors.push(GroupId::new(group.first()..=last, epoch)?);
    (!merge.donors.is_empty() && (last >= wanted || is_overdue)).then_some(Seal::Replace(merge))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(first: u16, last: u16, epoch: u16) -> GroupId {
        GroupId::new(first..=last, epoch).unwrap()
    }

    fn successors(seal: Option<Seal>) -> Vec<GroupId> {
        let Some(Seal::Replace(succession)) = seal else { panic!("{seal:?}") };
        succession.successors
    }

    #[test]
    fn a_split_covers_exactly_the_group() {
        let split = |before: &[u16]| Seal::split(id(4, 9, 1), 0, before);
        assert_eq!(successors(split(&[5, 9])), [id(4, 4, 2), id(5, 8, 2), id(9, 9, 2)]);
        for wrong in [&[][..], &[0], &[4], &[10], &[6, 6], &[7, 6], &[u16::MAX]] {
            assert_eq!(split(wrong), None, "{wrong:?}");
        }
        assert_eq!(Seal::split(id(4, 9, u16::MAX), 0, &[5]), None, "no epoch is left");
    }

    #[test]
    fn one_yield_draws_in_the_rest_of_its_merge() {
        let towards = id(2, 7, 3);
        let donor = |id| Donor { id, towards, index: 9, boundary: 2 };
        let middle = [donor(id(4, 5, 2))];
        assert_eq!(answer_donors(id(6, 7, 1), 0, &middle, false), Some(Seal::Yield { towards }));
        for outside in [id(0, 1, 2), id(8, 9, 2)] {
            assert_eq!(answer_donors(outside, 2, &middle, true), None);
        }
        assert_eq!(answer_donors(id(2, 3, 2), 2, &middle, false), None, "it waits for 6-7");
        assert_eq!(successors(answer_donors(id(2, 3, 2), 2, &middle, true)), [id(2, 5, 3)]);
        let all = [donor(id(6, 7, 2)), donor(id(4, 5, 2))];
        assert_eq!(successors(answer_donors(id(2, 3, 2), 2, &all, false)), [towards]);
    }

    #[test]
    fn a_donor_is_not_absorbed_twice() {
        // 0-3 absorbed 4-7 in epoch 2, and epoch 3 split them again. A lagging node still has the old donor.
        let stale = [Donor { id: id(4, 7, 1), towards: id(0, 7, 2), index: 9, boundary: 0 }];
        assert_eq!(answer_donors(id(0, 3, 3), 3, &stale, true), None);
        assert_eq!(answer_donors(id(2, 3, 3), 3, &stale, true), None);
    }

    #[test]
    fn ids_of_epoch_0_keep_their_released_bytes() {
        assert_eq!(codec::encode(&(GroupId::single(64), 7_u8)), codec::encode(&(64_u16, 7_u8)));
        let ids = vec![GroupId::single(3), id(0, 63, u16::MAX), GroupId::single(0)];
        assert_eq!(codec::decode::<Vec<GroupId>>(&codec::encode(&ids)).unwrap(), ids);
        let seal = Seal::Yield { towards: id(2, 7, 3) };
        assert_eq!(seal.encode()[..], [254, 1, 0, 0, 0, 0, 255, 255, 2, 5, 3, 0]);
        assert_eq!(Seal::decode(&seal.encode()), Some(seal));
    }
}
