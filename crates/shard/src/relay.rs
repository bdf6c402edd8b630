//! The relay sends a group's outgoing messages to the shards of other groups.
//!
//! Messages wait in the ledger's replicated channels. The relay only decides when to send them, so
//! a new leader starts with an empty relay and resends whatever is unacknowledged. The receiver
//! ignores duplicates.
//!
//! There is one *lane* to each other group, with at most one cross-shard batch in flight. A batch
//! covers all channels between the two groups. Messages that are added meanwhile go with the next
//! batch, so batches grow with the load, and an idle channel sends at once.
//!
//! The number of lanes grows with the square of the groups, so their batches stay small. On a busy
//! thread they therefore wait for the end of the [round](crate::rounds), and all batches for one node
//! leave in one message.
//!
//! No caller waits for an envelope's share to arrive. A lane that has just carried several such
//! messages, and no other, therefore *gathers* until the next multiple of [`GATHER_MS`]. A node's
//! lanes then send together, and share their receivers' log entries. Any urgent message ends the wait.
//!
//! The relay treats each peer shard as a separate group until a receipt names its actual group. It
//! does so again after a failure, because the group may have been split, and a part that is down
//! must not block the rest. Two lanes may then carry the same message, which is still applied once.
//!
//! Invariants:
//! - Every channel with unconfirmed messages has a lane that is sending, gathering, or in a bounded
//!   backoff after a failure.
//! - The relay never removes a message from a channel. Only an applied log entry does.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use bytes::Bytes;
use hashbrown::HashMap;
use ledger::{GroupId, Ledger, PeerSet, Plant};

use crate::cross_shard_batch::{Channel, Receipt, Writer};

#[cfg(test)]
mod tests;

/// The backoff after a failure doubles between these bounds. An election takes up to two seconds,
/// and finding the new leader takes a few tries.
const PAUSE_MIN_MS: u64 = 10;
const PAUSE_MAX_MS: u64 = 160;

/// Short enough that a customer who turns from a claim to the balance finds the share there.
const GATHER_MS: u64 = 200;

/// The most urgent message that a lane has been given since its last batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum News {
    #[default]
    Nothing,
    Unawaited,
    Urgent,
}

/// A lane that has a batch in flight, is gathering, or is backing off.
#[derive(Clone, Copy, Debug, Default)]
struct Lane {
    rests_until_ms: Option<u64>,
    failures: u32,
    news: News,
    /// Rotates the channel that is written first.
    batches: usize,
}

/// A batch in flight.
#[derive(Debug)]
pub(crate) struct Trip {
    pub(crate) peer: GroupId,
    /// In the order of the receipt's cursors.
    channels: Vec<Channel>,
    /// Whether its lane may gather afterwards.
    may_gather: bool,
}

/// The lanes of one leader term.
#[derive(Debug, Default)]
pub(crate) struct Relay {
    /// The groups that receipts have named. They do not overlap.
    groups: Vec<GroupId>,
    lanes: BTreeMap<GroupId, Lane>,
    /// The lanes that can send their next batch.
    ready: BTreeSet<GroupId>,
    gathering: BTreeSet<GroupId>,
    /// The time of the last tick, in units of [`GATHER_MS`].
    period: u64,
    /// The channels that may have unconfirmed messages.
    due: BTreeSet<Channel>,
    /// The last message that each channel's receiver has confirmed.
    confirmed: HashMap<Channel, u64>,
}

impl Relay {
    /// Records that shard `from` has new messages for these shards of other groups.
    pub(crate) fn written(&mut self, from: u16, peers: PeerSet) {
        self.add(from, peers, News::Urgent);
    }

    /// Like [`Self::written`], for messages that no caller waits for.
    pub(crate) fn written_unawaited(&mut self, from: u16, peers: PeerSet) {
        self.add(from, peers, News::Unawaited);
    }

    fn add(&mut self, from: u16, peers: PeerSet, news: News) {
        for to in peers.iter() {
            if self.due.insert(Channel { to, from }) {
                self.wake(to);
            }
            let peer = self.group_of(to);
            let Some(lane) = self.lanes.get_mut(&peer) else { continue };
            lane.news = lane.news.max(news);
            if news == News::Urgent && self.gathering.remove(&peer) {
                self.ready.insert(peer);
            }
        }
    }

    /// Whether a lane may have a batch to send.
    pub(crate) fn is_ready(&self) -> bool {
        !self.ready.is_empty()
    }

    /// The next batch to send. `read` gives access to the ledger of one of this group's shards.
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

    /// Handles a receipt. Messages that are still unconfirmed go with the next batch.
    pub(crate) fn answered(&mut self, trip: &Trip, receipt: &Receipt) {
        for (channel, applied) in trip.channels.iter().zip(&receipt.cursors) {
            let confirmed = self.confirmed.entry(*channel).or_default();
            *confirmed = (*confirmed).max(*applied);
        }
        let lane = self.lanes.entry(trip.peer).or_default();
        lane.failures = 0;
        if trip.may_gather && lane.news != News::Urgent {
            self.gathering.insert(trip.peer);
        } else {
            self.ready.insert(trip.peer);
        }
        // Accept even an older group. If it has ended, the next receipt or failure corrects that.
        if self.group_of(receipt.group.first()) != receipt.group {
            self.groups.retain(|known| !known.overlaps(receipt.group));
            self.groups.push(receipt.group);
            let peers: PeerSet = self.due.iter().map(|channel| channel.to).collect();
            peers.iter().for_each(|peer| self.wake(peer));
        }
    }

    /// Starts a backoff after a batch timed out or was refused.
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

    /// Resumes the lanes whose backoff or gathering has ended.
    pub(crate) fn tick(&mut self, now_ms: u64) {
        if std::mem::replace(&mut self.period, now_ms / GATHER_MS) != self.period {
            self.ready.append(&mut self.gathering);
        }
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

    /// Fills a batch with an equal share for each of a lane's channels, and then distributes the
    /// unused room. `None` if the lane has nothing to send.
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
        let news = std::mem::take(&mut lane.news);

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
        let may_gather = news == News::Unawaited && writer.is_partly_filled();
        let (channels, batch) = writer.finish()?;
        Some((Trip { peer, channels, may_gather }, batch))
    }
}

const fn channels_to(group: GroupId) -> RangeInclusive<Channel> {
    let first = Channel { to: group.first(), from: 0 };
    first..=Channel { to: group.last(), from: u16::MAX }
}
