//! A field that was added to a stored record later.

use bincode::de::Decoder;
use bincode::de::read::Reader;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

/// The last field of a record that is stored by itself. Its default takes no bytes, so records from before it existed read as having that.
/// Nothing may follow it: a further field goes inside it, at its end.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Appended<T>(pub T);

impl<T: Encode + Default + PartialEq> Encode for Appended<T> {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        if self.0 == T::default() { Ok(()) } else { self.0.encode(encoder) }
    }
}

impl<C, T: Decode<C> + Default> Decode<C> for Appended<T> {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        if decoder.reader().peek_read(1).is_none() {
            return Ok(Self::default());
        }
        T::decode(decoder).map(Self)
    }
}

impl<'de, C, T: Decode<C> + Default> bincode::BorrowDecode<'de, C> for Appended<T> {
    fn borrow_decode<D: bincode::de::BorrowDecoder<'de, Context = C>>(
        decoder: &mut D,
    ) -> Result<Self, DecodeError> {
        Self::decode(decoder)
    }
}

#[cfg(test)]
mod tests {
    use ledger::codec;

    use super::*;

    #[test]
    fn a_record_without_it_keeps_its_bytes() {
        for (added, stored) in [(0, vec![7]), (9, vec![7, 9])] {
            let (record, mut bytes) = ((7, Appended(added)), Vec::new());
            codec::put_hot(&record, &mut bytes);
            assert_eq!(bytes, stored);
            assert_eq!(codec::get_hot::<(u8, Appended<u8>)>(&stored).unwrap(), record);
        }
    }
}
