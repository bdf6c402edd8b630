//! How a stored record grows without changing the bytes of older ones.
//!
//! Rules see a flat struct. The `stored.rs` next to it lists its fields with [`layout!`]: first
//! those that it always has, and then one *section* for each later extension. A section takes no
//! bytes while it and all later ones hold their defaults, and a record that ends early decodes to
//! those defaults. So such a record must come last in its encoding.
//!
//! A level-1 body can begin with any byte, so the version cannot come first. It follows the level-1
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

/// Implements `Encode` and `Decode`. It does not compile unless every field is listed.
///
/// | Section | Bytes |
/// | --- | --- |
/// | `then { a, b }` | The fields |
/// | `then Version2 { a, b }` | The version byte, and the fields |
/// | `then Version2(flag) { a, b }` | The same, even with default values if the field `flag` is true. Reading the section sets it |
/// | `numbered { 1: a, 2: b }` | For each field that differs from its default, its number and the field |
///
/// The `then` sections are released, and never change. A new field takes the next number, and rules
/// leave it at its default below its feature's level.
macro_rules! layout {
    (
        $record:ident $($front:ident)? { $($always:ident),* $(,)? }
        $(then $($version:ident $(($flag:ident))?)? { $($field:ident),+ $(,)? })*
        $(numbered { $($number:literal: $numbered:ident),+ $(,)? })?
    ) => {
        impl bincode::Encode for $record {
            fn encode<E: bincode::enc::Encoder>(
                &self,
                encoder: &mut E,
            ) -> Result<(), bincode::error::EncodeError> {
                $(bincode::Encode::encode(&$front, encoder)?;)?
                $(bincode::Encode::encode(&self.$always, encoder)?;)*
                // With a numbered field every section is written, so none is compared with its default.
                let has_numbered = $($(!$crate::stored::is_default(&self.$numbered) ||)+)? false;
                let mut is_filled = [
                    $(has_numbered || $($(self.$flag ||)?)? $(!$crate::stored::is_default(&self.$field))||+,)*
                    has_numbered
                ]
                .into_iter();
                $(
                    if !is_filled.as_slice().contains(&true) {
                        return Ok(());
                    }
                    is_filled.next();
                    $(bincode::Encode::encode(&$version, encoder)?;)?
                    $(bincode::Encode::encode(&self.$field, encoder)?;)+
                )*
                $(if is_filled.next() == Some(true) {
                    $($crate::stored::encode_numbered($number, &self.$numbered, encoder)?;)+
                })?
                Ok(())
            }
        }

        impl<C> bincode::Decode<C> for $record {
            fn decode<D: bincode::de::Decoder<Context = C>>(
                decoder: &mut D,
            ) -> Result<Self, bincode::error::DecodeError> {
                $(let $front = bincode::Decode::decode(decoder)?;)?
                $(let $always = bincode::Decode::decode(decoder)?;)*
                $(
                    let is_there = $crate::stored::has_more(decoder);
                    $(
                        let $version = $crate::stored::decode_if(is_there, decoder)?;
                        $(let $flag = is_there;)?
                    )?
                    $(let $field = $crate::stored::decode_if(is_there, decoder)?;)+
                )*
                $($(let $numbered = $crate::stored::decode_numbered($number, decoder)?;)+)?
                Ok(Self { $($always,)* $($($($flag,)?)? $($field,)+)* $($($numbered,)+)? })
            }
        }

        bincode::impl_borrow_decode!($record);
    };
}

pub(crate) use layout;

#[inline]
pub(crate) fn is_default<T: Default + PartialEq>(field: &T) -> bool {
    *field == T::default()
}

#[inline]
pub(crate) fn has_more(decoder: &mut impl Decoder) -> bool {
    decoder.reader().peek_read(1).is_some()
}

/// Reads a field of a section, or gives its default if the record ended before the section.
#[inline]
pub(crate) fn decode_if<D: Decoder, T: Decode<D::Context> + Default>(
    is_there: bool,
    decoder: &mut D,
) -> Result<T, DecodeError> {
    if is_there { T::decode(decoder) } else { Ok(T::default()) }
}

pub(crate) fn encode_numbered<T: Encode + Default + PartialEq>(
    number: u8,
    field: &T,
    encoder: &mut impl Encoder,
) -> Result<(), EncodeError> {
    if is_default(field) { Ok(()) } else { (number, field).encode(encoder) }
}

/// Reads a numbered field if it comes next, or gives its default.
pub(crate) fn decode_numbered<D: Decoder, T: Decode<D::Context> + Default>(
    number: u8,
    decoder: &mut D,
) -> Result<T, DecodeError> {
    if decoder.reader().peek_read(1) != Some(&[number]) {
        return Ok(T::default());
    }
    <(u8, T)>::decode(decoder).map(|(_, field)| field)
}

const VERSION_2: u8 = 2;

/// The version byte. It comes first in records that level 2 introduced.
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

/// Gives types an `encode` and a `read` function, with a version byte in front.
macro_rules! encoded {
    ($($name:ty),+) => {$(
        impl $name {
            /// Encodes the value, with its version byte.
            #[must_use]
            pub fn encode(&self) -> Vec<u8> {
                let mut bytes = Vec::with_capacity(128);
                ledger::codec::put_cold(&(crate::stored::Version2, self), &mut bytes);
                bytes
            }

            /// Reads what [`Self::encode`] wrote. `None` for other bytes.
            #[must_use]
            pub fn read(bytes: &[u8]) -> Option<Self> {
                let (crate::stored::Version2, value) = ledger::codec::get_cold(bytes).ok()?;
                Some(value)
            }
        }
    )+};
}

pub(crate) use encoded;

#[cfg(test)]
mod tests {
    use ledger::codec;

    use super::*;

    #[derive(Clone, Copy, Debug, Default, PartialEq)]
    struct Record {
        first: u8,
        second: u8,
        has_third: bool,
        third: u8,
        fourth: u8,
        fifth: u8,
        sixth: u8,
    }

    layout! {
        Record { first }
        then { second }
        then Version2(has_third) { third }
        then { fourth }
        numbered { 1: fifth, 2: sixth }
    }

    #[test]
    fn a_record_ends_with_its_last_filled_section() {
        let oldest = Record { first: 7, ..Record::default() };
        for (record, stored) in [
            (oldest, &[7][..]),
            (Record { second: 2, ..oldest }, &[7, 2]),
            (Record { has_third: true, ..oldest }, &[7, 0, 2, 0]),
            (Record { has_third: true, fourth: 9, ..oldest }, &[7, 0, 2, 0, 9]),
            (Record { has_third: true, sixth: 6, ..oldest }, &[7, 0, 2, 0, 0, 2, 6]),
            (
                Record { has_third: true, fifth: 5, sixth: 6, ..oldest },
                &[7, 0, 2, 0, 0, 1, 5, 2, 6],
            ),
        ] {
            let mut bytes = Vec::new();
            codec::put_hot(&record, &mut bytes);
            assert_eq!(bytes, stored);
            assert_eq!(codec::get_hot::<Record>(stored).unwrap(), record);
        }
    }

    #[test]
    fn an_unknown_version_or_half_a_section_is_not_read() {
        assert!(codec::get_hot::<Record>(&[7, 0, 3, 0]).is_err());
        assert!(codec::get_hot::<Record>(&[7, 0, 2]).is_err());
        assert!(codec::get_hot::<Record>(&[7, 0, 2, 0, 0, 3, 1]).is_err(), "an unknown number");
    }
}
