//! Reads the cluster's status and logs for a continuous backup. All calls block.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use app::exit::Failure;
use futures::future::join_all;
use ledger::GroupId;
use tokio::runtime::Runtime;
use wire::FixedSettings;
use wire::proto::cluster::{LogPage, NodeStatus, ReadLogRequest};

use super::super::admin_client::{AdminClient, BackupClient, failure};
use super::super::view::View;

/// Bytes of entries in one round, for all groups together.
const ROUND_BYTES_MAX: u64 = 64 << 20;

/// How long a leader may take for a page.
const PAGE_WAIT_MAX: Duration = Duration::from_secs(3);

/// The nodes' status is read after every failure, and otherwise this often.
const LOOK_EVERY: Duration = Duration::from_secs(60);

pub(super) struct Nodes {
    known: BTreeMap<u64, String>,
    pub(super) admin: AdminClient,
    pub(super) view: View,
    /// When the view was read. `None` if it may be stale.
    looked: Option<Instant>,
    /// Connections to the leaders, by node.
    clients: BTreeMap<u64, BackupClient>,
    runtime: Runtime,
}

/// The leaders' replies in one round.
#[derive(Default)]
pub(super) struct Round {
    /// The non-empty pages.
    pub(super) pages: Vec<LogPage>,
    /// No entry has a later time.
    pub(super) at_ms: u64,
    /// Everything acknowledged before this time has been read. Set only if every group was read to
    /// its end.
    pub(super) complete_ms: Option<u64>,
    /// A group has more than the round had room for.
    pub(super) is_behind: bool,
    /// A group has purged entries that were not read.
    pub(super) is_gone: bool,
    pub(super) failure: Option<Failure>,
}

pub(super) fn end_of(page: &LogPage) -> u64 {
    page.first_index.saturating_add(page.entries.len() as u64).saturating_sub(1)
}

pub(super) fn bytes_of(page: &LogPage) -> u64 {
    page.entries.iter().map(|entry| entry.len() as u64).sum()
}

pub(super) fn runtime() -> Result<Runtime, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(|why| Failure::io("cannot start a runtime", &why))
}

impl Nodes {
    pub(super) fn new(known: BTreeMap<u64, String>, admin: AdminClient) -> Result<Self, Failure> {
        Ok(Self {
            known,
            admin,
            view: View::default(),
            looked: None,
            clients: BTreeMap::new(),
            runtime: runtime()?,
        })
    }

    /// Reads every node's status, connects to the leaders, and returns the shard count.
    pub(super) fn look(&mut self) -> Result<u16, Failure> {
        self.view = self.runtime.block_on(View::gather(&self.known, &self.admin));
        let shards = self.view.meta.ok_or_else(|| self.view.no_node_answers())?;
        for (node, seen) in &self.view.nodes {
            self.known.entry(*node).or_insert_with(|| seen.address.clone());
        }
        self.known.retain(|node, _| !self.view.is_retired(*node));
        let up = self.view.nodes.iter().filter(|(_, seen)| seen.status.is_some());
        let connecting = up.map(async |(node, seen)| {
            Some((*node, self.admin.for_backup(&seen.address).await.ok()?))
        });
        self.clients = self.runtime.block_on(join_all(connecting)).into_iter().flatten().collect();
        self.looked = self.groups().map(|_| Instant::now());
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

    pub(super) fn fixed_settings(&self) -> FixedSettings {
        self.view.fixed_settings()
    }

    /// The cluster's groups, if all have leaders and none is being split or merged.
    pub(super) fn groups(&self) -> Option<BTreeSet<u32>> {
        let groups = self.view.shards.values();
        groups
            .map(|group| {
                group.leader.filter(|_| !self.view.is_regrouping(group)).map(|_| group.id.to_bits())
            })
            .collect()
    }

    /// Reads each group's log after its cursor.
    pub(super) fn read_logs(&mut self, cursors: &BTreeMap<u32, u64>, backed_up_ms: u64) -> Round {
        let share = ROUND_BYTES_MAX.checked_div(cursors.len() as u64).unwrap_or(0);
        let reads = cursors.iter().map(|(&group_id, &after)| {
            self.read_log(ReadLogRequest { group_id, after, backed_up_ms }, share)
        });
        let (mut round, mut asked_ms) = (Round::default(), None);
        for read in self.runtime.block_on(join_all(reads)) {
            match read {
                Ok(pages) => {
                    let (Some(first), Some(last)) = (pages.first(), pages.last()) else { continue };
                    asked_ms = Some(asked_ms.unwrap_or(u64::MAX).min(first.asked_ms));
                    round.at_ms = round.at_ms.max(last.asked_ms).max(last.log_time_ms);
                    round.is_gone |= last.is_gone;
                    round.is_behind |= end_of(last) < first.last_index;
                    round.pages.extend(pages.into_iter().filter(|page| !page.entries.is_empty()));
                }
                Err(why) => round.failure = Some(why),
            }
        }
        round.complete_ms = asked_ms.filter(|_| !round.is_behind && round.failure.is_none());
        if round.failure.is_some() {
            self.doubt();
        }
        round
    }

    /// Reads pages up to the log end that the first page reports, or up to `bytes_max`.
    async fn read_log(
        &self,
        mut request: ReadLogRequest,
        bytes_max: u64,
    ) -> Result<Vec<LogPage>, Failure> {
        let group = GroupId::from_bits(request.group_id);
        let no_leader =
            || Failure::coded("NO_LEADER", format!("group {group} has no leader that answers"));
        let leader = self.view.group_of(group.first()).and_then(|group| group.leader);
        let mut client =
            leader.and_then(|leader| self.clients.get(&leader)).ok_or_else(no_leader)?.clone();
        let (mut pages, mut bytes) = (Vec::<LogPage>::new(), 0_u64);
        loop {
            let page = tokio::time::timeout(PAGE_WAIT_MAX, client.read_log(request)).await;
            let page =
                page.map_err(|_late| no_leader())?.map_err(|why| failure(&why))?.into_inner();
            (request.after, bytes) = (end_of(&page), bytes.saturating_add(bytes_of(&page)));
            let is_last = page.is_gone
                || bytes >= bytes_max
                || request.after >= pages.first().unwrap_or(&page).last_index;
            pages.push(page);
            if is_last {
                return Ok(pages);
            }
        }
    }
}
