//! Free disk space. A node keeps a reserve, below which it accepts no new payments. Reads and
//! payments in flight continue.
//!
//! The upper half of the reserve stays usable for operator actions: backups, audits and freezes.

use std::path::PathBuf;
use std::time::Duration;

use tokio::sync::watch;

use crate::config::SpaceOptions;
use crate::meter::Meter;
use crate::offload::Offload;
use crate::runtime;

/// The polling interval. At 200 MB/s, a fifth of the reserve is written between two polls.
const ASK_EVERY: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Space {
    pub(crate) free_bytes: u64,
    pub(crate) total_bytes: u64,
}

impl Space {
    fn is_enough(self, options: SpaceOptions) -> bool {
        self.free_bytes >= self.reserve_bytes(options)
    }

    pub(crate) fn reserve_bytes(self, options: SpaceOptions) -> u64 {
        let SpaceOptions { free_bytes_min, free_percent_min } = options;
        (self.total_bytes / 100).saturating_mul(free_percent_min.into()).max(free_bytes_min)
    }
}

/// Measures the file system that holds `dir`. Blocks.
pub(crate) fn ask(dir: &std::path::Path) -> std::io::Result<Space> {
    let stat = rustix::fs::statvfs(dir)?;
    Ok(Space {
        free_bytes: stat.f_bavail.saturating_mul(stat.f_frsize),
        total_bytes: stat.f_blocks.saturating_mul(stat.f_frsize),
    })
}

/// Checks for space before a long write, because running out halfway stops the node.
#[derive(Clone, Debug)]
pub(crate) struct Room {
    pub(crate) dir: PathBuf,
    pub(crate) offload: Offload,
    /// The reserve.
    pub(crate) options: SpaceOptions,
    /// Used instead of a measurement on a simulated disk.
    pub(crate) has_room: watch::Receiver<bool>,
}

impl Room {
    pub(crate) async fn fits(&self, bytes: u64) -> bool {
        self.is(move |space| space.free_bytes >= bytes).await
    }

    /// Whether `bytes` more fit without using the reserve.
    pub(crate) async fn fits_beside(&self, bytes: u64) -> bool {
        let options = self.options;
        self.is(move |space| {
            let after = space.free_bytes.checked_sub(bytes);
            after.is_some_and(|free_bytes| Space { free_bytes, ..space }.is_enough(options))
        })
        .await
    }

    /// Whether half of the reserve is left. It measures synchronously, so that proposals keep their
    /// order.
    pub(crate) fn has_reserve(&self) -> bool {
        let doubled =
            |space: Space| Space { free_bytes: space.free_bytes.saturating_mul(2), ..space };
        self.offload == Offload::Threads
            && ask(&self.dir).is_ok_and(|space| doubled(space).is_enough(self.options))
    }

    async fn is(&self, enough: impl FnOnce(Space) -> bool) -> bool {
        if self.offload == Offload::Inline {
            return *self.has_room.borrow();
        }
        let dir = self.dir.clone();
        // If the measurement fails, let the write proceed and report the real error.
        self.offload.run(move || ask(&dir)).await.map_or(true, enough)
    }
}

/// Keeps `has_room` up to date until the node stops.
pub(crate) async fn watch(
    dir: PathBuf,
    options: SpaceOptions,
    offload: Offload,
    has_room: watch::Sender<bool>,
    meter: Meter,
    mut stop: watch::Receiver<bool>,
) {
    while !*stop.borrow() {
        let path = dir.clone();
        match offload.run(move || ask(&path)).await {
            Ok(space) => {
                meter.disk(space.free_bytes, space.total_bytes);
                let is_enough = space.is_enough(options);
                let changed = has_room
                    .send_if_modified(|room| std::mem::replace(room, is_enough) != is_enough);
                if changed {
                    let Space { free_bytes, total_bytes } = space;
                    tracing::warn!(is_enough, free_bytes, total_bytes, "free disk");
                }
            }
            // If the disk is really failing, the next write reports it.
            Err(error) => tracing::warn!(%error, "cannot measure free disk space"),
        }
        tokio::select! {
            biased;
            _ = stop.changed() => return,
            () = runtime::sleep(ASK_EVERY) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gigabyte_and_a_twentieth_are_kept() {
        let enough = |free_bytes, total_bytes| {
            Space { free_bytes, total_bytes }.is_enough(SpaceOptions::default())
        };
        assert!(enough(1 << 30, 10 << 30));
        assert!(!enough((1 << 30) - 1, 10 << 30));
        assert!(enough(50 << 30, 1_000 << 30));
        assert!(!enough(49 << 30, 1_000 << 30));
        let none = SpaceOptions { free_bytes_min: 0, free_percent_min: 0 };
        assert!(Space { free_bytes: 0, total_bytes: 1 << 30 }.is_enough(none));
    }

    #[test]
    fn the_local_disk_can_be_measured() {
        let space = ask(std::path::Path::new("/")).unwrap();
        assert!(space.free_bytes <= space.total_bytes && space.total_bytes > 0);
    }
    #[tokio::test]
    async fn room_is_measured_on_the_disk() {
        let (_says, has_room) = watch::channel(false);
        let (dir, offload) = (PathBuf::from("/"), Offload::Threads);
        let options = SpaceOptions { free_bytes_min: 0, free_percent_min: 101 };
        let room = Room { dir, offload, options, has_room };
        assert!(room.fits(0).await && !room.fits(u64::MAX).await);
        assert!(!room.fits_beside(0).await, "no disk leaves more than all of it");
        let room = Room { offload: Offload::Inline, ..room };
        assert!(!room.fits(0).await, "a simulated disk uses `has_room`");
    }
}
