//! Flow control for one gateway stream. It is read only while there is room for the answers.

use std::collections::BTreeMap;

use wire::limits::FRAME_REQUESTS_MAX;
use wire::proto::cluster::FrameAnswer;

/// The most frames of one stream in progress. A gateway normally keeps only a few in flight.
const FRAMES_MAX: usize = 64;

/// The most deferred records of one stream, in addition to those frames. It equals a channel's
/// limit of unsettled payments.
const DEFERRED_MAX: usize = 65_536;

/// The most answers of one stream that wait to be sent: one for each frame, and one for each record
/// that is or may be deferred.
pub const ANSWERS_MAX: usize = DEFERRED_MAX + FRAMES_MAX * (1 + FRAME_REQUESTS_MAX);

/// The frames and records in progress on one stream.
#[derive(Debug, Default)]
pub(crate) struct Flow {
    frames: BTreeMap<u64, Frame>,
    worked_on: usize,
    deferred: usize,
}

#[derive(Debug)]
struct Frame {
    missing: usize,
    is_deferred: bool,
}

impl Flow {
    pub(crate) const fn has_room(&self) -> bool {
        self.worked_on < FRAMES_MAX && self.deferred < DEFERRED_MAX
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.worked_on == 0 && self.deferred == 0
    }

    /// Records that a frame was passed to its shard.
    pub(crate) fn began(&mut self, id: u64, records: usize) {
        self.worked_on = self.worked_on.saturating_add(1);
        self.frames.insert(id, Frame { missing: records, is_deferred: false });
    }

    /// Records a full or partial answer to a frame.
    pub(crate) fn answered(&mut self, answer: &FrameAnswer) {
        let Some(frame) = self.frames.get_mut(&answer.id) else { return };
        if frame.is_deferred {
            self.deferred = self.deferred.saturating_sub(frame.missing);
        } else {
            self.worked_on = self.worked_on.saturating_sub(1);
        }
        if answer.goes_on {
            frame.missing = frame.missing.saturating_sub(answer.places.len());
            frame.is_deferred = true;
            self.deferred = self.deferred.saturating_add(frame.missing);
        } else {
            self.frames.remove(&answer.id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(id: u64, places: &[u32], goes_on: bool) -> FrameAnswer {
        FrameAnswer { id, places: places.to_vec(), goes_on, ..FrameAnswer::default() }
    }

    #[test]
    fn a_deferred_frame_frees_its_slot() {
        let mut flow = Flow::default();
        for id in 0..64 {
            assert!(flow.has_room());
            flow.began(id, 3);
        }
        assert!(!flow.has_room());
        flow.answered(&answer(5, &[], true));
        assert!(flow.has_room(), "the shard does not work on it now");
        flow.answered(&answer(5, &[2], true));
        flow.answered(&answer(5, &[0, 1], false));
        (0..64).filter(|id| *id != 5).for_each(|id| flow.answered(&answer(id, &[], false)));
        assert!(flow.is_empty());
    }

    #[test]
    fn deferred_records_are_bounded() {
        let mut flow = Flow::default();
        let is_deferred = |flow: &mut Flow, id| {
            flow.began(id, FRAME_REQUESTS_MAX);
            flow.answered(&answer(id, &[], true));
        };
        (0..7).for_each(|id| is_deferred(&mut flow, id));
        assert!(flow.has_room());
        is_deferred(&mut flow, 7);
        assert!(!flow.has_room());
        flow.answered(&answer(3, &[1], true));
        assert!(flow.has_room());
    }
}
