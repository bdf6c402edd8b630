//! The store's encodings: sealed values, varints, and the checksum of a set of records.
//!
//! A *sealed* value has a magic word, a version byte, its length and a checksum, so that a torn,
//! foreign or corrupt one is refused before it is decoded.

use std::path::Path;

use serde::{Serialize, de::DeserializeOwned};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128_with_seed};

use super::StoreError;

/// The seven bytes that start a sealed value. The version byte follows.
pub(crate) type Magic = [u8; 7];

/// The version of every sealed value and of the volume's body.
pub(super) const VERSION: u8 = 2;

/// The maximum size of a sealed value: two checkpoints with a hundred thousand volumes each.
const SEALED_LEN_MAX: usize = 64 << 20;

const HEAD_LEN: usize = 12;
const SUM_LEN: usize = 8;

/// Encodes a value with a header (magic, version, length) and a trailing checksum of both.
pub fn seal<T: Serialize>(magic: Magic, value: &T) -> Vec<u8> {
    let body = bincode::serde::encode_to_vec(value, config())
        .expect("plain structs of numbers and bytes always encode");
    let mut sealed = magic.to_vec();
    sealed.push(VERSION);
    let len = u32::try_from(body.len()).expect("sealed values are bounded far below 4 GiB");
    sealed.extend_from_slice(&len.to_le_bytes());
    sealed.extend_from_slice(&body);
    let sum = xxh3_64(&sealed);
    sealed.extend_from_slice(&sum.to_le_bytes());
    sealed
}

/// Decodes the output of [`seal`]. Any changed, missing or extra byte is an error.
pub fn unseal<T: DeserializeOwned>(
    magic: Magic,
    sealed: &[u8],
    path: &Path,
) -> Result<T, StoreError> {
    let corrupt = |what| StoreError::Corrupt { path: path.to_path_buf(), offset: 0, what };
    let (covered, sum) = sealed
        .split_last_chunk::<SUM_LEN>()
        .filter(|(covered, _)| covered.len() >= HEAD_LEN)
        .ok_or_else(|| corrupt("too short"))?;
    if xxh3_64(covered) != u64::from_le_bytes(*sum) {
        return Err(corrupt("checksum differs"));
    }
    let rest = covered.strip_prefix(&magic).ok_or_else(|| corrupt("another kind of file"))?;
    match rest.split_first() {
        Some((&VERSION, rest)) => {
            let body = rest.get(4..).unwrap_or_default();
            bincode::serde::decode_from_slice(body, config())
                .ok()
                .filter(|(_, read)| *read == body.len())
                .map(|(value, _)| value)
                .ok_or_else(|| corrupt("the body does not decode"))
        }
        Some((&version, _)) => Err(StoreError::Version { path: path.to_path_buf(), version }),
        None => Err(corrupt("too short")),
    }
}

fn config() -> impl bincode::config::Config {
    bincode::config::standard().with_fixed_int_encoding().with_limit::<SEALED_LEN_MAX>()
}

/// One record's contribution to the checksum of a set. These are added with wrapping, so the order
/// does not matter, and the sums of disjoint sets add up to that of their union.
#[inline]
pub(super) fn record_sum(key: &[u8], value: &[u8]) -> u128 {
    xxh3_128_with_seed(value, xxh3_64(key))
}

/// Appends a varint: seven bits per byte, least significant first.
pub(super) fn put_varint(bytes: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        bytes.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    bytes.push(number.to_le_bytes()[0]);
}

/// Takes a varint from the front. `None` if it is truncated or does not fit a `usize`.
pub(super) fn take_varint(bytes: &mut &[u8]) -> Option<usize> {
    let mut number = 0_u64;
    for shift in (0..63).step_by(7) {
        let (&byte, rest) = bytes.split_first()?;
        *bytes = rest;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return usize::try_from(number).ok();
        }
    }
    None
}

/// Takes `len` bytes from the front.
pub(super) fn take<'a>(bytes: &mut &'a [u8], len: usize) -> Option<&'a [u8]> {
    let (taken, rest) = bytes.split_at_checked(len)?;
    *bytes = rest;
    Some(taken)
}

/// How many leading bytes two keys share.
#[inline]
pub(super) fn shared_len(one: &[u8], other: &[u8]) -> usize {
    // Compare eight bytes at a time, since neighbouring keys share long prefixes.
    let mut shared = 0_usize;
    for (a, b) in one.as_chunks().0.iter().zip(other.as_chunks().0) {
        let differing = u64::from_le_bytes(*a) ^ u64::from_le_bytes(*b);
        if differing != 0 {
            return shared.wrapping_add(differing.trailing_zeros() as usize / 8);
        }
        shared = shared.wrapping_add(8);
    }
    let rest = one.iter().skip(shared).zip(other.iter().skip(shared));
    shared.saturating_add(rest.take_while(|(a, b)| a == b).count())
}
