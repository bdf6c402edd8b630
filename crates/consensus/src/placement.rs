//! Assigns the voters of each group in a new cluster.
//!
//! All nodes compute the same placement from the same topology. Once a group exists, its membership
//! takes precedence.

use std::collections::BTreeMap;

use ledger::GroupId;
use xxhash_rust::xxh3::xxh3_64;

use crate::config::{NodeConfig, rank};
use crate::raft::codec;

/// The voters of each group. The first of them creates the group, and is its first leader.
type Placement = BTreeMap<GroupId, Vec<u64>>;

/// The voters of a group in a new cluster. The first of them creates the group.
pub(crate) fn voters(group: GroupId, config: &NodeConfig) -> Vec<u64> {
    by_load(config).remove(&group).unwrap_or_default()
}

/// A hash of the placement. Nodes create a cluster only if their fingerprints match. Otherwise two
/// of them could each create the same group.
pub(crate) fn fingerprint(config: &NodeConfig) -> u64 {
    xxh3_64(&codec::encode(&by_load(config)))
}

/// A node, and the replicas assigned to it so far.
#[derive(Clone, Copy)]
struct Load<'a> {
    node: u64,
    zone: Option<&'a String>,
    replicas: usize,
    leads: usize,
}

/// Gives each replica to the least loaded node among the zones with the fewest replicas of its
/// group. The leader zones get the first replica, and win every tie between zones.
fn by_load(config: &NodeConfig) -> Placement {
    let idle =
        |node: &u64| Load { node: *node, zone: config.zones.get(node), replicas: 0, leads: 0 };
    let mut loads: Vec<Load<'_>> = config.peers.keys().map(idle).collect();
    let mut groups = config.shards.first_groups(config.groups);
    // The meta group gets the lowest ids. Until the directory is filled, nodes search for it in that order.
    groups.rotate_right(1);
    let meta = GroupId::single(config.shards.meta());
    let mut placement = Placement::new();
    for group in groups {
        let mut chosen: Vec<Load<'_>> = Vec::new();
        while chosen.len() < config.replicas.max(1) {
            let leads = chosen.is_empty() && group != meta;
            let free =
                loads.iter_mut().filter(|load| chosen.iter().all(|voter| voter.node != load.node));
            let best = free.min_by_key(|load| {
                let in_zone =
                    chosen.iter().filter(|voter| load.zone.is_some() && voter.zone == load.zone);
                let rank = rank(&config.leader_zones, load.zone);
                (in_zone.count(), rank, if leads { load.leads } else { 0 }, load.replicas)
            });
            let Some(best) = best else { break };
            best.replicas = best.replicas.saturating_add(1);
            best.leads = best.leads.saturating_add(usize::from(leads));
            chosen.push(*best);
        }
        placement.insert(group, chosen.iter().map(|voter| voter.node).collect());
    }
    placement.entry(meta).or_default().sort_by_key(|node| {
        let load = loads.iter().find(|load| load.node == *node)?;
        Some((rank(&config.leader_zones, load.zone), load.leads))
    });
    placement
}

#[cfg(test)]
mod tests {
    use ledger::Shards;

    use super::*;

    fn config(nodes: u64, replicas: usize) -> NodeConfig {
        let peers = (1..=nodes).map(|node| (node, String::new())).collect();
        let shards = Shards::new(16).unwrap();
        NodeConfig { replicas, ..NodeConfig::new(1, "".into(), peers, shards, &ledger::NoProducts) }
    }

    fn voters(shard: u16, config: &NodeConfig) -> Vec<u64> {
        super::voters(GroupId::single(shard), config)
    }

    /// A configuration with one node for each letter of `zones`. The letter is the node's zone.
    fn zoned(zones: &str, replicas: usize, groups: u16) -> NodeConfig {
        let config = config(u64::try_from(zones.len()).unwrap(), replicas);
        let zones = (1..).zip(zones.chars().map(String::from)).collect();
        NodeConfig { zones, groups: Some(groups), shards: Shards::new(64).unwrap(), ..config }
    }

    #[test]
    fn no_zone_gets_a_majority() {
        for (zones, replicas) in [("aaabbbccc", 3), ("aaaaabc", 3), ("aabbccd", 3), ("aaaabbc", 5)]
        {
            for groups in [1, 5, 64] {
                let config = zoned(zones, replicas, groups);
                for group in config.shards.first_groups(config.groups) {
                    let voters = super::voters(group, &config);
                    assert_eq!(voters.len(), replicas);
                    for zone in config.zones.values() {
                        let held = voters.iter().filter(|node| config.zones[*node] == *zone);
                        assert!(held.count() <= replicas / 2, "{zones}: {voters:?}");
                    }
                }
            }
        }
    }

    #[test]
    fn replicas_and_leaders_spread_over_many_nodes() {
        let placement = by_load(&zoned(&"abc".repeat(9), 3, 27));
        for node in 1..=27 {
            let replicas = placement.values().filter(|voters| voters.contains(&node)).count();
            assert!((3..=4).contains(&replicas), "{placement:?}");
            assert!(placement.values().any(|voters| voters[0] == node), "{placement:?}");
        }
        let few = by_load(&NodeConfig { groups: Some(2), ..config(9, 3) });
        assert_eq!(Vec::from_iter(few.into_values().flatten()), Vec::from_iter(1..=9_u64));
    }

    #[test]
    fn every_group_begins_in_the_first_leader_zone_and_has_most_replicas_in_the_first_two() {
        for (zones, replicas, expected) in [("aabbccdd", 3, "dc"), ("aabbcccddd", 5, "dcd")] {
            let leader_zones = vec!["d".to_owned(), "c".to_owned()];
            let config = NodeConfig { leader_zones, ..zoned(zones, replicas, 8) };
            for voters in by_load(&config).values() {
                let zones = voters.iter().map(|node| config.zones[node].as_str());
                assert_eq!(config.zones[&voters[0]], "d");
                let mut listed: Vec<_> = zones.filter(|zone| *zone >= "c").collect();
                let mut expected: Vec<_> = expected.split_inclusive(|_| true).collect();
                listed.sort_unstable();
                expected.sort_unstable();
                assert_eq!(listed, expected, "{voters:?}");
            }
        }
    }

    #[test]
    fn other_zones_give_another_fingerprint() {
        assert_ne!(fingerprint(&zoned("aabbcc", 3, 2)), fingerprint(&zoned("abcabc", 3, 2)));
    }

    #[test]
    fn without_zones_the_nodes_share_the_shards_evenly() {
        assert_eq!([0, 1, 2].map(|shard| voters(shard, &config(3, 3))[0]), [1, 2, 3]);
        assert_eq!(voters(7, &config(1, 3)), [1]);
        for node in 1..=5 {
            let of = (0..=16).filter(|shard| voters(*shard, &config(5, 3)).contains(&node)).count();
            assert!((10..=11).contains(&of), "node {node} has {of} of 51 replicas");
        }
    }
}
