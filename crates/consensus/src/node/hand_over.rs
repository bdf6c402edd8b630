//! Every replica's part of a split or a merge: it hands the shards of sealed groups to their
//! successors.
//!
//! 1. **Start.** Once all predecessors are sealed here, the successors take over the same ledgers
//!    in memory, and elect leaders. Nothing is copied, so the pause does not depend on the size of
//!    the shards. The sealed groups keep [replicating](super::seal_delivery), for replicas that lag.
//! 2. **Settle.** Once a successor has had a leader, each successor writes a checkpoint in the
//!    background. A restart before that replays the predecessors up to their seals, and starts the
//!    successors again.
//! 3. **Retire.** The roster records the new epoch, and the predecessors and their logs are
//!    removed. A backup may [hold the logs](crate::backup::retention) a little longer.
//!
//! A replica that missed a seal learns of the successor from its peers' heartbeats. It retires its
//! old groups, and gets a snapshot.
//!
//! - **Invariant:** a node opens each shard at most once. A group starts only by hand-over, or when
//!   no overlapping group runs.
//! - **Invariant:** a group is retired only after a successor has had a leader, whose voters had
//!   applied the seals.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::try_join_all;
use ledger::GroupId;

use super::Site;
use crate::failpoint::{Operation, Plant};
use crate::group::Group;
use crate::group::checkpoint::{Mark, Meta};
use crate::group::seal::Seal;
use crate::group::state::GroupState;
use crate::peers::failover;
use crate::runtime;
use crate::stop::StopReason;

/// The polling interval for the timeouts below. Seals and elections wake the task at once.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// How long a merge waits for all of its groups to yield. After that it takes those that have.
const DONORS_WAIT: Duration = Duration::from_secs(1);

/// How often a follower claims leadership for a blocked merge: long enough for an election and a
/// seal.
const CLAIM_EVERY: Duration = Duration::from_secs(3);

/// The minimum time that sealed groups keep running, so that a slow replica still gets the seals
/// and needs no snapshot.
const RETIRE_AFTER: Duration = Duration::from_secs(1);

/// A superseded group that applies nothing for this long will not reach its seal.
const STALLED_AFTER: Duration = Duration::from_secs(2);

/// For each successor reported by peers: its predecessors' progress on this node, and the time at
/// which they count as stalled.
type Lagging = BTreeMap<GroupId, (u64, runtime::Instant)>;

/// Runs until shutdown. An error means that the node has been stopped.
pub(super) async fn run(site: Arc<Site>) -> Result<(), StopReason> {
    let mut going_down = site.going_down.subscribe();
    let (mut donors_until, mut claim_at, mut lagging) = (None, None, Lagging::new());
    let mut delivering = BTreeSet::new();
    site.purge_retired().await?;
    while !*going_down.borrow() {
        for group in site.groups() {
            site.start_successors(&group).await?;
        }
        delivering.retain(|group| site.responder.host(*group).is_some());
        for group in site.responder.hosts() {
            if group.state.is_sealed() && delivering.insert(group.id()) {
                site.deliver_seal(&group);
            }
        }
        if site.groups().iter().any(|group| group.state.is_sealed()) {
            let until = donors_until.get_or_insert_with(|| runtime::instant_in(DONORS_WAIT));
            site.answer_donors(runtime::is_past(*until));
            if runtime::is_past(*claim_at.get_or_insert_with(|| runtime::instant_in(CLAIM_EVERY))) {
                claim_at = None;
                site.claim_for_donors().await;
            }
        } else {
            (donors_until, claim_at) = (None, None);
        }
        site.retire_stalled(&mut lagging).await?;
        let has_room = *site.has_room.borrow();
        if site.retention.release(|| site.clock.now(), has_room) {
            site.purge_retired().await?;
        }
        tokio::select! {
            biased;
            _ = going_down.changed() => {}
            () = site.regrouping.notified() => {}
            () = runtime::sleep(LOOK_EVERY) => {}
        }
    }
    Ok(())
}

impl Site {
    /// Starts the successors that a group's seal names, if all their predecessors are ready.
    async fn start_successors(self: &Arc<Self>, group: &Group) -> Result<(), StopReason> {
        let Some(sealed) = group.state.sealed.borrow().clone() else { return Ok(()) };
        let Seal::Replace(succession) = &sealed.seal else { return Ok(()) };
        let is_ready = |source: &Arc<Group>| {
            source.state.is_sealed()
                && !source.state.is_settling()
                && !source.is_ending()
                && self.peers.roster.has_group(source.id())
        };
        let ids = std::iter::once(group.id()).chain(succession.donors.iter().copied());
        let sources: Option<Vec<_>> =
            ids.map(|id| self.responder.host(id).filter(is_ready)).collect();
        let Some(sources) = sources else { return Ok(()) };
        sources.iter().for_each(|source| source.is_ending.store(true, Ordering::Release));

        let origins = succession.origins(&sealed);
        // Record the members before a successor has a log, so that a rebuild knows which peers to
        // ask.
        origins
            .iter()
            .for_each(|origin| self.peers.roster.record(origin.group, &origin.last_membership));
        self.keep_roster().await?;
        let starting: Vec<_> =
            origins.into_iter().map(|origin| self.start_successor(origin, &sources)).collect();
        let successors = try_join_all(starting).await?;
        self.publish(&successors);
        for (rotation, successor) in (usize::from(group.id().first())..).zip(&successors) {
            let (responder, host) = (Arc::clone(&self.responder), Arc::clone(successor));
            let electing = async move { failover::elect_first(&responder, &host, rotation).await };
            // Spawned on the worker, so that the election runs after Raft's first poll has
            // published the voters.
            successor.worker.enter(|| drop(runtime::spawn(electing)));
        }
        let (site, mut going_down) = (Arc::clone(self), self.going_down.subscribe());
        runtime::spawn(async move {
            tokio::select! {
                biased;
                _ = going_down.wait_for(|is_down| *is_down) => {}
                _stopped = site.settle(&sources, &successors) => {}
            }
        });
        Ok(())
    }

