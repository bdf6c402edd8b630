//! The binary encoding of everything that is stored or replicated, in two variants.
//!
//! *Hot* records (requests and log entries) use fixed-size integers, which are cheap to write and
//! to peek into. *Cold* records (volumes and checkpoints) use variable-size integers, because they
//! are written once and kept for years. Each separately stored unit starts with a version byte, of
//! which [`FORMAT`] is the newest.

use bincode::config::{Configuration, Fixint, Limit, LittleEndian, Varint};
use bincode::enc::write::Writer;
use bincode::error::{DecodeError, EncodeError};
use bincode::{Decode, Encode};

mod short;

pub(crate) use self::short::{Buffer, SHORT_SPACE, Short};

/// The version byte that this release writes. A reader refuses newer versions.
pub const FORMAT: u8 = 1;

/// The allocation limit for decoding one hot record: eight times the size of an 8 kB record. It
/// keeps a corrupt length from causing a large allocation.
const HOT_BYTES_MAX: usize = 64 << 10;

/// The allocation limit for decoding one cold record: sixty times a page of 128 accounts.
const COLD_BYTES_MAX: usize = 1 << 20;

type Hot = Configuration<LittleEndian, Fixint, Limit<HOT_BYTES_MAX>>;
type Cold = Configuration<LittleEndian, Varint, Limit<COLD_BYTES_MAX>>;

const HOT: Hot = bincode::config::standard().with_fixed_int_encoding().with_limit();
const COLD: Cold = bincode::config::standard().with_limit();

/// Appends a record with fixed-size integers.
pub fn put_hot<T: Encode>(record: &T, to: &mut Vec<u8>) {
    put(record, to, HOT).expect("encoding into a vector cannot fail");
}

/// Decodes a hot record, which must span all of `bytes`.
pub fn get_hot<T: Decode<()>>(bytes: &[u8]) -> Result<T, DecodeError> {
    let (record, read) = bincode::decode_from_slice(bytes, HOT)?;
    whole(record, read, bytes)
}

/// Decodes the first fields of a hot record and ignores the rest.
pub fn peek_hot<T: Decode<()>>(bytes: &[u8]) -> Result<T, DecodeError> {
    Ok(bincode::decode_from_slice(bytes, HOT)?.0)
}

/// Decodes the first fields of a hot record, and also returns their length.
pub fn take_hot<T: Decode<()>>(bytes: &[u8]) -> Result<(T, usize), DecodeError> {
    bincode::decode_from_slice(bytes, HOT)
}

/// Appends a record with variable-size integers.
pub fn put_cold<T: Encode>(record: &T, to: &mut Vec<u8>) {
    put(record, to, COLD).expect("encoding into a vector cannot fail");
}

/// Decodes a cold record, which must span all of `bytes`.
pub fn get_cold<T: Decode<()>>(bytes: &[u8]) -> Result<T, DecodeError> {
    let (record, read) = bincode::decode_from_slice(bytes, COLD)?;
    whole(record, read, bytes)
}

/// Decodes a cold record from the front of `bytes`, and also returns its length.
pub fn take_cold<T: Decode<()>>(bytes: &[u8]) -> Result<(T, usize), DecodeError> {
    bincode::decode_from_slice(bytes, COLD)
}

fn put<T: Encode, C: bincode::config::Config>(
    record: &T,
    to: &mut Vec<u8>,
    config: C,
) -> Result<(), EncodeError> {
    bincode::encode_into_writer(record, Appending(to), config)
}

/// Appends to a vector. Unlike an `io::Write`, it counts no bytes and cannot fail.
struct Appending<'a>(&'a mut Vec<u8>);

impl Writer for Appending<'_> {
    #[inline]
    fn write(&mut self, bytes: &[u8]) -> Result<(), EncodeError> {
        self.0.extend_from_slice(bytes);
        Ok(())
    }
}

fn whole<T>(record: T, read: usize, bytes: &[u8]) -> Result<T, DecodeError> {
    if read == bytes.len() {
        return Ok(record);
    }
    Err(DecodeError::Other("bytes left over after the record"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::accounts::account::Account;
    use crate::protocol::batch::Leg;

    /// A decoder must not allocate according to an untrusted length.
    #[test]
    fn a_forged_length_allocates_nothing() {
        let mut hot = (1_u64 << 20).to_le_bytes().to_vec();
        hot.extend_from_slice(&[0; 64]);
        assert!(matches!(get_hot::<Vec<Leg>>(&hot), Err(DecodeError::LimitExceeded)));
        let mut cold = Vec::new();
        put_cold(&(1_u64 << 40), &mut cold);
        cold.extend_from_slice(&[0; 64]);
        assert!(matches!(get_cold::<Vec<Account>>(&cold), Err(DecodeError::LimitExceeded)));
    }
}
