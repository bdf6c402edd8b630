//! The shard count that a data directory was created with.
//!
//! An account's shard follows from its id and the count, so a log replayed under another count
//! gives other results. The count is therefore checked before any group is opened.
//!
//! An empty file such as `SHARDS-4` records it: a name is created atomically and has no content to
//! damage. In an older directory without that file, the count is read once from a checkpoint or
//! from the log.

use std::io;
use std::path::Path;

use ledger::{Batch, Command, ImagePage, Message};
use openraft::EntryPayload;
use storage::log::Log;
use storage::store::{Checkpoints, Parts};

use super::OpenError;
use super::data_dir::{create_mark, group_dirs, names};
use crate::config::NodeConfig;
use crate::raft::codec;
use crate::raft::log_store::READ_BYTES_MAX;

const PREFIX: &str = "SHARDS-";

#[must_use]
pub fn recorded_shard_count(data_dir: &Path) -> Option<u16> {
    names(data_dir).find_map(|name| name.strip_prefix(PREFIX)?.parse().ok())
}

/// Fails if the data was created with a different shard count than the configured one. Records the
/// count if it is not recorded yet.
pub(super) fn check_or_mark(
    config: &NodeConfig,
    log: &Log,
    parts: &Parts,
) -> Result<(), OpenError> {
    let (dir, configured) = (&config.data_dir, config.shards.count());
    let recorded = recorded_shard_count(dir);
    let stored = match recorded {
        Some(count) if count == configured => return Ok(()),
        // A node that its peers refused because of its shard count has stored nothing, so its count
        // may still be corrected.
        Some(_) if log.groups().is_empty() => from_checkpoints(dir, parts),
        Some(count) => Some(count),
        None => from_log(log)?.or_else(|| from_checkpoints(dir, parts)),
    };
    if let Some(stored) = stored.filter(|stored| *stored != configured) {
        return Err(OpenError::ShardCount { stored, configured });
    }
    if let Some(unused) = recorded {
        std::fs::remove_file(dir.join(format!("{PREFIX}{unused}")))?;
    }
    Ok(mark(dir, configured)?)
}

pub(crate) fn mark(data_dir: &Path, count: u16) -> io::Result<()> {
    create_mark(data_dir, &format!("{PREFIX}{count}"))
}

/// Every checkpoint states the count. A damaged one is reported when its group is opened.
fn from_checkpoints(data_dir: &Path, parts: &Parts) -> Option<u16> {
    group_dirs(data_dir).find_map(|dir| {
        let opened = Checkpoints::open(&dir, parts.clone(), |_, pages| {
            pages.try_fold(None, |count: Option<u16>, page| {
                page.map(|(name, value)| count.or_else(|| ImagePage::shard_count(&name, &value)))
            })
        });
        opened.ok()?.1.image?.1
    })
}

/// The meta group's number equals the count. It appears in each group's first entries, and every
/// ten minutes after that.
fn from_log(log: &Log) -> io::Result<Option<u16>> {
    for group in log.groups() {
        let entries = log.group(group);
        let Some((mut next, last)) = entries.first_index().zip(entries.last_index()) else {
            continue;
        };
        while next <= last {
            let bodies = entries.read(next..last.saturating_add(1), READ_BYTES_MAX)?;
            next = bodies.last().map_or(last, |(index, _)| *index).saturating_add(1);
            for (index, body) in &bodies {
                if let EntryPayload::Normal(batch) = codec::decode_entry(*index, body)?.payload
                    && let Some(meta) = meta_group(group, &batch.0)
                {
                    return Ok(Some(meta));
                }
            }
        }
    }
    Ok(None)
}

/// Only the meta group receives reports, and only it sends the time and versioned records.
fn meta_group(group: u32, batch: &[u8]) -> Option<u16> {
    Batch::decode(batch).ok()?.requests().iter().find_map(|request| {
        if let Command::Deliver { from, message: Some((_, message)), .. } = &request.command {
            return matches!(message, Message::Told(_) | Message::Record { version: 1.., .. })
                .then_some(*from);
        }
        u16::try_from(group).ok().filter(|_| matches!(request.command, Command::Report { .. }))
    })
}
