//! The account of what stopped nodes' disks have, and the backup made from them has not.

use std::io;

use ledger::{Batch, BookedJournal, Child, GroupId, JournalBlock, Request, Shards, Time};
use openraft::EntryPayload;

use super::disks::Disks;
use super::replay::{ReplayError, shard_of};
use crate::group::seal::Seal;
use crate::raft::{BatchBytes, codec};
use crate::shard::Shard;

/// The maximum number of omitted requests listed per shard. The rest are only counted.
const LISTED_MAX: usize = 10_000;

/// Journal blocks read from memory at once: about half a megabyte.
const BLOCKS_AT_ONCE: u16 = 128;

#[derive(Clone, Debug, Default)]
pub struct LeftOut {
    /// The shard whose log lacks the message at which this shard stopped.
    pub waits_for: Option<u16>,
    /// The client requests that are still in a log.
    pub count: u64,
    /// The first of them, with their log times.
    pub requests: Vec<(Time, Request)>,
    /// The journals, including those whose requests were purged from the logs.
    pub journals: u64,
}

/// Where a shard's state in the backup ends.
#[derive(Clone, Copy, Debug)]
pub(super) enum Reach {
    /// Before this entry of this group.
    Before(GroupId, u64),
    /// An earlier backup records no log position.
    Until(Time),
}

impl Reach {
    /// The first entry of a group that the shard may lack.
    fn first_missing(self, group: GroupId) -> Option<u64> {
        match self {
            Self::Before(own, index) if own == group => Some(index),
            Self::Before(own, _) => group.supersedes(own).then_some(0),
            Self::Until(_) => Some(0),
        }
    }

    fn lacks(self, group: GroupId, index: u64, at: Time) -> bool {
        match self {
            Self::Before(..) => self.first_missing(group).is_some_and(|first| first <= index),
            Self::Until(time) => time < at,
        }
    }
}

/// Adds the requests beyond each shard's reach to its report.
pub(super) fn list_requests(
    disks: &Disks,
    shards: Shards,
    reports: &mut [(Reach, &mut LeftOut)],
) -> io::Result<()> {
    for (&group, log) in &disks.logs {
        let its_reports = group.shards().filter_map(|shard| reports.get(usize::from(shard)));
        let mut next = its_reports.filter_map(|(reach, _)| reach.first_missing(group)).min();
        'log: while let Some(first) = next {
            next = log.after_gap(first);
            for (index, body) in log.read(first)? {
                next = index.checked_add(1);
                let payload = codec::decode_entry(index, &body)?.payload;
                let EntryPayload::Normal(BatchBytes(bytes)) = payload else { continue };
                if Seal::decode(&bytes).is_some() {
                    break 'log;
                }
                let batch = Batch::decode(&bytes).map_err(io::Error::other)?;
                for request in batch.requests().iter().filter(|it| !it.command.is_internal()) {
                    let shard = usize::from(shard_of(request, group, shards));
                    if let Some((reach, left_out)) = reports.get_mut(shard)
                        && reach.lacks(group, index, batch.at())
                    {
                        left_out.count = left_out.count.saturating_add(1);
                        if left_out.requests.len() < LISTED_MAX {
                            left_out.requests.push((batch.at(), request.clone()));
                        }
                    }
                }
            }
        }
    }
    Ok(())
}

/// Passes a shard's journals after a step to `report`, oldest first, and returns their number.
pub(super) fn list_journals(
    shard: &Shard,
    step: u64,
    report: &mut dyn FnMut(&BookedJournal) -> io::Result<()>,
) -> Result<u64, ReplayError> {
    let mut count = 0_u64;
    let mut report_block = |child| {
        let block = JournalBlock::read(child).map_err(io::Error::other)?;
        let journals = block.journals(shard.number).map_err(io::Error::other)?;
        journals.iter().try_for_each(&mut *report)?;
        count = count.saturating_add(journals.len() as u64);
        io::Result::Ok((block.index, block.position.saturating_add(1)))
    };
    let mut next = (step.saturating_add(1), 0);
    let (lower, upper) = JournalBlock::scan_from(next, BLOCKS_AT_ONCE).key_range();
    // Earlier volumes may be archived, and a recovery does not read the archive.
    let volumes = shard.checkpoints.cold().volumes();
    for volume in volumes.iter().filter(|volume| volume.facts().interval.last.0 > step) {
        for record in volume.range(&lower, &upper) {
            let (key, value) = record?;
            next = report_block(Child::from_cold(&key, &value).map_err(io::Error::other)?)?;
        }
    }
    loop {
        let scan = JournalBlock::scan_from(next, BLOCKS_AT_ONCE);
        let blocks = shard.state.ledger().recent_children(&scan);
        if blocks.is_empty() {
            return Ok(count);
        }
        for block in blocks {
            next = report_block(block)?;
        }
    }
}
