//! The redundancy that a change of voters must keep: the replica count, and no majority in one zone.
//!
//! A cluster command plans from a status that may be stale by the time of its request. So the leader
//! checks each change against the voters that it replaces. A group that already breaks a rule may
//! change as long as it gets no worse, so that it can be repaired step by step.

use std::collections::{BTreeMap, BTreeSet};

use super::ChangeError;

pub(super) fn check(
    before: &BTreeSet<u64>,
    after: &BTreeSet<u64>,
    wanted: usize,
    zone_of: impl Fn(u64) -> Option<String>,
) -> Result<(), ChangeError> {
    // A group's only replica moves by way of two voters, also in a cluster that has yet to grow to
    // its replica count.
    let moves_only_replica = before.len() == 2 && wanted > 2;
    if after.len() < before.len().min(wanted) && !moves_only_replica {
        return Err(ChangeError::TooFew { wanted });
    }
    let excess = |voters: &BTreeSet<u64>| {
        let (node, held) = fullest_zone(voters, &zone_of)?;
        let excess = held.saturating_sub((voters.len() / 2).max(1));
        Some((excess, ChangeError::ZoneMajority { node, held, voters: voters.len() }))
    };
    let excess_before = excess(before).map_or(0, |(excess, _)| excess);
    match excess(after) {
        Some((excess, error)) if wanted > 1 && excess > excess_before => Err(error),
        _ => Ok(()),
    }
}

/// A node of the zone that holds the most voters, and their number.
fn fullest_zone(
    voters: &BTreeSet<u64>,
    zone_of: &impl Fn(u64) -> Option<String>,
) -> Option<(u64, usize)> {
    let mut zones: BTreeMap<String, (u64, usize)> = BTreeMap::new();
    for (zone, node) in voters.iter().filter_map(|node| Some((zone_of(*node)?, *node))) {
        let (_, held) = zones.entry(zone).or_insert((node, 0));
        *held = held.saturating_add(1);
    }
    zones.into_values().max_by_key(|(_, held)| *held)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node's tens are its zone. Nodes below 10 have none.
    fn change(before: &[u64], after: &[u64], wanted: usize) -> Result<(), ChangeError> {
        let set = |nodes: &[u64]| nodes.iter().copied().collect::<BTreeSet<u64>>();
        let zone_of = |node: u64| (node >= 10).then(|| (node / 10).to_string());
        check(&set(before), &set(after), wanted, zone_of)
    }

    #[test]
    fn a_group_never_shrinks_below_the_replica_count() {
        assert_eq!(change(&[1, 2, 3], &[1, 2], 3), Err(ChangeError::TooFew { wanted: 3 }));
        assert_eq!(change(&[1, 2, 3], &[1, 2], 5), Err(ChangeError::TooFew { wanted: 5 }));
        assert_eq!(change(&[1, 2], &[1], 2), Err(ChangeError::TooFew { wanted: 2 }));
        assert_eq!(change(&[1, 2, 3, 4], &[1, 2, 3], 3), Ok(()));
        assert_eq!(change(&[1, 2, 3], &[1, 2, 4], 5), Ok(()));
        assert_eq!(change(&[1], &[1, 2], 3), Ok(()));
        assert_eq!(change(&[1, 2], &[2], 3), Ok(()), "the only replica moves");
    }

    #[test]
    fn no_zone_gains_or_enlarges_a_majority() {
        let majority = |held, voters| Err(ChangeError::ZoneMajority { node: 10, held, voters });
        assert_eq!(change(&[10, 20, 30], &[10, 11, 30], 3), majority(2, 3));
        assert_eq!(change(&[10, 11, 20, 30], &[10, 11, 30], 3), majority(2, 3));
        assert_eq!(change(&[10, 11, 30], &[10, 11, 12], 3), majority(3, 3));
        assert_eq!(change(&[10, 11, 30], &[10, 12, 30], 3), Ok(()), "it is no worse");
        assert_eq!(change(&[10, 20, 30], &[10, 11, 20, 30], 3), Ok(()));
        assert_eq!(change(&[10], &[10, 11], 1), Ok(()), "one replica has no use for zones");
    }
}
