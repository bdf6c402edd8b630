//! The messages that copy a wallet's key to another shard, and destroy it.

use std::fmt;
use std::hash::{Hash, Hasher};

use bincode::{Decode, Encode};

use crate::model::id::AccountId;
use crate::protocol::message::Annotated;

#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub enum PrivacyMessage {
    /// Goes ahead of an event with encrypted text.
    Key(TextKey),
    /// An encrypted annotation, as it is stored.
    Annotation(TextKey, Annotated, Vec<u8>),
    Erased(AccountId),
    /// A wallet, and annotations that are about it although their copies do not say so.
    Subject(AccountId, Vec<Annotated>),
}

/// The key under which one shard encrypts one wallet's text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub struct TextKey {
    pub(crate) id: KeyId,
    pub(crate) secret: Secret,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct KeyId {
    pub(crate) person: Person,
    /// The shard that created the key.
    pub(crate) shard: u16,
}

/// A hash of a wallet's id, short enough to fit into a fingerprint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
pub(crate) struct Person(pub(crate) [u8; 10]);

/// Secret bytes. They stay out of logs and digests, which outlive an erasure.
#[derive(Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
pub struct Secret(pub [u8; 16]);

impl Hash for Secret {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret")
    }
}