    async fn start_successor(
        &self,
        origin: Meta,
        sources: &[Arc<Group>],
    ) -> Result<Arc<Group>, StopReason> {
        let id = origin.group;
        let shards = sources.iter().flat_map(|source| &source.state.shards);
        let shards = shards.filter(|shard| id.has(shard.number)).cloned().collect();
        let mark = Mark { is_written: false, ..Mark::new(origin, None) };
        let state = GroupState::new(id, shards, Some(mark), self.config.meter.clone());
        state.is_settling.store(true, Ordering::Release);
        // Raft purges the new log up to its origin. That sync also persists the commit of the
        // seals.
        let log = self.log_of(id);
        let raft = Box::pin(self.build_group(log.clone(), Arc::clone(&state))).await?;
        Operation::RegroupBuilt.reached();
        tracing::info!(group = %id, epoch = id.epoch(), "the group takes over its shards");
        Ok(self.run_group(raft, log, state))
    }

    async fn settle(
        &self,
        sources: &[Arc<Group>],
        successors: &[Arc<Group>],
    ) -> Result<(), StopReason> {
        let is_established = |group: &Arc<Group>| {
            let (id, heard) = (group.id(), self.responder.established());
            group.is_established() || heard.iter().any(|heard| *heard == id || heard.supersedes(id))
        };
        while !successors.iter().any(is_established) {
            runtime::sleep(LOOK_EVERY).await;
        }
        Operation::RegroupEstablished.reached();
        let retire_at = runtime::instant_in(RETIRE_AFTER);
        // A predecessor may still be writing a checkpoint. Wait for it here, so that the
        // successors' state machines do not have to.
        for successor in successors.iter().filter(|_| !Plant::RetireEarly.is_on()) {
            drop(successor.state.lock_folders().await);
            while successor.state.mark().is_none_or(|mark| !mark.is_written) {
                let failed = successor.checkpoint().await.err();
                successor.state.set_lacks_room(
                    failed.as_ref().is_some_and(|error| error.kind() == io::ErrorKind::StorageFull),
                );
                if successor.state.mark().is_none_or(|mark| !mark.is_written) {
                    runtime::sleep(LOOK_EVERY).await;
                }
            }
        }
        Operation::RegroupCheckpointed.reached();
        runtime::sleep_until(retire_at).await;

        self.peers
            .roster
            .retire_before(&successors.iter().map(|group| group.id()).collect::<Vec<_>>());
        self.keep_roster().await?;
        Operation::RegroupRetired.reached();
        for source in sources {
            self.retention.keep(source);
            source.shut_down().await;
            self.responder.close(source.id());
        }
        successors.iter().for_each(|group| group.state.is_settling.store(false, Ordering::Release));
        self.regrouping.notify_one();
        self.purge_retired().await
    }

    /// Retires the groups that have been replaced elsewhere, and that will not reach their seals here.
    async fn retire_stalled(&self, lagging: &mut Lagging) -> Result<(), StopReason> {
        let established = self.responder.established();
        lagging.retain(|successor, _| established.contains(successor));
        let mut has_retired = false;
        for successor in established {
            let mut old = self.responder.hosts();
            old.retain(|group| successor.supersedes(group.id()));
            if old.iter().any(|group| group.is_ending() || group.state.is_settling()) {
                lagging.remove(&successor);
                continue;
            }
            let applied =
                old.iter().map(|group| group.state.applied_index()).fold(0, u64::wrapping_add);
            let now = (applied, runtime::instant_in(STALLED_AFTER));
            let seen = lagging.entry(successor).or_insert(now);
            if seen.0 != applied {
                *seen = now;
            }
            if old.is_empty() || runtime::is_past(seen.1) {
                self.peers.roster.retire_before(&[successor]);
                has_retired = true;
            }
        }
        let mut retired = self.groups();
        retired.retain(|group| {
            !self.peers.roster.has_group(group.id())
                && !group.is_ending.swap(true, Ordering::AcqRel)
        });
        if !has_retired && retired.is_empty() {
            return Ok(());
        }
        self.keep_roster().await?;
        for group in retired {
            tracing::warn!(group = %group.id(), "the group was split or merged without this node, which drops its replica");
            self.close_group(&group).await;
        }
        self.purge_retired().await
    }

    /// Drops the entries of retired groups, which would keep the node's log from shrinking.
    pub(super) async fn purge_retired(&self) -> Result<(), StopReason> {
        let roster = &self.peers.roster;
        let mut retired: Vec<GroupId> =
            self.log.groups().into_iter().map(GroupId::from_bits).collect();
        retired.retain(|group| !roster.has_group(*group) && self.responder.host(*group).is_none());
        retired.retain(|group| self.retention.get(*group).is_none());
        self.keep_roster().await?;
        self.responder.witness.retain(|group| roster.has_group(group));
        for group in retired {
            self.log_of(group)
                .purge_all()
                .await
                .map_err(|error| self.raft_failed(group, &error))?;
        }
        Ok(())
    }
}
