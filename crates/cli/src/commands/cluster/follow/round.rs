//! One round of reading: every group's log from the backup's cursor on.
//!
//! Each read begins a little before the cursor, and checks that the node still has the entries that
//! the backup ends with. At a seal, the group's cursor gives way to those of its successors.

use std::collections::BTreeMap;

use app::exit::Failure;
use bytes::Bytes;
use consensus::backup::EntryKind;
use futures::future::join_all;
use ledger::GroupId;
use wire::proto::cluster::{LogPage, ReadLogRequest};

use super::super::admin_client::{BackupClient, failure};
use super::nodes::{Nodes, PAGE_WAIT_MAX};
use crate::backup::store::{Segment, Tail};

/// Bytes of new entries in one round, for all groups together.
const ROUND_BYTES_MAX: u64 = 64 << 20;

/// A tail reaches back to the last batch, or over this many elections and membership changes.
const TAIL_ENTRIES_MAX: usize = 16;

const PURGED: &str = "the nodes no longer have the log that the backup needs";
const DIVERGED: &str =
    "the nodes' log is not the one that was backed up, as after a rollback of their disks";
pub(super) const REGROUPED: &str = "groups were split or merged, and their log cannot be followed";

#[derive(Default)]
pub(super) struct Round {
    /// The non-empty pages.
    pub(super) pages: Vec<LogPage>,
    /// The position after these pages.
    pub(super) cursors: BTreeMap<u32, u64>,
    pub(super) tails: BTreeMap<u32, Tail>,
    /// No entry has a later time. 0 if no group answered.
    pub(super) at_ms: u64,
    /// Everything acknowledged before this time has been read. Set only if every group was read to
    /// its end.
    pub(super) complete_ms: Option<u64>,
    /// There is more to read at once.
    pub(super) is_behind: bool,
    /// Why the chain cannot be continued.
    pub(super) broken: Option<&'static str>,
    /// No node served a group's log, and another group has its shards.
    pub(super) lacks_group: bool,
    pub(super) failure: Option<Failure>,
}

enum Unread {
    Broken(&'static str),
    Failed(Failure),
}

/// The read of one group.
struct Reader {
    group: GroupId,
    cursor: u64,
    tail: Option<Tail>,
    bytes_max: u64,
    backed_up_ms: u64,
}

fn end_of(page: &LogPage) -> u64 {
    page.first_index.saturating_add(page.entries.len() as u64).saturating_sub(1)
}

pub(super) fn bytes_of(page: &LogPage) -> u64 {
    page.entries.iter().map(|entry| entry.len() as u64).sum()
}

impl Round {
    pub(super) fn read(nodes: &mut Nodes<'_>, last: &Segment, backed_up_ms: u64) -> Self {
        let bytes_max = ROUND_BYTES_MAX.checked_div(last.cursors.len() as u64).unwrap_or(0);
        let reads = last.cursors.iter().map(async |(&id, &cursor)| {
            let (group, tail) = (GroupId::from_bits(id), last.tails.get(&id).copied());
            (group, Reader { group, cursor, tail, bytes_max, backed_up_ms }.read(nodes).await)
        });
        let mut round =
            Self { cursors: last.cursors.clone(), tails: last.tails.clone(), ..Self::default() };
        for (group, read) in nodes.runtime.block_on(join_all(reads)) {
            match read {
                Ok((page, tail)) => round.add(page, tail),
                Err(Unread::Broken(why)) => round.broken = Some(why),
                Err(Unread::Failed(why)) => {
                    let owner = nodes.view.group_of(group.first());
                    round.lacks_group |= owner
                        .is_some_and(|it| it.id != group && it.leader.is_some() && !it.is_sealed);
                    round.failure = Some(why);
                }
            }
        }
        let has_seal = !round.cursors.keys().eq(last.cursors.keys());
        round.is_behind |= has_seal;
        round.complete_ms.take_if(|_| round.is_behind || round.failure.is_some());
        if has_seal || round.failure.is_some() {
            nodes.doubt();
        }
        round
    }

