//! A gateway's configuration: the nodes' addresses, and its limits.

use std::collections::BTreeMap;

use ledger::Shards;

/// The most candidate nodes for one shard: all nodes of the largest cluster.
const REPLICAS_MAX: usize = 128;

/// The candidate nodes of each shard and of the meta group, as node id and gRPC `host:port`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topology {
    shards: Shards,
    replicas: Vec<BTreeMap<u64, String>>,
    distances: BTreeMap<u64, usize>,
}

impl Topology {
    /// A topology in which any node may have any shard. The gateway discovers the placement.
    #[must_use]
    pub fn everywhere(shards: Shards, nodes: &BTreeMap<u64, String>) -> Self {
        let replicas = shards.groups().map(|_| nodes.clone()).collect();
        Self { shards, replicas, distances: BTreeMap::new() }
    }

    /// A topology with a list of nodes for each shard in order, and then for the meta group.
    #[must_use]
    pub const fn placed(shards: Shards, replicas: Vec<BTreeMap<u64, String>>) -> Self {
        Self { shards, replicas, distances: BTreeMap::new() }
    }

    /// Makes stale reads prefer the nodes with the lowest numbers. Nodes without one come last.
    #[must_use]
    pub fn with_distances(self, distances: BTreeMap<u64, usize>) -> Self {
        Self { distances, ..self }
    }

    pub(crate) const fn distances(&self) -> &BTreeMap<u64, usize> {
        &self.distances
    }

    #[must_use]
    pub const fn shards(&self) -> Shards {
        self.shards
    }

    /// The nodes of each shard in order, and then of the meta group.
    #[must_use]
    pub fn replicas(&self) -> &[BTreeMap<u64, String>] {
        &self.replicas
    }

    fn check(&self) -> Result<(), ConfigError> {
        let placed = self.replicas.len();
        if placed != self.shards.groups().count() {
            return Err(ConfigError::Placement { shards: self.shards.count(), placed });
        }
        for (shard, replicas) in (0_u16..).zip(&self.replicas) {
            if !(1..=REPLICAS_MAX).contains(&replicas.len()) {
                return Err(ConfigError::Replicas { shard, replicas: replicas.len() });
            }
            for (node, address) in replicas {
                if !is_address(address) {
                    return Err(ConfigError::Address { node: *node, address: address.clone() });
                }
            }
        }
        Ok(())
    }
}

/// Whether a text is `host:port`.
pub(crate) fn is_address(text: &str) -> bool {
    let Some((host, port)) = text.rsplit_once(':') else { return false };
    let plain = !host.is_empty() && !host.contains(['/', '@', ' ']);
    plain && port.parse::<u16>().is_ok_and(|port| port > 0)
}

/// A gateway's resource limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Requests that wait for their outcomes.
    pub requests_in_flight: usize,
    /// The total size of their records.
    pub bytes_in_flight: usize,
    /// Frames in flight to one group. A few keep the leader busy, and more only make the frames
    /// smaller.
    pub frames_in_flight: usize,
    /// Concurrent calls and sessions on one connection.
    pub streams_per_connection: u32,
    pub connections: usize,
}

impl Default for Limits {
    /// 16 full batches, 64 MiB of records, 4 frames, 1,024 calls per connection and 4,096
    /// connections.
    fn default() -> Self {
        Self {
            requests_in_flight: 16 * wire::limits::BATCH_REQUESTS_MAX,
            bytes_in_flight: 64 << 20,
            frames_in_flight: 4,
            streams_per_connection: 1_024,
            connections: 4_096,
        }
    }
}

impl Limits {
    fn check(&self) -> Result<(), ConfigError> {
        let Self {
            requests_in_flight,
            bytes_in_flight,
            frames_in_flight,
            streams_per_connection,
            connections,
        } = *self;
        let limits = [
            ("requests_in_flight", requests_in_flight, 1 << 24),
            ("bytes_in_flight", bytes_in_flight, 4 << 30),
            // A node answers at most 64 frames of one stream at once.
            ("frames_in_flight", frames_in_flight, 64),
            (
                "streams_per_connection",
                usize::try_from(streams_per_connection).unwrap_or(0),
                1 << 16,
            ),
            ("connections", connections, 1 << 16),
        ];
        for (name, value, max) in limits {
            if !(1..=max).contains(&value) {
                return Err(ConfigError::Limit { name, value, max });
            }
        }
        Ok(())
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GatewayConfig {
    pub topology: Topology,
    pub limits: Limits,
}

impl GatewayConfig {
    #[must_use]
    pub fn new(topology: Topology) -> Self {
        Self { topology, limits: Limits::default() }
    }

    pub fn validate(&self) -> Result<(), ConfigError> {
        self.topology.check()?;
        self.limits.check()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    #[error("{shards} shards and the meta group, but replicas of {placed} are placed")]
    Placement { shards: u16, placed: usize },
    #[error("shard {shard} has {replicas} replicas; 1 to {REPLICAS_MAX} are possible")]
    Replicas { shard: u16, replicas: usize },
    #[error("node {node}: `{address}` is not host:port")]
    Address { node: u64, address: String },
    #[error("limits.{name} is {value}; 1 to {max} are possible")]
    Limit { name: &'static str, value: usize, max: usize },
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(address: &str) -> GatewayConfig {
        let nodes = BTreeMap::from([(1, address.to_owned())]);
        GatewayConfig::new(Topology::everywhere(Shards::new(2).unwrap(), &nodes))
    }

    #[test]
    fn a_configuration_is_checked_before_anything_runs() {
        for address in ["127.0.0.1:7101", "n1.example.com:7101", "[::1]:7101"] {
            assert_eq!(config(address).validate(), Ok(()), "{address}");
        }
        for address in ["", "n1", ":7101", "n1:0", "n1:http", "http://n1:7101", "n1:70000", "a b:1"]
        {
            let refused = ConfigError::Address { node: 1, address: address.to_owned() };
            assert_eq!(config(address).validate(), Err(refused), "{address}");
        }
        let nobody = Topology::everywhere(Shards::new(2).unwrap(), &BTreeMap::new());
        let refused = Err(ConfigError::Replicas { shard: 0, replicas: 0 });
        assert_eq!(GatewayConfig::new(nobody).validate(), refused);
        let half = Topology::placed(Shards::new(2).unwrap(), vec![BTreeMap::new()]);
        let refused = Err(ConfigError::Placement { shards: 2, placed: 1 });
        assert_eq!(GatewayConfig::new(half).validate(), refused);
        for frames_in_flight in [0, 65] {
            let mut config = config("n1:1");
            config.limits.frames_in_flight = frames_in_flight;
            assert!(config.validate().is_err(), "{frames_in_flight}");
        }
    }
}
