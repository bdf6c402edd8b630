//! The fields of a packed record.

use bincode::{Decode, Encode};

use crate::codec::{self, SHORT_SPACE, Short};

/// Appends a number, seven bits to a byte.
#[inline(always)]
pub(super) fn put_number(mut number: u64, to: &mut Short<'_>) {
    // Most positions and amounts take two bytes, and a loop for them costs twice as much.
    if (0x80..0x4000).contains(&number) {
        return to.put([number.to_le_bytes()[0] | 0x80, (number >> 7).to_le_bytes()[0]]);
    }
    while number >= 0x80 {
        to.put([number.to_le_bytes()[0] | 0x80]);
        number >>= 7;
    }
    to.put([number.to_le_bytes()[0]]);
}

/// Appends the difference between two numbers, with its sign in the lowest bit.
#[inline(always)]
pub(super) fn put_change(number: u64, before: u64, to: &mut Short<'_>) {
    let change = number.wrapping_sub(before).cast_signed();
    put_number((change << 1 ^ change >> 63).cast_unsigned(), to);
}

/// Appends an id without the leading bytes that it shares with another: a UUIDv7 begins with its time.
#[inline(always)]
pub(super) fn put_id(id: u128, before: u128, to: &mut Short<'_>) {
    let shared = (id ^ before).leading_zeros().to_le_bytes()[0] / 8;
    to.put_marked(shared, id.to_le_bytes(), 16_u8.wrapping_sub(shared));
}

/// Appends a rare value of a few dozen bytes.
#[inline(always)]
pub(super) fn put_value(value: &impl Encode, to: &mut Short<'_>) {
    for byte in encoded(value) {
        to.put([byte]);
    }
}

#[cold]
fn encoded(value: &impl Encode) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(32);
    codec::put_cold(value, &mut bytes);
    bytes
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

    /// Reads at most 255 bytes of fields in the cold encoding, and checks their bounds once.
    #[inline(always)]
    pub(super) fn short<T>(
        &mut self,
        read: impl FnOnce(&mut Window<'_>) -> Option<T>,
    ) -> Option<T> {
        let mut padded;
        let bytes = match self.0.first_chunk() {
            Some(bytes) => bytes,
            None => {
                padded = [0; SHORT_SPACE];
                padded.get_mut(..self.0.len())?.copy_from_slice(self.0);
                &padded
            }
        };
        let mut window = Window { bytes, read: 0 };
        let value = read(&mut window)?;
        self.0 = self.0.get(window.read.into()..)?;
        Some(value)
    }

    /// A value in the cold encoding.
    pub(super) fn value<T: Decode<()>>(&mut self) -> Option<T> {
        let (value, len) = codec::take_cold(self.0).ok()?;
        self.0 = self.0.get(len..)?;
        Some(value)
    }
}

/// The reading counterpart of a [`Short`].
pub(super) struct Window<'a> {
    bytes: &'a [u8; SHORT_SPACE],
    read: u8,
}

impl Window<'_> {
    #[inline(always)]
    pub(super) fn bytes<const N: usize>(&mut self) -> Option<[u8; N]> {
        let bytes = *self.bytes.get(self.read.into()..)?.first_chunk()?;
        self.read = self.read.wrapping_add(N.to_le_bytes()[0]);
        Some(bytes)
    }

    /// The field behind the next byte.
    #[inline(always)]
    fn marked<const N: usize>(&mut self) -> Option<[u8; N]> {
        let bytes = *self.bytes.get(self.read.into()..)?.get(1..)?.first_chunk()?;
        self.read = self.read.wrapping_add(N.to_le_bytes()[0]).wrapping_add(1);
        Some(bytes)
    }

    #[inline(always)]
    fn mark(&self) -> Option<u8> {
        self.bytes.get(usize::from(self.read)).copied()
    }

    /// A number that [`Short::put_cold`] wrote.
    #[inline(always)]
    pub(super) fn cold(&mut self) -> Option<u64> {
        let mark = self.mark()?;
        if mark <= 250 {
            self.marked::<0>().map(|_| mark.into())
        } else if mark == 251 {
            Some(u16::from_le_bytes(self.marked()?).into())
        } else if mark == 252 {
            Some(u32::from_le_bytes(self.marked()?).into())
        } else {
            self.marked().map(u64::from_le_bytes).filter(|_| mark == 253)
        }
    }

    #[inline(always)]
    pub(super) fn cold_wide(&mut self) -> Option<u128> {
        if self.mark()? == 254 {
            self.marked().map(u128::from_le_bytes)
        } else {
            self.cold().map(u128::from)
        }
    }

    #[inline(always)]
    pub(super) fn cold_signed(&mut self) -> Option<i128> {
        if self.mark()? == 254 {
            let number = u128::from_le_bytes(self.marked()?);
            return Some((number >> 1 ^ (number & 1).wrapping_neg()).cast_signed());
        }
        let number = self.cold()?;
        Some((number >> 1 ^ (number & 1).wrapping_neg()).cast_signed().into())
    }
}
