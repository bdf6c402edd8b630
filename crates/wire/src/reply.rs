//! How a shard answers a frame: one reply of 24 bytes for each record, in the records' order.
//!
//! ```text
//! 0 kind   0 posted · 1 rejected · 2 failure · 3 posted, and an order gave something
//! 1 flags  bit 0: replayed
//! 2 a      posted: shard · rejected: number · failure: number      u16
//! 4 b      posted: position                                        u16
//! 6        zero; of kind 3 the low half of what it gave            u16
//! 8 x      posted: log index · rejected: first operand             u64
//! 16 y     posted: log time in ms · rejected: second operand       u64
//!          of kind 3 the log time has 48 bits, and above it stands the high half of what it gave
//! ```
//!
//! Integers are little-endian; what a kind does not use is zero, and bytes that break this are refused. The layout is
//! fixed so that an answer's place says whose it is, and costs neither parsing nor allocation.

use ledger::{Answer, Posted, Rejection, Time, TransferId};

use crate::failure::Failure;

pub(crate) mod rejections;
#[cfg(test)]
mod tests;

pub(crate) use rejections::operands;

/// Bytes of one reply.
pub const REPLY_BYTES: usize = 24;

/// What a shard says to one request: the ledger's answer, or why there is none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reply {
    /// The ledger answered.
    Answer(Answer),
    /// The ledger posted it, and an order gave something of its own choosing: a share of an envelope.
    Share {
        /// What the ledger did.
        posted: Posted,
        /// Whether this is a repetition.
        replayed: bool,
        /// What was given, in minor units.
        share: u32,
    },
    /// Nobody answered for the ledger.
    Failure(Failure),
}

impl Reply {
    /// The ledger's answer, and what an order gave: 0 when it was nothing.
    #[must_use]
    pub const fn of(answer: Answer, share: u32) -> Self {
        match answer {
            Answer { outcome: Ok(posted), replayed } if share > 0 => {
                Self::Share { posted, replayed, share }
            }
            Answer { .. } => Self::Answer(answer),
        }
    }

    /// What the ledger answered, if it did.
    #[must_use]
    pub const fn answer(&self) -> Option<Answer> {
        match *self {
            Self::Answer(answer) => Some(answer),
            Self::Share { posted, replayed, .. } => Some(Answer { outcome: Ok(posted), replayed }),
            Self::Failure(_) => None,
        }
    }

    /// A failure as a reply.
    #[must_use]
    pub const fn failed(failure: Failure) -> Self {
        Self::Failure(failure)
    }
}

/// Why bytes are no replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplyError {
    /// Not a whole number of replies, or not as many as there were requests.
    #[error("{bytes} bytes are not {count} replies of {REPLY_BYTES}")]
    Length {
        /// How many bytes came.
        bytes: usize,
        /// How many replies should have come.
        count: usize,
    },
    /// A reply that this release does not know; its node is newer.
    #[error("a reply of a kind that this release does not know")]
    Unknown,
}

const POSTED: u8 = 0;
const REJECTED: u8 = 1;
const FAILED: u8 = 2;
const SHARED: u8 = 3;
const REPLAYED: u8 = 1;

/// Bits of the log time in a reply that says what was given: enough for nine thousand years.
const TIME_BITS: u32 = 48;

/// One reply's fields as they lie.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Words {
    kind: u8,
    flags: u8,
    a: u16,
    b: u16,
    c: u16,
    x: u64,
    y: u64,
}

/// Appends one reply.
pub fn put(reply: &Reply, to: &mut Vec<u8>) {
    let Words { kind, flags, a, b, c, x, y } = Words::of(reply);
    let head = u64::from(kind) | u64::from(flags) << 8 | u64::from(a) << 16 | u64::from(b) << 32;
    let head = head | u64::from(c) << 48;
    to.extend_from_slice(&head.to_le_bytes());
    to.extend_from_slice(&x.to_le_bytes());
    to.extend_from_slice(&y.to_le_bytes());
}

/// Lays out the replies to one frame.
#[must_use]
pub fn encode<'a>(replies: impl ExactSizeIterator<Item = &'a Reply>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(replies.len().saturating_mul(REPLY_BYTES));
    for reply in replies {
        put(reply, &mut bytes);
    }
    bytes
}

