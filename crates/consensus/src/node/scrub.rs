//! The scrubber slowly and repeatedly rereads everything on disk, to find bit rot while other nodes
//! still have good copies.
//!
//! A pass reads every shard's checkpoints and volumes, and then the log up to its last synced
//! frame. Damage stops the node, with the file and offset. A shard's damaged file is set aside
//! first, so that the next start recovers its content from the log or a peer. A damaged log needs
//! an operator.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::Site;
use crate::config::ScrubOptions;
use crate::meter::Meter;
use crate::offload::Offload;
use crate::runtime;

/// The longest sleep within a pass. A shutdown may have to wait this long.
const NAP_MAX: Duration = Duration::from_millis(200);

/// Limits the read rate by sleeping.
struct Throttle {
    bytes_per_second: u64,
    begun: Instant,
    bytes: u64,
    meter: Meter,
    going_down: tokio::sync::watch::Receiver<bool>,
}

impl Throttle {
    /// Counts `bytes` as read, and sleeps to keep the rate. Returns `false` at shutdown.
    fn pace(&mut self, bytes: u64) -> bool {
        self.meter.scrubbed(bytes);
        self.bytes = self.bytes.saturating_add(bytes);
        let due_ms =
            self.bytes.saturating_mul(1_000).checked_div(self.bytes_per_second).unwrap_or(0);
        let due = Duration::from_millis(due_ms);
        loop {
            if *self.going_down.borrow() {
                return false;
            }
            let early = due.saturating_sub(self.begun.elapsed());
            if early.is_zero() {
                return true;
            }
            std::thread::sleep(early.min(NAP_MAX));
        }
    }
}

impl Site {
    /// Starts the scrub task, which runs until shutdown.
    pub(super) fn begin_scrub(self: &Arc<Self>) {
        let ScrubOptions { every, bytes_per_second } = self.config.scrub;
        if self.offload == Offload::Inline || bytes_per_second == 0 {
            return;
        }
        let site = Arc::clone(self);
        self.config.meter.scrub_passed();
        runtime::spawn(async move {
            let mut going_down = site.going_down.subscribe();
            while !*going_down.borrow() {
                let begun = Instant::now();
                if site.scrub(bytes_per_second).await {
                    site.config.meter.scrub_passed();
                    tracing::debug!(took = ?begun.elapsed(), "the scrub found no damage");
                }
                let rest = every.saturating_sub(begun.elapsed()).max(NAP_MAX);
                tokio::select! {
                    biased;
                    _ = going_down.changed() => {}
                    () = runtime::sleep(rest) => {}
                }
            }
        });
    }

    /// Runs one pass. Returns whether it read everything and found no damage.
    async fn scrub(&self, bytes_per_second: u64) -> bool {
        let throttle = || Throttle {
            bytes_per_second,
            begun: Instant::now(),
            bytes: 0,
            meter: self.config.meter.clone(),
            going_down: self.going_down.subscribe(),
        };
        let kept = Arc::clone(&self.replicas.borrow());
        for replica in kept.values() {
            let (shard, mut throttle) = (replica.shard.clone(), throttle());
            let checkpoints = Arc::clone(&shard.checkpoints);
            let scrubbing = move || checkpoints.scrub(&mut |bytes| throttle.pace(bytes));
            if let Err(error) = self.offload.run(scrubbing).await {
                self.config.meter.scrub_found();
                let _stopped = shard.store_failed(error);
                return false;
            }
        }
        let (log, mut throttle) = (self.log.clone(), throttle());
        let scrubbing = move || log.scrub(&mut |bytes| throttle.pace(bytes));
        // A damaged log has already stopped the node.
        let is_sound = self.offload.run(scrubbing).await.is_ok();
        if !is_sound {
            self.config.meter.scrub_found();
        }
        is_sound && !*self.going_down.borrow()
    }
}
