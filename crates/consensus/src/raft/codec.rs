//! Encodes openraft's values for the log and for the wire.
//!
//! Votes, log ids, memberships and requests use bincode, prefixed with a version byte. An entry's
//! payload is stored and sent as its proposer wrote it, and its first byte gives its kind.
//!
//! ```text
//! payload   empty                       a blank entry: the first of a leader's term
//!           255 · version · bincode     a membership
//!           255 · 2 · level 4 · bincode the same, of a group that was created above feature level 1
//!           254 · version · bincode     a seal, which ends the group
//!           a batch                     begins with the batch format's version, which never reaches 254
//! in a log  term 8 · payload            the log stores the index separately
//! ```

use std::collections::BTreeMap;

use bincode::config::{Configuration, Fixint, Limit, LittleEndian};
use bytes::{BufMut, Bytes, BytesMut};
use openraft::EntryPayload;
use openraft::entry::RaftEntry;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::raft::{BatchBytes, Entry, LogId, Member, Membership, Payload, log_id, start_level};

/// The version prefix of all bincode values in this module.
pub(crate) const FORMAT: u8 = 1;

/// The first byte of a membership's payload.
const MEMBERSHIP: u8 = u8::MAX;

/// The version of a membership that carries its group's start level. A release that knows only
/// level 1 refuses it, as it must.
const FORMAT_WITH_LEVEL: u8 = 2;

/// The size limit of one decoded value: enough for a membership of a thousand nodes, or a heartbeat
/// for 64 shards.
const VALUE_BYTES_MAX: usize = 1 << 20;

const CONFIG: Configuration<LittleEndian, Fixint, Limit<VALUE_BYTES_MAX>> =
    bincode::config::standard().with_fixed_int_encoding().with_limit();

/// Undecodable bytes: corruption if they come from the log, or a faulty peer otherwise.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CodecError {
    #[error("format {0}, this release reads up to {FORMAT}")]
    Format(u8),
    #[error("the value is truncated or has trailing bytes")]
    Length,
    #[error(transparent)]
    Value(#[from] bincode::error::DecodeError),
}

impl From<CodecError> for std::io::Error {
    fn from(error: CodecError) -> Self {
        Self::new(std::io::ErrorKind::InvalidData, error)
    }
}

/// Encodes a value with a version prefix.
pub(crate) fn encode<T: Serialize>(value: &T) -> Bytes {
    let mut bytes = vec![FORMAT];
    put(value, &mut bytes);
    bytes.into()
}

fn put<T: Serialize>(value: &T, to: &mut Vec<u8>) {
    bincode::serde::encode_into_std_write(value, to, CONFIG)
        .expect("plain structs can always be written to memory");
}

/// Decodes the output of [`encode`]. Trailing bytes are an error.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    match bytes.split_first() {
        Some((&FORMAT, rest)) => get(rest),
        Some((&other, _)) => Err(CodecError::Format(other)),
        None => Err(CodecError::Length),
    }
}

fn get<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, CodecError> {
    let (value, read) = bincode::serde::decode_from_slice(bytes, CONFIG)?;
    if read == bytes.len() { Ok(value) } else { Err(CodecError::Length) }
}

fn decode_membership(bytes: &[u8]) -> Result<Membership, CodecError> {
    let Some((&FORMAT_WITH_LEVEL, rest)) = bytes.split_first() else { return decode(bytes) };
    let (level, membership): (u32, Membership) = get(rest)?;
    let with_level = |(node, member): (&u64, &Member)| {
        (*node, Member { start_level: Some(level), ..member.clone() })
    };
    let members: BTreeMap<u64, Member> = membership.nodes().map(with_level).collect();
    Membership::new(membership.get_joint_config().clone(), members)
        .map_err(|_| bincode::error::DecodeError::Other("a voter that is no member").into())
}

/// An entry's payload as bytes. A batch is not copied.
pub(crate) fn encode_payload(payload: &Payload) -> Bytes {
    match payload {
        EntryPayload::Blank => Bytes::new(),
        EntryPayload::Normal(batch) => batch.0.clone(),
        EntryPayload::Membership(membership)
            if ledger::feature::is_recorded(start_level(membership)) =>
        {
            let mut bytes = vec![MEMBERSHIP, FORMAT_WITH_LEVEL];
            put(&(start_level(membership), membership), &mut bytes);
            bytes.into()
        }
        EntryPayload::Membership(membership) => {
            let mut bytes = vec![MEMBERSHIP, FORMAT];
            put(membership, &mut bytes);
            bytes.into()
        }
    }
}

/// Reads a payload. A batch shares the bytes it is read from.
pub(crate) fn decode_payload(bytes: &Bytes) -> Result<Payload, CodecError> {
    Ok(match bytes.split_first() {
        None => EntryPayload::Blank,
        Some((&MEMBERSHIP, rest)) => EntryPayload::Membership(decode_membership(rest)?),
        Some(_) => EntryPayload::Normal(BatchBytes(bytes.clone())),
    })
}

/// Encodes an entry for the log, which stores its index separately.
pub(crate) fn encode_entry(entry: &Entry) -> Bytes {
    let payload = encode_payload(&entry.payload);
    let mut body = BytesMut::with_capacity(payload.len().saturating_add(8));
    body.put_u64_le(term(entry.log_id()));
    body.put(payload);
    body.freeze()
}

pub(crate) fn decode_entry(index: u64, body: &Bytes) -> Result<Entry, CodecError> {
    let term = body.first_chunk::<8>().ok_or(CodecError::Length)?;
    let payload = decode_payload(&body.slice(8..))?;
    Ok(Entry { log_id: log_id(u64::from_le_bytes(*term), index), payload })
}

pub(crate) fn term(log_id: LogId) -> u64 {
    log_id.committed_leader_id().term
}

#[cfg(test)]
mod tests;
