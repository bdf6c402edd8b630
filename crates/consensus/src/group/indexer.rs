//! Keeps the key indexes of a group's shards up to date. Unlike a merge, it runs at full speed,
//! because each volume that waits for it takes memory and slows every lookup.

use std::sync::Arc;

use storage::store::StoreError;
use tokio::sync::watch;

use crate::group::keeper::Keeper;
use crate::runtime;

/// Runs until the group stops on this node.
pub(crate) async fn run(keeper: Arc<Keeper>, mut ends: watch::Receiver<bool>) {
    while !*ends.borrow() && !keeper.state.first().stop.is_stopped() {
        for shard in &keeper.state.shards {
            let filter_bytes = keeper.budget.key_filter_share();
            let Some(bytes) = shard.checkpoints.key_index_due(filter_bytes) else { continue };
            if !keeper.room.fits_beside(bytes).await {
                continue;
            }
            let (checkpoints, ends) = (Arc::clone(&shard.checkpoints), ends.clone());
            let update =
                move || checkpoints.update_key_index(filter_bytes, &mut |_| !*ends.borrow());
            match shard.offload.run_on_own_thread(update).await {
                Ok(()) => keeper.merges.notify_one(),
                Err(StoreError::Busy { .. } | StoreError::GivenUp) => {}
                Err(error) => drop(shard.store_failed(error)),
            }
        }
        if runtime::timeout(keeper.options.look_every, ends.changed()).await.is_ok() {
            return;
        }
    }
}