/// Reads one reply.
///
/// # Errors
/// [`ReplyError::Unknown`].
pub fn get(bytes: &[u8; REPLY_BYTES]) -> Result<Reply, ReplyError> {
    let (head, rest) = bytes.split_first_chunk::<8>().ok_or(ReplyError::Unknown)?;
    let (x, rest) = rest.split_first_chunk::<8>().ok_or(ReplyError::Unknown)?;
    let y = rest.first_chunk::<8>().ok_or(ReplyError::Unknown)?;
    let [kind, flags, a0, a1, b0, b1, c0, c1] = *head;
    let words = Words {
        kind,
        flags,
        a: u16::from_le_bytes([a0, a1]),
        b: u16::from_le_bytes([b0, b1]),
        c: u16::from_le_bytes([c0, c1]),
        x: u64::from_le_bytes(*x),
        y: u64::from_le_bytes(*y),
    };
    words.reply().ok_or(ReplyError::Unknown)
}

/// Reads the replies to a frame of `count` records.
///
/// # Errors
/// When there are not exactly `count`, at once; [`ReplyError::Unknown`] for each reply that is none.
pub fn decode(
    bytes: &[u8],
    count: usize,
) -> Result<impl Iterator<Item = Result<Reply, ReplyError>>, ReplyError> {
    let (replies, rest) = bytes.as_chunks::<REPLY_BYTES>();
    if replies.len() != count || !rest.is_empty() {
        return Err(ReplyError::Length { bytes: bytes.len(), count });
    }
    Ok(replies.iter().map(get))
}

impl Words {
    fn of(reply: &Reply) -> Self {
        match reply {
            Reply::Answer(Answer { outcome: Ok(posted), replayed }) => Self {
                kind: POSTED,
                flags: if *replayed { REPLAYED } else { 0 },
                a: posted.transfer.shard,
                b: posted.transfer.position,
                c: 0,
                x: posted.transfer.index,
                y: posted.at.0,
            },
            Reply::Share { posted, replayed, share } => {
                let plain = Answer { outcome: Ok(*posted), replayed: *replayed };
                let plain = Self::of(&Reply::Answer(plain));
                let [low, above, high, top] = share.to_le_bytes();
                let high = u64::from(u16::from_le_bytes([high, top]));
                Self {
                    kind: SHARED,
                    c: u16::from_le_bytes([low, above]),
                    y: plain.y | high << TIME_BITS,
                    ..plain
                }
            }
            Reply::Answer(Answer { outcome: Err(rejection), replayed }) => {
                let (a, x, y) = rejections::to_words(rejection);
                let flags = if *replayed { REPLAYED } else { 0 };
                Self { kind: REJECTED, flags, a, b: 0, c: 0, x, y }
            }
            Reply::Failure(failure) => {
                Self { kind: FAILED, a: u16::from(failure.number()), ..Self::default() }
            }
        }
    }

    fn reply(self) -> Option<Reply> {
        let Self { kind, flags, a, b, c, x, y } = self;
        let replayed = match flags {
            0 => false,
            REPLAYED => true,
            _ => return None,
        };
        match kind {
            SHARED => {
                let posted = Posted {
                    transfer: TransferId { shard: a, index: x, position: b },
                    at: Time(y & ((1 << TIME_BITS) - 1)),
                };
                let high = u32::try_from(y >> TIME_BITS).ok()?;
                let share = high << 16 | u32::from(c);
                (share > 0).then_some(Reply::Share { posted, replayed, share })
            }
            _ if c != 0 => None,
            POSTED => {
                let transfer = TransferId { shard: a, index: x, position: b };
                let outcome = Ok(Posted { transfer, at: Time(y) });
                Some(Reply::Answer(Answer { outcome, replayed }))
            }
            REJECTED if b == 0 => {
                let outcome = Err(rejections::from_words(a, x, y)?);
                Some(Reply::Answer(Answer { outcome, replayed }))
            }
            FAILED if (replayed, b, x, y) == (false, 0, 0, 0) => {
                Failure::from_number(u8::try_from(a).ok()?).map(Reply::Failure)
            }
            _ => None,
        }
    }
}

/// Every rejection there is, with operands of 0: what tests of the catalogue go through.
pub fn every_rejection() -> impl Iterator<Item = Rejection> {
    rejections::NUMBERS.iter().filter_map(|number| rejections::from_words(*number, 0, 0))
}

/// The rejection of a code, its operands looked up by name; `None` when this release does not know the code, or an
/// operand is missing.
pub fn rejection<'a>(code: &str, operand: impl Fn(&str) -> Option<&'a str>) -> Option<Rejection> {
    let known = every_rejection().find(|known| known.code() == code)?;
    let mut rejection = rejections::with_texts(&known, &operand)?;
    if let Rejection::LegRejected { cause, .. } = &mut rejection {
        cause.is_credit = operand("side") == Some("credit");
    }
    Some(rejection)
}
