//! The claimed shares in their stored form, which is searched without decoding it.

use bincode::{Decode, Encode};
use ledger::{AccountId, Amount};

use super::Share;

const RECEIVER_BYTES: usize = 16;
pub(super) const SHARE_BYTES: usize = 24;

/// Consecutive shares: 16 bytes for the receiver and 8 for the amount, both little-endian.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Opened<Bytes>(pub(super) Bytes);

impl<Bytes: AsRef<[u8]>> Opened<Bytes> {
    pub(super) fn len(&self) -> usize {
        self.0.as_ref().len() / SHARE_BYTES
    }

    /// The shares, oldest first.
    pub(super) fn iter(&self) -> impl Iterator<Item = Share> {
        self.shares().map(read)
    }

    pub(super) fn of(&self, receiver: AccountId) -> Option<Share> {
        let receiver = receiver.to_u128().to_le_bytes();
        self.shares().find(|share| share.starts_with(&receiver)).map(read)
    }

    fn shares(&self) -> impl Iterator<Item = &[u8; SHARE_BYTES]> {
        self.0.as_ref().as_chunks().0.iter()
    }
}

pub(super) fn bytes(share: Share) -> [u8; SHARE_BYTES] {
    let mut bytes = [0; SHARE_BYTES];
    let (receiver, amount) = bytes.split_at_mut(RECEIVER_BYTES);
    receiver.copy_from_slice(&share.receiver.to_u128().to_le_bytes());
    amount.copy_from_slice(&share.amount.minor().to_le_bytes());
    bytes
}

fn read(share: &[u8; SHARE_BYTES]) -> Share {
    let (receiver, amount) = share.split_at(RECEIVER_BYTES);
    let receiver = receiver.try_into().map(u128::from_le_bytes).expect("16 bytes");
    let minor = amount.try_into().map(u64::from_le_bytes).expect("8 bytes");
    let amount = Amount::from_minor(minor).expect("I5: no share is empty");
    Share { receiver: AccountId::from_u128(receiver), amount }
}
