//! The version of an order's body, and the fields that came with it.
//!
//! A level-1 body can begin with any byte, so a version cannot stand in front. It follows the level-1
//! fields instead, where a level-1 body ends:
//!
//! ```text
//! version 1   level-1 fields
//! version 2   level-1 fields | 0x02 | level-2 fields
//! ```
//!
//! A body is upgraded by its first step at the new level, so raising the level rewrites nothing.

use bincode::de::Decoder;
use bincode::de::read::Reader;
use bincode::enc::Encoder;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};
use ledger::directory::LEVEL_2;

const VERSION_2: u8 = 2;

/// The version byte by itself. As the first field of an [`crate::Appended`] struct it gives the layout
/// of [`Versioned`], for a body that stays at version 1 while its level-2 fields are empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Version2;

impl Encode for Version2 {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        VERSION_2.encode(encoder)
    }
}

impl<C> Decode<C> for Version2 {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        match u8::decode(decoder)? {
            VERSION_2 => Ok(Self),
            _ => Err(DecodeError::Other("the record's version is not known to this release")),
        }
    }
}

bincode::impl_borrow_decode!(Version2);

/// The last field of a record. If the record ends in an [`crate::Appended`], it goes last inside that.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Versioned<T> {
    /// Written at feature level 1. It takes no bytes.
    #[default]
    V1,
    /// Written at feature level 2, with that level's fields.
    V2(T),
}

impl<T> Versioned<T> {
    /// The level-2 fields, if the record has them.
    pub const fn get(&self) -> Option<&T> {
        match self {
            Self::V1 => None,
            Self::V2(fields) => Some(fields),
        }
    }

    /// The level-2 fields for writing, if the record has them.
    pub const fn get_mut(&mut self) -> Option<&mut T> {
        match self {
            Self::V1 => None,
            Self::V2(fields) => Some(fields),
        }
    }

    /// Brings the record to the version of a feature level, and returns [`Self::get_mut`].
    pub fn upgrade(&mut self, level: u32) -> Option<&mut T>
    where
        T: Default,
    {
        if level >= LEVEL_2 && matches!(self, Self::V1) {
            *self = Self::V2(T::default());
        }
        self.get_mut()
    }
}

impl<T: Encode> Encode for Versioned<T> {
    fn encode<E: Encoder>(&self, encoder: &mut E) -> Result<(), EncodeError> {
        self.get().map_or(Ok(()), |fields| (Version2, fields).encode(encoder))
    }
}

impl<C, T: Decode<C>> Decode<C> for Versioned<T> {
    fn decode<D: Decoder<Context = C>>(decoder: &mut D) -> Result<Self, DecodeError> {
        if decoder.reader().peek_read(1).is_none() {
            return Ok(Self::V1);
        }
        Version2::decode(decoder)?;
        T::decode(decoder).map(Self::V2)
    }
}

impl<'de, C, T: Decode<C>> bincode::BorrowDecode<'de, C> for Versioned<T> {
    fn borrow_decode<D: bincode::de::BorrowDecoder<'de, Context = C>>(
        decoder: &mut D,
    ) -> Result<Self, DecodeError> {
        Self::decode(decoder)
    }
}

#[cfg(test)]
mod tests {
    use ledger::codec;
    use ledger::directory::LEVEL_FIRST;

    use super::*;
    use crate::Appended;

    type Record = (u8, Appended<(u8, Versioned<u8>)>);

    #[test]
    fn the_version_byte_follows_every_level_1_field() {
        for (level, appended, stored) in
            [(LEVEL_FIRST, 0, &[7][..]), (LEVEL_FIRST, 2, &[7, 2]), (LEVEL_2, 0, &[7, 0, 2, 0])]
        {
            let (mut versioned, mut bytes) = (Versioned::V1, Vec::new());
            versioned.upgrade(level);
            let record: Record = (7, Appended((appended, versioned)));
            codec::put_hot(&record, &mut bytes);
            assert_eq!(bytes, stored);
            assert_eq!(codec::get_hot::<Record>(stored).unwrap(), record);
        }
    }

    #[test]
    fn an_unknown_version_is_not_read() {
        assert!(codec::get_hot::<Record>(&[7, 0, 3, 0]).is_err());
    }
}
