//! How much of one stream is under way: it is read no further than there is room for answers.

use std::collections::BTreeMap;

use wire::limits::FRAME_REQUESTS_MAX;
use wire::proto::cluster::FrameAnswer;

/// Frames of one stream that the shard may work on at once: a gateway keeps a few in flight, never dozens.
const FRAMES_MAX: usize = 64;

/// Records of one stream that may are deferred beside them: as many payments as a channel between two shards holds.
const DEFERRED_MAX: usize = 65_536;

/// Answers of one stream that may wait to be sent: one for each frame, and one for each record that is deferred or may yet.
pub const ANSWERS_MAX: usize = DEFERRED_MAX + FRAMES_MAX * (1 + FRAME_REQUESTS_MAX);

/// What is under way on one stream.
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

    /// A frame of so many records was handed to its shard.
    pub(crate) fn began(&mut self, id: u64, records: usize) {
        self.worked_on = self.worked_on.saturating_add(1);
        self.frames.insert(id, Frame { missing: records, is_deferred: false });
    }

    /// The shard has answered a frame, or a part of it.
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
    fn what_lingers_takes_no_frame_s_place() {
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
    fn what_lingers_has_a_bound() {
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
