//! Overlaps the requests of a scan over many archived volumes.
//!
//! A scan cannot tell how many volumes will fill its page. The first often does, so it is read
//! alone. With each further one, the scan asks ahead for many times as many as it has read.

use std::sync::Arc;

use super::Volume;

/// Seven years of monthly objects then take four round trips.
const GROWTH: usize = 8;

/// Each volume costs a request of up to 256 KiB.
const AHEAD_MAX: usize = 128;

#[derive(Debug, Default)]
pub struct ReadAhead {
    /// The archived volumes that the scan has reached.
    reached: usize,
    /// The place of the first volume that has not been asked for.
    asked: usize,
}

impl ReadAhead {
    /// Call it before the scan reads `volumes[place]`. `ask` calls [`Volume::read_ahead`] if the
    /// scan would read the volume.
    pub fn reach(&mut self, volumes: &[Arc<Volume>], place: usize, ask: impl FnMut(&Arc<Volume>)) {
        if !volumes.get(place).is_some_and(|volume| volume.is_archived()) {
            return;
        }
        let next = place.saturating_add(1);
        let end = next.saturating_add(self.reached.saturating_mul(GROWTH).min(AHEAD_MAX));
        volumes.iter().take(end).skip(self.asked.max(next)).for_each(ask);
        (self.reached, self.asked) = (self.reached.saturating_add(1), end);
    }
}