    fn add(&mut self, page: LogPage, tail: Option<Tail>) {
        let group = page.group_id;
        self.complete_ms = Some(self.complete_ms.unwrap_or(u64::MAX).min(page.asked_ms));
        self.at_ms = self.at_ms.max(page.asked_ms).max(page.log_time_ms);
        self.is_behind |= end_of(&page) < page.last_index;
        self.cursors.insert(group, end_of(&page));
        self.tails.extend(tail.map(|tail| (group, tail)));
        for (index, entry) in (page.first_index..).zip(&page.entries) {
            if let EntryKind::Seal(successors) = EntryKind::of(index, entry) {
                self.cursors.remove(&group);
                self.tails.remove(&group);
                self.cursors
                    .extend(successors.into_iter().map(|(id, origin)| (id.to_bits(), origin)));
                break;
            }
        }
        if !page.entries.is_empty() {
            self.pages.push(page);
        }
    }
}

impl Reader {
    /// Asks the leader. Without one it asks every node, since any replica may have a sealed group's log.
    async fn read(&self, nodes: &Nodes<'_>) -> Result<(LogPage, Option<Tail>), Unread> {
        let seen = nodes.view.group_of(self.group.first());
        let leader =
            seen.filter(|it| it.id == self.group && !it.is_sealed).and_then(|it| it.leader);
        let mut unread = self.no_leader();
        for (_, client) in
            nodes.clients.iter().filter(|(node, _)| leader.is_none_or(|it| it == **node))
        {
            match self.read_from(&mut client.clone()).await {
                Ok(read) => return Ok(read),
                Err(Unread::Failed(_)) if leader.is_none() => {}
                Err(why) => unread = why,
            }
        }
        Err(unread)
    }

    /// Returns the entries after the cursor, and the new tail.
    async fn read_from(
        &self,
        client: &mut BackupClient,
    ) -> Result<(LogPage, Option<Tail>), Unread> {
        let wanted = self.tail.map_or(TAIL_ENTRIES_MAX, |tail| tail.entries);
        let mut overlap = wanted.min(usize::try_from(self.cursor).unwrap_or(usize::MAX));
        let mut page = loop {
            match self.pages_after(self.cursor.saturating_sub(overlap as u64), client).await {
                // An idle group purges its log right up to the cursor.
                Err(Unread::Broken(PURGED)) if overlap > 0 => overlap /= 2,
                read => break read?,
            }
        };
        let known = page.entries.get(..overlap).ok_or(Unread::Broken(DIVERGED))?;
        if overlap == wanted && self.tail.is_some_and(|tail| tail != Tail::of(known)) {
            return Err(Unread::Broken(DIVERGED));
        }
        let tail = tail_of(&page.entries);
        page.entries.drain(..overlap);
        page.first_index = self.cursor.saturating_add(1);
        Ok((page, tail))
    }

    /// Joins pages up to the log end that the first one reports, or up to the size limit.
    async fn pages_after(&self, after: u64, client: &mut BackupClient) -> Result<LogPage, Unread> {
        let mut all = self.page_after(after, client).await?;
        while end_of(&all) < all.last_index
            && (end_of(&all) <= self.cursor || bytes_of(&all) < self.bytes_max)
        {
            let mut page = self.page_after(end_of(&all), client).await?;
            all.entries.append(&mut page.entries);
            all.log_time_ms = page.log_time_ms;
            all.last_index = all.last_index.min(page.last_index);
        }
        Ok(all)
    }

    async fn page_after(&self, after: u64, client: &mut BackupClient) -> Result<LogPage, Unread> {
        let request = ReadLogRequest {
            group_id: self.group.to_bits(),
            after,
            backed_up_ms: self.backed_up_ms,
        };
        let page = tokio::time::timeout(PAGE_WAIT_MAX, client.read_log(request)).await;
        let page = page.map_err(|_late| self.no_leader())?;
        match page.map_err(|why| Unread::Failed(failure(&why)))?.into_inner() {
            page if page.last_index < self.cursor => Err(Unread::Broken(DIVERGED)),
            page if page.is_gone => Err(Unread::Broken(PURGED)),
            page => Ok(page),
        }
    }

    fn no_leader(&self) -> Unread {
        let what = format!("group {} has no leader that answers", self.group);
        Unread::Failed(Failure::coded("NO_LEADER", what))
    }
}

fn tail_of(entries: &[Bytes]) -> Option<Tail> {
    let last = entries.rchunks(TAIL_ENTRIES_MAX).next()?;
    let batch = last.iter().rposition(|entry| EntryKind::of(0, entry) == EntryKind::Batch);
    last.get(batch.unwrap_or(0)..).map(Tail::of)
}
