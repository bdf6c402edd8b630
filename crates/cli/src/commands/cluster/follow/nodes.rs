//! A continuous backup's view of the cluster, and its connections. All calls block.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use app::exit::Failure;
use futures::future::join_all;
use tokio::runtime::{Builder, Handle};
use wire::proto::cluster::{NodeStatus, ReadLogRequest};

use super::super::admin_client::{AdminClient, BackupClient};
use super::super::view::View;

/// The nodes' status is read after every failure, and otherwise this often.
const LOOK_EVERY: Duration = Duration::from_secs(60);

/// How long a node may take for a page of its log.
pub(super) const PAGE_WAIT_MAX: Duration = Duration::from_secs(3);

/// Makes a client with the certificate that is in its file now.
pub(in crate::commands::cluster) type Dial<'a> = &'a dyn Fn() -> Result<AdminClient, Failure>;

pub(super) struct Nodes<'a> {
    known: BTreeMap<u64, String>,
    dial: Dial<'a>,
    pub(super) admin: AdminClient,
    pub(super) view: View,
    /// When the view was read. `None` if it may be stale.
    looked: Option<Instant>,
    pub(super) clients: BTreeMap<u64, BackupClient>,
    pub(super) runtime: Handle,
}

impl<'a> Nodes<'a> {
    pub(super) fn new(known: BTreeMap<u64, String>, dial: Dial<'a>) -> Result<Self, Failure> {
        let driver = Builder::new_current_thread().enable_all().build();
        let driver = driver.map_err(|why| Failure::io("cannot start a runtime", &why))?;
        let runtime = driver.handle().clone();
        // Nodes close a connection that misses their pings, so it must run while we wait for the store.
        std::thread::spawn(move || driver.block_on(std::future::pending::<()>()));
        let (view, looked, clients) = Default::default();
        Ok(Self { known, dial, admin: dial()?, view, looked, clients, runtime })
    }

    /// Reads every node's status, tells it how far the backup is, and returns the shard count.
    pub(super) fn look(&mut self, backed_up_ms: u64) -> Result<u16, Failure> {
        // Halfway through a renewal the files do not fit together, and the old certificate still works.
        if let Ok(admin) = (self.dial)() {
            self.admin = admin;
        }
        self.view = self.runtime.block_on(View::gather(&self.known, &self.admin));
        let shards = self.view.meta.ok_or_else(|| self.view.no_node_answers())?;
        for (node, seen) in &self.view.nodes {
            self.known.entry(*node).or_insert_with(|| seen.address.clone());
        }
        self.known.retain(|node, _| !self.view.is_retired(*node));
        let up = self.view.nodes.iter().filter(|(_, seen)| seen.status.is_some());
        let connecting = up.map(async |(node, seen)| {
            let mut client = self.admin.for_backup(&seen.address).await.ok()?;
            let report = ReadLogRequest { group_id: u32::MAX, after: 0, backed_up_ms };
            let _no_such_group = tokio::time::timeout(PAGE_WAIT_MAX, client.read_log(report)).await;
            Some((*node, client))
        });
        self.clients = self.runtime.block_on(join_all(connecting)).into_iter().flatten().collect();
        self.looked = self.applied().map(|_| Instant::now());
        Ok(shards)
    }

    pub(super) fn is_stale(&self) -> bool {
        self.looked.is_none_or(|at| at.elapsed() >= LOOK_EVERY)
    }

    pub(super) const fn doubt(&mut self) {
        self.looked = None;
    }

    pub(super) fn statuses(&self) -> impl Iterator<Item = &NodeStatus> {
        self.view.nodes.values().filter_map(|seen| seen.status.as_ref())
    }

    pub(super) fn disks(&self) -> BTreeSet<String> {
        self.statuses().map(|status| hex::encode(&status.disk)).collect()
    }

    /// The last entry that each group's leader has applied, if all have leaders and none is sealed.
    pub(super) fn applied(&self) -> Option<BTreeMap<u32, u64>> {
        let applied = self.view.shards.values().map(|group| {
            let leader = self.view.replica(group.id.first(), group.leader?)?;
            (!group.is_sealed && !leader.is_settling)
                .then_some((group.id.to_bits(), leader.applied_index))
        });
        applied.collect()
    }
}
