//! Encodes a short record on the stack. A transfer has dozens of fields, and a vector would check
//! its capacity for each one.

use crate::model::id::TransferId;

/// A record of at most 255 bytes. Its length is one byte, so the compiler can see that every field fits.
pub(crate) struct Short {
    bytes: [u8; 256 + FIELD_BYTES_MAX],
    len: u8,
}

const FIELD_BYTES_MAX: usize = 16;

#[allow(clippy::inline_always, reason = "a call costs more than the field")]
impl Short {
    pub(crate) const fn new() -> Self {
        Self { bytes: [0; _], len: 0 }
    }

    /// How many more bytes fit.
    pub(crate) const fn room(&self) -> u8 {
        u8::MAX.wrapping_sub(self.len)
    }

    /// Appends the record to a vector, and begins another.
    #[inline(always)]
    pub(crate) fn move_to(&mut self, to: &mut Vec<u8>) {
        to.extend_from_slice(self.bytes.get(..self.len.into()).unwrap_or_default());
        self.len = 0;
    }

    #[inline(always)]
    pub(crate) fn put<const N: usize>(&mut self, field: [u8; N]) {
        self.put_first(field, N.to_le_bytes()[0]);
    }

    /// Appends the first `len` bytes of a field.
    #[inline(always)]
    pub(crate) fn put_first<const N: usize>(&mut self, field: [u8; N], len: u8) {
        let place = self.bytes.get_mut(self.len.into()..).and_then(<[u8]>::first_chunk_mut);
        *place.expect("no field is longer") = field;
        debug_assert!(self.len.checked_add(len).is_some(), "the record is too long");
        self.len = self.len.wrapping_add(len);
    }

    /// Appends an unsigned integer wider than a byte, as [`super::put_cold`] does.
    #[inline(always)]
    pub(crate) fn put_cold(&mut self, number: impl Into<u128>) {
        let number = number.into();
        let (mark, len) = match number {
            0x1_0000_0000_0000_0000.. => (254, 16),
            ..=250 => return self.put([number.to_le_bytes()[0]]),
            251..=0xffff => (251, 2),
            0x1_0000..=0xffff_ffff => (252, 4),
            _ => (253, 8),
        };
        self.put([mark]);
        self.put_first(number.to_le_bytes(), len);
    }

    /// Appends a transfer's id, as [`super::put_cold`] does.
    #[inline(always)]
    pub(crate) fn put_transfer(&mut self, TransferId { shard, index, position }: TransferId) {
        self.put_cold(shard);
        self.put_cold(index);
        self.put_cold(position);
    }

    /// Appends a signed integer, as [`super::put_cold`] does.
    #[inline(always)]
    pub(crate) fn put_cold_signed(&mut self, number: i128) {
        self.put_cold((number << 1 ^ number >> 127).cast_unsigned());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_have_the_bytes_of_the_codec() {
        let powers = (0..128).flat_map(|shift| [u128::MAX >> shift, 1 << shift]);
        for number in powers.chain(0..=251) {
            let (mut short, mut written, mut expected) = (Short::new(), Vec::new(), Vec::new());
            let signed = [number, !number].map(u128::cast_signed);
            short.put_cold(number);
            signed.into_iter().for_each(|number| short.put_cold_signed(number));
            short.move_to(&mut written);
            crate::codec::put_cold(&(number, signed), &mut expected);
            assert_eq!(written, expected, "{number}");
        }
    }
}
