//! The bytes of an envelope and of its terms.

use std::iter::repeat_n;
use std::sync::Arc;

use ledger::codec;

use super::opened::{self, Opened, SHARE_BYTES};
use super::order::encode;
use super::{Body, Envelope, NewEnvelope, Share, Terms};
use crate::stored::layout;

layout! {
    Body { sender, is_paid, envelope }
    then { ttl_ms }
}

layout! {
    NewEnvelope { terms }
    then { ttl_ms }
}

impl Terms {
    /// Encodes the terms with a lifetime, counted from the payment. It is at most `OPEN_MS`, and
    /// 0 means that maximum.
    #[must_use]
    pub fn encode_lasting(&self, ttl_ms: u64) -> Vec<u8> {
        // The bytes of a `NewEnvelope`, without a copy of the named shares.
        if ttl_ms == 0 { encode(self) } else { encode(&(self, ttl_ms)) }
    }
}

/// A [`Body`] whose shares stay in its bytes.
///
/// ```text
/// fixed fields | amount left | length of the shares | shares | later sections
/// ```
#[derive(Debug)]
pub(super) struct InPlace<'a> {
    /// Everything but the shares.
    pub(super) head: Body,
    pub(super) opened: Opened<&'a [u8]>,
    fixed: &'a [u8],
    sections: &'a [u8],
}

impl<'a> InPlace<'a> {
    pub(super) fn read(bytes: &'a [u8]) -> Option<Self> {
        let ((sender, is_paid, total, shares, division, expires_at), length) =
            codec::take_hot(bytes).ok()?;
        let (fixed, rest) = bytes.split_at_checked(length)?;
        let (left, rest) = number(rest)?;
        let (length, rest) = number(rest)?;
        let (claimed, sections) = rest.split_at_checked(length.try_into().ok()?)?;
        let ttl_ms = number(sections).map_or(0, |(ttl_ms, _)| ttl_ms);
        let envelope =
            Envelope { total, shares, division, expires_at, left, opened: Opened::default() };
        let head = Body { sender, is_paid, envelope, ttl_ms };
        Some(Self { head, opened: Opened(claimed), fixed, sections })
    }

    /// The body's bytes with one more share, after which `left` minor units remain.
    pub(super) fn with_share(&self, share: Share, left: u64) -> Arc<[u8]> {
        let length = self.opened.0.len().saturating_add(SHARE_BYTES) as u64;
        let (numbers, share) = ([left, length].map(u64::to_le_bytes), opened::bytes(share));
        let parts = [self.fixed, numbers.as_flattened(), self.opened.0, &share, self.sections];
        // Going through a `Vec` would allocate and copy twice.
        let mut body: Arc<[u8]> = repeat_n(0, parts.iter().map(|it| it.len()).sum()).collect();
        let mut rest = Arc::get_mut(&mut body).expect("it is new");
        for part in parts {
            rest.split_off_mut(..part.len()).expect("it has room for all").copy_from_slice(part);
        }
        body
    }
}

fn number(bytes: &[u8]) -> Option<(u64, &[u8])> {
    bytes.split_first_chunk().map(|(number, rest)| (u64::from_le_bytes(*number), rest))
}
