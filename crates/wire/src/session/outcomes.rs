//! Encodes a session's frames of outcomes.

use std::ops::Range;

use bytes::{Buf, BufMut};
use ledger::{Answer, Posted};
use prost::encoding::int64;
use prost::encoding::{DecodeContext, WireType};
use prost::{DecodeError, Message};

use super::reads::ReadResult;
use crate::convert::{self, Made};
use crate::proto::v1;
use crate::reply::Reply;

/// Capacity for one `Posted` outcome with a log index of up to a trillion.
const POSTED_BYTES: usize = 64;

/// Capacity for a view of three shares.
const RESULT_BYTES: usize = 384;

/// How many different errors are remembered. Late claims have four: empty or expired, replayed or not.
const ERRORS_MAX: usize = 4;

/// An encoded `SessionResponse`.
#[derive(Clone, Debug, Default)]
pub struct Outcomes {
    bytes: Vec<u8>,
    /// A reusable buffer for each transfer's name.
    name: String,
    /// The latest rejections and failures that were encoded, with their ranges in `bytes`.
    errors: Vec<(Reply, Range<usize>)>,
}

/// The protobuf tags of a `Posted` outcome's fields. Every field is below 128 bytes, so each length
/// takes one byte.
mod tags {
    /// `SessionResponse.outcomes`
    pub(super) const OUTCOMES: u8 = 2 << 3 | 2;
    /// The number of `SessionResponse.results`
    pub(super) const RESULTS: u32 = 3;
    /// `Outcome.posted`
    pub(super) const POSTED: u8 = 1 << 3 | 2;
    /// `Posted.transfer`
    pub(super) const TRANSFER: u8 = 1 << 3 | 2;
    /// `Posted.post_time`
    pub(super) const POST_TIME: u8 = 2 << 3 | 2;
    /// `Posted.replayed`, which is true
    pub(super) const REPLAYED: [u8; 2] = [3 << 3, 1];
    /// The number of `Posted.share_minor`
    pub(super) const SHARE: u32 = 5;
}

impl Outcomes {
    /// Starts the response to frame `id`, with capacity for `count` outcomes.
    #[must_use]
    pub fn new(id: u64, count: usize) -> Self {
        let mut bytes = Vec::with_capacity(count.saturating_mul(POSTED_BYTES));
        v1::SessionResponse { id, outcomes: Vec::new(), results: Vec::new() }
            .encode_raw(&mut bytes);
        Self { bytes, ..Self::default() }
    }

    /// Appends the next request's outcome, with the resource that it created.
    pub fn push(&mut self, reply: &Reply, made: Option<Made>) {
        match (reply, made) {
            (Reply::Answer(Answer { outcome: Ok(posted), replayed }), None) => {
                self.push_posted(posted, *replayed, 0);
            }
            (Reply::Share { posted, replayed, share }, None) => {
                self.push_posted(posted, *replayed, *share);
            }
            (error, None) => self.push_error(error),
            (reply, made) => self.push_message(convert::outcome(reply, made)),
        }
    }

    /// Appends an outcome that is already a generated message.
    pub fn push_message(&mut self, outcome: v1::Outcome) {
        v1::SessionResponse { id: 0, outcomes: vec![outcome], results: Vec::new() }
            .encode_raw(&mut self.bytes);
    }

    /// Appends the results of the frame's reads.
    pub fn push_results(&mut self, results: &[ReadResult]) {
        self.bytes.reserve(results.len().saturating_mul(RESULT_BYTES));
        let fail_alike = |one: &ReadResult, next: &ReadResult| matches!((one, next), (ReadResult::Failed(one), ReadResult::Failed(next)) if one == next);
        for (first, rest) in results.chunk_by(fail_alike).filter_map(<[_]>::split_first) {
            let begins = self.bytes.len();
            first.put(tags::RESULTS, &mut self.bytes);
            let encoded = begins..self.bytes.len();
            for _ in rest {
                self.bytes.extend_from_within(encoded.clone());
            }
        }
    }

    /// The requests of a frame usually fail alike, so an error is encoded once and then copied.
    fn push_error(&mut self, error: &Reply) {
        if let Some((_, bytes)) = self.errors.iter().find(|(known, _)| known == error) {
            return self.bytes.extend_from_within(bytes.clone());
        }
        let begins = self.bytes.len();
        self.push_message(convert::outcome(error, None));
        if self.errors.len() == ERRORS_MAX {
            self.errors.remove(0);
        }
        self.errors.push((*error, begins..self.bytes.len()));
    }

    fn push_posted(&mut self, posted: &Posted, replayed: bool, share: u32) {
        let short = |bytes: usize| u8::try_from(bytes).expect("below 128");
        self.name.clear();
        convert::put_transfer_name(posted.transfer, &mut self.name);
        let time = convert::timestamp(posted.at);
        let replayed = if replayed { tags::REPLAYED.as_slice() } else { &[] };
        let (name_bytes, time_bytes) = (short(self.name.len()), short(time.encoded_len()));
        let share = Some(i64::from(share)).filter(|share| *share > 0);
        let share_bytes = share.map_or(0, |share| int64::encoded_len(tags::SHARE, &share));
        let posted_bytes = short(
            [self.name.len(), share_bytes, time.encoded_len(), replayed.len(), 4].iter().sum(),
        );
        let outcome_bytes = posted_bytes.saturating_add(2);
        self.bytes.extend([tags::OUTCOMES, outcome_bytes, tags::POSTED, posted_bytes]);
        self.bytes.extend([tags::TRANSFER, name_bytes]);
        self.bytes.extend_from_slice(self.name.as_bytes());
        self.bytes.extend([tags::POST_TIME, time_bytes]);
        time.encode_raw(&mut self.bytes);
        self.bytes.extend_from_slice(replayed);
        if let Some(share) = share {
            int64::encode(tags::SHARE, &share, &mut self.bytes);
        }
    }
}

/// A gateway only encodes this type. Decoding just collects the bytes.
impl Message for Outcomes {
    fn encode_raw(&self, buffer: &mut impl BufMut) {
        buffer.put_slice(&self.bytes);
    }

    fn encoded_len(&self) -> usize {
        self.bytes.len()
    }

    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        buffer: &mut impl Buf,
        context: DecodeContext,
    ) -> Result<(), DecodeError> {
        // Concatenating encoded protobuf messages merges them.
        let mut field = v1::SessionResponse::default();
        field.merge_field(tag, wire_type, buffer, context)?;
        field.encode_raw(&mut self.bytes);
        Ok(())
    }

    fn clear(&mut self) {
        *self = Self::default();
    }
}
