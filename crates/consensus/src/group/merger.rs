//! Merges a shard's volumes in the background, at the lowest priority of all the node's work.
//!
//! A merge may rewrite gigabytes. If all replicas did that at full speed, it would saturate their
//! disks for a minute and delay the log, whatever its CPU priority. So a node merges one shard at a
//! time, and pauses after each small step in proportion to the step's duration. Unmerged volumes
//! slow down lookups, so the pauses shrink as the backlog grows.
//!
//! A merge also uses only idle CPU time. If the backlog reaches its bound, the merge restarts at
//! normal priority.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use storage::store::StoreError;
use tokio::sync::{Semaphore, watch};

use crate::cores;
use crate::group::keeper::Keeper;
use crate::shard::Shard;

/// With this many volumes waiting, a merge runs without pauses and at normal priority. With the
/// eight that start a merge, it runs an eighth of the time.
const BACKLOG_MAX: u32 = 64;

/// The longest pause. Closing the shard may have to wait this long.
const REST_MAX: Duration = Duration::from_millis(250);

/// The pause after a step, such that the merge runs for `backlog` / [`BACKLOG_MAX`] of the time.
fn rest_after(step: Duration, backlog: usize) -> Duration {
    let backlog = u32::try_from(backlog).unwrap_or(u32::MAX);
    let rest = step.saturating_mul(BACKLOG_MAX.saturating_sub(backlog)).checked_div(backlog);
    rest.unwrap_or_default().min(REST_MAX)
}

fn is_urgent(backlog: usize) -> bool {
    backlog >= BACKLOG_MAX as usize
}

/// The elapsed time minus the time that this thread waited for a core. That waiting relieves the
/// disk just as a pause does.
fn time_at_work(since: Instant) -> Duration {
    since.elapsed().saturating_sub(cores::times().unwrap_or_default().waited)
}

pub(crate) struct Merger {
    /// Signals each finished checkpoint.
    pub(crate) keeper: Arc<Keeper>,
    /// One permit per node, so that its shards take turns.
    pub(crate) turns: Arc<Semaphore>,
    pub(crate) ends: watch::Receiver<bool>,
}

impl Merger {
    /// Runs the merges that are due after each checkpoint, until the group stops on this node.
    pub(crate) async fn run(self) {
        loop {
            for shard in &self.keeper.state.shards {
                if let Err(error) = self.merge(shard).await {
                    tracing::warn!(shard = shard.number, %error, "volumes are not merged");
                }
            }
            // The keeper's final notification may have been consumed while waiting for the permit.
            if self.is_over() {
                return;
            }
            self.keeper.merges.notified().await;
        }
    }

    fn is_over(&self) -> bool {
        *self.ends.borrow() || self.keeper.state.first().stop.is_stopped()
    }

    /// Merges runs until none is due, or there is no room for the next.
    async fn merge(&self, shard: &Shard) -> io::Result<()> {
        let room = &self.keeper.room;
        while !self.is_over() {
            let checkpoints = Arc::clone(&shard.checkpoints);
            let due = checkpoints.merge_due();
            if due.is_empty() {
                break;
            }
            let bytes = due.iter().fold(0_u64, |sum, volume| sum.saturating_add(volume.len));
            let _turn = tokio::select! {
                biased;
                () = self.keeper.merges.notified() => continue,
                turn = self.turns.acquire() => turn.map_err(io::Error::other)?,
            };
            // The merged volumes are deleted only two checkpoints later, so there must also be room
            // for a checkpoint.
            if !room.fits_beside(bytes.saturating_add(self.keeper.bytes_when_due())).await {
                break;
            }
            let (ends, has_room, offload) =
                (self.ends.clone(), room.has_room.clone(), shard.offload);
            let (begun, gives_way) = (Instant::now(), !is_urgent(checkpoints.merge_backlog()));
            let merging = move || {
                if gives_way {
                    offload.give_way();
                }
                let mut step_began = time_at_work(begun);
                checkpoints.merge_once(&mut |_bytes| {
                    let backlog = checkpoints.merge_backlog();
                    offload
                        .rest(rest_after(time_at_work(begun).saturating_sub(step_began), backlog));
                    step_began = time_at_work(begun);
                    !(*ends.borrow() || gives_way && is_urgent(backlog)) && *has_room.borrow()
                })
            };
            match shard.offload.run_on_own_thread(merging).await {
                Ok(Some(volume)) => {
                    let (shard, bytes, took) = (shard.number, volume.len, begun.elapsed());
                    tracing::info!(shard, bytes, ?took, "volumes merged");
                }
                Ok(None) if gives_way && is_urgent(shard.checkpoints.merge_backlog()) => {}
                Ok(None) | Err(StoreError::Busy { .. } | StoreError::Stopped) => break,
                Err(error) => return Err(shard.store_failed(error)),
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_merge_rests_less_the_more_it_is_behind() {
        let ms = Duration::from_millis;
        let rests = [8, 16, 32, 64, 1_000].map(|backlog| rest_after(ms(2), backlog));
        assert_eq!(rests, [14, 6, 2, 0, 0].map(ms));
        assert_eq!(rest_after(ms(10_000), 8), REST_MAX);
    }
}
