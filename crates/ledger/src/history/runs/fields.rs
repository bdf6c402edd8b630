//! The fields of a packed record.

use bincode::{Decode, Encode};

use crate::codec::{self, Short};

/// Appends a number, seven bits to a byte.
#[inline]
pub(super) fn put_number(mut number: u64, to: &mut Short) {
    while number >= 0x80 {
        to.put([number.to_le_bytes()[0] | 0x80]);
        number >>= 7;
    }
    to.put([number.to_le_bytes()[0]]);
}

/// Appends the difference between two numbers, with its sign in the lowest bit.
#[inline]
pub(super) fn put_change(number: u64, before: u64, to: &mut Short) {
    let change = number.wrapping_sub(before).cast_signed();
    put_number((change << 1 ^ change >> 63).cast_unsigned(), to);
}

/// Appends an id without the leading bytes that it shares with another: a UUIDv7 begins with its time.
#[inline]
pub(super) fn put_id(id: u128, before: u128, to: &mut Short) {
    let shared = (id ^ before).leading_zeros().to_le_bytes()[0] / 8;
    to.put([shared]);
    to.put_first(id.to_le_bytes(), 16_u8.saturating_sub(shared));
}

/// Appends a rare value of a few dozen bytes.
#[cold]
pub(super) fn put_value(value: &impl Encode, to: &mut Short) {
    let mut bytes = Vec::with_capacity(32);
    codec::put_cold(value, &mut bytes);
    bytes.into_iter().for_each(|byte| to.put([byte]));
}

/// The unread bytes of a run.
pub(crate) struct Reader<'a>(pub(super) &'a [u8]);

impl Reader<'_> {
    #[inline]
    pub(super) fn bytes<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (bytes, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*bytes)
    }

    #[inline]
    pub(super) fn number(&mut self) -> Option<u64> {
        let mut number = 0_u64;
        for shift in (0..u64::BITS).step_by(7) {
            let [byte] = self.bytes()?;
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(number);
            }
        }
        None
    }

    #[inline]
    pub(super) fn change(&mut self, before: u64) -> Option<u64> {
        let change = self.number()?;
        Some(before.wrapping_add(change >> 1 ^ (change & 1).wrapping_neg()))
    }

    #[inline]
    pub(super) fn id(&mut self, before: u128) -> Option<u128> {
        let [shared] = self.bytes()?;
        self.rest_of_id(before, shared)
    }

    /// An id that shares its leading bytes with another.
    #[inline]
    pub(super) fn rest_of_id(&mut self, before: u128, shared: u8) -> Option<u128> {
        let mut id = before.to_le_bytes();
        let own = self.0.split_off(..id.len().checked_sub(shared.into())?)?;
        id.get_mut(..own.len())?.copy_from_slice(own);
        Some(u128::from_le_bytes(id))
    }

    /// A number that [`Short::put_cold`] wrote.
    #[inline(always)]
    pub(super) fn cold(&mut self) -> Option<u64> {
        match self.bytes()? {
            [small @ ..=250] => Some(small.into()),
            [251] => Some(u16::from_le_bytes(self.bytes()?).into()),
            [252] => Some(u32::from_le_bytes(self.bytes()?).into()),
            [253] => Some(u64::from_le_bytes(self.bytes()?)),
            [254 | 255] => None,
        }
    }

    #[inline(always)]
    pub(super) fn cold_wide(&mut self) -> Option<u128> {
        let Some(([254, wide @ ..], rest)) = self.0.split_first_chunk::<17>() else {
            return self.cold().map(u128::from);
        };
        self.0 = rest;
        Some(u128::from_le_bytes(*wide))
    }

    #[inline(always)]
    pub(super) fn cold_signed(&mut self) -> Option<i128> {
        let number = self.cold_wide()?;
        Some((number >> 1 ^ (number & 1).wrapping_neg()).cast_signed())
    }

    /// A value in the cold encoding.
    pub(super) fn value<T: Decode<()>>(&mut self) -> Option<T> {
        let (value, len) = codec::take_cold(self.0).ok()?;
        self.0 = self.0.get(len..)?;
        Some(value)
    }
}
