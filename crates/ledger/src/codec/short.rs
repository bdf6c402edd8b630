//! Encodes a short record in place. A transfer has dozens of fields, and a vector would check its
//! capacity for each one.

use crate::model::id::TransferId;

/// Room for a field at any offset that one byte can name.
pub(crate) const SHORT_SPACE: usize = 256 + size_of::<u128>();

/// Bytes that always have initialised space behind them, so that a [`Short`] is neither cleared nor copied.
#[derive(Debug, Default)]
pub(crate) struct Buffer {
    space: Vec<u8>,
    len: usize,
}

impl Buffer {
    #[inline(always)]
    pub(crate) fn append<T>(&mut self, write: impl FnOnce(&mut Short<'_>) -> T) -> T {
        loop {
            if let Some(bytes) = self.space.get_mut(self.len..).and_then(<[u8]>::first_chunk_mut) {
                let mut short = Short { bytes, len: 0 };
                let result = write(&mut short);
                self.len = self.len.wrapping_add(short.len.into());
                return result;
            }
            self.grow();
        }
    }

    #[cold]
    fn grow(&mut self) {
        self.space.resize(self.len.saturating_add(4 * SHORT_SPACE), 0);
    }

    pub(crate) fn extend(&mut self, bytes: &[u8]) {
        self.space.truncate(self.len);
        self.space.extend_from_slice(bytes);
        self.len = self.space.len();
    }

    #[inline]
    pub(crate) fn bytes(&self) -> &[u8] {
        self.space.get(..self.len).unwrap_or_default()
    }

    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub(crate) const fn clear(&mut self) {
        self.len = 0;
    }
}

/// A record of at most 255 bytes. Its length is one byte, so the compiler can see that every field fits. It keeps that length in a
/// register if all functions that write the record are inlined.
pub(crate) struct Short<'a> {
    bytes: &'a mut [u8; SHORT_SPACE],
    len: u8,
}

#[allow(clippy::inline_always, reason = "a call costs more than the field")]
impl Short<'_> {
    /// [`Buffer::append`] for a vector.
    #[inline(always)]
    pub(crate) fn append_to(to: &mut Vec<u8>, write: impl FnOnce(&mut Short<'_>)) {
        let mut space = [0; SHORT_SPACE];
        let mut short = Short { bytes: &mut space, len: 0 };
        write(&mut short);
        let len = usize::from(short.len);
        to.extend_from_slice(space.get(..len).unwrap_or_default());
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

    /// Appends a byte, and then the first `len` bytes of a field.
    #[inline(always)]
    pub(crate) fn put_marked<const N: usize>(&mut self, mark: u8, field: [u8; N], len: u8) {
        let rest = self.bytes.get_mut(self.len.into()..).and_then(<[u8]>::split_first_mut);
        let (first, rest) = rest.expect("there is space behind each offset");
        (*first, *rest.first_chunk_mut().expect("no field is longer")) = (mark, field);
        debug_assert!(self.len.saturating_add(len) < u8::MAX, "the record is too long");
        self.len = self.len.wrapping_add(len).wrapping_add(1);
    }

    /// Appends an unsigned integer wider than a byte, as [`super::put_cold`] does.
    #[inline(always)]
    pub(crate) fn put_cold(&mut self, number: impl Into<u128>) {
        let number = number.into();
        let Ok(number) = u64::try_from(number) else {
            return self.put_marked(254, number.to_le_bytes(), 16);
        };
        let bytes = number.to_le_bytes();
        if number <= 250 {
            self.put([bytes[0]]);
        } else if let Ok(number) = u16::try_from(number) {
            self.put_marked(251, number.to_le_bytes(), 2);
        } else if let Ok(number) = u32::try_from(number) {
            self.put_marked(252, number.to_le_bytes(), 4);
        } else {
            self.put_marked(253, bytes, 8);
        }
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
        match i64::try_from(number) {
            Ok(number) => self.put_cold((number << 1 ^ number >> 63).cast_unsigned()),
            Err(_wide) => self.put_marked(254, (number << 1 ^ number >> 127).to_le_bytes(), 16),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_have_the_bytes_of_the_codec() {
        let powers = (0..128).flat_map(|shift| [u128::MAX >> shift, 1 << shift]);
        for number in powers.chain(0..=251) {
            let (mut written, mut expected) = (Vec::new(), Vec::new());
            let signed = [number, !number].map(u128::cast_signed);
            Short::append_to(&mut written, |short| {
                short.put_cold(number);
                signed.into_iter().for_each(|number| short.put_cold_signed(number));
            });
            crate::codec::put_cold(&(number, signed), &mut expected);
            assert_eq!(written, expected, "{number}");
        }
    }
}
