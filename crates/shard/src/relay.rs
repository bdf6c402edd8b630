//! The relay: when a group's messages go to the shards of other groups.
//!
//! There is one *lane* to each other group, with one cross-shard batch on its way at a time. The batch carries all channels between the
//! two groups. What is written meanwhile goes with the next one, so batches grow with the load and an idle channel waits for nothing.
//!
//! The relay takes a peer for a group of its own until an answer names its group, and again after a failure: the group may have been
//! split, and a part that is down must not block the rest. Two lanes may then carry the same message, which is applied once.
//!
//! Invariants:
//! - The lane of every channel with unconfirmed messages is carrying, or rests after a failure for a bounded time.
//! - Nothing is dropped from a channel on the relay's word: only the ledger's own entries do that.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use bytes::Bytes;
use hashbrown::HashMap;
use ledger::{GroupId, Ledger, PeerSet, Plant};

use crate::cross_shard_batch::{Channel, Receipt, Writer};

#[cfg(test)]
mod tests;

/// The pause after an unanswered batch doubles between these. An election takes up to two seconds, and finding its winner a few tries.
const PAUSE_MIN_MS: u64 = 10;
const PAUSE_MAX_MS: u64 = 160;

/// A lane that is carrying or resting.
#[derive(Clone, Copy, Debug, Default)]
struct Lane {
    rests_until_ms: Option<u64>,
    failures: u32,
    /// Rotates the channel that is written first.
    batches: usize,
}

/// A batch that is on its way.
#[derive(Debug)]
pub(crate) struct Trip {
    pub(crate) peer: GroupId,
    /// In the order of the receipt's cursors.
    channels: Vec<Channel>,
}

/// The lanes of one leader term.
#[derive(Debug, Default)]
pub(crate) struct Relay {
    /// The groups that answers have named. They do not overlap.
    groups: Vec<GroupId>,
    lanes: BTreeMap<GroupId, Lane>,
    /// The lanes whose next batch is to be written.
    ready: BTreeSet<GroupId>,
    /// The channels that may have unconfirmed messages.
    due: BTreeSet<Channel>,
    /// The last message that each channel's receiver has confirmed.
    confirmed: HashMap<Channel, u64>,
}

impl Relay {
    /// Messages have joined the channels from a shard to these shards of other groups.
    pub(crate) fn written(&mut self, from: u16, peers: PeerSet) {
        for to in peers.iter() {
            if self.due.insert(Channel { to, from }) {
                self.wake(to);
            }
        }
    }

    /// The next batch to send. `read` shows the ledger of one of this group's shards.
    pub(crate) fn next_batch(
        &mut self,
        read: impl Fn(u16, &mut dyn FnMut(&Ledger)),
    ) -> Option<(Trip, Bytes)> {
        loop {
            let peer = self.ready.pop_first()?;
            if let Some(batch) = self.write(peer, &read) {
                return Some(batch);
            }
            self.lanes.remove(&peer);
        }
    }

    /// A batch was answered. Whatever is still unconfirmed goes next.
    pub(crate) fn answered(&mut self, trip: &Trip, receipt: &Receipt) {
        for (channel, applied) in trip.channels.iter().zip(&receipt.cursors) {
            let confirmed = self.confirmed.entry(*channel).or_default();
            *confirmed = (*confirmed).max(*applied);
        }
        self.lanes.entry(trip.peer).or_default().failures = 0;
        self.ready.insert(trip.peer);
        // Even an older group is believed: if it has ended, the next answer or failure corrects that.
        if self.group_of(receipt.group.first()) != receipt.group {
            self.groups.retain(|known| !known.overlaps(receipt.group));
            self.groups.push(receipt.group);
            let peers: PeerSet = self.due.iter().map(|channel| channel.to).collect();
            peers.iter().for_each(|peer| self.wake(peer));
        }
    }

    /// A batch was not answered, or not taken.
    pub(crate) fn failed(&mut self, trip: &Trip, now_ms: u64) {
        for channel in trip.channels.iter().filter(|_| Plant::SkipGap.is_on()) {
            let confirmed = self.confirmed.entry(*channel).or_default();
            *confirmed = confirmed.saturating_add(1);
        }
        let mut lane = self.lanes.remove(&trip.peer).unwrap_or_default();
        let pause = PAUSE_MIN_MS.saturating_mul(2_u64.saturating_pow(lane.failures));
        lane.failures = lane.failures.saturating_add(1);
        lane.rests_until_ms = Some(now_ms.saturating_add(pause.min(PAUSE_MAX_MS)));
        self.groups.retain(|known| *known != trip.peer);
        for channel in self.due.range(channels_to(trip.peer)) {
            let peer = self.group_of(channel.to);
            self.lanes.entry(peer).or_insert(lane);
        }
    }

    /// Resumes the lanes that have rested long enough.
    pub(crate) fn tick(&mut self, now_ms: u64) {
        for (peer, lane) in &mut self.lanes {
            if lane.rests_until_ms.take_if(|until_ms| *until_ms <= now_ms).is_some() {
                self.ready.insert(*peer);
            }
        }
    }

    fn group_of(&self, shard: u16) -> GroupId {
        let known = self.groups.iter().find(|group| group.has(shard));
        known.copied().unwrap_or(GroupId::single(shard))
    }

    fn wake(&mut self, shard: u16) {
        let peer = self.group_of(shard);
        if let Entry::Vacant(idle) = self.lanes.entry(peer) {
            idle.insert(Lane::default());
            self.ready.insert(peer);
        }
    }

    /// Gives a lane's channels equal shares of a batch, and then shares out what they have left. `None` if the lane has nothing to carry.
    fn write(
        &mut self,
        peer: GroupId,
        read: &impl Fn(u16, &mut dyn FnMut(&Ledger)),
    ) -> Option<(Trip, Bytes)> {
        if self.group_of(peer.first()) != peer {
            return None;
        }
        let confirmed = |channel: &Channel| self.confirmed.get(channel).copied().unwrap_or(0);
        let due = self.due.range(channels_to(peer));
        let mut open: Vec<_> = due.map(|channel| (*channel, confirmed(channel))).collect();
        let lane = self.lanes.get_mut(&peer)?;
        let first = lane.batches.checked_rem(open.len())?;
        lane.batches = lane.batches.wrapping_add(1);
        open.rotate_left(first);

        let mut writer = Writer::default();
        while !open.is_empty() {
            let share = writer.room().div_ceil(open.len());
            open.retain_mut(|(channel, after)| {
                if writer.room() == 0 {
                    return false;
                }
                let mut added = 0;
                read(channel.from, &mut |ledger: &Ledger| {
                    added = writer.add(ledger, channel.to, after, share);
                });
                if added == 0 && *after == confirmed(channel) {
                    self.due.remove(&*channel);
                }
                added == share
            });
        }
        let (channels, batch) = writer.finish()?;
        Some((Trip { peer, channels }, batch))
    }
}

const fn channels_to(group: GroupId) -> RangeInclusive<Channel> {
    let first = Channel { to: group.first(), from: 0 };
    first..=Channel { to: group.last(), from: u16::MAX }
}
