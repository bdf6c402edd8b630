//! The encryption of text. Apply draws no random numbers, so it uses a synthetic IV: the tag is the
//! text's HMAC-SHA-256, and the ChaCha20 key is the tag's. Equal texts of one wallet look equal.
//!
//! ```text
//! ciphertext    person 10 · shard 2 · tag 12 · the encrypted bytes
//! in a string   `enc:` and the ciphertext in URL-safe Base64
//! fingerprint   person 10 · the plain fingerprint's HMAC 6
//! ```

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chacha20::ChaCha20;
use chacha20::cipher::{KeyIvInit, StreamCipher};
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

use crate::hash;
use crate::model::id::AccountId;
use crate::protocol::message::privacy::{KeyId, Person, Secret, TextKey};

/// What a read shows in place of an erased reason, statement or description.
pub const ERASED: &str = "[erased]";

const PREFIX: &str = "enc:";

const TAG_BYTES: usize = 12;

/// Keeps the values that are derived from one secret apart.
#[derive(Clone, Copy)]
pub(super) enum Purpose {
    Tag,
    Stream,
    Fingerprint,
    Key,
    Seed,
    Notes,
}

/// How a wallet's text is stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Cipher {
    /// It is no wallet's text, or the shard has no seed.
    #[default]
    Plain,
    Key(TextKey),
    /// It is not stored.
    Erased,
}

impl Cipher {
    /// The stored form of a text.
    #[must_use]
    pub fn text(self, text: &str) -> String {
        match self {
            _ if text.is_empty() => String::new(),
            Self::Plain => text.to_owned(),
            Self::Key(key) => {
                let mut ciphertext = Vec::new();
                key.expand().encrypt(text.as_bytes(), &mut ciphertext);
                [PREFIX, &URL_SAFE_NO_PAD.encode(ciphertext)].concat()
            }
            Self::Erased => ERASED.to_owned(),
        }
    }

    /// The stored form of a hash of text, from which the text cannot be guessed without the key.
    #[must_use]
    pub fn fingerprint(self, plain: u128) -> u128 {
        Author::new(self).fingerprint(plain)
    }
}

/// The cipher of the request that is being executed. Its fingerprint and its text share one expansion of the key.
#[derive(Debug, Default)]
pub(crate) struct Author {
    pub(crate) cipher: Cipher,
    pub(crate) key: Option<ExpandedKey>,
}

impl Author {
    pub(crate) fn new(cipher: Cipher) -> Self {
        Self { cipher, key: if let Cipher::Key(key) = cipher { Some(key.expand()) } else { None } }
    }

    pub(super) fn fingerprint(&self, plain: u128) -> u128 {
        let Some(ExpandedKey { id, mac }) = &self.key else { return plain };
        id.person.fingerprint(mac.derive(Purpose::Fingerprint, &plain.to_le_bytes()))
    }
}

/// The length of a text before it was encrypted, if it was.
#[must_use]
pub fn text_len(stored: &str) -> usize {
    let body = ciphertext(stored).and_then(|bytes| Some(Ciphertext::read(&bytes)?.body.len()));
    body.filter(|len| *len > 0).unwrap_or(stored.len())
}

pub(super) fn ciphertext(stored: &str) -> Option<Vec<u8>> {
    URL_SAFE_NO_PAD.decode(stored.strip_prefix(PREFIX)?).ok()
}

#[derive(Clone, Copy)]
pub(super) struct Ciphertext<'a> {
    pub(super) id: KeyId,
    tag: [u8; TAG_BYTES],
    body: &'a [u8],
}

impl<'a> Ciphertext<'a> {
    pub(super) fn read(bytes: &'a [u8]) -> Option<Self> {
        let (person, rest) = bytes.split_first_chunk()?;
        let (shard, rest) = rest.split_first_chunk()?;
        let (tag, body) = rest.split_first_chunk()?;
        let id = KeyId { person: Person(*person), shard: u16::from_le_bytes(*shard) };
        Some(Self { id, tag: *tag, body })
    }

