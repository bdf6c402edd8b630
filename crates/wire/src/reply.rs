//! The binary format of a shard's replies to a gateway.
//!
//! A gateway sends a *frame* of request records. The shard returns one 24-byte reply for each
//! record, in the same order. Because the size is fixed, a reply's position identifies its request,
//! and decoding needs no allocation.
//!
//! | Offset | Field | Posted (0) | Rejected (1) | Failed (2) | Posted with a share (3) |
//! | --- | --- | --- | --- | --- | --- |
//! | 0 | `kind: u8` | 0 | 1 | 2 | 3 |
//! | 1 | `flags: u8` | bit 0: replayed | bit 0: replayed | | bit 0: replayed |
//! | 2 | `a: u16` | shard | rejection number | failure number | shard |
//! | 4 | `b: u16` | position in the entry | | | position in the entry |
//! | 6 | `c: u16` | | | | share, low 16 bits |
//! | 8 | `x: u64` | log index | first operand | | log index |
//! | 16 | `y: u64` | log time in ms | second operand | | log time in the low 48 bits; share, high 16 bits |
//!
//! The shard, the log index and the position form the transfer's id. A *share* is the amount of a
//! claimed red envelope, and *operands* are the numbers that a rejection carries, such as the
//! available balance.
//!
//! Integers are little-endian. Unused fields must be zero, and a reply that breaks this rule is
//! refused.

use ledger::{Answer, Posted, Rejection, Time, TransferId};

use crate::failure::Failure;

pub(crate) mod rejections;
#[cfg(test)]
mod tests;

pub(crate) use rejections::operands;

pub const REPLY_BYTES: usize = 24;

/// A shard's reply to one request: the ledger's outcome, or the reason why there is none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reply {
    Answer(Answer),
    /// A posted claim of a red envelope, with the amount that was drawn.
    Share {
        posted: Posted,
        /// Whether this is the stored outcome of an earlier request with the same key.
        replayed: bool,
        /// The claimed share, in minor units. Never zero.
        share: u32,
    },
    /// The request has no outcome: it was not proposed, or its outcome is unknown.
    Failure(Failure),
}

impl Reply {
    /// The reply for an outcome. `share` is the claimed share of an envelope, or 0 for any other
    /// request.
    #[must_use]
    pub const fn of(answer: Answer, share: u32) -> Self {
        match answer {
            Answer { outcome: Ok(posted), replayed } if share > 0 => {
                Self::Share { posted, replayed, share }
            }
            Answer { .. } => Self::Answer(answer),
        }
    }

    /// The ledger's outcome. `None` for a failure.
    #[must_use]
    pub const fn answer(&self) -> Option<Answer> {
        match *self {
            Self::Answer(answer) => Some(answer),
            Self::Share { posted, replayed, .. } => Some(Answer { outcome: Ok(posted), replayed }),
            Self::Failure(_) => None,
        }
    }

    #[must_use]
    pub const fn failed(failure: Failure) -> Self {
        Self::Failure(failure)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplyError {
    #[error("expected {count} replies of {REPLY_BYTES} bytes, but got {bytes} bytes")]
    Length { bytes: usize, count: usize },
    /// A malformed reply, or one from a newer release.
    #[error("a reply of a kind that this release does not know")]
    Unknown,
}

const POSTED: u8 = 0;
const REJECTED: u8 = 1;
const FAILED: u8 = 2;
const SHARED: u8 = 3;
const REPLAYED: u8 = 1;

/// The bits of the log time in a reply with a share: enough for almost nine thousand years.
const TIME_BITS: u32 = 48;

/// The raw fields of one reply, as in the module's table.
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

pub fn put(reply: &Reply, to: &mut Vec<u8>) {
    let Words { kind, flags, a, b, c, x, y } = Words::of(reply);
    let head = u64::from(kind) | u64::from(flags) << 8 | u64::from(a) << 16 | u64::from(b) << 32;
    let head = head | u64::from(c) << 48;
    to.extend_from_slice(&head.to_le_bytes());
    to.extend_from_slice(&x.to_le_bytes());
    to.extend_from_slice(&y.to_le_bytes());
}

/// Encodes the replies to one frame.
#[must_use]
pub fn encode<'a>(replies: impl ExactSizeIterator<Item = &'a Reply>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(replies.len().saturating_mul(REPLY_BYTES));
    for reply in replies {
        put(reply, &mut bytes);
    }
    bytes
}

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

/// Decodes the replies to a frame of `count` records.
///
/// # Errors
/// [`ReplyError::Length`] unless there are exactly `count` replies. The iterator yields
/// [`ReplyError::Unknown`] for each reply that cannot be decoded.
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
            Reply::Answer(Answer { outcome: Err(why), .. })
                if let Some(deferral) = why.deferral() =>
            {
                Self::of(&Reply::Failure(deferral.into()))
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
                Failure::from_repr(u8::try_from(a).ok()?).map(Reply::Failure)
            }
            _ => None,
        }
    }
}

/// One rejection of each kind that a caller can get, with zero operands.
pub fn every_rejection() -> impl Iterator<Item = Rejection> {
    let all = rejections::NUMBERS.iter().filter_map(|number| rejections::from_words(*number, 0, 0));
    all.filter(|why| why.deferral().is_none())
}

/// Rebuilds a rejection from its code, looking up its operands by name. `None` if this release does
/// not know the code, or an operand is missing.
pub fn rejection<'a>(code: &str, operand: impl Fn(&str) -> Option<&'a str>) -> Option<Rejection> {
    let known = every_rejection().find(|known| known.code() == code)?;
    let mut rejection = rejections::with_texts(&known, &operand)?;
    if let Rejection::LegRejected { cause, .. } = &mut rejection {
        cause.is_credit = operand("side") == Some("credit");
    }
    Some(rejection)
}
