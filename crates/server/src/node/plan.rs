//! A node's configuration, and its translation for consensus and TLS.

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use access::tls::{Acceptor, ClientAuth, Identity};
use app::config::tls::Files;
use app::config::{StoreKind, Topology};
use app::exit::Failure;
use consensus::{CheckpointOptions, NodeConfig, PeerTls, ScrubOptions, SpaceOptions, Timing};

use crate::Ports;
use crate::admin::Metrics;
use crate::certificates::Certificates;
use crate::partition::Partition;

/// A node's resolved configuration.
#[derive(Clone, Debug)]
pub struct Plan {
    pub topology: Topology,
    pub id: u64,
    /// The listen address, if it differs from the address in the topology.
    pub listen: Option<String>,
    pub data: PathBuf,
    pub ports: Ports,
    pub joins: bool,
    /// Whether it has its own supervised process. If so, it transfers leadership before it stops,
    /// and the operator API can restart it. False when all nodes stop together.
    pub hands_over: bool,
    /// Its TLS files, or `None` for plaintext.
    pub files: Option<Files>,
    /// The demo's network partition. `None` elsewhere.
    pub partition: Option<Partition>,
    /// Its worker threads. A single worker runs on the calling thread.
    pub threads: NonZeroUsize,
}

impl Plan {
    /// The labels of its build info metric.
    pub(super) fn about(&self) -> [(&'static str, String); 3] {
        let cluster = self.topology.name.clone();
        [("cluster", cluster), ("role", "node".to_owned()), ("node", self.id.to_string())]
    }

    pub(super) fn config(&self, metrics: &Metrics, tls: Option<PeerTls>) -> NodeConfig {
        let peers = self.topology.peers();
        let mut config = NodeConfig::new(
            self.id,
            self.data.clone(),
            peers,
            self.topology.shards(),
            &products::Business,
        );
        config.groups = self.topology.groups;
        config.replicas = self.topology.replication();
        config.voters_min = self.topology.replicas;
        config.zones = self.topology.zones();
        config.leader_zones.clone_from(&self.topology.leader_zones);
        config.spread_leaders_after = self.topology.spread_leaders_after();
        config.joins = self.joins;
        config.test_clock = self.topology.test_clock_start();
        let (consensus, store) = (self.topology.consensus, self.topology.store);
        config.timing = Timing {
            heartbeat_ms: consensus.heartbeat_ms,
            election_min_ms: consensus.election_min_ms,
            election_max_ms: consensus.election_max_ms,
            ..Timing::default()
        };
        let (usual, spill_bytes) =
            (CheckpointOptions::default(), store.checkpoint_log_bytes.div_ceil(8));
        config.checkpoint = CheckpointOptions {
            log_bytes_min: store.checkpoint_log_bytes,
            spill_bytes,
            spill_bytes_max: spill_bytes.saturating_add(spill_bytes / 4).max(usual.spill_bytes_max),
            log_held_bytes_max: store.checkpoint_behind_bytes,
            ..usual
        };
        config.set_memory(store.memory_bytes);
        config.log.segment_bytes = store.log_segment_bytes;
        config.space = SpaceOptions {
            free_bytes_min: store.free_bytes_min,
            free_percent_min: store.free_percent_min,
        };
        config.scrub = ScrubOptions {
            every: Duration::from_secs(store.scrub_every_s),
            bytes_per_second: store.scrub_bytes_per_second,
        };
        config.meter = consensus::Meter::new(metrics.recorder());
        config.store = match store.kind {
            StoreKind::Sled => consensus::StoreKind::Sled,
            StoreKind::Redb => consensus::StoreKind::Redb,
            StoreKind::Memory => consensus::StoreKind::Memory,
        };
        config.tls = tls;
        config
    }

    /// The TLS configuration for incoming connections and for dialling peers.
    pub(super) fn tls(&self) -> Result<(Acceptor, Option<PeerTls>, Certificates), Failure> {
        let Some(files) = &self.files else {
            return Ok((Acceptor::plaintext(), None, Certificates::default()));
        };
        let identity = files.clone().follow()?;
        let acceptor = Acceptor::of(identity.clone(), ClientAuth::Members);
        let acceptor = acceptor.map_err(|why| Failure::config(why.to_string()))?;
        let certificates = Certificates::new(Some(identity.clone()));
        let peers = PeerTls::new(move |node| {
            let now: Arc<Identity> = Arc::clone(&identity.borrow());
            now.dialler_to(node)
        });
        Ok((acceptor, Some(peers), certificates))
    }
}