    pub(super) fn decrypt(self, secret: Secret) -> Option<Vec<u8>> {
        secret.mac().decrypt(self.tag, self.body)
    }
}

impl KeyId {
    pub(crate) fn of(ciphertext: &[u8]) -> Option<Self> {
        Some(Ciphertext::read(ciphertext)?.id)
    }
}

impl TextKey {
    fn expand(self) -> ExpandedKey {
        ExpandedKey { id: self.id, mac: self.secret.mac() }
    }
}

#[derive(Debug)]
pub(crate) struct ExpandedKey {
    id: KeyId,
    mac: KeyedMac,
}

impl ExpandedKey {
    /// Appends the ciphertext.
    pub(crate) fn encrypt(&self, plain: &[u8], to: &mut Vec<u8>) {
        let Self { id: KeyId { person, shard }, mac } = self;
        to.extend_from_slice(&person.0);
        to.extend_from_slice(&shard.to_le_bytes());
        mac.encrypt(plain, to);
    }
}

impl Secret {
    pub(super) fn derive<const N: usize>(self, purpose: Purpose, input: &[u8]) -> [u8; N] {
        self.mac().derive(purpose, input)
    }

    /// The tag and the encrypted bytes, in URL-safe Base64.
    pub(crate) fn seal(self, plain: &[u8]) -> String {
        let mut sealed = Vec::with_capacity(plain.len().saturating_add(TAG_BYTES));
        self.mac().encrypt(plain, &mut sealed);
        URL_SAFE_NO_PAD.encode(sealed)
    }

    pub(crate) fn open(self, sealed: &str) -> Option<Vec<u8>> {
        let bytes = URL_SAFE_NO_PAD.decode(sealed).ok()?;
        let (tag, body) = bytes.split_first_chunk()?;
        self.mac().decrypt(*tag, body)
    }

    fn mac(self) -> KeyedMac {
        KeyedMac(Hmac::new_from_slice(&self.0).expect("HMAC takes any key"))
    }
}

/// An HMAC that has taken its key, which is half the work for a short input.
#[derive(Debug)]
struct KeyedMac(Hmac<Sha256>);

impl KeyedMac {
    fn derive<const N: usize>(&self, purpose: Purpose, input: &[u8]) -> [u8; N] {
        let mac = self.0.clone().chain_update([purpose as u8]).chain_update(input).finalize();
        *mac.into_bytes().first_chunk().expect("nothing longer than a SHA-256 is derived")
    }

    /// Appends the tag and the encrypted bytes.
    fn encrypt(&self, plain: &[u8], to: &mut Vec<u8>) {
        let tag: [u8; TAG_BYTES] = self.derive(Purpose::Tag, plain);
        to.extend_from_slice(&tag);
        let head = to.len();
        to.extend_from_slice(plain);
        self.stream(tag, to.split_at_mut(head).1);
    }

    fn decrypt(&self, tag: [u8; TAG_BYTES], body: &[u8]) -> Option<Vec<u8>> {
        let mut plain = body.to_vec();
        self.stream(tag, &mut plain);
        (self.derive(Purpose::Tag, &plain) == tag).then_some(plain)
    }

    fn stream(&self, tag: [u8; TAG_BYTES], bytes: &mut [u8]) {
        let key = self.derive::<32>(Purpose::Stream, &tag);
        ChaCha20::new(&key.into(), &tag.into()).apply_keystream(bytes);
    }
}

impl Person {
    pub(super) fn of(wallet: AccountId) -> Self {
        Self::of_fingerprint(hash::name(&wallet.to_u128().to_be_bytes()))
    }

    pub(super) const fn of_fingerprint(fingerprint: u128) -> Self {
        let [person @ .., _, _, _, _, _, _] = fingerprint.to_be_bytes();
        Self(person)
    }

    pub(super) fn fingerprint(self, mac: [u8; 6]) -> u128 {
        self.0.into_iter().chain(mac).fold(0, |bits, byte| bits << 8 | u128::from(byte))
    }
}
