//! The claimed shares in their stored form. A new claim copies the earlier ones without decoding
//! them.

use bincode::de::Decoder;
use bincode::de::read::Reader;
use bincode::error::DecodeError;
use bincode::{Decode, Encode};
use ledger::{AccountId, Amount};

use super::Share;

const RECEIVER_BYTES: usize = 16;
const SHARE_BYTES: usize = 24;

/// Consecutive shares: 16 bytes for the receiver and 8 for the amount, both little-endian.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode)]
pub(super) struct Opened(Vec<u8>);

/// Reserves capacity for every share, so a claim never reallocates and the allocator can reuse one
/// block size.
impl<C> Decode<C> for Opened {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        const BYTES_MAX: usize = super::SHARES_MAX * SHARE_BYTES;
        let (len, mut bytes) = (usize::decode(decoder)?, Vec::with_capacity(BYTES_MAX));
        if len > BYTES_MAX {
            return Err(DecodeError::LimitExceeded);
        }
        bytes.resize(len, 0);
        decoder.reader().read(&mut bytes)?;
        Ok(Self(bytes))
    }
}

bincode::impl_borrow_decode!(Opened);

impl Opened {
    pub(super) const fn len(&self) -> usize {
        self.0.len() / SHARE_BYTES
    }

    /// The shares, oldest first.
    pub(super) fn iter(&self) -> impl Iterator<Item = Share> {
        self.shares().map(read)
    }

    pub(super) fn of(&self, receiver: AccountId) -> Option<Share> {
        let receiver = receiver.to_u128().to_le_bytes();
        self.shares().find(|share| share.starts_with(&receiver)).map(read)
    }

    pub(super) fn push(&mut self, Share { receiver, amount }: Share) {
        self.0.extend_from_slice(&receiver.to_u128().to_le_bytes());
        self.0.extend_from_slice(&amount.minor().to_le_bytes());
    }

    fn shares(&self) -> impl Iterator<Item = &[u8; SHARE_BYTES]> {
        self.0.as_chunks().0.iter()
    }
}

fn read(share: &[u8; SHARE_BYTES]) -> Share {
    let (receiver, amount) = share.split_at(RECEIVER_BYTES);
    let receiver = receiver.try_into().map(u128::from_le_bytes).expect("16 bytes");
    let minor = amount.try_into().map(u64::from_le_bytes).expect("8 bytes");
    let amount = Amount::from_minor(minor).expect("I5: no share is empty");
    Share { receiver: AccountId::from_u128(receiver), amount }
}
